"""The settings of hive-site.xml that say where the metastore is, and how to reach it."""
from __future__ import annotations

import os
import re

NAME = "hive-site.xml"
_WANTED = re.compile(r"(?!.*(password|warehouse))(hive\.metastore\.|metastore\.catalog\.default$|iceberg\..*hive\.|"
                     r"aws\.region$|aws\.glue\.)", re.IGNORECASE)
_METASTORES = ("hive.metastore.uris", "hive.metastore.client.factory.class")


def _find(conf: dict[str, str], conf_directory: str) -> str | None:
    """In the order of Spark's class path. Only a driver in the cluster has the files of --files on it."""
    in_cluster = conf.get("spark.submit.deployMode") == "cluster"
    paths = [path for path in conf.get("spark.files", "").split(",") if in_cluster and os.path.basename(path) == NAME]
    directories = (conf_directory, os.environ.get("HADOOP_CONF_DIR"), os.environ.get("YARN_CONF_DIR"))
    paths += [os.path.join(directory, NAME) for directory in directories if directory]
    return next((path for path in paths if os.path.isfile(path)), None)


def _read(path: str) -> dict[str, str]:
    from xml.etree import ElementTree  # most programs have no such file

    try:
        properties = ElementTree.parse(path).getroot().iter("property")
    except ElementTree.ParseError as e:
        raise ValueError(f"{path} is not valid XML: {e}") from None
    return {(each.findtext("name") or "").strip(): (each.findtext("value") or "").strip() for each in properties}


def add_to(conf: dict[str, str], conf_directory: str) -> dict[str, str]:
    """As in Spark, the session catalog is that metastore only with enableHiveSupport()."""
    path = _find(conf, conf_directory)
    site = _read(path) if path else {}
    if not any(site.get(key) for key in _METASTORES):
        return conf
    return {"spark.sql.catalogImplementation": "in-memory",
            **{f"spark.hadoop.{key}": value for key, value in site.items() if _WANTED.match(key)}, **conf}
