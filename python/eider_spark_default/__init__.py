"""Makes Eider the Spark of this Python environment. `pip install 'eider[spark]'` installs it, with a .pth file that
imports it into every Python, so it does nothing until PySpark is used.

This directory is also the SPARK_HOME to which PySpark's own spark-submit, pyspark and spark-sql are sent."""
import os
import sys

_HOME = os.path.dirname(os.path.abspath(__file__))
_APACHE_VARIABLES = ("PYSPARK_GATEWAY_PORT", "PYTHON_WORKER_FACTORY_SECRET")  # its JVM has started this Python


def _is_chosen() -> bool:
    choice = os.environ.get("EIDER_SPARK", "")
    if choice not in ("", "on", "off"):
        raise SystemExit(f"eider: EIDER_SPARK must be on or off, not {choice!r}")
    if choice == "off" or any(name in os.environ for name in _APACHE_VARIABLES):
        return False
    if not any(os.path.isdir(os.path.join(entry, "eider_spark")) for entry in sys.path):
        return False  # eider was uninstalled
    home = os.environ.get("SPARK_HOME")
    if choice != "on" and home and os.path.isdir(os.path.join(home, "jars")):
        print(f"eider: this program runs on the Apache Spark of SPARK_HOME, {home}; unset it or set EIDER_SPARK=on "
              "to run on Eider", file=sys.stderr)
        return False
    return True


class _Finder:
    def find_spec(self, name: str, path: object = None, target: object = None) -> object:
        if name != "pyspark" or "eider_spark" in sys.modules or not _is_chosen():
            return None
        import importlib.util

        importlib.import_module("eider_spark")
        return importlib.util.find_spec(name)


if os.path.basename("".join(getattr(sys, "argv", [])[:1])) != "find_spark_home.py":
    sys.meta_path.insert(0, _Finder())  # type: ignore[arg-type]
elif "SPARK_HOME" not in os.environ and os.environ.get("EIDER_SPARK") != "off" and any(
        os.path.isdir(os.path.join(entry, "eider_spark")) for entry in sys.path):
    os.environ["SPARK_HOME"] = _HOME
