/* From URLs and Spark's configuration to checked settings. */
#include "sql/catalog/settings.h"

#include "foundation/base/mem.h"
#include "sql/runtime/files/options.h"
#include "storage/schema/schema.h"

#include <fnmatch.h>
#include <string.h>
#include <strings.h>

#define SPARK "spark.sql.catalog."
#define ICEBERG "org.apache.iceberg."

struct rule {
    const char *types, *keys, *values; /* patterns, separated by | */
};

/* clang-format off */
/* The first rule that matches counts, and a key without one is refused. */
static const struct rule RULES[] = {
    {"*", "type|warehouse|default-namespace|table-default.*|table-override.*|" EI_ONLY_ICEBERG, "*"},
    {"*", "s3.endpoint|s3.access-key-id|s3.secret-access-key|s3.session-token|s3.region|client.region", "*"},
    {"*", "s3.path-style-access", "true|false"},
    {"*", "io-impl", ICEBERG "aws.s3.S3FileIO|" ICEBERG "hadoop.HadoopFileIO|" ICEBERG "io.ResolvingFileIO"},
    {"*", "s3.remote-signing-enabled|unique-table-location|parquet-enabled|avro-enabled|orc-enabled", "false"},
    {"*", "s3.sse.type", "none"},
    {"*", "use-nullable-query-schema|s3.delete-enabled", "true"},
    {"rest|hive|unity", "uri", "*"},
    {"rest|unity", "token|credential|scope|audience|resource|oauth2-server-uri", "*"},
    {"rest", "header.X-Iceberg-Access-Delegation", "*vended-credentials*"},
    {"rest", "prefix|header.*|rest-page-size|namespace-separator|rest.signing-name|rest.signing-region", "*"},
    {"rest", "rest.access-key-id|rest.secret-access-key|rest.session-token|rest.auth.basic.username|rest.auth.basic.password", "*"},
    {"rest", "rest.auth.type", "none|oauth2|basic|sigv4"},
    {"rest", "rest.sigv4-enabled", "true|false"},
    {"hive", "list-all-tables|engine.hive.lock-enabled", "true|false"},
    {"hive", "lock-timeout-ms", "[0-9]*"},
    {"glue", "glue.id|glue.endpoint|glue.region|glue.access-key-id|glue.secret-access-key|glue.session-token", "*"},
    {"glue", "glue.skip-archive", "true|false"},
    {"glue", "glue.lakeformation-enabled", "false"},
    /* These tune the caches, pools and reports of Java's clients, and change no result. */
    {"*", "cache-enabled|cache.*|clients|client.pool.*|http-client.*|rest.client.*|io.manifest.cache*|metrics-reporter-impl", "*"},
    {"*", "rest-metrics-reporting-enabled|snapshot-loading-mode|token-*-enabled|token-expires-in-ms|view-*|app-*", "*"},
    {"*", "s3.multipart.*|s3.retry.*|s3.staging-dir|s3.checksum-enabled|s3.cross-region-access-enabled|s3.delete.batch-size", "*"},
    {"*", "glue.skip-name-validation|renewCredential.enabled|credScopedFs.enabled", "*"},
};

/* Other names of a setting, below spark.sql.catalog.NAME. */
static const struct ei_option ALIASES[] = {
    {"auth.token", "token"}, {"hadoop.hive.metastore.uris", "uri"},
    {"hadoop.fs.s3a.endpoint", "s3.endpoint"}, {"hadoop.fs.s3a.endpoint.region", "s3.region"},
    {"hadoop.fs.s3a.access.key", "s3.access-key-id"}, {"hadoop.fs.s3a.secret.key", "s3.secret-access-key"},
    {"hadoop.fs.s3a.session.token", "s3.session-token"}, {"hadoop.fs.s3a.path.style.access", "s3.path-style-access"},
};

static const struct ei_option CLASSES[] = {
    {ICEBERG "rest.RESTCatalog", "rest"}, {ICEBERG "hadoop.HadoopCatalog", "hadoop"},
    {ICEBERG "hive.HiveCatalog", "hive"}, {ICEBERG "aws.glue.GlueCatalog", "glue"},
};

/* The settings of Hadoop that a metastore takes. */
static const struct {
    const char *type, *from, *to;
} INHERITED[] = {
    {"hive", "hive.metastore.uris", "uri"},
    {"hive", "iceberg.engine.hive.lock-enabled", "engine.hive.lock-enabled"},
    {"hive", "iceberg.hive.lock-timeout-ms", "lock-timeout-ms"},
    {"glue", "hive.metastore.glue.catalogid", "glue.id"},
    {"glue", "aws.glue.endpoint", "glue.endpoint"},
    {"glue", "aws.region", "glue.region"},
};

