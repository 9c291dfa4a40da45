"""An error keeps its condition and SQLSTATE from the process that raises it to the client."""
import json
import os

from harness import main, temporary, wait_until

CLUSTER = None


def error_of(sql):
    _, body = CLUSTER.rest("POST", "/v1/sql", {"sql": sql}, gateway=True)
    return (body if isinstance(body, dict) else json.loads(body.splitlines()[-1]))["error"]


def test_conditions_reach_the_client():
    damaged = os.path.join(temporary(), "damaged.parquet")
    with open(damaged, "w", encoding="ascii") as file:
        file.write("these bytes are not Parquet")
    CLUSTER.sql("CREATE TABLE words AS SELECT 'division by zero' AS word, 2147483647 AS most")
    for sql, condition, sqlstate in (
            ("SELECT 1 +", "INVALID_SQL.SYNTAX", "42601"),
            ("FROM nowhere", "TABLE_OR_VIEW_NOT_FOUND", "42P01"),
            ("DROP TABLE nowhere", "TABLE_OR_VIEW_NOT_FOUND", "42P01"),
            ("INSERT INTO words VALUES ('one')", "INSERT_COLUMN_ARITY_MISMATCH", "21S01"),
            ("CREATE TABLE words AS SELECT 1 AS n", "TABLE_OR_VIEW_ALREADY_EXISTS", "42P07"),
            ("SELECT word::INTEGER FROM words", "CAST_INVALID_INPUT", "22018"),
            ("SELECT most + most FROM words", "ARITHMETIC_OVERFLOW", "22003"),
            (f"FROM '{damaged}'", "FAILED_READ_FILE.DAMAGED", "KD001")):
        error = error_of(sql)
        assert (error.get("condition"), error.get("sqlstate")) == (condition, sqlstate), (sql, error)


def test_a_job_says_that_its_client_was_lost():
    """An RDD driver that was only cut off runs such a job again."""
    client = CLUSTER.start("run", "--", "sh", "-c", "echo $EIDER_JOB_ID; sleep 600")
    job = int(client.stdout.readline())
    client.kill()
    client.communicate()
    error = wait_until(lambda: CLUSTER.rest("GET", f"/v1/jobs/{job}")[1].get("error"), 60, "the job is cancelled")
    assert (error["code"], error["condition"]) == ("cancelled", "INVALID_HANDLE.OPERATION_ABANDONED"), error


if __name__ == "__main__":
    main(globals(), cluster={"workers": 1})
