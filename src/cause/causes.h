/* The one table of why a job waits, failed or is slow. The scheduler's reasons, `eider why`, REST,
 * the web page and metrics are made of it; a cause more is one line here, and one of the decisions
 * in failure.c, slow.c or sched/why.c.
 *
 * X(name, code, the cause as a sentence without its figures, what to do)
 *
 * Programs know the code, which several causes may share. In what to do, {words} stand for what the
 * answer is about (struct ei_cause_words), and what is in backticks is a command as it is typed. */
#ifndef EIDER_CAUSE_CAUSES_H
#define EIDER_CAUSE_CAUSES_H

/* What the scheduler says (enum ei_sched_reason_code has the same order). */
#define EI_CAUSES_OF_WAITING(X)                                                                    \
    X(NONE, NONE, "nothing keeps it from running", "")                                             \
    X(UNKNOWN_JOB, UNKNOWN_JOB, "there is no such job",                                            \
      "`eider job list` shows the jobs that are known.")                                           \
    X(FINISHED, FINISHED, "it has finished", "")                                                   \
    X(RUNNING, RUNNING, "all tasks that are ready run", "")                                        \
    X(WAITS_INPUT, WAITS_INPUT, "it waits for tasks of an earlier stage",                          \
      "`eider job show {job}` shows how far that stage is.")                                       \
    X(NO_NODES, NO_NODES, "no node is up",                                                         \
      "`eider status` shows what became of the workers; `eider up` starts those of this machine, " \
      "and `eider node add` says how another one joins.")                                          \
    X(NO_NODE_LARGE_ENOUGH, NO_NODE_LARGE_ENOUGH,                                                  \
      "no node of the cluster is large enough for one task",                                       \
      "Submit it with less --cores or --memory; `eider node add` says how a larger worker joins.") \
    X(NO_NODE_WITH_LABELS, NO_NODE_WITH_LABELS,                                                    \
      "no node has the labels and named resources that it asks for",                               \
      "Submit it with another --label or --need, or give them to a worker: "                       \
      "`eider up --label LIST --resource LIST`.")                                                  \
    X(NODES_EXCLUDED, NODES_EXCLUDED,                                                              \
      "the nodes with room take no new work: excluded, cordoned, draining, low or bad disk",       \
      "`eider node list` says why, and `eider node resume NAME` gives a cordoned, drained or "     \
      "excluded one work again.")                                                                  \
    X(NODES_FULL, NODES_FULL, "all nodes that could take it are full",                             \
      "`eider job list --state running` shows what runs there. --priority puts a job in front of " \
      "others in its queue, and `eider node add` says how another worker joins.")                  \
    X(OTHERS_FIRST, OTHERS_FIRST,                                                                  \
      "all nodes that could take it are full, and another job goes first",                         \
      "--priority puts a job in front of others in its queue, and "                                \
      "`eider queue set {queue} --weight N` gives its queue a larger part.")                       \
    X(QUEUE_LIMIT, QUEUE_LIMIT, "its queue is at its limit of cores or memory",                    \
      "`eider queue set {name} --max-cores N --max-memory SIZE` changes the limits (0: none).")    \
    X(USER_LIMIT, USER_LIMIT, "its user is at the limit of cores or memory",                       \
      "`eider user set {user} --max-cores N --max-memory SIZE` changes the limits (0: none).")     \
    X(JOB_LIMIT, JOB_LIMIT, "the job is at its limit of cores or memory",                          \
      "It was submitted with this limit: submit it with a larger --max-cores or --max-memory.")    \
    X(QUEUE_JOBS, QUEUE_JOBS, "its queue is at its limit of running jobs",                         \
      "`eider queue set {name} --max-running-jobs N` changes the limit (0: none).")                \
    X(USER_JOBS, USER_JOBS, "its user is at the limit of running jobs",                            \
      "`eider user set {user} --max-running-jobs N` changes the limit (0: none).")                 \
    X(DELAYED, DELAYED, "it starts later, as ordered",                                             \
      "To run it now, cancel it (`eider job cancel {job}`) and submit it without --begin.")        \
    X(AFTER_JOB, AFTER_JOB, "it waits for another job to end",                                     \
      "`eider why {other}` says what that one does; --after ordered it.")                          \
    X(RETRY_ELSEWHERE, RETRY_ELSEWHERE, "a task failed and waits for room on another machine",     \
      "`eider job show {job}` shows the failure, `eider node list` the other workers.")            \
    X(WAITS_LOCAL, WAITS_LOCAL, "it waits a moment for room on the machines that hold its data",   \
      "Then it goes anywhere; --near-wait is how long it waits.")                                  \
    X(WAITS_GANG, WAITS_GANG,                                                                      \
      "its tasks start all together, and there is not room for all of them",                       \
      "Without --gang they start one by one. `eider job list --state running` shows what runs.")   \
    X(GANG_TOO_LARGE, GANG_TOO_LARGE,                                                              \
      "its tasks start all together, and the cluster is too small for all of them",                \
      "Submit it without --gang, or with fewer or smaller tasks (--cores, --memory); "             \
      "`eider node add` says how another worker joins.")                                           \
    X(KEPT_FREE, KEPT_FREE,                                                                        \
      "the nodes with room are kept free for a larger task or a gang that waits",                  \
      "`eider job list --state waiting` shows which; when that has begun, or is cancelled "        \
      "(`eider job cancel ID`), there is room.")                                                   \
    X(PAUSED, PAUSED, "the master has just begun to lead, and hears first what the workers run",   \
      "It goes on by itself; `eider master list` shows who leads.")                                \
    X(GROUP_LIMIT, GROUP_LIMIT, "a group of its user is at its limit of cores or memory",          \
      "`eider group set {name} --max-cores N --max-memory SIZE` changes the limits (0: none).")    \
    X(GROUP_JOBS, GROUP_JOBS, "a group of its user is at its limit of running jobs",               \
      "`eider group set {name} --max-running-jobs N` changes the limit (0: none).")

