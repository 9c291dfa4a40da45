"""Brings what the Python functions of a DataFrame printed, and what they added to accumulators, to the driver.
Both are in the logs of the job's tasks; the gateway names the job in the metrics of its response."""
from __future__ import annotations

import contextlib
import io
import itertools
import pickle
import sys
import weakref
from typing import Any, Callable, Iterator

from . import cluster

_JOB_METRIC = "EiderPythonJob"
_FAILED_TASKS_MAX = 500  # whose logs are fetched
_TRACEBACK = "Traceback (most recent call last):\n"
_SHOWN_MAX = 64 << 10  # of one job, unless the master is local

echoes: weakref.WeakKeyDictionary[Any, Echo] = weakref.WeakKeyDictionary()  # by client
accumulating = False  # an accumulator was pickled into a function of a DataFrame


class Echo:
    """Shows what tasks printed on the driver's stderr, where Spark's local tasks print."""

    def __init__(self, conf: dict[str, str]) -> None:
        self.enabled = str(conf.get("spark.eider.showTaskOutput", "true")).lower() != "false"
        self._limited = not conf["spark.master"].startswith("local")
        self._job = self._shown = 0

    def wants(self, job: int) -> bool:
        return self.enabled and not (self._limited and job == self._job and self._shown > _SHOWN_MAX)

    def show(self, job: int, text: str) -> None:
        if not text or not self.wants(job) or sys.__stderr__ is None:
            return
        before = self._shown if job == self._job else 0
        self._job, self._shown = job, before + len(text)
        if not self.wants(job):
            lines = text[:_SHOWN_MAX - before]
            text = lines[:lines.rfind("\n") + 1] + f"eider: the tasks printed more; `eider logs {job}` shows it\n"
        print(text, end="", file=sys.__stderr__, flush=True)


def _log(job: int, step: int, task: int, stream: str) -> bytes:
    return cluster.current().send("gateways", "GET", f"/v1/jobs/{job}/log?step={step}&task={task}&stream={stream}")[1]


def _accumulate(log: bytes) -> None:
    from pyspark import accumulators
    pickles = io.BytesIO(log)  # one from each Python process of the task
    while pickles.tell() < len(log):
        for number, value in pickle.load(pickles):
            accumulators._accumulatorRegistry[number] += value


def _show_failed(job: int, stages: list[dict[str, Any]], echo: Echo) -> None:
    """Only tasks that succeed say whether they printed, and those that never began have no log."""
    tasks = ((step, task) for step, stage in enumerate(stages) if "eider_python" in stage["sql"]
             for task in range(stage["tasks"]))
    for step, task in itertools.islice(tasks, _FAILED_TASKS_MAX):
        with contextlib.suppress(cluster.ClusterError):
            if echo.wants(job):
                log = _log(job, step, task, "stdout").decode(errors="replace")
                echo.show(job, log.partition(_TRACEBACK)[0])  # the exception has that


def _collect(job: int, echo: Echo | None) -> None:
    try:
        document = cluster.current().call("masters", "GET", f"/v1/jobs/{job}")
        if document["state"] == "failed":
            return _show_failed(job, document["stages"], echo) if echo is not None else None
        for step, stage in enumerate(document["stages"]):
            for task in range(stage["tasks"] if "eider_python" in stage["sql"] else 0):
                if accumulating:
                    _accumulate(_log(job, step, task, "accumulators"))
                if echo is not None and echo.wants(job) and "printed_bytes" in stage:
                    echo.show(job, _log(job, step, task, "stdout").decode(errors="replace"))
    except cluster.ClusterError as e:
        if accumulating:
            raise cluster.ClusterError(e.code, f"the accumulator updates of job {job} are lost: {e}") from None


def build_metrics(original: Callable[..., Iterator[Any]], client: Any, metrics: Any) -> Iterator[Any]:
    for metric in original(client, metrics):
        if metric.name != _JOB_METRIC:
            yield metric
        elif accumulating or client in echoes:
            _collect(metric.plan_id, echoes.get(client))
