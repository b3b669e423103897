/*
 * Sizes and durations as people write them: "1.5 TiB", "500ms". Numbers are never negative. Decimals need a unit,
 * and are rounded down to whole bytes or nanoseconds. They may follow a comma, but "1,500" is refused as ambiguous.
 */
#ifndef CORE_TEXT_UNITS_H
#define CORE_TEXT_UNITS_H

#include "core/base/error.h"

/** "4096", "64KiB", "10 GiB", "2 MB": B, KiB..TiB are powers of 1024, kB..TB of 1000, in any case. AREG_EINVAL. */
enum areg_error units_parse_bytes(const char *text, uint64_t *bytes) MUST_USE;
/** A size, with or without "/s" after it, or bits: "1 Gbit/s", "100 Mbps". "Mb/s" is refused as ambiguous. */
enum areg_error units_parse_rate(const char *text, uint64_t *bytes_per_s) MUST_USE;
/** "500 ms", "1h 30m": ns, us, ms, s, m, h, d, and longer names. A unit is required, except after 0. AREG_EINVAL. */
enum areg_error units_parse_duration(const char *text, uint64_t *duration_ns) MUST_USE;
/** A whole decimal number and nothing else. */
enum areg_error units_parse_count(const char *text, uint64_t *count) MUST_USE;

/** Room for any of the printed forms, with the final NUL. */
enum { UNITS_TEXT_BYTES = 32 };
/** "64 KiB", "1.46 MiB", "17 B"; returns `text`. */
const char *units_print_bytes(uint64_t bytes, char text[UNITS_TEXT_BYTES]);
/** "850 us", "1.25 ms", "30 s": three significant digits; returns `text`. */
const char *units_print_duration(uint64_t duration_ns, char text[UNITS_TEXT_BYTES]);
/** "90 s", "5 min", "30 h", "7 d": rounded down; returns `text`. */
const char *units_print_age(uint64_t age_s, char text[UNITS_TEXT_BYTES]);

#endif
