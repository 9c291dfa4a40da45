/* The inner loops of the Parquet scan, each with the widest instructions that the processor has. */
#ifndef EIDER_SOURCE_PARQUET_KERNELS_H
#define EIDER_SOURCE_PARQUET_KERNELS_H

#include "storage/text/snappy.h"

/* `count` values of Parquet's mix of runs and packed bits. False: the input ends before them, or
 * one of them is not below `limit`. */
bool ei_unpack_runs(enum ei_kernel_level level, const uint8_t *in, size_t in_len, unsigned bits,
                    uint32_t limit, uint32_t *out, size_t count);

#endif
