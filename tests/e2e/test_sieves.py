"""Keys of one stage as a filter on the scan of a later one: used where a row needs a partner, and nowhere else."""
import os
import re

from harness import main, oracle_run, temporary

os.environ["EIDER_RECALL_MB"] = "0"
CLUSTER = None
HOME = temporary()
LARGE = """SELECT i AS id, nullif((hash(i) % 200000)::BIGINT - 50000, 7) AS k, (hash(i, 1) % 200000)::INTEGER AS n,
    if(i % 1000 = 1, 9223372036854775807 - i % 7, if(i % 1000 = 2, -9223372036854775808 + i % 7, i)) AS far,
    md5(i::TEXT) AS t FROM range(800000) t(i)"""
SMALL = """SELECT nullif(i - 50000, 100) AS k, i::INTEGER AS n, i % 100 AS g, md5(i::TEXT) AS t,
    sha256(i::TEXT) || sha256('b' || i) AS too_wide_to_be_read_whole,
    if(i % 2 = 0, 9223372036854775807 - i // 100, -9223372036854775808 + i // 100) AS far FROM range(200000) t(i)"""


def over(query):
    for name, select in (("large", LARGE), ("small", SMALL)):
        path = os.path.join(HOME, name + ".parquet")
        if not os.path.exists(path):
            oracle_run(f"COPY ({select}) TO '{path}' (ROW_GROUP_SIZE 50000)")
        query = query.replace(name.upper(), f"'{path}'")
    return query


def sieved(query):
    """Its answer is DuckDB's; did a task use a sieve for it?"""
    CLUSTER.check_against_oracle(over(query))
    figures = "\n".join(row[0] or "" for row in CLUSTER.csv("EXPLAIN ANALYZE " + over(query))[1])
    return re.search(r"\d+ tasks used a sieve", figures) is not None


def joined(condition, only="s.g = 0"):
    return f"SELECT count(*) AS c, sum(l.id) AS i FROM LARGE l JOIN SMALL s ON {condition} WHERE {only}"


def test_keys_of_both_widths_with_nulls_and_signs():
    for condition in ("l.k = s.k", "l.n = s.k", "s.n = l.k", "l.n = s.n", "l.k = s.k AND l.n % 2 = s.n % 2"):
        assert sieved(joined(condition)), condition


def test_no_keys_one_key_and_a_null_alone():
    for only in ("s.g = 0 AND s.t = ''", "s.n = 4711", "s.n = 50100"):
        assert sieved(joined("l.k = s.k", only)), only


def test_keys_at_the_ends_of_their_type():
    assert sieved(joined("l.far = s.far", "s.g = 0"))
    assert sieved(joined("l.far = s.far", "s.g = 1"))
    assert sieved(joined("l.far = s.far", "s.g IN (0, 1)")), "they lie far apart, and are hashed"


def test_a_file_in_the_order_of_the_key():
    assert sieved(joined("l.id = s.n"))
    assert sieved("SELECT l.t, s.t AS u FROM LARGE l JOIN SMALL s ON l.id = s.k WHERE s.g = 3 AND s.n % 7 = 0")


def test_subqueries_that_need_a_partner():
    assert sieved("SELECT sum(id) AS i FROM LARGE WHERE k IN (SELECT k FROM SMALL WHERE g = 0)")
    assert sieved("SELECT sum(id) AS i FROM LARGE l WHERE EXISTS (FROM SMALL s WHERE s.k = l.k AND s.g = 0)")


def test_a_statement_that_writes():
    query = over("SELECT l.id, s.n FROM LARGE l JOIN SMALL s ON l.k = s.k WHERE s.g = 0")
    assert CLUSTER.cli("sql", f"COPY ({query}) TO '{HOME}/out.parquet'").returncode == 0
    CLUSTER.check_against_oracle(f"FROM '{HOME}/out.parquet'", oracle_query=query)


def test_rows_without_a_partner_stay_where_they_count():
    few = "(SELECT k FROM SMALL WHERE g = 1) s"
    for rest in (f"LEFT JOIN {few} ON l.k = s.k", f"ANTI JOIN {few} ON l.k = s.k", f"WHERE l.k NOT IN (FROM {few})",
                 f"WHERE l.k IN (FROM {few}) OR l.id % 5 = 0", f"WHERE (l.k IN (FROM {few})) IS NOT TRUE"):
        assert not sieved(f"SELECT count(*) AS c, sum(l.id) AS i FROM LARGE l {rest}"), rest


def test_a_filter_does_not_go_below_what_counts_rows():
    for inner in ("SELECT k, id FROM LARGE ORDER BY id LIMIT 300000",
                  "SELECT k, row_number() OVER (ORDER BY id) AS id FROM LARGE",
                  "SELECT n AS k, k AS id FROM LARGE", "SELECT k + 1 AS k, id FROM LARGE"):
        sieved(f"SELECT sum(l.id) AS i FROM ({inner}) l JOIN SMALL s ON l.k = s.k WHERE s.g = 0")


if __name__ == "__main__":
    main(globals(), cluster={"workers": 2, "cores": 1})
