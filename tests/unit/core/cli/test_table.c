/* Tables: columns that fit, texts to the left and numbers to the right, and no blanks at the ends of lines. */
#include "core/cli/table.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

struct row {
    char name[24];
    char count[8];
    char state[24];
    char note[8];
};

static void columns_fit_their_texts_and_lines_end_with_the_last_one(void **state)
{
    (void)state;
    struct column columns[] = {{"name", -4, offsetof(struct row, name)},
                               {"count", 7, offsetof(struct row, count)},
                               {"state", -5, offsetof(struct row, state)},
                               {"note", -4, offsetof(struct row, note)},
                               {0}};
    static const struct row rows[] = {
        {"s1", "12", "up", "new"}, {"sieb\u00e9n", "", "\033[31mdown\033[0m", ""}, {"", "3", "paused", "x"}};
    char text[512] = "";
    FILE *to = fmemopen(text, sizeof text, "w");
    assert_non_null(to);
    for (unsigned i = 0; i < 3; i++)
        table_fit(columns, &rows[i]);
    table_print(columns, NULL, to);
    for (unsigned i = 0; i < 3; i++)
        table_print(columns, &rows[i], to);
    fclose(to);
    assert_string_equal(text, "name      count  state   note\n"
                              "s1           12  up      new\n"
                              "sieb\u00e9n           \033[31mdown\033[0m\n"
                              "              3  paused  x\n");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(columns_fit_their_texts_and_lines_end_with_the_last_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