static const struct rule METASTORE_RULES[] = {
    {"hive", "hive.metastore.sasl.enabled|hive.metastore.use.SSL|hive.metastore.thrift.*.enabled", "false"},
    {"hive", "hive.metastore.client.transport.mode|hive.metastore.client.auth.mode", "binary|nosasl"},
    {"hive", "metastore.catalog.default", "hive"},
};
/* clang-format on */

static bool matches(const char *patterns, const char *text) {
    char one[128];
    for (size_t n; *patterns != '\0'; patterns += n + (patterns[n] == '|')) {
        n = strcspn(patterns, "|");
        EI_ASSERT(n < sizeof one);
        *(char *)mempcpy(one, patterns, n) = '\0';
        if (fnmatch(one, text, FNM_CASEFOLD) == 0)
            return true;
    }
    return false;
}

static const char *after(const char *text, const char *prefix) { /* or NULL */
    return strncasecmp(text, prefix, strlen(prefix)) == 0 ? text + strlen(prefix) : NULL;
}

static void set(struct ei_arena *a, struct ei_options *settings, const char *key,
                const char *value) {
    if (value != NULL && value[0] != '\0')
        EI_LIST_ADD(a, settings, ((struct ei_option){key, value}));
}

bool ei_catalog_setting_is_secret(const char *key) {
    return matches("*token|*credential|*secret*|*password|*header.authorization|*header.*key", key);
}

const char *ei_catalog_path(struct ei_arena *a, const char *location) {
    if (location == NULL || location[0] == '\0')
        return NULL;
    location += after(location, "file:///") != NULL ? strlen("file://")
                : after(location, "file:/") != NULL ? strlen("file:")
                                                    : 0;
    size_t len = strlen(location);
    while (len > 1 && location[len - 1] == '/')
        len--;
    return ei_arena_strndup(a, location, len);
}

const char *ei_catalog_uri(struct ei_arena *a, const char *path) {
    return path != NULL && path[0] == '/' ? ei_arena_printf(a, "file:%s", path) : path;
}

/* ---- checks; `prefix` precedes a key in a message ---- */

static int check_one(const char *type, const char *prefix, struct ei_option o, struct ei_error *e) {
    if (strpbrk(o.key, "\r\n:") != NULL || strpbrk(o.value, "\r\n") != NULL)
        return ei_fail(e, EI_INVALID,
                       "the setting %s%.100s has a line break, or a colon in its name", prefix,
                       o.key);
    for (const struct rule *r = RULES; r < RULES + EI_ARRAY_LEN(RULES); r++)
        if (matches(r->types, type) && matches(r->keys, o.key))
            return matches(r->values, o.value)
                       ? 0
                       : ei_fail(e, EI_UNSUPPORTED, "the setting %s%.100s can only be %s", prefix,
                                 o.key, r->values);
    return ei_fail(e, EI_UNSUPPORTED,
                   "the setting %s%.100s is not supported for a catalog of the type %s: remove it "
                   "(docs/reference/catalogs.md lists the accepted ones)",
                   prefix, o.key, type);
}

static int check(struct ei_options settings, const char *prefix, struct ei_error *e) {
    const char *type = ei_property(settings, "type"), *uri = ei_property(settings, "uri");
    if (type == NULL || !matches("rest|hadoop|hive|glue|unity", type))
        return ei_fail(
            e, EI_UNSUPPORTED,
            "the catalog type %.100s in %stype is not supported: use rest, hive, glue or hadoop",
            type != NULL ? type : "", prefix);
    for (size_t i = 0; i < settings.count; i++)
        if (check_one(type, prefix, settings.items[i], e) != 0)
            return -1;
    if (matches("hadoop", type) && ei_property(settings, "warehouse") == NULL)
        return ei_fail(e, EI_INVALID, "the catalog needs the setting %swarehouse", prefix);
    bool hive = matches("hive", type);
    if (!matches("hadoop|glue", type) &&
        (uri == NULL || strpbrk(uri, "@?# ") != NULL ||
         !matches(hive ? "thrift://?*" : "http://?*|https://?*", uri)))
        return ei_fail(e, EI_INVALID, "the catalog needs the setting %suri, such as %s", prefix,
                       hive ? "thrift://host:9083" : "https://host/path");
    return 0;
}

/* ---- URLs ---- */

bool ei_catalog_url_is_known(const char *url) {
    return matches("iceberg+*://*|unity+*://*|thrift://*|glue://*|hadoop:*/*", url);
}

const char *ei_catalog_url_shown(struct ei_arena *a, const char *url) {
    return ei_arena_strndup(a, url, strcspn(url, "?"));
}

