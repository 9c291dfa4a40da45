/* The parser of Eider's commands. */
#include "foundation/base/mem.h"
#include "sql/statement/statement.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static struct ei_arena arena;

/* Returns a clone whose original is gone, so that every test also checks cloning. */
static const struct ei_statement *parse(const char *sql, enum ei_statement_kind kind) {
    struct ei_arena own = {0};
    struct ei_statement s;
    struct ei_error e;
    if (ei_statement_parse(&own, sql, &s, &e) != 0)
        fail_msg("%s: %s", sql, e.text);
    const struct ei_statement *clone = ei_statement_clone(&arena, &s);
    ei_arena_release(&own);
    assert_int_equal(clone->kind, kind);
    return clone;
}

static void test_forms(void **state) {
    static const struct {
        enum ei_statement_kind kind;
        const char *sql, *shown;
    } CASES[] = {
        {EI_STATEMENT_CREATE_EXTERNAL,
         "-- c\nCreate  OR replace External TABLE \"a \"\"t\" as FROM 'x'",
         "CREATE OR REPLACE EXTERNAL TABLE \"a \"\"t\" AS FROM 'x'"},
        {EI_STATEMENT_CREATE_EXTERNAL, "create external table if not exists t as select * from f()",
         "CREATE EXTERNAL TABLE IF NOT EXISTS \"t\" AS FROM f()"},
        {EI_STATEMENT_CREATE_TABLE, "create or replace table a.b.c as from x;",
         "CREATE OR REPLACE TABLE \"a\".\"b\".\"c\" AS from x"},
        {EI_STATEMENT_CREATE_VIEW, "create view v (a) as select 1",
         "CREATE VIEW \"v\" AS SELECT * FROM (select 1\n) AS \"v\"(a)"},
        {EI_STATEMENT_DROP_TABLE, "DROP TABLE if exists t ;", "DROP TABLE IF EXISTS \"t\""},
        {EI_STATEMENT_DROP_VIEW, "drop view v", "DROP VIEW \"v\""},
        {EI_STATEMENT_DROP_DATABASE, "drop schema s cascade", "DROP DATABASE s CASCADE"},
        {EI_STATEMENT_SELECT, "explain /* x /* y */ */ ANALYZE from t", "EXPLAIN ANALYZE from t"},
        {EI_STATEMENT_SELECT, "explain describer", "EXPLAIN describer"},
        {EI_STATEMENT_SELECT, "with s as (from t) select insert or b from s",
         "with s as (from t) select insert or b from s"},
        {EI_STATEMENT_DESCRIBE, "show columns from selected", "DESCRIBE FROM selected"},
        {EI_STATEMENT_SHOW_TABLES, "show tables in pg.s", "SHOW TABLES \"pg\".\"s\""},
        {EI_STATEMENT_SHOW_STATS, "show stats for t", "SHOW STATS \"t\""},
        {EI_STATEMENT_INSERT, "insert into t (a, \"b c\") values (1, 2)",
         "INSERT INTO \"t\" (\"a\", \"b c\") values (1, 2)"},
        {EI_STATEMENT_INSERT, "insert into t (select a, b)", "INSERT INTO \"t\" (select a, b)"},
        {EI_STATEMENT_INSERT, "with s(a) as (select 1) insert into t by name from s",
         "INSERT INTO \"t\" BY NAME with s(a) as (select 1) from s"},
        {EI_STATEMENT_INSERT, "WITH s AS (FROM u) INSERT INTO t WITH r AS (FROM s) FROM r -- x",
         "INSERT INTO \"t\" WITH s AS (FROM u) FROM (WITH r AS (FROM s) FROM r)"},
        {EI_STATEMENT_COPY, "COPY t (a, b) TO 'x.csv'", "COPY (SELECT a, b FROM \"t\") TO 'x.csv'"},
        {EI_STATEMENT_COPY,
         "copy (select ')', $$)$$ -- )\n) to 'it''s' (format PARQUET, partition_by (y, \"m n\"), "
         "header, Sep ';', overwrite true, append false)",
         "COPY (select ')', $$)$$ -- )\n) TO 'it''s' (FORMAT parquet, OVERWRITE, PARTITION_BY "
         "(\"y\", \"m n\"), \"header\", \"sep\" (';'))"},
        {EI_STATEMENT_UPDATE,
         "update t x set x.a = b is distinct from c, b = s.from from s where d",
         "UPDATE \"t\" AS x SET \"a\" = b is distinct from c, \"b\" = s.from FROM s  WHERE d"},
        {EI_STATEMENT_UPDATE, "update t set a = default, b = [1, 2], c = 1. where d -- e",
         "UPDATE \"t\" SET \"a\" = DEFAULT, \"b\" = [1, 2], \"c\" = 1. WHERE d"},
        {EI_STATEMENT_MERGE,
         "merge into t using s on case when matched then a end when matched and case when b then "
         "delete end then delete when not matched then insert (a) values (default)",
         "MERGE INTO \"t\" USING s  ON case when matched then a end WHEN MATCHED AND case when b "
         "then delete end THEN DELETE WHEN NOT MATCHED THEN INSERT (\"a\") VALUES (DEFAULT)"},
    };
    for (size_t i = 0; i < EI_ARRAY_LEN(CASES); i++) {
        struct ei_statement s = *parse(CASES[i].sql, CASES[i].kind);
        s.text = NULL;
        assert_string_equal(ei_statement_show(&arena, &s), CASES[i].shown);
    }
}

