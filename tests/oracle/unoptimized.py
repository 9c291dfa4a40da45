#!/usr/bin/env python3
"""A task on which DuckDB's optimizer fails runs again without it, gives the right answer, and is counted."""
import data
from oracle import Gateway, Oracle, on_terminate
from run import Judge, ask, corpus, judge, new_oracle
import test_metrics


def counted(cluster):
    workers = [t["targets"][0] for t in cluster.rest("GET", "/v1/targets")[1] if t["labels"]["role"] == "worker"]
    pages = [test_metrics.ask(address, "/metrics", ca=cluster.client["ca"])[1] for address in workers]
    return sum(test_metrics.samples(page)["eider_tasks_unoptimized_total", None] for page in pages)


def main():
    on_terminate()
    maker = Oracle()
    folder = data.make(maker.run, 1)
    maker.close()
    sql, = (query.sql for query in corpus(folder, "regressions") if "regr_slope(([2])[1], a.u8)" in query.sql)
    with Judge(folder, 2, 1, "shuffle") as tables:
        gateway, oracle = Gateway(tables.cluster.client), new_oracle(folder)
        assert counted(tables.cluster) == 0
        assert not judge(sql, False, ask(oracle, sql), ask(gateway, sql))
        test_metrics.wait_until(lambda: counted(tables.cluster) >= 1, 10, "the task is counted")
        oracle.close()
        gateway.close()


if __name__ == "__main__":
    main()
