"""HiveServer2's protocol with PyHive. Its Java clients, impyla, SQLAlchemy and dbt are in tests/clients."""
import base64
import contextlib
import http.client
import json
import os
import pwd
import socket
import ssl

import harness
from harness import wait_until
from spark_session import PORT, enter_client_python, error_of

enter_client_python()
from pyhive import hive  # noqa: E402
from TCLIService import ttypes as T  # noqa: E402
from thrift.transport import THttpClient, TSSLSocket  # noqa: E402
from thrift_sasl import TSaslClientTransport  # noqa: E402

import thrift_calls  # noqa: E402

CLUSTER = None
THRIFT = int(os.environ[PORT])
ENDLESS = "SELECT sum(hash(id)) FROM range(1000000000000)"
STATE = T.TOperationState


def connect(token=None, **more):
    login = {"auth": "CUSTOM", "password": token} if token else {}
    return hive.connect("127.0.0.1", THRIFT, **login, **more)


def over_http(token="none", tls=False):
    transport = THttpClient.THttpClient(f"http{'s' * tls}://127.0.0.1:{THRIFT}/cliservice",
                                        ssl_context=trust() if tls else None)
    transport.setCustomHeaders({"Authorization": "Basic " + base64.b64encode(f"any:{token}".encode()).decode()})
    return hive.connect(thrift_transport=transport)


def over_tls(token):
    def sasl():
        return hive.get_installed_sasl("127.0.0.1", "PLAIN", username="any", password=token)
    wire = TSSLSocket.TSSLSocket("127.0.0.1", THRIFT, ssl_context=trust(), validate_callback=lambda *_: None)
    return hive.connect(thrift_transport=TSaslClientTransport(sasl, "PLAIN", wire))


def trust():
    return ssl.create_default_context(cafile=CLUSTER.client["ca"])


def rows(connection, sql):
    with contextlib.closing(connection.cursor()) as cursor:
        cursor.execute(sql)
        return cursor.fetchall()


def user_of(connection):
    with contextlib.closing(connection):
        return rows(connection, "SELECT current_user()")[0][0]


def running_jobs():
    return [job for job in CLUSTER.rest("GET", "/v1/jobs")[1]["jobs"] if job["state"] == "running"]


def test_answers_are_those_of_spark():
    with open(thrift_calls.GOLDEN, encoding="utf-8") as f:
        wanted = json.load(f)
    got = thrift_calls.answers(THRIFT)
    assert got.keys() == wanted.keys()
    different = [f"{call}\n got    {got[call]}\n wanted {wanted[call]}" for call in got
                 if thrift_calls.compared(call, got[call]) != thrift_calls.compared(call, wanted[call])]
    assert not different, "\n".join(different)


def test_transports_and_tokens():
    reader = CLUSTER.add_tokens({"rita": "read"})["rita"]
    _, token = CLUSTER.person("anna")  # which waits until the gateway knows both
    owner = pwd.getpwuid(os.geteuid()).pw_name
    assert [user_of(c) for c in (connect(), connect(auth="NOSASL"), over_http())] == [owner] * 3
    for way in connect, over_http, over_tls, lambda t: over_http(t, tls=True):
        assert user_of(way(token)) == "anna"
    assert user_of(connect(f"user.{token}.fingerprint@host")) == "anna"
    assert "needs an access token" in error_of(lambda: over_tls("anonymous"))
    assert "does not know this token" in error_of(lambda: connect("0" * 64))
    assert "--role submit" in error_of(lambda: connect(reader))

    def audited():
        entries = map(json.loads, CLUSTER.cli("audit", "-o", "json").stdout.splitlines())
        return any(e["what"] == "Thrift ExecuteStatement" and e["user"] == "anna" for e in entries)
    wait_until(audited, 10, "her statements are in the audit log")


def test_handles_and_proxy_users_are_guarded():
    _, token = CLUSTER.person("bert")
    CLUSTER.person("carl")
    as_carl = {"hive.server2.proxy.user": "carl"}
    assert user_of(connect(configuration=as_carl)) == "carl"
    assert "Only an administrator" in error_of(lambda: connect(token, configuration=as_carl))
    with contextlib.closing(connect()) as owner, contextlib.closing(connect(token)) as bert:
        status = bert.client.ExecuteStatement(T.TExecuteStatementReq(owner.sessionHandle, "SELECT 1")).status
        assert "Invalid SessionHandle" in status.errorMessage, status
        handle = owner.client.ExecuteStatement(T.TExecuteStatementReq(owner.sessionHandle, "SELECT 1")).operationHandle
        status = bert.client.FetchResults(T.TFetchResultsReq(handle, 0, 1)).status
        assert "Invalid OperationHandle" in status.errorMessage, status
        tokens = os.path.join(CLUSTER.directory, "tokens")
        with open(tokens, encoding="utf-8") as f:
            others = [line for line in f if not line.endswith(" bert\n")]
        with open(tokens, "w", encoding="utf-8") as f:
            f.writelines(others)

        def refused():
            with contextlib.suppress(hive.OperationalError):
                return not rows(bert, "SELECT 1")
            return True
        wait_until(refused, 10, "a revoked token starts no statement")
        bert.close = lambda: None


