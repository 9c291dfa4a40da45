/* The keywords of Spark SQL, which tools quote and highlight. None of them is reserved. */
#ifndef EIDER_SPARK_KEYWORDS_H
#define EIDER_SPARK_KEYWORDS_H

extern const char ei_spark_keywords[]; /* sorted, and separated by commas */

#endif