/* What the master sees beside that. */
#define EI_CAUSES_OF_STANDING(X)                                                                   \
    X(MEMORY_BUSY, NODES_FULL, "other tasks hold the memory",                                      \
      "`eider job list --state running` shows them; with less --memory its tasks fit beside "      \
      "them.")                                                                                     \
    X(RESOURCE_BUSY, NODES_FULL, "other tasks hold the named resources that it asks for",          \
      "It begins when they end, or are cancelled (`eider job cancel {other}`). "                   \
      "`eider up --resource LIST` says what a worker has, --need what a task takes.")              \
    X(WAITS_STEP, WAITS_INPUT, "a step waits for another one",                                     \
      "`eider logs {job}` shows what the steps print, `eider job show {job}` how far they are.")   \
    X(WRITES, WRITES,                                                                              \
      "its tasks are done, and a gateway puts the files that they wrote into place",               \
      "`eider logs --all --grep \"{job}\"` shows what the processes say of it.")                   \
    X(WAITS_EXECUTOR, WAITS_EXECUTOR,                                                              \
      "a task is on its worker, but waits there for its user's executor",                          \
      "`eider status` shows the executors; `eider up --executor-idle 1h` keeps them for longer.")  \
    X(FROZEN, STUCK, "somebody stopped an executor that has tasks",                                \
      "`kill -CONT {pid}` on that machine lets it go on.")                                         \
    X(STUCK, STUCK, "an executor has tasks and does nothing: a file system does not answer, say",  \
      "Look there whether `df` comes back; `eider node cordon {worker}` keeps new work away.")     \
    X(IDLE_PROGRAM, IDLE_PROGRAM,                                                                  \
      "its program runs and does nothing: it waits for input, a lock, the network or a child",     \
      "`eider logs {job}` shows what it said last; --task-time-limit ends a task that hangs, and " \
      "`eider job cancel {job}` this job.")

