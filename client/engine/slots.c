#include "client/engine/slots.h"

#include "core/base/check.h"

#include <stdlib.h>

/* The placeholder for slots without memory, so that loops need not test for NULL. */
static const struct operation vacant = {.state = OP_FREE};

static void set_vacant(struct client *client, uint32_t slot)
{
    /* NOLINTNEXTLINE(performance-no-int-to-ptr): it only drops const; nothing writes to a free operation */
    client->operations[slot] = (struct operation *)(uintptr_t)&vacant;
}

void slots_release(struct operation *operation)
{
    reconfigure_release(operation);
    operation_release(operation);
}

static void vacate(struct client *client, uint32_t slot)
{
    struct operation *operation = client->operations[slot];
    if (operation == &vacant)
        return;
    ask_destroy(&operation->ask); /* First: the ask points into the operation's configuration. */
    slots_release(operation);
    free(operation);
    set_vacant(client, slot);
}

struct operation *slots_take(struct client *client)
{
    if (client->free_count == 0) {
        CHECK(client->slot_count < client->inflight_max + SPARE_SLOT_COUNT);
        if (timer_heap_reserve(&client->timers, client->slot_count + 1) != AREG_OK)
            return NULL;
        set_vacant(client, client->slot_count);
        client->free_slots[client->free_count++] = client->slot_count++;
    }
    const uint32_t slot = client->free_slots[client->free_count - 1];
    if (client->operations[slot] == &vacant) {
        struct operation *operation = calloc(1, sizeof *operation);
        if (!operation)
            return NULL;
        ask_init(&operation->ask);
        operation->id = slot;
        client->operations[slot] = operation;
    }
    client->free_count--;
    return client->operations[slot];
}

/* The ready list may still point to a free operation. */
void slots_vacate_unused(struct client *client)
{
    for (uint32_t i = 0; i < client->free_count; i++)
        if (!client->operations[client->free_slots[i]]->is_ready)
            vacate(client, client->free_slots[i]);
}

void slots_vacate_all(struct client *client)
{
    for (uint32_t i = 0; i < client->slot_count; i++)
        vacate(client, i);
}
