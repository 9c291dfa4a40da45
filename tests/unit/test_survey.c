/* Large text is described from a sample and by tasks (source/survey.h). Whichever way it takes, the
 * columns, rows and errors are those of a table that is described in one piece. */
#include "sql/duck/rows.h"
#include "storage/source/survey.h"
#include "foundation/wire/input.h"

#include "facts_env.h" /* last: it has variables with short names */

#define ROWS 24000 /* more than the sample has */
#define SPLIT_BYTES 60000

struct example {
    const char *name;                  /* of the file */
    const char *head, *row;            /* each %d of a row becomes its number */
    const char *last;                  /* behind the rows */
    const char *way;                   /* a letter for each job: guess, survey, alone */
    const char *option, *value, *more; /* more: a second file */
};

struct outcome {
    struct ei_buf text, way;
};

static void append_rows(struct ei_buf *text, const char *row) {
    for (int i = 0; i < ROWS; i++)
        for (const char *p = row; *p != '\0'; p++)
            if (*p == '%')
                ei_buf_printf(text, "%d", i), p++;
            else
                ei_buf_putc(text, *p);
}

static void write_example(const struct example *x) {
    struct ei_buf text = {0};
    ei_buf_puts(&text, x->head);
    append_rows(&text, x->row);
    ei_buf_puts(&text, x->last);
    write_file(x->name, text.data, text.len);
    ei_buf_release(&text);
    if (x->more != NULL) {
        char *second = ei_asprintf("%s2", x->name);
        write_text(second, x->more);
        free(second);
    }
}

static void run_survey(struct ei_surveys *s, const Eider__V1__StageSpec *stage) {
    for (size_t i = 0; i < stage->n_splits; i++) {
        struct ei_duck_table *t = NULL;
        struct ei_error e;
        duckdb_result r;
        if (ei_duck_bind_table(c, stage->tables[0], stage->splits[i], false, &t, &e) != 0)
            fail_msg("%s", e.text);
        assert_int_equal(duckdb_query(c, stage->sql, &r), DuckDBSuccess);
        duckdb_data_chunk chunk = duckdb_fetch_chunk(r);
        duckdb_string_t *answer = duckdb_vector_get_data(duckdb_data_chunk_get_vector(chunk, 0));
        ei_surveys_answer(s, duckdb_string_t_data(answer), duckdb_string_t_length(*answer));
        duckdb_destroy_data_chunk(&chunk);
        duckdb_destroy_result(&r);
        ei_duck_table_close(t);
    }
    ei_surveys_answered(s);
}

static int read_all(const struct ei_table_facts *f, struct ei_buf *out, struct ei_error *e) {
    uint64_t rows = 0, hashes = 0;
    f->input->name = ei_strdup("part");
    for (size_t i = 0; i < EI_MAX(f->split_count, (size_t)1); i++) {
        struct ei_duck_table *t = NULL;
        struct ei_rows r;
        if (ei_duck_bind_table(c, f->input, f->split_count > 0 ? f->splits[i] : f->whole, false, &t,
                               e) != 0)
            return -1;
        int rc = ei_rows_query(c, "SELECT count(*), sum(hash(part) % 99991) FROM part", &r, e);
        if (rc != 0)
            ei_duck_table_explain(t, e);
        ei_duck_table_close(t);
        if (rc != 0)
            return -1;
        rows += ei_rows_number(&r, 0, 0);
        hashes += ei_rows_number(&r, 0, 1);
        ei_rows_release(&r);
    }
    for (size_t i = 0; i < f->input->n_columns; i++)
        ei_buf_printf(out, "%s %s, ", f->input->columns[i]->name, f->input->columns[i]->type);
    ei_buf_printf(out, "%llu rows, %llu", (unsigned long long)rows, (unsigned long long)hashes);
    return 0;
}

/* A job that reads each split in a task. */
static Eider__V1__JobSpec *job_before(struct ei_surveys *s, struct ei_table_facts *f) {
    Eider__V1__StageSpec stage = EIDER__V1__STAGE_SPEC__INIT, *stages = &stage;
    Eider__V1__JobSpec job = EIDER__V1__JOB_SPEC__INIT;
    if (f == NULL)
        return ei_surveys_job(s, NULL);
    stage.tables = &f->input;
    stage.n_tables = job.n_stages = 1;
    stage.splits = f->splits;
    stage.n_splits = f->split_count;
    job.stages = &stages;
    return ei_surveys_job(s, &job);
}