/* What was, or is, slow. */
#define EI_CAUSES_OF_SLOWNESS(X)                                                                   \
    X(RETRIES, RETRIES, "tasks were started again",                                                \
      "`eider job show {job}` lists the failures, `eider logs --node {worker}` what that worker "  \
      "says.")                                                                                     \
    X(RECOMPUTED, RECOMPUTED, "outputs of finished tasks were lost and made again",                \
      "`eider node list` shows lost workers; `eider node drain NAME` before one is stopped loses " \
      "nothing.")                                                                                  \
    X(WHOLE, WHOLE, "the query runs whole, as one task on one worker",                             \
      "`eider explain` shows, without running it, whether another wording is split.")              \
    X(PACKED_FILE, PACKED_FILE,                                                                    \
      "a compressed file is read by one task, from its begin to its end",                          \
      "Write it once in a form that is read in parts: "                                            \
      "`COPY (FROM '{name}') TO 'DIRECTORY' (FORMAT parquet)`; or compress it in several files.")  \
    X(SMALL_FILES, SMALL_FILES, "it reads many small files, and each one costs time to open",      \
      "Put them together once: `CREATE TABLE ... AS FROM 'FILES'`, or "                            \
      "`COPY (FROM 'FILES') TO 'DIRECTORY' (FORMAT parquet)`.")                                    \
    X(SKEW, SKEW, "one task has much more of the rows than the others",                            \
      "A key that most rows share makes one task large: filter it (WHERE), or add a column to "    \
      "the "                                                                                       \
      "key; `eider explain` says which key it is.")                                                \
    X(BUSY_MACHINE, BUSY_MACHINE,                                                                  \
      "its tasks were ready and had no processor: other programs run on the machine",              \
      "`top` there shows them. `eider node cordon {worker}` keeps new work away, and "             \
      "`eider up --cores-per-worker N` takes fewer cores.")                                        \
    X(STRAGGLER, STRAGGLER, "one task takes much longer than the others",                          \
      "If it is the machine, `eider node cordon {worker}` keeps new work away; "                   \
      "`eider job show {job}` compares the tasks.")                                                \
    X(SPILL, SPILL, "memory did not suffice: rows went to disk and back",                          \
      "More memory for its tasks (--memory) would avoid that.")                                    \
    X(WAITED, WAITED, "it waited for long before its first task",                                  \
      "`eider queue list` shows what the queues hold; --priority puts a job in front of others.")  \
    X(NOTHING_SLOW, NOTHING_SLOW, "nothing stands out", "")

