master_sources += files('words.c', 'why_waits.c', 'why_standing.c', 'why_slow.c', 'why_failed.c', 'why.c', 'programs.c', 'documents.c', 'jobs.c', 'retry.c', 'stacks.c', 'bench.c', 'part.c')
