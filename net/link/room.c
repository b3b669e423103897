#include "net/link/room.h"

#include "core/base/minmax.h"
#include "net/link/inside.h"

#include <stdatomic.h>
#include <stddef.h>
#include <stdlib.h>

/* A client loses its room if no piece arrives for this long while other clients wait. */
#define IDLE_NS UINT64_C(5000000000)

struct room {
    atomic_uint reference_count; /* one for each buffer, and the host's own */
    atomic_uint_least64_t used_bytes;
    uint64_t total_bytes;
    struct room_place *first_waiting;
    struct room_place *last_waiting;
    struct room_place *first_holding;
    struct room_place *last_holding;
    struct batch *spare;
};

/* Stands in front of a payload's bytes, unless they are `adopted`. */
struct block {
    struct room *room;
    uint64_t bytes;
    struct slice adopted; /* counted */
};

struct room *room_create(uint64_t total_bytes)
{
    struct room *room = calloc(1, sizeof *room);
    if (!room)
        return NULL;
    atomic_init(&room->reference_count, 1);
    atomic_init(&room->used_bytes, 0);
    room->total_bytes = total_bytes;
    return room;
}

static void unref(struct room *room)
{
    if (atomic_fetch_sub(&room->reference_count, 1) == 1)
        free(room);
}

void room_destroy(struct room *room)
{
    if (!room)
        return;
    CHECK(!room->first_waiting && !room->first_holding);
    batch_destroy(room->spare);
    unref(room);
}

struct batch **room_spare(struct room *room)
{
    return &room->spare;
}

uint64_t room_used_bytes(const struct room *room)
{
    return atomic_load(&room->used_bytes);
}

/* ---------------------------------------------------------------- places */

static void enter(struct room_place **first, struct room_place **last, struct room_place *place)
{
    if (place->is_listed)
        return;
    *place = (struct room_place){.before = *last, .is_listed = true};
    if (*last)
        (*last)->next = place;
    else
        *first = place;
    *last = place;
}

static void quit(struct room_place **first, struct room_place **last, struct room_place *place)
{
    if (!place->is_listed)
        return;
    if (place->before)
        place->before->next = place->next;
    else
        *first = place->next;
    if (place->next)
        place->next->before = place->before;
    else
        *last = place->before;
    *place = (struct room_place){0};
}

static struct room_seat *seat_waiting(struct room_place *place)
{
    return (struct room_seat *)((char *)place - offsetof(struct room_seat, waiting));
}

static struct room_seat *seat_holding(struct room_place *place)
{
    return (struct room_seat *)((char *)place - offsetof(struct room_seat, holding));
}

/* ---------------------------------------------------------------- bytes */

/* Only the network thread takes room. Other threads only free it, so check and addition need not be one step. */
static bool occupy(struct room *room, uint64_t bytes)
{
    if (room_used_bytes(room) + bytes > room->total_bytes)
        return false;
    atomic_fetch_add(&room->used_bytes, bytes);
    return true;
}

static void vacate(struct room *room, uint64_t bytes)
{
    const uint64_t before = atomic_fetch_sub(&room->used_bytes, bytes);
    CHECK(before >= bytes);
}

uint64_t room_unasked_bytes(const struct room *room)
{
    const uint64_t used_bytes = room_used_bytes(room);
    const uint64_t half_bytes = room->total_bytes / 2;
    const uint64_t most_bytes = u64_min(room->total_bytes / 8, ROOM_UNASKED_BYTES_MAX);
    if (room->first_waiting || used_bytes >= room->total_bytes)
        return 0;
    if (used_bytes <= half_bytes)
        return most_bytes;
    return (room->total_bytes - used_bytes) * most_bytes / (room->total_bytes - half_bytes);
}

/* ---------------------------------------------------------------- seats */

static bool grant_first(struct room *room, uint64_t now_ns)
{
    struct room_seat *seat = seat_waiting(room->first_waiting);
    if (!occupy(room, seat->wanted_bytes))
        return false;
    quit(&room->first_waiting, &room->last_waiting, &seat->waiting);
    seat->kept_bytes += seat->wanted_bytes;
    seat->wanted_bytes = 0;
    seat->moved_ns = now_ns;
    enter(&room->first_holding, &room->last_holding, &seat->holding);
    return true;
}

void room_ask(struct room *room, struct room_seat *seat, uint64_t bytes, uint64_t now_ns)
{
    const uint64_t most_bytes = u64_min(room->total_bytes, FRAME_BYTES_MAX);
    CHECK(bytes > 0);
    seat->wanted_bytes = u64_min(bytes, most_bytes);
    enter(&room->first_waiting, &room->last_waiting, &seat->waiting);
    if (seat_waiting(room->first_waiting) == seat)
        grant_first(room, now_ns);
}

