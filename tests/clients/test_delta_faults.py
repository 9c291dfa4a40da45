#!/usr/bin/env python3
"""Commits to a Delta table at MinIO, through a proxy that loses their requests or answers, or kills the gateway."""
import contextlib
import http.client
import http.server
import os
import re
import threading

import catalog_servers
from harness import main, wait_until

CLUSTER = None
FAULTS = []  # each is called in place of sending one commit, which then gets no answer
STATEMENTS = ["INSERT INTO @ VALUES (9, 1)", "UPDATE @ SET n = n + 1 WHERE k = 0",
              "MERGE INTO @ USING (SELECT 1 AS j) s ON k = j WHEN MATCHED THEN UPDATE SET n = n + 1"]


class Proxy(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    upstream = None

    def relay(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        request = self.command, self.path, body, dict(self.headers)

        def send():
            with contextlib.closing(http.client.HTTPConnection("127.0.0.1", self.upstream)) as server:
                server.request(*request)
                answer = server.getresponse()
                return answer, answer.read()
        if FAULTS and self.command == "PUT" and re.search(r"_delta_log/\d+\.json$", self.path):
            FAULTS.pop(0)(send)
            self.close_connection = True
            return
        answer, content = send()
        self.send_response_only(answer.status)
        for name, value in answer.getheaders():
            if name.lower() not in ("content-length", "transfer-encoding"):
                self.send_header(name, value)
        self.send_header("Content-Length", answer.getheader("Content-Length", len(content)))
        self.end_headers()
        self.wfile.write(content)

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = relay


def create(name):
    table = f'delta."s3://bucket/{name}"'
    CLUSTER.sql(f"CREATE TABLE {table} USING delta TBLPROPERTIES ('delta.enableDeletionVectors' = 'true') "
                "AS SELECT range AS k, 0 AS n FROM range(4)")
    return table


def total(table):
    return int(CLUSTER.sql(f"SELECT sum(n) FROM {table}").rows[0][0])


def test_each_statement_counts_once():
    table, held, wanted = create("lost"), [], 0

    def overtaken(send):
        send()
        CLUSTER.sql(f"INSERT INTO {table} VALUES (8, 0)")

    def late(send):  # the first request arrives just before its repetition
        held.pop()()
        send()
    for statement in STATEMENTS:
        for faults in ([lambda send: send()], [lambda send: None], [overtaken], [held.append, late]):
            FAULTS[:] = faults
            CLUSTER.sql(statement.replace("@", table))
            wanted += 1
            assert not FAULTS and total(table) == wanted, (statement, faults)


def test_gateway_killed_around_a_commit():
    table, wanted = create("killed"), 0
    for statement in STATEMENTS:
        for arrives in (False, True):
            def kill(send):
                if arrives:
                    send()
                CLUSTER.kill("gateway")
            FAULTS[:] = [kill]
            assert "unknown" in CLUSTER.error(statement.replace("@", table), timeout=300)[1]
            wait_until(lambda: CLUSTER.cli("sql", "SELECT 1").returncode == 0, 120, "a gateway answers")
            wanted += arrives
            assert total(table) == wanted, (statement, arrives)


if __name__ == "__main__":
    with catalog_servers.minio("eiderkey", "eidersecret") as Proxy.upstream, \
            http.server.ThreadingHTTPServer(("127.0.0.1", 0), Proxy) as proxy:
        threading.Thread(target=proxy.serve_forever, daemon=True).start()
        os.environ.update(AWS_ACCESS_KEY_ID="eiderkey", AWS_SECRET_ACCESS_KEY="eidersecret", AWS_REGION="us-east-1",
                          AWS_ENDPOINT_URL=f"http://127.0.0.1:{proxy.server_port}", AWS_EC2_METADATA_DISABLED="true")
        main(globals(), cluster={"workers": 1})
