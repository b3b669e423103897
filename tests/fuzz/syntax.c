/* The text of settings files. What is accepted has no syntax error for libconfig, and has no more lines than before. */
#include "core/cli/syntax.h"

#include "core/base/check.h"
#include "core/cluster/address.h"
#include "core/cluster/config.h"
#include "core/cluster/moved.h"
#include "core/text/saved.h"
#include "core/text/units.h"
#include "tests/fuzz/fuzz.h"

#include <libconfig.h>
#include <stdlib.h>
#include <string.h>

static unsigned count_lines(const char *text)
{
    unsigned count = 1;
    for (; *text; text++)
        count += *text == '\n';
    return count;
}

/* The setting `moved` is printed as a list that gives the same hosts. */
static void check_moved(const char *text)
{
    static struct moved first;
    static struct moved second;
    struct slice culprit;
    first.count = second.count = 0;
    if (moved_add_list(&first, text, &culprit))
        return;
    char *list = moved_print(&first);
    CHECK(list && !moved_add_list(&second, list, &culprit) && first.count == second.count);
    free(list);
}

/* A size is never a time, and means the same as a rate. */
static void check_units(const char *text)
{
    uint64_t bytes;
    uint64_t number;
    const bool is_size = units_parse_bytes(text, &bytes) == AREG_OK;
    CHECK(units_parse_rate(text, &number) != AREG_OK || !is_size || number == bytes);
    CHECK(units_parse_duration(text, &number) != AREG_OK || !is_size || (number == 0 && bytes == 0));
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    char *text = calloc(bytes + 1, 1);
    char *rewritten = NULL;
    size_t rewritten_bytes;
    struct syntax syntax = {.to = open_memstream(&rewritten, &rewritten_bytes)};
    CHECK(text && syntax.to);
    memcpy(text, at, bytes);
    CHECK(address_problem(text) || address_is_valid(text));
    check_moved(text);
    check_units(text);
    const bool is_accepted = syntax_rewrite(&syntax, text, bytes);
    CHECK(fclose(syntax.to) == 0);
    CHECK(syntax.line <= count_lines(text) && (is_accepted || syntax.problem));
    if (is_accepted) {
        config_t conf;
        config_init(&conf);
        CHECK(config_read_string(&conf, rewritten) || !strstr(config_error_text(&conf), "syntax error"));
        CHECK(count_lines(rewritten) == syntax.line);
        config_destroy(&conf);
    }
    const bool is_utf16 = saved_is_utf16(text, bytes);
    CHECK(!is_utf16 || !is_accepted);
    saved_normalize(text, &bytes);
    CHECK(!memchr(text, '\r', bytes) && !text[bytes]);
    free(rewritten);
    free(text);
    return 0;
}
