"""What follows from the table of commands: completion in real shells, manual pages, hints at the right word."""
import os
import re
import tempfile

from harness import EIDER, main, run

ENVIRONMENT = {"PATH": os.path.dirname(EIDER) + ":" + os.environ["PATH"], "LC_ALL": "C.UTF-8"}

BASH = """source <(eider completion bash)
COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
_eider eider "${COMP_WORDS[COMP_CWORD]}" "${COMP_WORDS[COMP_CWORD - 1]}"
printf '%s\\n' "${COMPREPLY[@]}" """
ZSH = """autoload -U compinit && compinit -D -u
source <(eider completion zsh)
_describe() { print -rl -- "${(@)${(@P)2}%%:*}" }
_files() { print FILES }
_command_names() { print PROGRAMS }
words=("$@"); CURRENT=$#
_eider"""
FISH = "eider completion fish | source; complete -C (string join -- ' ' $argv)"


def shell(*command):
    done = run(list(command), env=ENVIRONMENT)
    assert done.returncode == 0 and done.stderr == "", (command, done.returncode, done.stderr)
    return [line.split("\t")[0] for line in done.stdout.splitlines() if line]


def test_completion_in_bash_zsh_and_fish():
    cases = ((("job", "re"), ["result", "retry"]),
             (("queue", "set", "etl", "--pol"), ["--policy"]),
             (("queue", "set", "etl", "--policy", ""), ["fair", "fifo"]),
             (("auth", "policy", "c"), ["closed"]),
             (("--data-dir", "/tmp", "disc"), ["disconnect"]),
             (("help", "cron", ""), ["add", "list", "remove"]))
    for words, wanted in cases:
        typed = ("eider", *words)
        assert shell("bash", "--norc", "-c", BASH, "bash", *typed) == wanted, words
        assert shell("zsh", "-f", "-c", ZSH, "zsh", *typed) == wanted, words
        assert sorted(shell("fish", "--no-config", "-c", FISH, *typed)) == wanted, words
    assert "PROGRAMS" in shell("zsh", "-f", "-c", ZSH, "zsh", "eider", "run", "--", "")
    assert "cat" in shell("bash", "--norc", "-c", BASH, "bash", "eider", "run", "--", "ca")
    assert shell("zsh", "-f", "-c", ZSH, "zsh", "eider", "sql", "-f", "") == ["FILES"]


def test_every_command_is_completed_and_has_a_manual_page():
    listed = run([EIDER, "help"]).stdout
    nouns = set(re.findall(r"^  ([a-z]+) ", listed, re.MULTILINE))
    assert {"sql", "job", "kv", "completion"} <= nouns
    offered = run([EIDER, "completion", "words", ""]).stdout
    assert {line.split("\t")[0] for line in offered.splitlines()} == nouns
    with tempfile.TemporaryDirectory() as pages:
        assert run([EIDER, "help", "--man", pages]).returncode == 0
        assert set(os.listdir(pages)) == {"eider.1"} | {f"eider-{noun}.1" for noun in nouns}
        for page in sorted(os.listdir(pages)):
            done = run(["groff", "-man", "-Tutf8", "-ww", "-Kutf8", "-P-cbou", os.path.join(pages, page)])
            assert done.stderr == "" and "NAME" in done.stdout, (page, done.stderr)
            if page == "eider-queue.1":
                assert "eider queue create NAME" in done.stdout and "--max-running-jobs N" in done.stdout
        done = run([EIDER, "help", "--man", os.path.join(pages, "none")])
        assert done.returncode == 1 and "No such file or directory" in done.stderr


def test_the_overview_fits_one_screen_and_names_every_command():
    overview = run([EIDER, "--help"]).stdout
    lines = overview.splitlines()
    assert len(lines) <= 24 and max(map(len, lines)) <= 80, overview
    nouns = set(re.findall(r"^  ([a-z-]+) ", run([EIDER, "help"]).stdout, re.MULTILINE))
    assert nouns <= set(overview.split()), nouns - set(overview.split())


def test_typing_errors_suggest_the_right_word():
    cases = (("statu", "'status'"), ("jb list", "'job list'"), ("job lst", "'job list'"), ("list jobs", "'job list'"),
             ("cancel 5", "'job cancel'"), ("master lst", "'master list'"), ("help job shwo", "'job show'"),
             ("sql --qeue x 1", "'--queue'"), ("sql -queue x 1", "'--queue'"), ("--dat-dir x sql", "'--data-dir'"),
             ("job list --state runing", "'running'"), ("job list -o jsn", "'json'"), ("auth policy opne", "'open'"),
             ("completion bsh", "'bash'"), ("start", "'up'"), ("stop", "'down'"), ("job kill 5", "'job cancel'"))
    for typed, right in cases:
        done = run([EIDER, *typed.split()])
        assert done.returncode == 2 and done.stderr.endswith(f"; did you mean {right}?\n"), (typed, done.stderr)
        assert done.stderr.count("\n") == 1 and done.stdout == "", (typed, done.stderr)
    for typed, hint in (("spark submit", "commands of their own"), ("spark-submit a.py", "commands of their own"),
                        ("sql q.sql", "`-f q.sql`")):
        done = run([EIDER, *typed.split()])
        assert done.returncode == 2 and hint in done.stderr, (typed, done.stderr)
    for noun in ("job --help", "queue -h", "help kv"):
        done = run([EIDER, *noun.split()])
        assert done.returncode == 0 and done.stderr == "" and "explains one of them" in done.stdout, (noun, done.stderr)
    for typed in ("xyzzy", "x", "job x", "sql --xyzzy", "auth policy xyzzy"):
        done = run([EIDER, *typed.split()])
        assert done.returncode == 2 and "did you mean" not in done.stderr, (typed, done.stderr)


if __name__ == "__main__":
    main(globals())