/* As a gateway would. s NULL: in one piece. */
static void ask(const struct example *x, struct ei_surveys *s, struct outcome *o) {
    static const struct ei_table_limits LIMITS = {1, 1, SPLIT_BYTES, SPLIT_BYTES, 0};
    char *path = ei_asprintf("'%s*'", x->name);
    struct ei_table_argument arguments[] = {{NULL, path}, {x->option, x->value}};
    struct ei_table_call call = {strstr(x->name, "json") != NULL ? "read_json" : "read_csv",
                                 arguments, 1 + (x->option != NULL), directory, .surveys = s};
    for (bool again = true; again;) {
        struct ei_table_facts *f = NULL;
        struct ei_error e;
        if (s != NULL)
            ei_surveys_begin(s, true);
        int rc = ei_table_facts_load_limited(c, &call, 4, &LIMITS, s != NULL ? memo : NULL, &f, &e);
        Eider__V1__JobSpec *job = s != NULL ? job_before(s, f) : NULL;
        if (job != NULL) {
            bool alone = ei_input_option(job->stages[0]->tables[0], "_function") != NULL;
            ei_buf_putc(&o->way, alone ? 'a' : 's');
            run_survey(s, job->stages[0]);
            eider__v1__job_spec__free_unpacked(job, NULL);
        } else if (rc == 0) {
            ei_buf_puts(&o->way, f->input->guess.len > 0 ? "g" : "");
            rc = read_all(f, &o->text, &e);
        }
        again = job != NULL || (rc != 0 && ei_surveys_doubt(s));
        if (!again && rc == 0)
            ei_surveys_confirm(s, memo);
        else if (!again)
            ei_buf_puts(&o->text, e.text);
        ei_table_facts_destroy(f);
    }
    free(path);
}

static void check_examples(const struct example *examples, size_t count) {
    size_t wrong = 0;
    for (const struct example *x = examples; x < examples + count; x++) {
        struct outcome o[3] = {0}; /* in one piece, by tasks, and again */
        write_example(x);
        for (size_t i = 0; i < EI_ARRAY_LEN(o); i++) {
            struct ei_surveys *s = i > 0 ? ei_surveys_create("ann", 1) : NULL;
            ei_buf_puts(&o[i].way, "");
            if (i < 2 || strstr(o[1].text.data, " rows, ") != NULL)
                ask(x, s, &o[i]);
            ei_surveys_destroy(s);
        }
        if (strcmp(o[0].text.data, o[1].text.data) != 0 || strcmp(o[1].way.data, x->way) != 0 ||
            o[2].way.len > 0 ||
            (o[2].text.len > 0 && strcmp(o[2].text.data, o[0].text.data) != 0)) {
            print_error("%s took the way '%s', then '%s', and has\n  %s, not\n  %s\n", x->name,
                        o[1].way.data, o[2].way.data, o[1].text.data, o[0].text.data);
            wrong++;
        }
        for (size_t i = 0; i < EI_ARRAY_LEN(o); i++) {
            ei_buf_release(&o[i].text);
            ei_buf_release(&o[i].way);
        }
    }
    assert_int_equal(wrong, 0);
}

static void test_guesses_that_hold(void **state) {
    static const struct example EXAMPLES[] = {
        {"kinds.csv", "i,d,day,t,b,s\n", "%d,-%d.50,2024-02-29,2024-01-01 10:00:00,true,x%d\n",
         ",,,,,\n\n-7,1e3,1999-01-01,1999-01-01T01:02:03.25,FALSE,\"\"", "g"},
        {"quotes.csv", "\xEF\xBB\xBFi,s\r\n", "\"%d\",\"a, \"\"b\"\"\r\n%d,caf\xC3\xA9\"\r\n",
         "\r\n1,\r\n", "g"},
        {"bare.csv", "", "%d\tx\n", "", "g", .more = "1\ty\n"},
        {"nulls.csv", "i,n\n1,NA\n", "%d,%d\n", "2,NA\n", "g", "nullstr", "'NA'"},
        {"plain.json", "", "{\"i\": %d, \"o\": {\"a\": [1.5]}}\n", "", "g"},
    };
    check_examples(EXAMPLES, EI_ARRAY_LEN(EXAMPLES));
}