bool room_take(struct room *room, struct room_seat *seat, uint64_t bytes, uint64_t now_ns)
{
    if (seat->kept_bytes >= bytes)
        seat->kept_bytes -= bytes;
    else if (occupy(room, bytes - seat->kept_bytes))
        seat->kept_bytes = 0;
    else
        return false;
    seat->moved_ns = now_ns;
    enter(&room->first_holding, &room->last_holding, &seat->holding);
    return true;
}

void room_note_moved(struct room_seat *seat, uint64_t now_ns)
{
    seat->moved_ns = now_ns;
}

void room_leave(struct room *room, struct room_seat *seat)
{
    if (seat->kept_bytes == 0)
        quit(&room->first_holding, &room->last_holding, &seat->holding);
}

void room_return(struct room *room, struct room_seat *seat)
{
    vacate(room, seat->kept_bytes);
    seat->kept_bytes = 0;
}

void room_forget(struct room *room, struct room_seat *seat)
{
    quit(&room->first_waiting, &room->last_waiting, &seat->waiting);
    quit(&room->first_holding, &room->last_holding, &seat->holding);
    room_return(room, seat);
    seat->wanted_bytes = 0;
}

static void take_back_idle(struct room *room, uint64_t now_ns)
{
    struct room_place *next;
    for (struct room_place *place = room->first_holding; place; place = next) {
        struct room_seat *seat = seat_holding(place);
        next = place->next;
        if (now_ns < seat->moved_ns + IDLE_NS)
            continue;
        link_drop_idle(seat->link);
        room_return(room, seat);
        quit(&room->first_holding, &room->last_holding, &seat->holding);
    }
}

/* Waiting clients send pings. Skip the silent ones: each dead client would block its room for IDLE_NS. */
static void drop_silent(struct room *room, uint64_t now_ns)
{
    while (room->first_waiting && seat_waiting(room->first_waiting)->heard_ns + IDLE_NS <= now_ns) {
        struct room_seat *seat = seat_waiting(room->first_waiting);
        quit(&room->first_waiting, &room->last_waiting, &seat->waiting);
        seat->wanted_bytes = 0;
        link_drop_wish(seat->link);
    }
}

struct peer_link *room_next_link(struct room *room, uint64_t now_ns)
{
    drop_silent(room, now_ns);
    if (!room->first_waiting)
        return NULL;
    struct peer_link *link = seat_waiting(room->first_waiting)->link;
    if (grant_first(room, now_ns))
        return link;
    take_back_idle(room, now_ns);
    return grant_first(room, now_ns) ? link : NULL;
}

uint64_t room_wake_ns(const struct room *room)
{
    uint64_t wake_ns = UINT64_MAX;
    for (struct room_place *place = room->first_waiting ? room->first_holding : NULL; place; place = place->next)
        if (seat_holding(place)->moved_ns + IDLE_NS < wake_ns)
            wake_ns = seat_holding(place)->moved_ns + IDLE_NS;
    return wake_ns;
}

/* ---------------------------------------------------------------- buffers */

static void give_back(void *memory, void *arg)
{
    (void)memory;
    struct block *block = arg;
    struct room *room = block->room;
    vacate(room, block->bytes);
    slice_unref(&block->adopted);
    free(block);
    unref(room);
}

static uint8_t *aligned_after(struct block *block)
{
    uint8_t *after = (uint8_t *)(block + 1);
    return after + -(uintptr_t)after % DIRECT_ALIGNMENT_BYTES;
}

/* Takes the block, which may be NULL. */
static struct buffer *wrap(struct room *room, struct block *block, uint8_t *memory, size_t bytes)
{
    struct buffer *buffer = block ? buffer_wrap(memory, bytes, give_back, block) : NULL;
    if (!buffer) {
        free(block);
        vacate(room, bytes);
        return NULL;
    }
    *block = (struct block){.room = room, .bytes = bytes};
    atomic_fetch_add(&room->reference_count, 1);
    return buffer;
}

struct buffer *room_buffer(struct room *room, size_t bytes)
{
    struct block *block = malloc(sizeof *block + DIRECT_ALIGNMENT_BYTES + bytes);
    return wrap(room, block, block ? aligned_after(block) : NULL, bytes);
}

bool room_adopt(struct room *room, struct slice *payload)
{
    struct block *block = malloc(sizeof *block);
    uint8_t *memory = buffer_at(payload->owner) + (payload->at - buffer_at(payload->owner));
    struct buffer *buffer = wrap(room, block, memory, payload->bytes);
    if (!buffer)
        return false;
    block->adopted = *payload;
    *payload = slice_of(buffer, 0, payload->bytes);
    return true;
}
