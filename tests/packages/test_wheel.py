"""pip: a git URL and the built wheel in fresh virtual environments, with the main job; results as pandas, Arrow and
Polars have them. `make test-packages` makes the wheel first."""
import contextlib
import glob
import os
import sys
import tempfile
import venv

from roots import PACKAGES, ROOT

sys.path.insert(0, os.path.join(ROOT, "tests", "e2e"))
from harness import main, run  # noqa: E402

FRAMES = """
import datetime, decimal, eider
rows = eider.sql('''SELECT i, sum(i) AS s, i > 1 AS b, DATE '2024-01-01' + i AS d, i * 1.10 AS c, i / 4 AS f,
    TIMESTAMPTZ '2024-01-02 03:04:05.5+00' AS t, 'x' || i AS v, [i] AS l, 170141183460469231731687303715884105 AS h
    FROM (VALUES (1), (2), (NULL)) t(i) GROUP BY i ORDER BY i''')
frame = rows.df()
assert [str(t) for t in frame.dtypes][:7] == ["Int32", "Int64", "boolean", "datetime64[us]", "float64", "float64",
                                              "datetime64[us, UTC]"], frame.dtypes
assert frame.s.sum() == 3 and frame.h[0] == 170141183460469231731687303715884105 and frame.isna().i[2], frame
table = rows.arrow()
assert [str(t) for t in table.schema.types][:6] == ["int32", "decimal128(38, 0)", "bool", "date32[day]",
                                                    "decimal128(13, 2)", "double"], table.schema
polars = rows.pl()
moment = datetime.datetime(2024, 1, 2, 3, 4, 5, 500000, datetime.timezone.utc)
for row in (table.to_pylist()[1], polars.rows(named=True)[1]):
    assert row == {"i": 2, "s": 2, "b": True, "d": datetime.date(2024, 1, 3), "c": decimal.Decimal("2.20"), "f": 0.5,
                   "t": moment, "v": "x2", "l": [2], "h": 170141183460469231731687303715884105}, row
empty = eider.sql("SELECT 1 AS a, 'x' AS b WHERE false")
assert len(empty.df()) == len(empty.arrow()) == len(empty.pl()) == 0 and list(empty.df().columns) == ["a", "b"]
twice = eider.sql("SELECT 1 AS a, 2 AS a")
assert twice.df().values.tolist() == [[1, 2]] and twice.arrow().column_names == ["a", "a"]
exact = eider.sql("SELECT 12345678901234567890.12::DECIMAL(30,2) AS a").arrow()
assert exact.to_pylist() == [{"a": decimal.Decimal("12345678901234567890.12")}], exact
try:
    eider.sql("SELECT 'infinity'::TIMESTAMP AS t").df()
except ValueError as e:
    assert "cast the column to VARCHAR" in str(e)
else:
    raise AssertionError("no error")
print("frames are right")
"""


@contextlib.contextmanager
def installed(*packages):
    """A function that runs a program of a fresh environment with these packages, where no other Eider is seen."""
    os.makedirs(PACKAGES, exist_ok=True)
    with tempfile.TemporaryDirectory() as folder, tempfile.TemporaryDirectory(dir=PACKAGES) as scratch:
        venv.create(f"{folder}/venv", with_pip=True)

        def call(name, *arguments, code=0):
            # pip needs the user's settings for registries, and ccache knows the objects of a clone inside the project.
            own = {"TMPDIR": scratch} if name == "pip" else {"HOME": folder}
            done = run([f"{folder}/venv/bin/{name}", *arguments], timeout=600, cwd=folder,
                       env={**own, "PATH": f"{folder}/venv/bin:{os.environ['PATH']}", "EIDER_DATA_DIR": "",
                            "EIDER_LIBDUCKDB": "", "PYTHONPATH": ""})
            assert done.returncode == code, (name, arguments, done.returncode, done.stdout[-2000:], done.stderr[-2000:])
            return done.stdout
        call("pip", "install", "--quiet", *packages)
        yield call
        call("pip", "uninstall", "--quiet", "--yes", "eider")
        left = glob.glob(f"{folder}/venv/**/*eider*", recursive=True)
        assert not [path for path in left if not os.path.isdir(path)], left


def wheel():
    found = glob.glob(os.path.join(PACKAGES, "eider-*.whl"))
    assert len(found) == 1, f"`make wheel` makes one wheel: {found}"
    return found[0]


@contextlib.contextmanager
def main_job(call):
    """Without a cluster, then with one."""
    assert call("eider", "sql", "-o", "csv", "SELECT 42 AS a") == "a\n42\n"
    call("eider", "up", "--workers", "1")
    try:
        assert call("eider", "run", "--", "sh", "-c", "echo $((6 * 7))") == "42\n"
        assert call("python", "-c", "import eider; print(eider.sql('SELECT 42 AS a'))") == "[{'a': 42}]\n"
        yield
    finally:
        call("eider", "down")


def test_the_wheel_and_its_frames():
    assert "manylinux_2_28" in wheel(), wheel()
    with installed(wheel(), "pandas", "pyarrow", "polars") as call, main_job(call):
        assert call("python", "-c", FRAMES) == "frames are right\n"


def test_the_extra_spark():
    program = "from pyspark.sql import SparkSession; print(SparkSession.builder.getOrCreate().range(42).count())"
    with installed(f"{ROOT}[spark]") as call:
        assert call("python", "-c", program + "; import sys; print('eider_spark' in sys.modules)") == "42\nTrue\n"
        assert call("spark-sql", "-e", "SELECT 6 * 7") == "42\n"
        call("pip", "uninstall", "--quiet", "--yes", "eider-spark")
        assert call("python", "-c", "import pyspark, sys; print('eider_spark' in sys.modules)") == "False\n"


def test_pip_install_from_git():
    """pip clones HEAD, so the build starts without DuckDB and nanoarrow."""
    with installed(f"git+file://{ROOT}") as call, main_job(call):
        needs_pandas = "import eider\ntry:\n  eider.sql('SELECT 1').df()\nexcept ImportError as e: print(e)"
        assert "pip install pandas" in call("python", "-c", needs_pandas)


if __name__ == "__main__":
    main(globals())
