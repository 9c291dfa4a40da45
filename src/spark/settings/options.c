/* The options of Spark's readers and writers of files. As in Spark, an option that is not listed
 * for a format does nothing. The values of honoured ones are checked in
 * sql/runtime/files/options.c. */
#include "spark/settings/options.h"
#include "foundation/base/mem.h"

#include <fnmatch.h>
#include <string.h>
#include <strings.h>

enum {
    PARQUET = 1 << EI_FILE_PARQUET,
    CSV = 1 << EI_FILE_CSV,
    JSON = 1 << EI_FILE_JSON,
    TEXT = 1 << EI_FILE_TEXT,
    LIBSVM = 1 << EI_FILE_LIBSVM,
    AVRO = 1 << EI_FILE_AVRO,
    ORC = 1 << EI_FILE_ORC,
    XML = 1 << EI_FILE_XML,
    ALL = (1 << EI_FILE_FORMATS) - 1,
};
enum { READ = 1, WRITE = 2, BOTH = 3 };

struct option {
    const char *name; /* "*" stands for any text */
    unsigned formats, ways;
    enum ei_spark_support support;
    const char *accepted; /* of a refused one, divided by "|" */
};

/* clang-format off */
#define HONOURED(name, formats, ways) {name, formats, ways, EI_SPARK_HONOURED, NULL}
#define HARMLESS(name, formats, ways) {name, formats, ways, EI_SPARK_HARMLESS, NULL}
#define ONLY(name, formats, ways, accepted) {name, formats, ways, EI_SPARK_REFUSED, accepted}