static void test_columns(void **state) {
    const struct ei_statement *s =
        parse("create table t (k ENUM('primary', 'a,)') not null, s STRUCT(checked BOOLEAN)[], "
              "\"default\" timestamp with time zone default null comment 'not null', "
              "comment bool default 1 is not null not null) comment 'c'",
              EI_STATEMENT_CREATE_TABLE);
    const struct ei_table_column *c = s->definition.columns.items;
    assert_int_equal(s->definition.columns.count, 4);
    assert_string_equal(s->definition.comment, "c");
    assert_string_equal(c[0].type, "ENUM('primary', 'a,)')");
    assert_string_equal(c[1].type, "STRUCT(checked BOOLEAN)[]");
    assert_string_equal(c[2].type, "timestamp with time zone");
    assert_string_equal(c[2].default_sql, "null");
    assert_string_equal(c[2].comment, "not null");
    assert_string_equal(c[3].default_sql, "1 is not null");
    assert_true(c[0].not_null && !c[1].not_null && !c[2].not_null && c[3].not_null);

    s = parse("alter table t alter a set data type decimal(9, 2) using a / 2", EI_STATEMENT_ALTER);
    assert_int_equal(s->alter.action, EI_ALTER_COLUMN_TYPE);
    assert_string_equal(s->alter.column.type, "decimal(9, 2)");
    assert_string_equal(s->value, "a / 2");
}

static void test_settings_and_streams(void **state) {
    const struct ei_statement *s = parse("SET TIME ZONE 'Asia/Tokyo'", EI_STATEMENT_SET);
    assert_string_equal(s->name, "TimeZone");
    assert_string_equal(s->value, "Asia/Tokyo");
    assert_string_equal(parse("set session a to b;", EI_STATEMENT_SET)->value, "b");
    assert_null(parse("reset TimeZone", EI_STATEMENT_SET)->value);

    s = parse("create stream s with (trigger = '1 s', mode => update) as copy (from x) to 'y'",
              EI_STATEMENT_CREATE_STREAM);
    assert_string_equal(s->stream.options.items[0].value, "1 s");
    assert_string_equal(s->stream.options.items[1].value, "update");
    assert_string_equal(s->stream.write->copy.target, "y");
}

static void test_defaults_in_values(void **state) {
    const struct ei_strings defaults = {(const char *[]){"7", "8"}, 2};
    const char *plain = "values ('default', x.default)";
    assert_string_equal(
        ei_values_with_defaults(&arena, "values (default, f(1, 2)), (3, DEFAULT)", defaults),
        "VALUES (7, f(1, 2)), (3, 8)");
    assert_ptr_equal(ei_values_with_defaults(&arena, plain, defaults), plain);
}

static void test_errors(void **state) {
    static const char *const CASES[][2] = {
        {" -- only a comment\n;", "no SQL statement"},
        {"from t; from u", "one statement at a time"},
        {"create external table", "a name is missing at the end"},
        {"create external table t from 'x'", "AS FROM and files"},
        {"create table t (a)", "a type is missing before \")\""},
        {"create table t (a not null)", "a type is missing"},
        {"create table t (a int", "\")\" is missing"},
        {"create table t (a int, )", "a column name is missing"},
        {"create table t (a int primary key)", "PRIMARY KEY is not supported"},
        {"create table t (a int, check (a > 0))", "CHECK is not supported"},
        {"create table t (a int default 1 default 2)", "before \"default 2)\""},
        {"create table t (a int) stored as orc", "from here on: stored as orc"},
        {"create sequence s", "CREATE sequence s is not supported"},
        {"create view v", "AS is missing"},
        {"create stream s as select 1", "writes its rows with INSERT"},
        {"create connection c 'u' password hunter2", "must look like"},
        {"drop table a b", "from here on: b"},
        {"drop table a.b.c.d.", "a name is missing"},
        {"insert into t", "a query or VALUES is missing"},
        {"insert into t (a b) select 1", "before \"b) select 1\""},
        {"insert into t values (1) on conflict do nothing", "ON CONFLICT"},
        {"update t set a = ?", "not as ?"},
        {"update t set a = , b = 1", "a value is missing"},
        {"delete from t where a) or (b", "parentheses"},
        {"copy (select 1", "parentheses"},
        {"copy (select 1) 'x'", "TO is missing"},
        {"copy (select 1) to x", "a path in quotes"},
        {"copy (select 1) to ''", "not empty"},
        {"copy (select 1) to 'x' (format", "a value is missing"},
        {"copy (select 1) to 'x' (format parquet) more", "from here on: more"},
        {"copy (select 1) to 'x' (partition_by (a b))", "before \"b))\""},
        {"copy (select 1) to 'x' (append, overwrite)", "cannot be combined"},
        {"copy t from 'x'", "use INSERT INTO"},
        {"set spark.sql.shuffle.partitions = 3", "no settings spark.*"},
        {"set x", "a value is missing"},
        {"set x = 1 2", "from here on: 2"},
        {"show tables x", "from here on: x"},
    };
    for (size_t i = 0; i < EI_ARRAY_LEN(CASES); i++) {
        struct ei_error e = {0};
        struct ei_statement s;
        if (ei_statement_parse(&arena, CASES[i][0], &s, &e) == 0 ||
            strstr(e.text, CASES[i][1]) == NULL)
            fail_msg("%s: %s", CASES[i][0], e.text);
        assert_true(e.code == EI_INVALID || e.code == EI_UNSUPPORTED);
    }
}

int main(void) {
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_forms), cmocka_unit_test(test_columns),
                                       cmocka_unit_test(test_settings_and_streams),
                                       cmocka_unit_test(test_defaults_in_values),
                                       cmocka_unit_test(test_errors)};
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    ei_arena_release(&arena);
    return failed;
}
