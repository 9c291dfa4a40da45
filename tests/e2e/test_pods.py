#!/usr/bin/env python3
"""Pods on real workers with the real kubectl: plain programs, containers, the balancer, DNS, logs and exec."""

import collections
import concurrent.futures
import contextlib
import functools
import http.client
import json
import os
import shutil
import signal
import socket
import struct
import threading

import harness
from harness import one_sentence, temporary, wait_until
from pods import (
    Kubectl,
    Load,
    ask,
    deployment,
    free_port,
    get,
    is_ready,
    need_containers,
    pod,
    pods_of,
    private_network,
    program,
    registry,
    registry_files,
    service,
    wait_for_pods,
    web_image,
    web_program,
)
from test_task_rights import ACCOUNT, ClusterOf

PORT_80 = [{"containerPort": 80}]
CLUSTER = None


@functools.cache
def shared():
    """The cluster of all tests of this file, with the image loaded, and its kubectl."""
    need_containers()
    done = CLUSTER.cli("image", "load", "--share", web_image())
    assert "Loaded the image mywebapp:latest" in done.stdout, done.stderr
    return CLUSTER, Kubectl(CLUSTER.cli)


def container(*command, name="main", **more):
    return {"name": name, "image": "mywebapp", **({"command": list(command)} if command else {}), **more}


def web(**more):
    return program(web_program(), "{port}", ports=PORT_80, **more)


def state_of(one, index=0):
    return one["status"].get("containerStatuses", [{}] * (index + 1))[index]


def waits_with(reason):
    return lambda one: state_of(one).get("state", {}).get("waiting", {}).get("reason") == reason


def has_phase(phase):
    return lambda one: one["status"]["phase"] == phase


def address_of(one):
    mapped = one["metadata"].get("annotations", {}).get("eider/ports", "80=80")
    return one["status"]["podIP"], int(mapped.split("=")[1])


def test_no_request_fails_in_an_update_a_scale_or_a_change_of_the_master():
    cluster, kubectl = shared()
    port = free_port()
    kubectl.apply(deployment("web", 3, container(ports=PORT_80)), service("web", port, type="LoadBalancer"))
    first = wait_for_pods(cluster, "web", 3)
    assert {one["spec"]["nodeName"] for one in first} == {"worker-1", "worker-2"}
    wait_until(lambda: all(get("127.0.0.1", port) for _ in range(10)), 10, "the balancers listen")
    with Load("127.0.0.1", port) as load:
        wait_until(lambda: len(load.go_on()) == 3, 10, "all replicas answer")
        kubectl("scale", "deployment", "web", "--replicas=4")
        wait_until(lambda: len(load.go_on()) == 4, 20, "the new replica answers")
        kubectl("set", "env", "deployment/web", "VERSION=2")
        updated = wait_for_pods(cluster, "web", 4, lambda one: is_ready(one) and "env" in one["spec"]["containers"][0])
        wait_until(lambda: {version for _, version in load.go_on()} == {"2"}, 10, "only new replicas answer")
        cluster.replace_master()
        kubectl("scale", "deployment", "web", "--replicas=2")
        kept = wait_for_pods(cluster, "web", 2)
        wait_until(lambda: len(load.go_on()) == 2, 10, "two replicas answer")
    assert not load.failed, f"{len(load.failed)} of {len(load.answers)} requests failed"
    assert {one["metadata"]["uid"] for one in kept} < {one["metadata"]["uid"] for one in updated}
    assert [state_of(one)["restartCount"] for one in kept] == [0, 0]
    described = json.loads(kubectl("get", "service", "web", "-o", "json"))["spec"]
    assert get(described["clusterIP"], port) and get("127.0.0.1", described["ports"][0]["nodePort"])
    wait_until(lambda: kubectl.run("top", "pod", kept[0]["metadata"]["name"]).returncode == 0, 10, "usage is known")


