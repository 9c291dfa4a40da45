"""Small catalog servers for tests without a JVM, and a proxy that loses answers."""

import base64
import contextlib
import hashlib
import hmac
import http.server
import json
import pathlib
import re
import select
import socket
import socketserver
import threading
import urllib.parse
import uuid

AWS_SECRET = "only-for-catalogs"


class Relay(socketserver.BaseRequestHandler):
    def handle(self):
        proxy, doomed = self.server, False
        with contextlib.suppress(OSError), socket.create_connection(("127.0.0.1", proxy.target)) as server:
            while not proxy.down:
                source = select.select([self.request, server], [], [])[0][0]
                data = source.recv(1 << 20)
                if not data or proxy.down:
                    return
                if source is self.request and proxy.mark and proxy.mark in data:
                    proxy.mark, doomed = None, True
                if doomed and (source is server or not proxy.delivers):
                    proxy.down = proxy.stays_down
                    return
                (server if source is self.request else self.request).sendall(data)


class LossyProxy(socketserver.ThreadingTCPServer):
    daemon_threads = True

    def __init__(self, target):
        super().__init__(("127.0.0.1", 0), Relay)
        self.target, self.port, self.mark, self.down = target, self.server_address[1], None, False
        threading.Thread(target=self.serve_forever, daemon=True).start()

    @contextlib.contextmanager
    def losing(self, mark, delivers=True, stays_down=False):
        """Loses the answer to the next request that contains these bytes, or the request itself."""
        self.delivers, self.stays_down, self.mark = delivers, stays_down, mark
        try:
            yield
            assert self.mark is None, f"no request had {mark}"
        finally:
            self.mark, self.down = None, False


class JsonHandler(http.server.BaseHTTPRequestHandler):
    def log_message(self, *_):
        pass

    def do_GET(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0))).decode()
        self.server.sources.add(self.client_address[0])
        status, reply = self.server.answer(self)
        text = json.dumps(reply).encode()
        self.send_response(status)
        self.send_header("Content-Length", str(len(text)))
        self.end_headers()
        self.wfile.write(text)

    do_POST = do_DELETE = do_GET


class JsonServer(http.server.HTTPServer):
    request_queue_size = 64

    def __init__(self):
        super().__init__(("127.0.0.1", 0), JsonHandler)
        self.sources, self.databases, self.tables = set(), {}, {}
        threading.Thread(target=self.serve_forever, daemon=True).start()


def is_signed(request, service):
    """With SigV4 and AWS_SECRET."""
    given = re.match(
        r".*Credential=\w+/([^,]+),SignedHeaders=([^,]+),Signature=(\w+)", request.headers["Authorization"]
    )
    if not given or given[1].split("/")[2] != service:
        return False
    path, _, query = request.path.partition("?")
    headers = [f"{name}:{request.headers[name]}" for name in sorted(given[2].split(";"))]
    lines = [request.command, urllib.parse.quote(path), "&".join(sorted(query.split("&"))), *headers, "", given[2]]
    digest = hashlib.sha256("\n".join([*lines, hashlib.sha256(request.body.encode()).hexdigest()]).encode()).hexdigest()
    key = f"AWS4{AWS_SECRET}".encode()
    for step in [
        *given[1].split("/"),
        "\n".join(["AWS4-HMAC-SHA256", request.headers["x-amz-date"], given[1], digest]),
    ]:
        key = hmac.digest(key, step.encode(), "sha256")
    return key.hex() == given[3]


def page(member, items, token, token_member):
    """One item at a time."""
    at = int(token or 0)
    return {member: items[at:at + 1], **({token_member: str(at + 1)} if at + 1 < len(items) else {})}