static int read_parameters(struct ei_arena *a, const char *at, bool is_secret,
                           struct ei_options *out, struct ei_error *e) {
    while (*at++ != '\0') {
        size_t len = strcspn(at, "&"), name = strcspn(at, "=&");
        const char *key = ei_percent_decode(a, at, name);
        if (name == len)
            return ei_fail(e, EI_INVALID, "each parameter of the URL must look like key=value");
        if (!is_secret && ei_catalog_setting_is_secret(key))
            return ei_fail(
                e, EI_INVALID,
                "the URL contains the secret %.100s: use PASSWORD, or write SECRET before the URL",
                key);
        set(a, out, key, ei_percent_decode(a, at + name + 1, len - name - 1));
        at += len;
    }
    return 0;
}

/* SCHEME://[USER@]REST */
static int read_address(struct ei_arena *a, const char *url, const char *password,
                        struct ei_options *out, struct ei_error *e) {
    const char *begin = strstr(url, "://");
    if (begin == NULL)
        return ei_fail(e, EI_INVALID, "the URL has no host");
    begin += strlen("://");
    size_t len = strcspn(begin, "@/");
    const char *user = begin[len] == '@' ? ei_percent_decode(a, begin, len) : NULL;
    const char *rest = user != NULL ? begin + len + 1 : begin,
               *scheme = url + strcspn(url, "+:") + 1;
    if (user != NULL && (password == NULL || strchr(user, ':') != NULL))
        return ei_fail(e, EI_INVALID,
                       "the secret of the id before the @ must be given with PASSWORD");
    if (after(url, "glue:") != NULL) {
        set(a, out, "type", "glue");
        set(a, out, "glue.region", rest);
        set(a, out, "glue.access-key-id", user);
        set(a, out, "glue.secret-access-key", password);
        return 0;
    }
    set(a, out, "type", after(url, "unity") != NULL ? "unity" : "rest");
    set(a, out, "uri", ei_arena_printf(a, "%.*s%s", (int)(begin - scheme), scheme, rest));
    set(a, out, user != NULL ? "credential" : "token",
        user != NULL ? ei_arena_printf(a, "%s:%s", user, password) : password);
    return 0;
}

int ei_catalog_settings_of_url(struct ei_arena *a, const char *url, bool is_secret,
                               const char *password, struct ei_options *out, struct ei_error *e) {
    const char *base = ei_catalog_url_shown(a, url), *warehouse = after(base, "hadoop:");
    *out = (struct ei_options){0};
    if (read_parameters(a, url + strlen(base), is_secret, out, e) != 0)
        return -1;
    if (warehouse == NULL && after(base, "thrift:") == NULL)
        return read_address(a, base, password, out, e) == 0 ? check(*out, "", e) : -1;
    if (password != NULL && ei_property(*out, "s3.access-key-id") == NULL)
        return ei_fail(
            e, EI_UNSUPPORTED,
            "this catalog takes a PASSWORD only as the secret of the parameter s3.access-key-id");
    set(a, out, "s3.secret-access-key", password);
    set(a, out, "type", warehouse != NULL ? "hadoop" : "hive");
    set(a, out, warehouse != NULL ? "warehouse" : "uri", warehouse != NULL ? warehouse : base);
    return check(*out, "", e);
}

/* ---- Spark ---- */

static const char *hadoop_name(const char *key) {
    const char *rest = after(key, "spark.hadoop.");
    return rest != NULL ? rest : after(key, "spark.hive.") != NULL ? key + strlen("spark.") : key;
}

bool ei_catalog_is_spark_setting(const char *key) {
    return matches(SPARK "*|spark.sql.warehouse.dir|hive.metastore.*|metastore.*|iceberg.*hive.*|"
                         "aws.region|aws.glue.*|"
                         "spark.sql.parquet.*|spark.sql.files.*|spark.sql.catalogImplementation",
                   hadoop_name(key));
}

/* As in Spark, a name with the prefix spark.hadoop. counts least. */
static const char *spark_value(struct ei_options spark, const char *key) {
    const char *value = NULL;
    for (const struct ei_option *o = spark.items; o < spark.items + spark.count; o++)
        if (strcasecmp(hadoop_name(o->key), key) == 0 && o->value[0] != '\0' &&
            (value == NULL || after(o->key, "spark.hadoop.") == NULL))
            value = o->value;
    return value;
}

static const char *translated(const struct ei_option *table, size_t count, const char *text) {
    for (size_t i = 0; i < count; i++)
        if (strcasecmp(table[i].key, text) == 0)
            return table[i].value;
    return text;
}

