"""Runs the Delta tests of the package pysail against Eider, or with LAKEHOUSE_SPARK against that server.

delta_sail_suite.py [PYTEST_OPTION...]. Steps that compare Sail's plans, file names or the exact text of its log files
are left out, and an expected error may have any message."""
import contextlib
import os
import sys

from clients import HERE
from harness import Cluster
from spark_session import PORT, enter_client_python

PACKAGES = os.path.join(HERE, "build", "sail_tests")
SAILS_OWN_STEPS = ("matches snapshot", "file tree in", "commit info contains", "protocol and metadata contains")


class WithoutSail:
    @staticmethod
    def pytest_collection_modifyitems(items):
        for item in items:
            scenario = getattr(getattr(item, "function", None), "__scenario__", None)
            item.own_markers[:] = [mark for mark in item.own_markers if mark.name != "xfail"]  # Sail's bugs
            if scenario:
                scenario._steps[:] = [s for s in scenario._steps if not any(own in s.name for own in SAILS_OWN_STEPS)]
        items[:] = [item for item in items if not {"delta_jvm_spark", "snapshot"} & set(item.fixturenames)]

    @staticmethod
    def pytest_bdd_step_error(step, exception):
        exception.add_note(f"in the step: {step.name} {step.docstring or ''}")

    @staticmethod
    def pytest_runtest_logreport(report):
        if report.failed:
            lines = [line.lstrip("E ") for line in report.longreprtext.splitlines() if line.startswith("E ")]
            print(f"\nFAILS {report.nodeid}: {' '.join(lines)[:900] or report.longreprtext[:200]}", flush=True)


def run_suite(options):
    import pytest
    raises = pytest.raises
    pytest.raises = lambda kind, match=None: raises(Exception)
    spark = os.environ.get("LAKEHOUSE_SPARK")
    os.environ["SPARK_REMOTE"] = spark or f"sc://localhost:{os.environ[PORT]}"
    os.chdir(os.path.join(PACKAGES, "pysail", "tests", "spark"))
    with contextlib.nullcontext() if spark else Cluster(workers=1, cores=2, options=["--spark-port", os.environ[PORT]]):
        return pytest.main(["-o", "testpaths=delta", "--rootdir=.", "-q", "-W", "ignore", "-p", "no:cacheprovider",
                            "--confcutdir=.", "--tb=short", "--no-summary", "-m", "not integration", *options],
                           [WithoutSail])


if __name__ == "__main__":
    enter_client_python()
    sys.path.insert(0, PACKAGES)
    status = run_suite(sys.argv[1:])
    sys.stdout.flush()
    os._exit(status)  # at a normal exit PySpark retries for ten minutes to release its sessions