class RestCatalog(JsonServer):
    """With OAuth and a prefix. pyiceberg checks and applies the commits."""

    CREDENTIAL = "etl:client-secret-4711"

    def __init__(self, warehouse, vended=None, put=None):
        super().__init__()
        self.warehouse, self.vended, self.put = warehouse, vended or {}, put or self.put_file
        self.token, self.logins = "first-token", 0

    @staticmethod
    def put_file(uri, data):
        path = pathlib.Path(uri.removeprefix("file:"))
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(data)

    def answer(self, request):
        url = urllib.parse.urlsplit(request.path)
        path, query = (
            [urllib.parse.unquote(p) for p in url.path.split("/")[2:]],
            dict(urllib.parse.parse_qsl(url.query)),
        )
        if path == ["oauth", "tokens"]:
            form = dict(urllib.parse.parse_qsl(request.body))
            self.logins += 1
            if f"{form['client_id']}:{form['client_secret']}" != self.CREDENTIAL:
                return 401, {"error": "invalid_client", "error_description": f"{form['client_secret']} is wrong"}
            return 200, {"access_token": self.token, "expires_in": 600}
        accepted = f"Bearer {self.token}", "Basic " + base64.b64encode(self.CREDENTIAL.encode()).decode()
        if request.headers["Authorization"] not in accepted and not is_signed(request, "execute-api"):
            return 401, {"error": {"message": "the token has expired"}}
        if path == ["config"]:
            return 200, {"defaults": {}, "overrides": {"prefix": "tenant"}}
        assert path[0] == "tenant" and request.headers["X-Iceberg-Access-Delegation"] == "vended-credentials"
        from pyiceberg.exceptions import CommitFailedException

        try:
            return 200, self.route(request.command, path[1:], query, json.loads(request.body or "{}")) or {}
        except KeyError as missing:
            return 404, {"error": {"message": f"{missing} does not exist"}}
        except CommitFailedException as conflict:
            return 409, {"error": {"message": str(conflict)}}

    def route(self, method, path, query, body):
        if path == ["tables", "rename"]:
            old, new = ((*body[side]["namespace"], body[side]["name"]) for side in ("source", "destination"))
            return self.tables.update({new: self.tables.pop(old)})
        if (method, len(path)) == ("POST", 1):
            return self.databases.update({tuple(body["namespace"]): body["properties"]})
        if len(path) == 1:
            below = [n for n in sorted(self.databases) if "\x1f".join(n[:-1]) == query.get("parent", "")]
            return page("namespaces", below, query.get("pageToken"), "next-page-token")
        space = tuple(path[1].split("\x1f"))
        properties, name = self.databases[space], (*space, path[-1])
        if len(path) == 2:
            return {"properties": self.databases.pop(space) if method == "DELETE" else properties}
        if path[2] == "properties":
            return properties.update(body["updates"])
        if (method, len(path)) == ("GET", 3):
            names = [{"name": n[-1]} for n in sorted(self.tables) if n[:-1] == space]
            return page("identifiers", names, query.get("pageToken"), "next-page-token")
        if len(path) == 3:
            return self.result(None, {"location": f"{self.warehouse}/{uuid.uuid4()}"})
        if method == "POST":
            self.commit(name, body)
        location, metadata = self.tables.pop(name) if method == "DELETE" else self.tables[name]
        return self.result(location, json.loads(metadata.model_dump_json()))

    def result(self, location, metadata):
        return {
            "metadata-location": location,
            "metadata": metadata,
            "storage-credentials": [{"prefix": metadata["location"], "config": self.vended}],
        }

    def commit(self, name, body):
        from pyiceberg.catalog import MetastoreCatalog
        from pyiceberg.table import CommitTableRequest, update

        request = CommitTableRequest(**{**body, "identifier": {"namespace": name[:-1], "name": name[-1]}})
        location, metadata = self.tables.get(name, (None, None))
        for requirement in request.requirements:
            requirement.validate(metadata)
        metadata = update.update_table_metadata(
            metadata or MetastoreCatalog._empty_table_metadata(),
            request.updates,
            enforce_validation=True,
            metadata_location=location,
        )
        self.tables[name] = f"{metadata.location}/metadata/00000-{uuid.uuid4()}.metadata.json", metadata
        self.put(self.tables[name][0], metadata.model_dump_json().encode())


class Glue(JsonServer):
    """Unlike moto, it refuses a stale VersionId."""

    def __init__(self):
        super().__init__()
        self.partitions = {}

    def answer(self, request):
        operation, body = request.headers["X-Amz-Target"].removeprefix("AWSGlue."), json.loads(request.body)
        assert is_signed(request, "glue")
        try:
            reply = (self.of_partitions if "Partition" in operation else self.of_records)(operation, body) or {}
        except KeyError:
            reply = {"__type": "EntityNotFoundException"}
        return 400 if "__type" in reply else 200, reply

    def of_records(self, operation, body):
        kind = "Table" if "Table" in operation else "Database"
        records = self.tables.setdefault(body["DatabaseName"], {}) if kind == "Table" else self.databases
        record = body.get(kind + "Input")
        if operation.endswith("s"):
            return page(kind + "List", list(records.values()), body.get("NextToken"), "NextToken")
        if operation.startswith("Get"):
            return {kind: records[body["Name"]]}
        if operation.startswith("Delete"):
            self.partitions.pop((body.get("DatabaseName"), body["Name"]), None)
            return records.pop(body["Name"])
        if operation.startswith("Create") and record["Name"] in records:
            return {"__type": "AlreadyExistsException"}
        if operation == "UpdateTable" and body["VersionId"] != records[record["Name"]]["VersionId"]:
            return {"__type": "ConcurrentModificationException"}
        return records.update({record["Name"]: dict(record, VersionId=str(uuid.uuid4()))})

    def of_partitions(self, operation, body):
        records = self.partitions.setdefault((body["DatabaseName"], body["TableName"]), {})
        for record in body.get("PartitionInputList", []):
            records.setdefault(tuple(record["Values"]), record)
        if operation == "DeletePartition":
            del records[tuple(body["PartitionValues"])]
        return page("Partitions", list(records.values()), body.get("NextToken"), "NextToken")
