"""Calls of HiveServer2's protocol whose answers are compared with those of Spark's Thrift server.

usage: thrift_calls.py PORT    writes tests/golden/thrift/spark.json from the server at that port
"""
import json
import os
import re
import sys

from pyhive import hive
from TCLIService import ttypes as T

GOLDEN = os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "golden", "thrift", "spark.json")
SETUP = [
    "CREATE DATABASE calls COMMENT 'for the calls'",
    "CREATE DATABASE callsx",
    """CREATE TABLE calls.all_types (b BOOLEAN, y TINYINT, s SMALLINT, i INT COMMENT 'a number', l BIGINT, f FLOAT,
       d DOUBLE, n DECIMAL(12,3), t STRING, v VARCHAR(7), c CHAR(3), x BINARY, day DATE, ts TIMESTAMP,
       ntz TIMESTAMP_NTZ, a ARRAY<INT>, m MAP<STRING,INT>, r STRUCT<p:INT,q:DOUBLE>, u STRUCT<p:STRING>)
       USING parquet COMMENT 'one of each'""",
    "CREATE TABLE calls.allxtypes (k INT, p STRING) USING parquet PARTITIONED BY (p)",
    "CREATE VIEW calls.some_view AS SELECT 1 AS one, k FROM calls.allxtypes",
    "CREATE TEMPORARY VIEW all_temp AS SELECT 'x' AS x",
]
STATEMENTS = [
    "SELECT true, 1Y, 2S, 3, 4L, 1.1F, 1e300, double('nan'), 'é', x'00ff', NULL",
    "SELECT * FROM VALUES (true, 1Y, 2S, 3, 4L, 5F, 6D, 'a', x'01', 1.5, DATE'2024-01-02'), "
    "(NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL, NULL)",
    "SELECT IF(id % 3 = 0, NULL, id) AS n FROM range(20) ORDER BY id",
    "SELECT 1.50, -0.00000001, CAST(0 AS DECIMAL(20,10)), 12345678901234567890123456789.012345678",
    "SELECT DATE'0001-01-01', TIMESTAMP'2024-01-02 03:04:05', TIMESTAMP'2024-07-02 03:04:05.120', "
    "TIMESTAMP_NTZ'2024-01-02 03:04:05.000001'",
    "SELECT INTERVAL '1-2' YEAR TO MONTH, INTERVAL '-14' MONTH, INTERVAL 1 DAY, "
    "INTERVAL '-1 02:03:04.5' DAY TO SECOND, "
    "INTERVAL '-0.5' SECOND, make_interval(1, 2, 0, 3, 4)",
    "SELECT array('a', NULL, 'q\"r'), array(1.0D, 1e10), array(1.50), array(DATE'2024-01-02'), "
    "array(x'41'), array(true), "
    "array(TIMESTAMP'2024-01-02 03:04:05'), array(INTERVAL 1 DAY), array(), "
    "array(array(1), NULL), array(0.00000001)",
    "SELECT map('b', 1, 'a', NULL), map(10, 'x', 9, 'y'), "
    "named_struct('a', 1, 'b', 'x', 'c', NULL, 'd', array(1)), map()",
    "SELECT CAST('a' AS VARCHAR(3)) AS v",
    "SELECT * FROM calls.all_types",
    "SET TIME ZONE 'America/New_York'",
    "SELECT timestamp_seconds(1700000000), array(timestamp_seconds(1720000000))",
    "SET spark.sql.session.timeZone=UTC",
    "SET hivevar:answer=42",
    "SELECT ${answer} AS a, ${hivevar:answer} AS b, '${at_login}' AS c",
    "SET spark.sql.shuffle.partitions",
    "SELECT 1 AS one;",
    "/* {\"app\": \"dbt\"} */ SELECT current_database() AS db -- the end",
    "USE calls",
    "INSERT INTO allxtypes VALUES (1, 'a')",
    "SHOW TABLES",
    "SHOW PARTITIONS allxtypes",
    "DESCRIBE allxtypes",
    "SELECT * FROM nowhere",
    "SELECT nothing FROM allxtypes",
    "SELEC 1",
    "SELECT 1 / (k - 1) FROM allxtypes",
    "SELECT raise_error('mine')",
]
METADATA = [
    ("GetCatalogs", {}), ("GetTableTypes", {}), ("GetTypeInfo", {}),
    ("GetSchemas", {"schemaName": "call%"}), ("GetSchemas", {"schemaName": "CALL_"}),
    ("GetSchemas", {"schemaName": "glob%"}), ("GetSchemas", {"schemaName": "none"}),
    ("GetTables", {"schemaName": "calls"}), ("GetTables", {"schemaName": "calls", "tableName": "all_types"}),
    ("GetTables", {"schemaName": "calls", "tableName": "all\\_types"}),
    ("GetTables", {"schemaName": "call%", "tableName": "%", "tableTypes": ["VIEW"]}),
    ("GetTables", {"schemaName": "calls", "tableTypes": ["TABLE"]}),
    ("GetTables", {"schemaName": "calls", "tableName": "it's"}),
    ("GetColumns", {"schemaName": "calls", "tableName": "%"}),
    ("GetColumns", {"schemaName": "calls", "tableName": "all\\_types", "columnName": "t%"}),
    ("GetColumns", {"schemaName": "calls", "tableName": "none"}),
    ("GetFunctions", {"schemaName": "calls", "functionName": "uppe_"}),
    ("GetPrimaryKeys", {"schemaName": "calls", "tableName": "all_types"}),
    ("GetCrossReference", {"parentSchemaName": "calls", "parentTableName": "all_types", "foreignSchemaName": "calls",
                           "foreignTableName": "allxtypes"}),
]


