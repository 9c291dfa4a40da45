"""What Prometheus waits for a master with 1,000 workers (bench_nodes.c). A part of bench/run.py."""
import http.client
import os
import statistics
import subprocess
import time
import urllib.parse
from typing import Any

from harness import BUILD, Cluster, wait_until

NODES = 1000


def scrape(report: Any, options: Any) -> None:
    subprocess.run(["ninja", "-C", BUILD, "bench/bench_nodes"], check=True, stdout=subprocess.DEVNULL)
    with Cluster(workers=1) as cluster, subprocess.Popen(
            [os.path.join(BUILD, "bench", "bench_nodes"), cluster.client["master"],
             os.path.join(cluster.directory, "pki"), str(NODES - 1)], stdin=subprocess.PIPE):
        web = http.client.HTTPConnection(urllib.parse.urlsplit(cluster.client["ui"]).netloc)

        def once() -> tuple[float, bytes]:
            time.sleep(0.1)
            begin = time.perf_counter()
            web.request("GET", "/metrics")
            text = web.getresponse().read()
            return (time.perf_counter() - begin) * 1000, text
        wait_until(lambda: once()[1].count(b"\neider_node_cores{") == NODES, 60, "all have told their figures")
        times = [once()[0] for _ in range(10 * options.runs)]
        report.add(f"/metrics with {NODES} workers, {len(once()[1]) // 1000} kB", statistics.median(times), "ms", 5,
                   True, (min(times), max(times)))
