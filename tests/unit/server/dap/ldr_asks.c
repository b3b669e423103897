#include "ldr_asks.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct voters these(unsigned first, unsigned second, unsigned third)
{
    return (struct voters){1u << first | 1u << second | 1u << third};
}

struct voters but(unsigned member)
{
    return voters_minus(ALL, (struct voters){1u << member});
}

struct tag nth_tag(unsigned number)
{
    return (struct tag){5 * number - 1, 1};
}

void put(struct tag tag, struct voters members)
{
    asks_begin_put(WRITER, tag);
    asks_settle(WRITER, members, 0);
    assert_false(asks_is_waiting(WRITER));
}

void leave(struct tag tag, struct voters replicas, struct voters directories)
{
    asks_begin_put(WRITER, tag);
    asks_talk(WRITER, replicas);
    for (unsigned i = 0; i < world.flight_count;) {
        if (voters_has(directories, world.flights[i]->host_index))
            world_arrive(i, false);
        else
            world_lose(i);
    }
    asks_abandon(WRITER);
    world_lose_all();
}

unsigned sent_to(struct voters members, enum message_kind kind)
{
    unsigned count = 0;
    for (unsigned i = 0; i < world.flight_count; i++)
        count += !world.flights[i]->is_reply && world.flights[i]->request.kind == kind &&
                 voters_has(members, world.flights[i]->host_index);
    return count;
}

struct voters listed_by(struct tag tag)
{
    struct voters members = {0};
    for (unsigned i = 0; i < 6; i++) {
        const struct data_reply list = asks_list(i);
        for (unsigned j = 0; j < list.entry_count; j++)
            if (tag_equal(list.entries[j].tag, tag))
                voters_add(&members, i);
    }
    return members;
}

void assert_read(struct tag tag)
{
    const struct ask *ask = &asks.of[READER];
    assert_int_equal(ask->state, ASK_DONE);
    assert_true(tag_equal(ask->tag, tag));
    assert_true(ask->is_complete);
    if (ask->wants_value)
        assert_true(asks_has_read(READER));
}

struct traffic spend(void)
{
    const struct traffic spent = world.traffic;
    world.traffic = (struct traffic){0};
    return spent;
}
