/*
 * Lines of a history, with their clocks. An accepted line says the same when it is printed and read again, and the
 * checkers cope with any readings.
 */
#include "core/base/check.h"
#include "sim/history/atomicity.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

struct parsed {
    struct history_op op;
    struct history_readings readings;
    size_t key_bytes;
    char key[HISTORY_LINE_BYTES_MAX];
};

static bool parse(const char *line, struct parsed *parsed)
{
    char why[HISTORY_WHY_BYTES];
    return history_parse(line, strlen(line), &parsed->op, parsed->key, &parsed->key_bytes, why) == AREG_OK &&
           history_parse_readings(line, &parsed->op, &parsed->readings, why) == AREG_OK;
}

static void check_printed(const struct parsed *parsed)
{
    char *line = NULL;
    size_t line_bytes;
    struct parsed again;
    FILE *to = open_memstream(&line, &line_bytes);
    CHECK(to != NULL);
    history_print_with_readings(to, &parsed->op, "k", 1, &parsed->readings);
    CHECK(fclose(to) == 0 && parse(line, &again));
    CHECK(again.op.clock_id == parsed->op.clock_id && again.readings.count == parsed->readings.count);
    CHECK(memcmp(again.readings.at, parsed->readings.at, again.readings.count * sizeof again.readings.at[0]) == 0);
    free(line);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    char *text = strndup((const char *)at, bytes);
    struct atomicity *atomicity = atomicity_create();
    CHECK(text && atomicity);
    char *rest = NULL;
    for (const char *line = strtok_r(text, "\n", &rest); line; line = strtok_r(NULL, "\n", &rest)) {
        struct parsed parsed;
        struct history_reading reading;
        if (history_parse_clock(line, &reading))
            CHECK(reading.clock_id != 0 && reading.now_ns <= HISTORY_CLOCK_NS_MAX);
        if (!parse(line, &parsed))
            continue;
        check_printed(&parsed);
        if (atomicity_add(atomicity, &parsed.op, slice_borrow(parsed.key, parsed.key_bytes)) == AREG_OK)
            CHECK(atomicity_add_readings(atomicity, parsed.op.clock_id, &parsed.readings) == AREG_OK);
    }
    struct verdict verdict;
    CHECK(atomicity_check_with_clocks(atomicity, ATOMICITY_BY_VERSIONS | ATOMICITY_BY_VALUES, &verdict) == AREG_OK);
    for (uint32_t i = 0; i < atomicity_counts(atomicity)->ops; i++)
        CHECK(atomicity_op(atomicity, i)->start_ns <= atomicity_op(atomicity, i)->end_ns);
    atomicity_destroy(atomicity);
    free(text);
    return 0;
}