def test_a_request_under_way_is_finished_before_sigterm():
    cluster, kubectl = shared()
    port = free_port()
    kubectl.apply(pod("slow", web()), service("slow", port, type="LoadBalancer"))
    wait_until(lambda: all(get("127.0.0.1", port) for _ in range(10)), 10, "the program answers")
    with kubectl.background("logs", "-f", "slow") as follower, concurrent.futures.ThreadPoolExecutor() as threads:
        assert follower.stdout.readline() == "listening as 0\n"
        answer = threads.submit(get, "127.0.0.1", port, "/slow")
        assert follower.stdout.readline() == "slow request\n"
        assert cluster.rest("DELETE", "/api/v1/namespaces/default/pods/slow")[0] == 200
        assert answer.result() == ["slow", "1"]
        assert follower.stdout.read() == "terminated\n"
    wait_for_pods(cluster, "slow", 0)


def test_least_connections():
    cluster, kubectl = shared()
    port = free_port()
    kubectl.apply(deployment("even", 3, web()), service("even", port, type="LoadBalancer"))
    wait_for_pods(cluster, "even", 3)
    wait_until(lambda: len({tuple(get("127.0.0.1", port) or ()) for _ in range(30)} - {()}) == 3, 10, "all answer")
    with contextlib.ExitStack() as stack:
        held = [
            stack.enter_context(contextlib.closing(http.client.HTTPConnection("127.0.0.1", port))) for _ in range(30)
        ]
        counts = collections.Counter(ask(connection, keep=True)[0] for connection in held)
    assert len(counts) == 3 and max(counts.values()) - min(counts.values()) <= 4, counts  # two balancers share them
    kubectl("delete", "deployment/even", "service/even")


def test_probes_restarts_and_logs():
    cluster, kubectl = shared()
    health = {
        "httpGet": {"path": "/health", "port": 80},
        "periodSeconds": 1,
        "failureThreshold": 1,
        "timeoutSeconds": 20,
    }
    kubectl.apply(
        pod("live", web(livenessProbe=health, startupProbe={"tcpSocket": {"port": 80}, "failureThreshold": 30})),
        pod("ready", web(readinessProbe=health)),
        pod(
            "binary",
            web(
                readinessProbe={
                    "exec": {"command": ["sh", "-c", r"printf 'a\377'; exit 1"]},
                    "periodSeconds": 1,
                    "timeoutSeconds": 20,
                }
            ),
        ),
        pod("crash", program("sh", "-c", "seq 5; printf 'no newline' >&2; exit 7")),
        pod("long", program("sh", "-c", "seq -f %01000g 35000"), restartPolicy="Never"),
        pod("once", program("no-such-program"), restartPolicy="Never"),
        pod("late", program("sleep", "100"), restartPolicy="Never", activeDeadlineSeconds=1),
    )
    for name in "live", "ready":
        get(*address_of(wait_for_pods(cluster, name, 1)[0]), "/sick")
    wait_for_pods(cluster, "live", 1, lambda one: is_ready(one) and state_of(one)["restartCount"] == 1)
    assert kubectl("logs", "live", "--previous") == "listening as 0\nterminated\n"
    assert state_of(wait_for_pods(cluster, "ready", 1, lambda one: not is_ready(one))[0])["restartCount"] == 0
    assert (
        "the readiness probe of main fails: HTTP probe failed with statuscode: 500"
        in cluster.cli("why", "pod/ready").stdout
    )
    wait_until(lambda: "fails: a?." in cluster.cli("why", "pod/binary").stdout, 10, "a probe's output is shown")
    assert "Readiness probe failed: a" in kubectl("get", "events", "--field-selector=involvedObject.name=binary")
    crash = wait_for_pods(cluster, "crash", 1, waits_with("CrashLoopBackOff"))[0]
    assert state_of(crash)["lastState"]["terminated"]["exitCode"] == 7
    assert kubectl("logs", "crash", "--tail=2") == "5\nno newline"
    assert "exited with code 7" in cluster.cli("why", "pod/crash").stdout
    wait_for_pods(cluster, "long", 1, has_phase("Succeeded"))
    last = [int(line) for line in kubectl("logs", "long").split()[1:]]
    assert 9000 < len(last) < 21000 and last == list(range(last[0], 35001))
    ended = state_of(wait_for_pods(cluster, "once", 1, has_phase("Failed"))[0])["state"]["terminated"]
    assert ended["reason"] == "StartError" and "no-such-program" in ended["message"], ended
    assert wait_for_pods(cluster, "late", 1, has_phase("Failed"))[0]["status"]["reason"] == "DeadlineExceeded"
    kubectl("delete", "pod", "live", "ready", "binary", "crash", "long", "once", "late", "--wait=false")