static void test_witnesses(void **state) {
    static const struct example EXAMPLES[] = {
        {"decimal.csv", "i,n\n", "%d,1\n", "1,2.5", "gss"},
        {"code.csv", "i,n\n", "%d,1\n", "1,007\n", "gss"},
        {"rounded.csv", "i,n\n", "%d,1\n", "1,2.5\n2,9007199254740993\n", "gsss"},
        {"huge.csv", "i,n\n", "%d,1\n", "1,99999999999999999999\n", "gs"},
        {"clock.csv", "i,d\n", "%d,2024-01-02\n", "1,2024-01-02 03:04:05\n", "gss"},
        {"order.csv", "i,d\n", "%d,01/02/2024\n", "1,25/02/2024\n", "gs"},
        {"comma.csv", "i;n\n", "%d;1,234\n", "1;2,5\n", "gs"},
        {"text.csv", "i,n\n", "%d,1\n", "1,none\n", "gs"},
        {"second.csv", "i,n\n", "%d,1\n", "", "gss", .more = "i,n\n1,2.5\n"},
        {"key.json", "", "{\"i\": %d}\n", "{\"i\": 0.5, \"late\": {\"a\": \"2024-01-02\"}}", "gs"},
        {"skip.json", "", "{\"i\": %d}\n", "{broken\n{\"k\": 1}\n", "gs", "ignore_errors", "true"},
    };
    check_examples(EXAMPLES, EI_ARRAY_LEN(EXAMPLES));
}

static void test_described_alone(void **state) {
    static const struct example EXAMPLES[] = {
        {"short.csv", "i,n\n", "%d,1\n", "1\n", "gsa"},
        {"ends.csv", "i,n\n", "%d,1\n", "1,2\r\n", "gsa"},
        {"latin.csv", "i,s\n", "%d,x\n", "1,caf\xE9\n", "gsa"},
        {"inch.csv", "i,s\n", "%d,x\n", "1,5\" disk\n", "gsa"},
        {"title.csv", "A title\n\ni,n\n", "%d,1\n", "", "a"},
        {"swapped.csv", "i,n\n", "%d,1\n", "", "gsa", .more = "n,i\n1,2\n"},
        {"words.csv", "i,n\n", "%d,1\n", "", "gsa", .more = "i,n\n1,many\n"},
        {"empty.csv", "i,n\n", "%d,\n", "", "gsa", .more = "i,n\n1,2\n"},
        {"array.json", "[", "{\"i\": %d},\n", "{\"i\": 0.5}]", "a"},
        {"broken.json", "", "{\"i\": %d}\n", "{\"i\": }\n", "gsa"},
    };
    check_examples(EXAMPLES, EI_ARRAY_LEN(EXAMPLES));
}

static void test_forged_answer(void **state) {
    static const struct example X = {"forged.json", "[", "%d,", "1]"};
    struct ei_table_argument path = {NULL, "'forged.json'"};
    struct ei_surveys *s = ei_surveys_create("ann", 1);
    struct ei_table_call call = {"read_json", &path, 1, directory, .surveys = s};
    struct ei_table_facts *f = NULL;
    struct ei_error e;
    write_example(&X);
    assert_int_equal(ei_table_facts_load(c, &call, 2, NULL, &f, &e), -1);
    eider__v1__job_spec__free_unpacked(ei_surveys_job(s, NULL), NULL);
    ei_surveys_answer(s, "F\xff\xff\xff\xff\xff\xff\xff\xff", 9);
    ei_surveys_answered(s);
    ei_surveys_begin(s, false);
    assert_int_equal(ei_table_facts_load(c, &call, 2, NULL, &f, &e), -1);
    assert_non_null(strstr(e.text, "bad answer"));
    ei_surveys_destroy(s);
}

int main(void) {
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_guesses_that_hold),
        cmocka_unit_test(test_witnesses),
        cmocka_unit_test(test_described_alone),
        cmocka_unit_test(test_forged_answer),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
