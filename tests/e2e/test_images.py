"""Whose images a pod may run, and digests."""

import contextlib
import functools
import gzip
import itertools
import json
import os

from harness import Skip, main, one_sentence, run, temporary
from pods import (Kubectl, digest, need_containers, pod, private_network, registry, registry_files, wait_for_pods,
                  web_image, web_image_parts)

CLUSTER = None
DOCKER = "application/vnd.docker."
NUMBERS = itertools.count()


class User:
    def __init__(self, name):
        need_containers()
        if CLUSTER.cli("store", "report").returncode != 0:
            assert CLUSTER.cli("store", "create").returncode == 0
        self.cli = functools.partial(CLUSTER.cli, env=CLUSTER.person(name)[0] if name != "local" else None)
        self.kubectl = Kubectl(self.cli)

    def __call__(self, *words):
        done = self.cli(*words, timeout=90)
        assert done.returncode == 0, (words, done.stderr)
        return done.stdout

    def images(self):
        images = json.loads(self("image", "list", "-o", "json"))["images"]
        return sorted((i["name"], i["owner"], i["shared"]) for i in images)

    def runs(self, image):
        """The version of the image that a pod gets, or why it gets none."""
        name = f"pod{next(NUMBERS)}"
        command = {"name": "main", "image": image, "imagePullPolicy": "IfNotPresent",
                   "command": ["sh", "-c", "echo $VERSION"]}
        self.kubectl.apply(pod(name, command, restartPolicy="Never"))

        def state(one):
            return one["status"].get("containerStatuses", [{}])[0].get("state", {})

        def is_settled(one):
            return "terminated" in state(one) or "message" in state(one).get("waiting", {})

        found = state(wait_for_pods(CLUSTER, name, 1, is_settled)[0])
        answer = self.kubectl("logs", name).strip() if "terminated" in found else found["waiting"]["message"]
        CLUSTER.rest("DELETE", f"/api/v1/namespaces/default/pods/{name}")
        return answer

    def load_as_earlier_versions_did(self, archive, entry):
        layout = temporary()
        assert run(["skopeo", "copy", f"docker-archive:{archive}", f"oci:{layout}:image"]).returncode == 0
        blobs = [entry.path for entry in os.scandir(f"{layout}/blobs/sha256")]
        self("hadoop", "fs", "-mkdir", f"/images/{entry}")
        self("hadoop", "fs", "-put", f"{layout}/index.json", *blobs, f"/images/{entry}")


@functools.cache
def users():
    admin = User("local")
    admin("hadoop", "fs", "-mkdir", "/images")
    admin("hadoop", "fs", "-chmod", "1777", "/images")
    return admin, User("anna"), User("ben")


def test_an_image_serves_its_owner_until_it_is_shared():
    admin, anna, ben = users()
    with registry(registry_files("team/app", "1", "published")) as host:
        name = f"{host}/team/app:1"
        anna("image", "load", web_image("hers"), "--name", name)
        assert (anna.runs(name), ben.runs(name)) == ("hers", "published")
        assert (anna.images(), ben.images()) == ([(name, "anna", False)], [])
        assert ben.cli("hadoop", "fs", "-ls", "/user/anna/.images").returncode != 0
        for words in ("share", name), ("load", "--share", web_image()):
            done = anna.cli("image", *words)
            assert done.returncode == 5 and "only administrators share" in one_sentence(done.stderr), done

        admin("image", "share", name)
        assert ben.runs(name) == "hers" and ben.images() == [(name, "local", True)]
        assert anna.cli("image", "rm", name).returncode == 5
        admin("image", "rm", name)
        assert ben.runs(name) == "published", "the worker does not take the removed image for the pulled one"

    admin("image", "load", web_image("1", "tool"))
    ben("image", "load", web_image("his", "tool"))
    assert "no image tool:latest for user anna" in anna.runs("tool")
    admin("image", "share", "tool")
    assert "Every user" in admin("image", "load", web_image("2", "tool"))
    assert (anna.runs("tool"), ben.runs("tool")) == ("2", "his")
    admin("image", "rm", "tool", "--owner", "ben")
    admin("image", "rm", "tool")
    assert admin.images() == []


