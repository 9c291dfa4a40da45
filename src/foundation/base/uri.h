/* The schemes of other systems' stores that Eider has a client for. */
#ifndef EIDER_BASE_URI_H
#define EIDER_BASE_URI_H

#include <stdbool.h>

/* `schemes` has a blank between two names, which match in any case. */
bool ei_has_scheme(const char *path, const char *schemes);
bool ei_is_s3_uri(const char *path);
bool ei_is_object_uri(const char *path);  /* of a store without directories */
bool ei_is_foreign_uri(const char *path); /* that, or another HDFS cluster */

#endif
