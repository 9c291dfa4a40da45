"""Processes of a cluster are killed while threads write to it. EIDER_STORE_ROUNDS sets how often."""
import os
import random
import signal

from harness import wait_until


def kill_beside(c, writers, stop, acknowledged, roles, rounds, between):
    """Starts the writers, and kills one process whenever more than `between` writes were acknowledged."""
    chance = random.Random(int(os.environ.get("EIDER_SEED", "1")))
    for writer in writers:
        writer.start()
    try:
        for _ in range(int(os.environ.get("EIDER_STORE_ROUNDS", rounds))):
            before = len(acknowledged)
            wait_until(lambda: len(acknowledged) > before + between, 60, "writes are acknowledged")
            c.note_processes()
            pid = chance.choice(c.recorded_pids(chance.choice(roles)) or [0])
            if pid > 0 and os.path.exists(f"/proc/{pid}"):
                os.kill(pid, signal.SIGKILL)
    finally:
        stop.set()
        for writer in writers:
            writer.join()