static const struct option OPTIONS[] = {
    HONOURED("basePath", ALL, READ),
    HONOURED("ignoreMissingFiles", ALL, READ),
    HONOURED("modifiedAfter", ALL, READ),
    HONOURED("modifiedBefore", ALL, READ),
    HONOURED("partitionOverwriteMode", ALL, WRITE),
    HONOURED("path", ALL, BOTH),
    HONOURED("pathGlobFilter", ALL, READ),
    HONOURED("recursiveFileLookup", ALL, READ),
    HONOURED("timeZone", ALL, BOTH),
    HONOURED("compression", ALL, WRITE),
    HONOURED("maxRecordsPerFile", ALL, WRITE),
    ONLY("archivePathFilter", ALL, READ, ""),
    HONOURED("ignoreCorruptFiles", ALL, READ),
    ONLY("ignoredPathSegmentRegex", ALL, READ, ""),
    ONLY("ignoreInvalidPartitionPaths", ALL, READ, "false"),
    ONLY("paths", ALL, READ, ""),
    ONLY("fs.*", ALL, BOTH, ""),
    HONOURED("mapreduce.fileoutputcommitter.marksuccessfuljobs", ALL, WRITE),

    HONOURED("charset", CSV | JSON | XML, BOTH),
    HONOURED("columnNameOfCorruptRecord", CSV | JSON | XML, READ),
    HONOURED("dateFormat", CSV | JSON | XML, BOTH),
    HONOURED("enableDateTimeParsingFallback", CSV | JSON, READ),
    HONOURED("encoding", CSV | JSON | XML, BOTH),
    HONOURED("lineSep", CSV | JSON | TEXT, BOTH),
    HONOURED("mode", CSV | JSON | XML, READ),
    HONOURED("multiLine", CSV | JSON, READ),
    HONOURED("timestampFormat", CSV | JSON | XML, BOTH),
    HONOURED("timestampNTZFormat", CSV | JSON | XML, BOTH),
    HARMLESS("samplingRatio", CSV | JSON | XML, READ),
    ONLY("locale", CSV | JSON | XML, BOTH, "en-US|en"),
    ONLY("singleVariantColumn", CSV | JSON | XML, BOTH, ""),
    ONLY("timeFormat", CSV | JSON | XML, BOTH, ""),

    HONOURED("charToEscapeQuoteEscaping", CSV, BOTH),
    HONOURED("codec", CSV, WRITE),
    HONOURED("columnPruning", CSV, READ),
    HONOURED("comment", CSV, BOTH),
    HONOURED("delimiter", CSV, BOTH),
    HONOURED("emptyValue", CSV, BOTH),
    HONOURED("enforceSchema", CSV, READ),
    HONOURED("escape", CSV, BOTH),
    HONOURED("escapeQuotes", CSV, WRITE),
    HONOURED("header", CSV, BOTH),
    HONOURED("ignoreLeadingWhiteSpace", CSV, BOTH),
    HONOURED("ignoreTrailingWhiteSpace", CSV, BOTH),
    HONOURED("inferSchema", CSV, READ),
    HONOURED("maxCharsPerColumn", CSV, READ),
    HONOURED("maxColumns", CSV, READ),
    HONOURED("nanValue", CSV, READ),
    HONOURED("negativeInf", CSV, READ),
    HONOURED("nullValue", CSV, BOTH),
    HONOURED("positiveInf", CSV, READ),
    HONOURED("preferDate", CSV, READ),
    HONOURED("quote", CSV, BOTH),
    HONOURED("quoteAll", CSV, WRITE),
    HONOURED("sep", CSV, BOTH),
    HONOURED("unescapedQuoteHandling", CSV, READ),
    HARMLESS("inputBufferSize", CSV, READ),
    HARMLESS("maxMalformedLogPerPartition", CSV, READ),
    ONLY("extension", CSV, WRITE, "csv"),

    HONOURED("allowBackslashEscapingAnyCharacter", JSON, READ),
    HONOURED("allowComments", JSON, READ),
    HONOURED("allowNonNumericNumbers", JSON, READ),
    HONOURED("allowNumericLeadingZeros", JSON, READ),
    HONOURED("allowSingleQuotes", JSON, READ),
    HONOURED("allowUnquotedControlChars", JSON, READ),
    HONOURED("allowUnquotedFieldNames", JSON, READ),
    HONOURED("dropFieldIfAllNull", JSON, READ),
    HONOURED("ignoreNullFields", JSON, WRITE),
    HONOURED("inferTimestamp", JSON, READ),
    HONOURED("prefersDecimal", JSON, READ),
    HONOURED("primitivesAsString", JSON, READ),
    HARMLESS("useUnsafeRow", JSON, READ),
    ONLY("explodeEmbeddedArray", JSON, READ, ""),
    ONLY("pretty", JSON, WRITE, "false"),
    ONLY("sortKeys", JSON, WRITE, "false"),
    ONLY("writeNonAsciiCharacterAsCodePoint", JSON, WRITE, "false"),

    HONOURED("wholetext", TEXT, READ),
    ONLY("encoding", TEXT, BOTH, "UTF-8|utf8"),

    HONOURED("mergeSchema", PARQUET, READ),
    HONOURED("datetimeRebaseMode", PARQUET, READ),
    HONOURED("int96RebaseMode", PARQUET, READ),
    ONLY("parquet.compression", PARQUET, WRITE, "snappy"),
    ONLY("parquet.crypto.*", PARQUET, BOTH, ""),
    ONLY("parquet.encryption.*", PARQUET, BOTH, ""),
    HARMLESS("parquet.*", PARQUET, BOTH),

    HONOURED("attributePrefix", XML, BOTH),
    HONOURED("nullValue", XML, BOTH),
    HONOURED("rowTag", XML, BOTH),
    HONOURED("valueTag", XML, BOTH),
    HONOURED("documentSep", XML, READ),
    HONOURED("excludeAttribute", XML, READ),
    HONOURED("ignoreNamespace", XML, READ),
    HONOURED("ignoreSurroundingSpaces", XML, READ),
    HONOURED("inferSchema", XML, READ),
    HONOURED("preferDate", XML, READ),
    HONOURED("prefersDecimal", XML, READ),
    HONOURED("wildcardColName", XML, READ),
    HONOURED("arrayElementName", XML, WRITE),
    HONOURED("declaration", XML, WRITE),
    HONOURED("indent", XML, WRITE),
    HONOURED("rootTag", XML, WRITE),
    HONOURED("validateName", XML, WRITE),
    ONLY("multiLine", XML, READ, "true"),
    ONLY("rowValidationXSDPath", XML, READ, ""),
    ONLY("treatEmptyValuesAsNulls", XML, READ, "false"),
    ONLY("useLegacyXMLParser", XML, READ, "false"),

    HONOURED("mergeSchema", ORC, READ),
    HONOURED("orc.force.positional.evolution", ORC, READ),
    HONOURED("orcTimeZone", ORC, BOTH),
    HONOURED("orc.compress", ORC, WRITE),
    HONOURED("orc.compress.size", ORC, WRITE),
    HONOURED("orc.row.index.stride", ORC, WRITE),
    HONOURED("orc.stripe.size", ORC, WRITE),
    ONLY("orc.encrypt", ORC, WRITE, ""),
    ONLY("orc.mask", ORC, WRITE, ""),
    ONLY("orc.force.positional.evolution.level", ORC, READ, "1"),
    ONLY("orc.proleptic.gregorian", ORC, READ, "false"),
    ONLY("orc.proleptic.gregorian.default", ORC, READ, "false"),
    ONLY("orc.skip.corrupt.data", ORC, READ, "false"),
    ONLY("orc.write.format", ORC, WRITE, "0.12"),
    HARMLESS("orc.*", ORC, BOTH),

    HONOURED("avroSchema", AVRO, BOTH),
    HONOURED("recordName", AVRO, WRITE),
    HONOURED("recordNamespace", AVRO, WRITE),
    ONLY("avroSchemaUrl", AVRO, BOTH, ""),
    ONLY("datetimeRebaseMode", AVRO, READ, "CORRECTED|EXCEPTION"),
    ONLY("enableStableIdentifiersForUnionType", AVRO, READ, "false"),
    ONLY("ignoreExtension", AVRO, READ, "true"),
    ONLY("positionalFieldMatching", AVRO, BOTH, "false"),
    ONLY("recursiveFieldMaxDepth", AVRO, READ, "-1"),

    HONOURED("numFeatures", LIBSVM, READ),
    HONOURED("vectorType", LIBSVM, READ),
};
/* clang-format on */