/* Why it ended badly. A program's own words decide, then how it ended. */
#define EI_CAUSES_OF_FAILURE(X)                                                                    \
    X(MODULE_MISSING, FAILED, "a module that the program needs is not there",                      \
      "Install \"{name}\" on every worker, for the interpreter that runs there (`pip install`, "   \
      "say), or name its directory: --env PYTHONPATH=DIR.")                                        \
    X(LIBRARY_MISSING, FAILED, "a shared library that the program needs is not there",             \
      "Install {name} on every worker, or name its directory: --env LD_LIBRARY_PATH=DIR.")         \
    X(PROGRAM_MISSING, FAILED, "a program was not found",                                          \
      "Install {name} on every worker, or say where it is: an absolute path, or --env PATH=DIRS.") \
    X(NOT_EXECUTABLE, FAILED, "a file may not be run as a program",                                \
      "`chmod +x {name}`, or name the interpreter before it; its first line may name one that is " \
      "not there.")                                                                                \
    X(NO_PERMISSION, FAILED, "its user may not use a file there",                                  \
      "Give that account the right (`ls -l {name}` and `chmod` on the worker), or run it as "      \
      "another one (--user).")                                                                     \
    X(DENIED, FAILED, "its user does not have the right",                                          \
      "`eider auth list` shows the rules, and `eider auth grant` lets others use what is yours.")  \
    X(READ_ONLY, FAILED, "it wrote where nothing can be written",                                  \
      "Write below $EIDER_OUTPUT_DIR (--output-dir), or work in another directory (--cwd).")       \
    X(TOO_MANY_FILES, FAILED, "it had too many files open",                                        \
      "--open-files N lets a program have more (default 4096).")                                   \
    X(FILE_MISSING, FAILED, "a file is not there",                                                 \
      "Every worker must see {name} under this name: use an absolute path on a shared directory, " \
      "or --cwd.")                                                                                 \
    X(FILE_CHANGED, FAILED, "a file changed while it was read",                                    \
      "Submit it again when the file is complete: write to another name, then rename it (`mv`).")  \
    X(FILE_BROKEN, FAILED, "a file does not hold what its reader expects",                         \
      "Mend the line that is named, or let the reader pass over such lines: "                      \
      "read_csv('FILES', ignore_errors=true).")                                                    \
    X(DISK_FULL, FAILED, "a disk is full",                                                         \
      "`eider disk` shows what the cluster keeps there, and `df` the rest.")                       \
    X(FILE_TOO_LARGE, FAILED, "it wrote a larger file than it may",                                \
      "--file-limit SIZE allows larger ones.")                                                     \
    X(OUT_OF_MEMORY, FAILED, "its memory did not suffice",                                         \
      "--memory SIZE gives each task more; `eider node list` shows what the workers have.")        \
    X(BAD_VALUE, FAILED, "a value does not fit the type that it is to become",                     \
      "TRY_CAST(x AS type) and try_strptime make NULL of such values; "                            \
      "WHERE TRY_CAST(x AS type) IS NULL finds "                                                   \
      "them.")                                                                                     \
    X(OVERFLOW, FAILED, "a number is too large for its type",                                      \
      "Cast to a larger type before: x::BIGINT, x::HUGEINT or x::DOUBLE.")                         \
    X(BAD_SQL, FAILED, "the statement is not one that DuckDB runs",                                \
      "`eider explain` checks a statement without running it.")                                    \
    X(TASK_TIME_LIMIT, FAILED, "a task ran longer than it may",                                    \
      "--task-time-limit D allows more; `eider logs {job}` shows how far it came.")                \
    X(NO_CONNECTION, FAILED, "the program could not reach another machine or service",             \
      "Look from the worker whether the name and port answer; `eider doctor` checks the "          \
      "cluster's own.")                                                                            \
    X(SYSTEM_CALL, FAILED, "the program made a system call that is refused to users' programs",    \
      "`eider logs {job}` shows what it did before; it must do without that call.")                \
    X(CRASHED, FAILED, "the program crashed",                                                      \
      "That is a fault in it or in a library of its: `eider logs {job}` shows what it said, and "  \
      "a debugger (`gdb`) more.")                                                                  \
    X(KILLED, FAILED, "somebody, or the kernel, killed it",                                        \
      "`dmesg` on the worker tells whether memory was short (then: --memory SIZE); "               \
      "--retries N starts such a task again.")                                                     \
    X(SIGNALLED, FAILED, "a signal ended the program",                                             \
      "Somebody sent it, or the program itself: `eider logs {job}` shows what it said; "           \
      "--retries N starts such a task again.")                                                     \
    X(CPU_LIMIT, FAILED, "the program used more processor time than it may",                       \
      "Its own `ulimit -t`, or that of its account, ends it: raise that.")                         \
    X(EXIT_CODE, FAILED, "the program says that it failed",                                        \
      "`eider logs {job}` has all that it printed, and `eider job retry --failed {job}` starts "   \
      "again what failed.")                                                                        \
    X(WORKER_LOST, FAILED, "workers or executors died under its tasks",                            \
      "`eider node list` shows the workers, and `eider logs --all --since 10m` what they said.")   \
    X(TIME_LIMIT, CANCELLED, "it ran longer than its time limit",                                  \
      "Submit it with a longer --time-limit; `eider job show {job}` shows what took the time.")    \
    X(DEPENDENCY, CANCELLED, "a job that it waited for did not end as asked",                      \
      "`eider why {other}` says what became of that one; --after end:ID goes on however it ends.") \
    X(CLIENT_GONE, CANCELLED, "the client that waited for it went away",                           \
      "What `eider submit` and `eider job submit` start goes on without a client.")                \
    X(CANCELLED, CANCELLED, "it was cancelled",                                                    \
      "`eider audit` says who did it; submit it again to run it after all.")                       \
    X(FAILED, FAILED,                                                                              \
      "a task failed as often as it may, or in a way that no other attempt can mend",              \
      "`eider job show {job}` lists the failures, `eider logs --all --since 10m` what the "        \
      "processes said.")

#define EI_CAUSES(X)                                                                               \
    EI_CAUSES_OF_WAITING(X)                                                                        \
    EI_CAUSES_OF_STANDING(X)                                                                       \
    EI_CAUSES_OF_SLOWNESS(X)                                                                       \
    EI_CAUSES_OF_FAILURE(X)

#endif
