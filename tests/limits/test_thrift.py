"""The limits of the Thrift port."""
import struct

from suite import MIB, Refusal, limit, main, refused
from harness import wait_until
from protocols import Connection


def text(value):
    return struct.pack(">I", len(value)) + value


class Thrift(Connection):
    def __init__(self, cluster):
        super().__init__(cluster, "thrift")
        self.socket.sendall(b"\1" + text(b"PLAIN") + b"\5" + text(b"\0user\0" + cluster.client["token"].encode()))
        accepted, why = self.read(1) == b"\5", self.frame()
        if not accepted:
            raise Refusal(why.decode())

    def frame(self):
        return self.read(struct.unpack(">I", self.read(4))[0])

    def call(self, name, fields):
        """The response behind its status."""
        self.socket.sendall(text(message(name, fields)))
        reply = self.frame()
        status, _, rest = reply.partition(b"\x0c\0\1\x08\0\1\0\0\0\0\0")
        if not rest:
            raise Refusal(status.decode(errors="replace"))
        return rest

    def session(self):
        """The first field of a request that names it."""
        return b"\x0c\0\1" + self.call(b"OpenSession", b"\x08\0\1\0\0\0\x09")[10:61]


def message(name, fields):
    return b"\x80\1\0\1" + text(name) + b"\0\0\0\0\x0c\0\1" + fields + b"\0\0"


def eventually(action):
    """The gateway may not yet have noticed that earlier connections have closed."""
    def attempt():
        try:
            return action()
        except Refusal:
            return None
    return wait_until(attempt, 10, "there is room")


@limit("Thrift connections of one user")
def test_connections(c, most):
    connections = [eventually(lambda: Thrift(c)) for _ in range(most)]
    with refused(most, "connections"):
        Thrift(c)
    connections[0].close()
    eventually(lambda: Thrift(c)).session()


@limit("Thrift sessions of one user")
def test_sessions(c, most):
    client = eventually(lambda: Thrift(c))
    sessions = [eventually(client.session) for _ in range(most)]
    with refused(most, "sessions"):
        client.session()
    client.call(b"CloseSession", sessions[0])
    client.session()


@limit("Open Thrift statements of one user")
def test_statements(c, most):
    client = eventually(lambda: Thrift(c))
    session = eventually(client.session)
    for _ in range(most):
        client.call(b"GetTableTypes", session)
    with refused(most, "statements"):
        client.call(b"GetTableTypes", session)
    client.call(b"CloseSession", session)
    client.call(b"GetTableTypes", client.session())


@limit("Thrift request")
def test_request(c, most):
    client = eventually(lambda: Thrift(c))
    fields = eventually(client.session) + b"\x0b\0\2"
    room = most - len(message(b"ExecuteStatement", fields + text(b"")))
    assert room > MIB
    client.call(b"ExecuteStatement", fields + text(b"SELECT 1".ljust(room)))
    client.socket.sendall(struct.pack(">I", most + 1))
    assert f"longer than {most} bytes".encode() in client.frame()


if __name__ == "__main__":
    main(globals())