def test_a_session_begins_with_its_database_and_settings():
    with contextlib.closing(connect()) as c:
        rows(c, "CREATE DATABASE start")

        def opened(settings):
            return c.client.OpenSession(T.TOpenSessionReq(9, configuration=settings))
        session = opened({"use:database": "start",
                          "set:hiveconf:spark.sql.session.timeZone": "Asia/Tokyo"}).sessionHandle

        def first_row(overlay):
            request = T.TExecuteStatementReq(session, "SELECT current_database(), timestamp_seconds(0)", overlay)
            handle = c.client.ExecuteStatement(request).operationHandle
            columns = c.client.FetchResults(T.TFetchResultsReq(handle, 0, 9)).results.columns
            return [column.stringVal.values[0] for column in columns]
        assert first_row({"spark.sql.session.timeZone": "UTC"}) == ["start", "1970-01-01 00:00:00"]
        assert first_row({}) == ["start", "1970-01-01 09:00:00"]
        assert "SCHEMA_NOT_FOUND" in opened({"use:database": "nowhere"}).status.errorMessage
        assert "spark.sql.unknown" in opened({"set:hiveconf:spark.sql.unknown": "1"}).status.errorMessage


def test_cancel_timeout_and_log():
    with contextlib.closing(connect()) as c:
        cursor = c.cursor()
        cursor.execute(ENDLESS, async_=True)
        assert cursor.poll().operationState == STATE.RUNNING_STATE
        cursor.cancel()
        wait_until(lambda: cursor.poll().operationState == STATE.CANCELED_STATE, 10, "it is cancelled")
        status = c.client.ExecuteStatement(T.TExecuteStatementReq(c.sessionHandle, ENDLESS, queryTimeout=1)).status
        assert status.sqlState == "HYT00", status
        cursor.execute("SELECT count(*) FROM range(10)")
        assert any("has succeeded" in line for line in cursor.fetch_logs())
    wait_until(lambda: not running_jobs(), 10, "no job runs")


def test_a_client_that_goes_away_ends_its_query():
    c = connect()
    c.cursor().execute(ENDLESS, async_=True)
    assert wait_until(running_jobs, 10, "it runs")[0]["name"] == "Thrift: SELECT"
    c._transport.close()
    wait_until(lambda: not running_jobs(), 10, "it ends")


def test_large_results_stream_and_small_ones_rewind():
    gateway = CLUSTER.pids("gateway")[0]
    with contextlib.closing(connect()) as c:
        def start(sql):
            return c.client.ExecuteStatement(T.TExecuteStatementReq(c.sessionHandle, sql)).operationHandle

        def fetch(handle, count, orientation=T.TFetchOrientation.FETCH_NEXT):
            return c.client.FetchResults(T.TFetchResultsReq(handle, orientation, count))
        small = start("SELECT string(id) FROM range(5) ORDER BY id")
        steps = [(2, "NEXT", "01"), (2, "NEXT", "23"), (1, "PRIOR", "1"), (9, "FIRST", "01234"), (9, "NEXT", "")]
        for count, way, wanted in steps:
            page = fetch(small, count, getattr(T.TFetchOrientation, "FETCH_" + way))
            assert page.results.columns[0].stringVal.values == list(wanted)

        def anonymous_bytes():
            return int(harness.process_text(gateway, "status").split("RssAnon:")[1].split()[0]) << 10
        before, most, ids = anonymous_bytes(), 0, []
        large = start("SELECT id, lpad(string(id), 1500, 'x') FROM range(100000)")
        while page := fetch(large, 1000).results.columns[0].i64Val.values:
            assert len(page) == 1000
            ids += page
            most = max(most, anonymous_bytes())
        assert sorted(ids) == list(range(100000))
        assert harness.SANITIZED or most - before < 75 << 20, f"{most - before} bytes for a result of 150 MB"
        assert "forwards" in fetch(large, 1, T.TFetchOrientation.FETCH_FIRST).status.errorMessage


def test_bad_input():
    def answer_to(data):
        with socket.create_connection(("127.0.0.1", THRIFT), 30) as s:
            s.sendall(data)
            return s.makefile("rb").read()
    assert b"Kerberos is not" in answer_to(b"\1\0\0\0\6GSSAPI")
    assert b"longer than" in answer_to(b"\1\0\0\0\5PLAIN\5\0\0\0\4\0a\0b\x7f\0\0\0")
    assert b" 405 " in answer_to(b"GET / HTTP/1.1\r\nHost: localhost\r\n\r\n")
    unknown = {"Authorization": "Bearer " + "0" * 64}
    for headers, status in ({}, 400), ({"Origin": "http://localhost"}, 403), (unknown, 401):
        with contextlib.closing(http.client.HTTPConnection("127.0.0.1", THRIFT)) as web:
            web.request("POST", "/cliservice", b"no Thrift", headers)
            assert web.getresponse().status == status
    with contextlib.closing(connect()) as c:
        assert "NUL" in error_of(lambda: rows(c, "SELECT 1\0; DROP TABLE t"))
        assert "Invalid method name" in error_of(lambda: c.client.GetLog(T.TGetLogReq(T.TOperationHandle(
            T.THandleIdentifier(b"", b""), 0, True))))
        assert rows(c, "SELECT count(*) > 300 FROM sql_keywords()") == [(True,)]


def test_a_taken_port_is_an_error():
    done = harness.run([harness.EIDER, "up", "--workers", "1", "--spark-port", "0", "--thrift-port", str(THRIFT)],
                       env={"EIDER_DATA_DIR": harness.temporary()})
    assert done.returncode != 0 and f"port {THRIFT}" in done.stderr and "--thrift-port" in done.stderr, done


if __name__ == "__main__":
    harness.main(globals(), cluster={"workers": 1, "cores": 1,
                                     "options": ["--spark-port", "0", "--thrift-port", str(THRIFT)]})