static bool is_among(const char *value, const char *list) {
    for (size_t n; *list != '\0'; list += n + (list[n] != '\0')) {
        n = strcspn(list, "|");
        if (strlen(value) == n && strncasecmp(value, list, n) == 0)
            return true;
    }
    return false;
}

int ei_spark_option_check(enum ei_file_format format, bool writing, const char *name,
                          const char *value, struct ei_spark_fail *f) {
    for (const struct option *o = OPTIONS; o < OPTIONS + EI_ARRAY_LEN(OPTIONS); o++) {
        if ((o->formats >> format & 1) == 0 || (o->ways & (writing ? WRITE : READ)) == 0 ||
            fnmatch(o->name, name, FNM_CASEFOLD) != 0)
            continue;
        if (o->support != EI_SPARK_REFUSED || is_among(value, o->accepted))
            return o->support == EI_SPARK_HONOURED;
        /* The value of an option that is refused altogether may be a secret. */
        bool shown = o->accepted[0] != '\0';
        return ei_spark_fail(
            f, EI_SPARK_FAIL_UNSUPPORTED, "The option %s%s%.100s for %s %s is not supported%s%s",
            name, shown ? "=" : "", shown ? value : "", writing ? "writing" : "reading",
            ei_file_format_name(format), shown ? ": it can only be " : "", o->accepted);
    }
    return 0;
}
