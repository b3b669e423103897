/* Uses no mutex, because a signal handler may fork at any instant. */
#include "core/os/fork_guard.h"

#include "core/os/clock.h"

#include <pthread.h>
#include <stdatomic.h>
#include <unistd.h>

#define PATIENCE_NS UINT64_C(1000000000)

enum { SLOT_COUNT = 256, POLL_US = 200 };

static _Atomic uint64_t slots[SLOT_COUNT]; /* until when a fork waits for this call; in the past: the slot is free */
static atomic_uint fork_count;             /* threads that are forking */

static bool take_slot(struct fork_guard *guard)
{
    const uint64_t now_ns = clock_now_ns();
    guard->until_ns = now_ns + PATIENCE_NS;
    for (guard->slot = 0; guard->slot < SLOT_COUNT; guard->slot++) {
        uint64_t until_ns = atomic_load(&slots[guard->slot]);
        if (until_ns < now_ns && atomic_compare_exchange_strong(&slots[guard->slot], &until_ns, guard->until_ns))
            return true;
    }
    return false;
}

/* This takes a slot and then looks for forks, and a fork does it the other way round. So one of them sees the other. */
struct fork_guard fork_guard_enter(void)
{
    for (const uint64_t end_ns = clock_now_ns() + PATIENCE_NS; clock_now_ns() < end_ns; usleep(POLL_US)) {
        struct fork_guard guard;
        if (atomic_load(&fork_count) > 0 || !take_slot(&guard))
            continue;
        if (atomic_load(&fork_count) == 0)
            return guard;
        fork_guard_leave(guard);
    }
    return (struct fork_guard){0};
}

void fork_guard_leave(struct fork_guard guard)
{
    atomic_compare_exchange_strong(&slots[guard.slot], &guard.until_ns, 0); /* fails if another call has the slot now */
}

static void before_fork(void)
{
    int cancel_state;
    pthread_setcancelstate(PTHREAD_CANCEL_DISABLE, &cancel_state);
    atomic_fetch_add(&fork_count, 1);
    for (unsigned i = 0; i < SLOT_COUNT; i++)
        while (atomic_load(&slots[i]) > 0 && atomic_load(&slots[i]) > clock_now_ns())
            usleep(POLL_US);
    pthread_setcancelstate(cancel_state, NULL);
}

static void after_fork(void)
{
    atomic_fetch_sub(&fork_count, 1);
}

static void begin_child(void)
{
    atomic_store(&fork_count, 0);
    for (unsigned i = 0; i < SLOT_COUNT; i++)
        if (atomic_load(&slots[i]) > 0)
            atomic_store(&slots[i], 0);
}

__attribute__((constructor)) static void watch_forks(void)
{
    pthread_atfork(before_fork, after_fork, begin_child);
}