def column(description, data):
    """[type, its qualifiers, the member of the union that has the values, the values]"""
    entry = description.typeDesc.types[0].primitiveEntry
    qualifiers = entry.typeQualifiers.qualifiers if entry.typeQualifiers else {}
    (member, cells), = ((name, field) for name, field in vars(data).items() if field is not None)
    nulls = int.from_bytes(cells.nulls, "little")
    values = [None if nulls >> i & 1 else v.hex() if isinstance(v, bytes) else repr(v) if isinstance(v, float) else v
              for i, v in enumerate(cells.values)]
    return [T.TTypeId._VALUES_TO_NAMES[entry.type],
            {name: q.i32Value for name, q in qualifiers.items()}, member, values]


def result(client, response):
    if response.status.statusCode != T.TStatusCode.SUCCESS_STATUS:
        condition = re.search(r"\[([A-Z_.]+)\]", response.status.errorMessage)
        return {"state": response.status.sqlState, "condition": condition and condition[1]}
    handle = response.operationHandle
    state = client.GetOperationStatus(T.TGetOperationStatusReq(handle))
    schema = client.GetResultSetMetadata(T.TGetResultSetMetadataReq(handle)).schema
    rows = client.FetchResults(T.TFetchResultsReq(handle, T.TFetchOrientation.FETCH_NEXT, 1000)).results
    client.CloseOperation(T.TCloseOperationReq(handle))
    return {"type": handle.operationType, "has_rows": handle.hasResultSet, "operation": state.operationState,
            "names": [c.columnName for c in schema.columns],
            "columns": [column(*pair) for pair in zip(schema.columns, rows.columns or [])]}


def compared(call, answer):
    """Without the help text and the Java class of a function, and with CHAR and VARCHAR as STRING."""
    if call == "SELECT * FROM calls.all_types":
        return {**answer, "columns": [["STRING_TYPE", {}, *c[2:]] if "CHAR" in c[0] else c for c in answer["columns"]]}
    if call.startswith("GetFunctions") and "columns" in answer:
        return {**answer, "columns": answer["columns"][:3]}
    return answer


def answers(port):
    connection = hive.connect("127.0.0.1", port, configuration={
        "set:hivevar:at_login": "there", "set:hiveconf:spark.sql.shuffle.partitions": "7"})
    client, session, out = connection.client, connection.sessionHandle, {}
    for sql in SETUP:
        connection.cursor().execute(sql)
    for name, arguments in METADATA:
        request = getattr(T, f"T{name}Req")(sessionHandle=session, **arguments)
        out[f"{name} {arguments}"] = result(client, getattr(client, name)(request))
    for sql in STATEMENTS:
        out[sql] = result(client, client.ExecuteStatement(T.TExecuteStatementReq(session, sql)))
    for name in "calls", "callsx":
        connection.cursor().execute("USE default")
        connection.cursor().execute(f"DROP DATABASE {name} CASCADE")
    connection.close()
    return out


if __name__ == "__main__":
    recorded = answers(int(sys.argv[1]))
    with open(GOLDEN, "w", encoding="utf-8") as f:
        f.write("{\n" + ",\n".join(f"{json.dumps(k)}: {json.dumps(v)}" for k, v in recorded.items()) + "\n}\n")
