#include "ldr_crew.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

struct crew crew;

struct voters these(unsigned first, unsigned second, unsigned third)
{
    return (struct voters){1u << first | 1u << second | 1u << third};
}

struct voters but(unsigned member)
{
    return voters_minus(ALL, (struct voters){1u << member});
}

struct tag tag_of(unsigned number)
{
    return (struct tag){5 * number - 1, 1};
}

void put(struct tag tag, struct voters members)
{
    crew_begin_put(&crew, WRITER, tag);
    crew_settle(&crew, WRITER, members, 0);
    assert_false(crew_is_waiting(&crew, WRITER));
}

void leave(struct tag tag, struct voters replicas, struct voters directories)
{
    crew_begin_put(&crew, WRITER, tag);
    crew_talk(&crew, WRITER, replicas);
    for (unsigned i = 0; i < crew.flight_count;) {
        if (voters_has(directories, crew.flights[i]->member))
            crew_arrive(&crew, i, false);
        else
            crew_lose(&crew, i);
    }
    crew_abandon(&crew, WRITER);
    while (crew.flight_count > 0)
        crew_lose(&crew, 0);
}

unsigned sent_to(struct voters members, enum message_kind kind)
{
    unsigned count = 0;
    for (unsigned i = 0; i < crew.flight_count; i++)
        count += !crew.flights[i]->is_reply && crew.flights[i]->request.kind == kind &&
                 voters_has(members, crew.flights[i]->member);
    return count;
}

struct voters listed_by(struct tag tag)
{
    struct voters members = {0};
    for (unsigned i = 0; i < 6; i++)
        if (crew_lists(&crew, i, tag))
            voters_add(&members, i);
    return members;
}

void assert_read(struct tag tag)
{
    const struct ask *ask = crew_ask(&crew, READER);
    assert_int_equal(ask->state, ASK_DONE);
    assert_true(tag_equal(ask->tag, tag));
    assert_true(ask->is_complete);
    if (ask->wants_value)
        assert_true(crew_has_read(&crew, READER));
}

struct crew_spent spend(void)
{
    const struct crew_spent spent = crew.spent;
    crew.spent = (struct crew_spent){0};
    return spent;
}
