/* For suggesting the word that was meant. */
#ifndef EIDER_BASE_SPELLING_H
#define EIDER_BASE_SPELLING_H

#include <stdbool.h>
#include <stddef.h>

/* How many bytes must be added, dropped, replaced or, with `swaps`, swapped with the next one. Only
 * the first 128 of each word count. */
size_t ei_edit_distance(const char *a, size_t n, const char *b, size_t m, bool swaps);

#endif
