"""Eider at a real server of S3, MinIO, over TLS."""
import os
import socket
import subprocess
import sys

from clients import ABSENT, HERE
import far
from harness import Cluster, main, temporary, wait_until
from test_zookeeper import free_port

MINIO = os.path.join(HERE, "build", "minio", "bin", "minio")


def answers(port):
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


def test_minio():
    home, port = temporary(), free_port()
    os.makedirs(home + "/data/bucket")
    subprocess.run(["openssl", "req", "-x509", "-newkey", "rsa:2048", "-nodes", "-subj", "/CN=s3", "-addext",
                    "subjectAltName=DNS:localhost", "-keyout", "private.key", "-out", "public.crt"],
                   cwd=home, check=True, capture_output=True)
    own = {
        "MINIO_ROOT_USER": "tester",
        "MINIO_ROOT_PASSWORD": "a/secret+key",
        "MINIO_UPDATE": "off",
        "MINIO_BROWSER": "off",
    }
    server = subprocess.Popen([MINIO, "server", "--certs-dir", home, "--address", f"127.0.0.1:{port}", home + "/data"],
                              env=dict(os.environ, **own), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
    os.environ.update(
        AWS_ACCESS_KEY_ID="tester",
        AWS_SECRET_ACCESS_KEY="a/secret+key",
        AWS_CA_BUNDLE=home + "/public.crt",
        AWS_ENDPOINT_URL=f"https://localhost:{port}",
    )
    try:
        wait_until(lambda: answers(port), 20, "MinIO listens")
        with Cluster(workers=2) as c:
            far.ok(c, "store", "create")
            for wrong in ({"AWS_CA_BUNDLE": ""}, {"AWS_ENDPOINT_URL": f"https://127.0.0.1:{port}"}):
                assert "is not trusted" in far.refused(c, "hadoop", "fs", "-ls", "s3://bucket/", env=wrong)
            far.words_of_hadoop(c, "s3a://bucket/words")
            far.statements(c, "s3://bucket/sql")
            far.programs(c, "s3://bucket/programs")
    finally:
        server.kill()
        server.wait()


if __name__ == "__main__":
    if not os.path.exists(MINIO):
        sys.exit(ABSENT)
    main(globals())
