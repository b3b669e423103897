/*
 * grid:RxC: whole copies on R rows and C columns of members, with the messages of ABD. A read quorum has one member of
 * each column; the other quorums also need one whole column.
 */
#include "core/cluster/codes/rules.h"

#include <stddef.h>

static struct code make(unsigned first, unsigned second)
{
    const unsigned n = first * second;
    return (struct code){
        .dap = DAP_GRID, .n = (uint8_t)(n <= MEMBER_COUNT_MAX ? n : 0), .k = 1, .shape = (uint8_t)second};
}

static void numbers(struct code code, unsigned numbers[2])
{
    numbers[0] = code.n / code.shape;
    numbers[1] = code.shape;
}

static bool is_possible(struct code code)
{
    return code.k == 1 && code.shape >= 1 && code.n % code.shape == 0;
}

/** How many columns are whole, and how many members there are in the emptiest one. */
struct columns {
    unsigned whole_count;
    unsigned least_count;
};

/* Members are numbered row by row. */
static struct columns columns_of(struct code code, struct voters members)
{
    struct columns columns = {.least_count = code.n};
    for (unsigned column = 0; column < code.shape; column++) {
        unsigned count = 0;
        for (unsigned i = column; i < code.n; i += code.shape)
            count += voters_has(members, i);
        columns.whole_count += count == code.n / code.shape;
        columns.least_count = count < columns.least_count ? count : columns.least_count;
    }
    return columns;
}

static bool is_quorum(struct code code, enum quorum quorum, struct voters members)
{
    const struct columns columns = columns_of(code, members);
    return columns.least_count > 0 && (quorum == QUORUM_READ || columns.whole_count > 0);
}

/* The write quorum is lost when a column becomes empty, or when no column is whole any more. */
static int spare_count(struct code code, struct voters members)
{
    const struct columns columns = columns_of(code, members);
    return (int)(columns.least_count < columns.whole_count ? columns.least_count : columns.whole_count) - 1;
}

static struct code_costs costs(struct code code, unsigned delta)
{
    (void)delta;
    return (struct code_costs){.write_rounds = 2, .sent = code.n, .received = code.n, .stored_max = code.n};
}

/* Keep the number of columns if it fits n; otherwise choose the squarest grid. If that has one column, use repl:N. */
static struct code like(struct code code, unsigned n)
{
    unsigned column_count = code.shape;
    if (column_count < 2 || n % column_count != 0 || n == column_count) {
        column_count = 1;
        for (unsigned count = 2; count * count <= n; count++)
            column_count = n % count == 0 ? count : column_count;
    }
    return column_count > 1 ? make(n / column_count, column_count)
                            : (struct code){.dap = DAP_ABD, .n = (uint8_t)n, .k = 1};
}

static const char *const samples[] = {"grid:3x3", "grid:2x2", "grid:2x3", "grid:3x2", NULL};

const struct code_rules code_grid = {
    .speaks = DAP_ABD,
    .name = "grid",
    .samples = samples,
    .separator = 'x',
    .has_shape = true,
    .make = make,
    .numbers = numbers,
    .is_possible = is_possible,
    .is_quorum = is_quorum,
    .spare_count = spare_count,
    .costs = costs,
    .like = like,
};