def test_images_of_earlier_versions():
    admin, anna, ben = users()
    admin.load_as_earlier_versions_did(web_image("common"), "base:1")
    anna.load_as_earlier_versions_did(web_image("hers"), "draft:1")
    assert (ben.runs("base:1"), anna.runs("draft:1")) == ("common", "hers")
    assert "another user's" in ben.runs("draft:1")
    assert [(name, shared) for name, _, shared in ben.images()] == [("base:1", True), ("draft:1", False)]
    claimed = "draft@" + digest(b"something else")
    anna.load_as_earlier_versions_did(web_image("hers"), claimed)
    assert "does not have that digest" in anna.runs(claimed)
    for name in "base:1", "draft:1", claimed:
        admin("image", "rm", name)


def docker_files(version):
    """(digest, files) of a registry with a list of platforms in Docker's format."""
    config, layer = web_image_parts(version)
    packed = gzip.compress(layer, 1)

    def descriptor(media, data, **more):
        return {"mediaType": DOCKER + media, "digest": digest(data), "size": len(data), **more}

    def document(media, **members):
        return DOCKER + media, json.dumps({"schemaVersion": 2, "mediaType": DOCKER + media, **members}).encode()

    one = "distribution.manifest.v2+json"
    manifest = document(
        one, config=descriptor("container.image.v1+json", config),
        layers=[descriptor("image.rootfs.diff.tar.gzip", packed)]
    )
    platforms = [descriptor(one, b"absent", platform={"os": "linux", "architecture": "s390x"})] + [
        descriptor(one, manifest[1], platform={"os": "linux", "architecture": name}) for name in ("amd64", "arm64")
    ]
    top = document("distribution.manifest.list.v2+json", manifests=platforms)
    files = {f"/v2/app/manifests/{digest(body)}": (media, body) for media, body in (manifest, top)}
    files.update({f"/v2/app/blobs/{digest(blob)}": ("application/octet-stream", blob) for blob in (config, packed)})
    return digest(top[1]), {"/v2/": ("application/json", b"{}"), **files}


def test_digests_are_verified():
    _, anna, _ = users()
    pinned, files = docker_files("pinned")
    wrong = digest(b"another image")
    files[f"/v2/app/manifests/{wrong}"] = files[f"/v2/app/manifests/{pinned}"]
    for name, code, words in (f"app@{pinned}", 1, "not the one in its name"), ("app@sha256:12", 2, "64 lower-case"):
        done = anna.cli("image", "load", web_image(), "--name", name)
        assert done.returncode == code and words in one_sentence(done.stderr), done
    with registry(files) as host:
        assert anna.runs(f"{host}/app:7@{pinned}") == "pinned"
        assert "cannot pull" in anna.runs(f"{host}/app@{wrong}")
        for name in "app", "spoilt":
            anna("image", "load", f"docker://{host}/app@{pinned}", "--name", f"{name}@{pinned}")

    other = os.path.join(temporary(), "other")
    with open(other, "wb") as f:
        f.write(web_image_parts("changed")[0])
    blob = digest(web_image_parts("pinned")[0]).removeprefix("sha256:")
    anna("hadoop", "fs", "-put", "-f", other, f"/user/anna/.images/spoilt@{pinned}/{blob}")
    assert "does not match its digest" in anna.runs(f"spoilt@{pinned}")
    assert anna.runs(f"app@{pinned}") == "pinned"
    for name in "app", "spoilt":
        anna("image", "rm", f"{name}@{pinned}")


if __name__ == "__main__":
    with contextlib.suppress(Skip):  # each test says so again
        private_network()
    main(globals(), cluster={"workers": 1})