def test_configuration_volumes_and_limits():
    cluster, kubectl = shared()
    settings = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "settings"}, "data": {"color": "red"}}
    secret = {"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "keys"}, "stringData": {"key": "s3cret"}}
    volumes = [
        {"name": "notes", "emptyDir": {}},
        {"name": "settings", "configMap": {"name": "settings"}},
        {"name": "keys", "secret": {"secretName": "keys", "defaultMode": 0o400}},
    ]
    mounts = [{"name": v["name"], "mountPath": "/" + v["name"]} for v in volumes]
    env = [
        {"name": "KEY", "valueFrom": {"secretKeyRef": {"name": "keys", "key": "key"}}},
        {"name": "ME", "valueFrom": {"fieldRef": {"fieldPath": "metadata.name"}}},
        {"name": "BOTH", "value": "$(ME)/$(color)"},
    ]
    given = {"env": env, "envFrom": [{"configMapRef": {"name": "settings"}}], "volumeMounts": mounts}
    script = "echo $KEY $BOTH `cat notes/first settings/color keys/key`"
    kubectl.apply(
        pod(
            "full",
            container("sh", "-c", script + "; exec /server", **given),
            container("/server", "81", name="second"),
            initContainers=[container("sh", "-c", "echo init >/notes/first", name="first", **given)],
            volumes=volumes,
        ),
        pod(
            "plain",
            program("sh", "-c", script, **given),
            restartPolicy="Never",
            volumes=volumes,
            initContainers=[program("sh", "-c", "echo init >notes/first", name="first", **given)],
        ),
        pod(
            "greedy",
            container("sh", "-c", "x=x; while true; do x=$x$x; done", resources={"limits": {"memory": "16Mi"}}),
            restartPolicy="Never",
        ),
    )
    wait_for_pods(cluster, "full", 1, lambda one: "not found" in json.dumps(one["status"]))
    kubectl.apply(settings, secret)
    wait_for_pods(cluster, "full", 1)
    wait_for_pods(cluster, "plain", 1, has_phase("Succeeded"))
    assert kubectl("logs", "plain") == "s3cret plain/red init reds3cret\n"
    wait_until(
        lambda: kubectl("logs", "full", "-c", "main") == "s3cret full/red init reds3cret\nlistening as 0\n",
        10,
        "its log",
    )
    kubectl.apply(dict(settings, data={"color": "blue"}))
    seen = kubectl(
        "exec",
        "full",
        "-c",
        "main",
        "--",
        "sh",
        "-c",
        "cat /settings/color; touch /settings/x || wget -qO- localhost:81",
    )
    assert seen == "bluefull 1\n", seen
    ended = state_of(wait_for_pods(cluster, "greedy", 1, has_phase("Failed"))[0])["state"]["terminated"]
    assert ended["reason"] == "OOMKilled", ended
    assert kubectl("exec", "full", "-c", "main", "--", "cat", "/proc/1/oom_score_adj") == "800\n"
    kubectl("delete", "pod", "full", "plain", "greedy", "--wait=false")


def upstream_dns():
    """A resolver that knows every name as 127.0.0.9."""
    server = socket.socket(socket.AF_INET, socket.SOCK_DGRAM)
    server.bind(("127.0.0.1", 15353))

    def serve():
        while True:
            query, client = server.recvfrom(512)
            end = query.index(0, 12) + 5
            record = struct.pack(">HHHIH4B", 0xC00C, 1, 1, 60, 4, 127, 0, 0, 9)
            server.sendto(query[:2] + struct.pack(">5H", 0x8180, 1, 1, 0, 0) + query[12:end] + record, client)

    threading.Thread(target=serve, daemon=True).start()


def test_dns_exec_attach_cp_and_port_forward():
    cluster, kubectl = shared()
    upstream_dns()
    alias = {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": "alias"},
        "spec": {"type": "ExternalName", "externalName": "db.example"},
    }
    kubectl.apply(
        pod("box", container(ports=PORT_80), hostname="box", subdomain="all"),
        service("front", 8080, "box"),
        service("all", 80, "box", clusterIP="None"),
        alias,
        pod("echo", container("sh", "-c", "read line; echo got $line", stdin=True), restartPolicy="Never"),
    )
    ip = wait_for_pods(cluster, "box", 1)[0]["status"]["podIP"]

    def inside(script):
        return kubectl.run("exec", "box", "--", "sh", "-c", script)

    wait_until(
        lambda: inside("wget -qO- front:8080; wget -qO- all.default").stdout == "box 1\nbox 1\n",
        10,
        "names lead to the pod",
    )
    names = inside(
        "for n in all.default.svc.cluster.local alias.default.svc.cluster.local other.example;"
        "do nslookup -type=a $n; done;"
        "nslookup -type=srv _web._tcp.front.default.svc.cluster.local; nslookup -type=a none.default.svc.cluster.local"
    ).stdout
    assert f"Address: {ip}" in names and names.count("Address: 127.0.0.9") == 2, names
    assert "8080 front.default.svc.cluster.local" in names and "NXDOMAIN" in names, names
    assert f"Address: {ip}" in inside("nslookup -type=a box.all.default.svc.cluster.local").stdout
    done = inside("echo out; echo err >&2; exit 5")
    assert (done.returncode, done.stdout) == (5, "out\n") and done.stderr.startswith("err\n"), done

    here, data = temporary(), os.urandom(3 << 20)
    with open(f"{here}/sent", "wb") as f:
        f.write(data)
    kubectl("cp", f"{here}/sent", "box:/tmp/file")
    kubectl("cp", "box:/tmp/file", f"{here}/back")
    with open(f"{here}/back", "rb") as f:
        assert f.read() == data
    wait_for_pods(cluster, "echo", 1)
    assert kubectl("attach", "-i", "echo", stdin="hello\n") == "got hello\n"
    ran = kubectl(
        "run",
        "once",
        "-i",
        "--image=mywebapp",
        "--restart=Never",
        "--command",
        "--",
        "sh",
        "-c",
        "echo first; cat",
        stdin="second\n",
    )
    assert ran == "first\nsecond\n", ran
    port = free_port()
    with kubectl.background("port-forward", "--address=127.0.0.1", "pod/box", f"{port}:80") as forward:
        assert "Forwarding from" in forward.stdout.readline()
        assert [get("127.0.0.1", port) for _ in range(3)] == [["box", "1"]] * 3
    kubectl("delete", "pod", "box", "echo", "once", "--wait=false")


STREAMS = """
import sys
from kubernetes import client, config, stream
config.load_kube_config(sys.argv[1])
api = client.CoreV1Api()
shell = stream.stream(api.connect_get_namespaced_pod_exec, "socket", "default",
                      command=["sh", "-c", "read x; tty; echo $x; exit 4"],
                      stdin=True, stdout=True, tty=True, _preload_content=False)
shell.write_stdin("typed\\n")
shell.run_forever(60)
print(shell.read_stdout().split()[-2:], shell.returncode)
web = stream.portforward(api.connect_get_namespaced_pod_portforward, "socket", "default", ports="80").socket(80)
web.sendall(b"GET / HTTP/1.1\\r\\nConnection: close\\r\\n\\r\\n")
print(web.makefile().read().splitlines()[-1])
"""


def test_websockets_of_the_python_client():
    cluster, kubectl = shared()
    kubectl.apply(pod("socket", container(ports=PORT_80)))
    wait_for_pods(cluster, "socket", 1)
    done = harness.run([harness.client_python(), "-c", STREAMS, kubectl.config], timeout=60)
    assert done.stdout == "['/dev/pts/0', 'typed'] 4\nsocket 1\n", done
    kubectl("delete", "pod", "socket", "--wait=false")


def test_without_root_programs_run_and_missing_tools_are_named():
    private_network()
    home, tools, port = temporary(), temporary(), free_port()
    for path in home, tools:
        os.chown(path, ACCOUNT, ACCOUNT)
    cluster = ClusterOf(ACCOUNT, home)
    cluster.env["EIDER_TOOLS_PATH"] = tools
    with cluster:
        kubectl = Kubectl(functools.partial(cluster.cli, env=cluster.connect("ben")))
        cluster.ok("auth", "grant", "bind", "on", "port", "all", "to", "ben")
        kubectl.apply(
            deployment("web", 2, web()),
            service("web", port, type="LoadBalancer"),
            pod("box", container()),
            pod("spy", program("cat", f"{cluster.directory}/client.json"), restartPolicy="Never"),
        )
        wait_for_pods(cluster, "web", 2)
        wait_for_pods(cluster, "spy", 1, has_phase("Failed"))
        assert "No such file" in kubectl("logs", "spy")
        assert "containers need a worker that runs as root" in cluster.ok("why", "pod/box")
        done = cluster.cli("service", "run", "image", "--image", "mywebapp")
        assert done.returncode == 1 and "containers need a worker that runs as root" in one_sentence(done.stderr), done
        run_low = ("service", "run", "low", "--port", "80", "--", web_program())
        assert "run `apt install haproxy` there" in one_sentence(cluster.cli(*run_low).stderr)
        assert "run `apt install haproxy` there" in cluster.ok("why", "service/web")
        wait_until(
            lambda: "run `apt install haproxy`" in kubectl("describe", "service", "web"),
            10,
            "the Service says what it lacks",
        )
        assert "apt install haproxy" in cluster.cli("doctor").stdout
        shutil.copy(shutil.which("haproxy", path=os.environ["EIDER_TOOLS_PATH"]), tools)
        wait_until(lambda: get("127.0.0.1", port), 20, "the balancer answers")
        wait_until(lambda: "haproxy" not in cluster.ok("why", "deployment/web"), 10, "the problem is gone")
        said = one_sentence(cluster.cli(*run_low).stderr)
        assert "a port below 1024 needs a worker that runs as root" in said and get(
            "127.0.0.1", int(said.split()[-1])
        ), said


def test_a_pod_has_only_its_owners_rights():
    cluster, _ = shared()
    env, _ = cluster.person("anna")
    kubectl = Kubectl(functools.partial(cluster.cli, env=env))
    data = temporary()
    os.chmod(data, 0o755)
    for name, mode in ("open", 0o644), ("private", 0o600):
        with open(f"{data}/{name}", "w", encoding="utf-8") as f:
            f.write(name)
        os.chmod(f.name, mode)
    os.symlink(data, f"{data}/link")

    def mounting(name, path):
        return pod(
            name,
            container(
                "sh",
                "-c",
                "cat /data/open /data/private; id -u; cat /proc/self/uid_map",
                volumeMounts=[{"name": "data", "mountPath": "/data", "readOnly": True}],
            ),
            volumes=[{"name": "data", "hostPath": {"path": path}}],
            restartPolicy="Never",
        )

    kubectl.apply(
        mounting("reader", data),
        mounting("keys", cluster.directory),
        mounting("linked", f"{data}/link"),
        pod("who", program("id", "-u"), restartPolicy="Never"),
    )
    for name in "reader", "who":
        wait_for_pods(cluster, name, 1, has_phase("Succeeded"))
    account, log = kubectl("logs", "who").strip(), kubectl("logs", "reader")
    assert (
        account != "0" and "open" in log and "'/data/private': Permission denied" in log and f"0 {account} " in log
    ), (account, log)
    refused = wait_for_pods(cluster, "keys", 1, waits_with("CreateContainerConfigError"))[0]
    assert "holds files of the cluster" in state_of(refused)["state"]["waiting"]["message"]
    assert "symbolic link" in json.dumps(wait_for_pods(cluster, "linked", 1, has_phase("Failed"))[0]["status"])
    assert cluster.cli("image", "rm", "mywebapp", env=env).returncode == 5
    kubectl("delete", "pod", "reader", "keys", "linked", "who", "--wait=false")


def test_images_are_loaded_pulled_and_missed():
    cluster, kubectl = shared()
    with registry(registry_files("team/web", "7", "7")) as address:
        kubectl.apply(
            pod("pulled", container(image=f"{address}/team/web:7", ports=PORT_80)),
            pod("missing", container(image="team/other:2", ports=PORT_80)),
        )
        assert get(*address_of(wait_for_pods(cluster, "pulled", 1)[0])) == ["pulled", "7"]
    wait_for_pods(cluster, "missing", 1, waits_with("ErrImagePull"))
    assert "`eider image load FILE --name team/other:2`" in cluster.cli("why", "pod/missing").stdout
    archive = web_image("2", "team/other:2", user="web")
    assert (
        harness.run(["gzip", "-1", archive]).returncode == 0
        and cluster.cli("image", "load", archive + ".gz").returncode == 0
    )
    assert get(*address_of(wait_for_pods(cluster, "missing", 1)[0])) == ["missing", "2"]
    assert kubectl("logs", "missing") == "listening as 101\n"
    listed = json.loads(cluster.cli("image", "list", "-o", "json").stdout)["images"]
    assert [image["name"] for image in listed] == ["mywebapp:latest", "team/other:2"] and listed[0][
        "bytes"
    ] > 1 << 20, listed
    assert [cluster.cli("image", "rm", "team/other:2").returncode for _ in range(2)] == [0, 4]
    done = cluster.cli("image", "load", web_program())
    assert done.returncode == 1 and "cannot read an image" in one_sentence(done.stderr)
    kubectl("delete", "pod", "pulled", "missing", "--wait=false")


def test_a_program_sees_its_memory_limit():
    """As a JVM finds it. The supervisor of `eider up` has the umask 077."""
    _, kubectl = shared()
    script = """
        if [ -d /sys/fs/cgroup/memory ]; then
            while IFS=: read -r _ kind path; do
                [ "$kind" != memory ] || cat "/sys/fs/cgroup/memory$path/memory.limit_in_bytes"
            done < /proc/self/cgroup
        else
            IFS=: read -r _ _ path < /proc/self/cgroup; cat "/sys/fs/cgroup$path/memory.max"
        fi"""
    limited = container("sh", "-c", script, resources={"limits": {"memory": "192Mi"}})
    kubectl.apply(pod("limited", limited, restartPolicy="Never"))
    wait_for_pods(CLUSTER, "limited", 1, lambda one: one["status"]["phase"] in ("Succeeded", "Failed"))
    log = kubectl("logs", "limited")
    assert log == f"{192 << 20}\n", log
    kubectl("delete", "pod", "limited", "--wait=false")


def test_pods_keep_their_room_and_leave_drained_and_lost_workers():
    cluster, kubectl = shared()
    kubectl("delete", "deployment,pod", "--all")
    one_core = {"requests": {"cpu": "1"}}
    kubectl.apply(
        deployment("held", 2, web(resources=one_core)),
        pod("large", web(resources={"requests": {"cpu": "2"}})),
        pod("picky", web(), nodeSelector={"disk": "ssd"}),
    )
    wait_until(
        lambda: "didn't match Pod's node affinity/selector" in cluster.cli("why", "pod/picky").stdout,
        10,
        "why it waits",
    )
    kubectl("delete", "pod", "large", "picky")
    kubectl("rollout", "restart", "deployment/held")
    wait_for_pods(
        cluster,
        "held",
        2,
        lambda one: is_ready(one) and "kubectl.kubernetes.io/restartedAt" in one["metadata"]["annotations"],
    )
    cluster.replace_master()
    wait_until(
        lambda: cluster.cli("queue", "list", "-o", "json").stdout.count('"cores":2') == 1,
        10,
        "a new leader keeps their cores",
    )
    assert cluster.sql("SELECT count(*) FROM range(10)").rows == [(10,)]
    assert [node["running"] for node in cluster.rest("GET", "/v1/nodes")[1]["nodes"]] == [1, 1]
    job = cluster.cli("submit", "--cores", "2", "--", "true").stdout.split()[-1]
    assert "the pods of services (`eider service list`) hold 2 cores" in cluster.cli("why", job).stdout
    assert cluster.cli("job", "cancel", job).returncode == 0
    assert cluster.cli("node", "drain", "worker-1").returncode == 0
    moved = wait_for_pods(cluster, "held", 2, lambda one: is_ready(one) and one["spec"]["nodeName"] == "worker-2")
    assert cluster.cli("node", "resume", "worker-1").returncode == 0
    cluster.note_processes()
    worker = next(p["pid"] for p in cluster.processes("worker") if p["name"] == "worker-2")
    os.kill(worker, signal.SIGKILL)
    wait_until(
        lambda: {json.dumps(state_of(one)) for one in pods_of(cluster, "held")}.isdisjoint(
            json.dumps(state_of(one)) for one in moved
        ),
        20,
        "the loss is noticed",
    )
    assert all(get(*address_of(one)) for one in wait_for_pods(cluster, "held", 2))


if __name__ == "__main__":
    with contextlib.suppress(harness.Skip):  # each test says so again
        private_network()
    harness.main(globals(), cluster={"workers": 2, "cores": 2})
