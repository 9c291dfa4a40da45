/* The distance between two words. */
#include "foundation/base/spelling.h"
#include "foundation/base/mem.h"

#define COMPARED_BYTES ((size_t)128)

size_t ei_edit_distance(const char *a, size_t n, const char *b, size_t m, bool swaps) {
    size_t rows[3][COMPARED_BYTES + 1];
    size_t *before = rows[0], *last = rows[1], *row = rows[2];
    n = EI_MIN(n, COMPARED_BYTES);
    m = EI_MIN(m, COMPARED_BYTES);
    for (size_t j = 0; j <= m; j++)
        last[j] = before[j] = j;
    for (size_t i = 1; i <= n; i++) {
        row[0] = i;
        for (size_t j = 1; j <= m; j++) {
            size_t least = EI_MIN(last[j], row[j - 1]) + 1;
            row[j] = EI_MIN(least, last[j - 1] + (a[i - 1] != b[j - 1]));
            if (swaps && i > 1 && j > 1 && a[i - 1] == b[j - 2] && a[i - 2] == b[j - 1])
                row[j] = EI_MIN(row[j], before[j - 2] + 1);
        }
        size_t *oldest = before;
        before = last;
        last = row;
        row = oldest;
    }
    return last[m];
}