static void take_own(struct ei_arena *a, struct ei_options spark, const char *prefix,
                     struct ei_options *out) {
    for (size_t i = 0; i < spark.count; i++) {
        const char *key = after(spark.items[i].key, prefix), *value = spark.items[i].value;
        if (key != NULL && strcasecmp(key, "catalog-impl") == 0)
            set(a, out, "type", translated(CLASSES, EI_ARRAY_LEN(CLASSES), value));
        else if (key != NULL)
            set(a, out, translated(ALIASES, EI_ARRAY_LEN(ALIASES), key), value);
    }
}

static int inherit(struct ei_arena *a, struct ei_options spark, struct ei_options *out,
                   struct ei_error *e) {
    const char *type = ei_property(*out, "type");
    for (size_t i = 0; i < EI_ARRAY_LEN(INHERITED); i++)
        if (matches(INHERITED[i].type, type) && ei_property(*out, INHERITED[i].to) == NULL)
            set(a, out, INHERITED[i].to, spark_value(spark, INHERITED[i].from));
    if (matches("hive|glue", type) && ei_property(*out, "warehouse") == NULL) {
        set(a, out, "warehouse", spark_value(spark, "hive.metastore.warehouse.dir"));
        set(a, out, "warehouse", spark_value(spark, "spark.sql.warehouse.dir"));
    }
    for (const struct rule *r = METASTORE_RULES;
         r < METASTORE_RULES + EI_ARRAY_LEN(METASTORE_RULES); r++)
        for (size_t i = 0; matches(r->types, type) && i < spark.count; i++)
            if (matches(r->keys, hadoop_name(spark.items[i].key)) &&
                !matches(r->values, spark.items[i].value))
                return ei_fail(e, EI_UNSUPPORTED, "the setting %.100s can only be %s",
                               spark.items[i].key, r->values);
    return 0;
}

/* The metastore behind the session catalog. Without one, that is the cluster's own catalog. */
static int of_metastore(struct ei_arena *a, struct ei_options spark, struct ei_options *out,
                        struct ei_error *e) {
    const char *factory = spark_value(spark, "hive.metastore.client.factory.class");
    const char *kind = spark_value(spark, "spark.sql.catalogImplementation");
    if (kind != NULL && matches("in-memory", kind))
        return 0;
    if (factory != NULL && !matches("*.AWSGlueDataCatalogHiveClientFactory", factory))
        return ei_fail(
            e, EI_UNSUPPORTED,
            "the setting hive.metastore.client.factory.class can only name the client of AWS Glue");
    if (factory == NULL && spark_value(spark, "hive.metastore.uris") == NULL)
        return 0;
    set(a, out, "type", factory != NULL ? "glue" : "hive");
    return inherit(a, spark, out, e) == 0 ? check(*out, "hive.metastore.", e) : -1;
}

int ei_catalog_settings_of_spark(struct ei_arena *a, struct ei_options spark, const char *name,
                                 struct ei_options *out, struct ei_error *e) {
    bool overlay = strcasecmp(name, EI_SESSION_ICEBERG) == 0;
    const char *key = ei_arena_printf(a, SPARK "%s", overlay ? EI_SESSION_CATALOG : name);
    const char *class = strchr(name, '.') == NULL ? spark_value(spark, key) : NULL,
               *prefix = ei_arena_printf(a, "%s.", key);
    bool extends = class != NULL && matches(ICEBERG "spark.SparkSessionCatalog", class);
    bool unity = class != NULL && matches("io.unitycatalog.spark.UCSingleCatalog", class);
    *out = (struct ei_options){0};
    if (strcasecmp(name, EI_SESSION_CATALOG) == 0 &&
        (class == NULL || extends ||
         matches("org.apache.spark.sql.delta.catalog.DeltaCatalog|builtin", class) ||
         (unity && spark_value(spark, ei_arena_printf(a, "%suri", prefix)) == NULL)))
        return of_metastore(a, spark, out, e);
    if (class == NULL || (overlay && !extends))
        return 0;
    if (!overlay && !unity && !matches(ICEBERG "spark.SparkCatalog", class))
        return ei_fail(e, EI_UNSUPPORTED,
                       "the class %.200s in %.200s is not supported: docs/reference/catalogs.md "
                       "lists the catalogs, and CREATE CONNECTION attaches a database",
                       class, key);
    set(a, out, "type", unity ? "unity" : "hive");
    set(a, out, EI_ONLY_ICEBERG, unity ? NULL : "true");
    take_own(a, spark, prefix, out);
    if (inherit(a, spark, out, e) != 0)
        return -1;
    if (!overlay || !matches("hive", ei_property(*out, "type")) || ei_property(*out, "uri") != NULL)
        return check(*out, prefix, e);
    *out = (struct ei_options){0}; /* the cluster's catalog stands for Spark's embedded metastore */
    return 0;
}
