"""Spark's progress bar for shells and notebooks: one line on stderr, while a job takes longer than half a second."""
from __future__ import annotations

import shutil
import sys
import threading

_DELAY_S = 0.5
_REDRAW_S = 0.2


def is_wanted(conf: dict[str, str]) -> bool:
    interactive = "ipykernel" in sys.modules or (hasattr(sys, "ps1") and sys.stderr.isatty())
    return str(conf.get("spark.ui.showConsoleProgress", interactive)).lower() == "true"


class Bar:
    def __init__(self) -> None:
        self._done = self._tasks = 0
        self._ended = threading.Event()
        self._drawer = threading.Thread(target=self._draw, name="eider-progress", daemon=True)
        self._drawer.start()

    def update(self, done: int, tasks: int) -> None:
        self._done, self._tasks = done, tasks

    def close(self) -> None:
        self._ended.set()
        self._drawer.join()

    def _draw(self) -> None:
        width, shown = min(shutil.get_terminal_size().columns, 80) - 1, ""
        self._ended.wait(_DELAY_S - _REDRAW_S)
        while not self._ended.wait(_REDRAW_S):
            counts = f" {self._done} / {self._tasks} tasks]"
            room = max(width - len(counts) - 2, 0)
            line = "[" + ("=" * (room * self._done // max(self._tasks, 1)) + ">").ljust(room + 1) + counts
            if self._tasks and line != shown:
                print("\r" + line, end="", file=sys.stderr, flush=True)
                shown = line
        if shown:
            print("\r" + " " * len(shown) + "\r", end="", file=sys.stderr, flush=True)
