#include "gateway/api/lines.h"

#include "core/register/key.h"
#include "gateway/api/exchange.h"

#include <search.h>
#include <stdlib.h>

enum { TURN_COUNT_MAX = 32 };

struct line {
    unsigned turn_count;
    struct exchange_list waiting;
    size_t name_bytes;
    char name[]; /* the route, the pool and the key */
};

static int compare(const void *a, const void *b)
{
    const struct line *first = a;
    const struct line *second = b;
    return key_compare(slice_borrow(first->name, first->name_bytes), slice_borrow(second->name, second->name_bytes));
}

static struct line *find_line(struct loop *loop, const struct target *target)
{
    const size_t head_bytes = strlen(target->route->name) + 1 + strlen(target->pool) + 1;
    struct line *line = calloc(1, sizeof *line + head_bytes + target->key.bytes);
    if (!line)
        return NULL;
    TAILQ_INIT(&line->waiting);
    line->name_bytes = head_bytes + target->key.bytes;
    snprintf(line->name, head_bytes, "%s %s", target->route->name, target->pool);
    memcpy(line->name + head_bytes, target->key.at, target->key.bytes);
    struct line **found = tsearch(line, &loop->lines, compare);
    if (!found || *found != line)
        free(line);
    return found ? *found : NULL;
}

bool line_join(struct exchange *exchange)
{
    struct line_place *place = &exchange->place;
    if (place->line)
        return place->has_turn;
    place->line = find_line(exchange->loop, &exchange->target);
    if (!place->line)
        return true;
    place->has_turn = place->line->turn_count < TURN_COUNT_MAX;
    if (place->has_turn)
        place->line->turn_count++;
    else
        TAILQ_INSERT_TAIL(&place->line->waiting, exchange, place.in_line);
    return place->has_turn;
}

struct exchange *line_leave(struct exchange *exchange)
{
    struct line *line = exchange->place.line;
    if (!line)
        return NULL;
    struct exchange *next = exchange->place.has_turn ? TAILQ_FIRST(&line->waiting) : NULL;
    if (!exchange->place.has_turn) {
        TAILQ_REMOVE(&line->waiting, exchange, place.in_line);
    } else if (next) {
        TAILQ_REMOVE(&line->waiting, next, place.in_line);
        next->place.has_turn = true;
    } else if (--line->turn_count == 0) {
        tdelete(line, &exchange->loop->lines, compare);
        free(line);
    }
    exchange->place = (struct line_place){0};
    return next;
}
