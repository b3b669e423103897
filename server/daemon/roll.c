#include "server/daemon/roll.h"

#include "core/check.h"

#include <stdio.h>
#include <string.h>

/* ---------------------------------------------------------------- who is on it */

void roll_begin(struct roll *roll)
{
    roll->group_count = 0;
    for (unsigned i = 0; i < roll->contact_count; i++)
        roll->contacts[i].is_wanted = false;
}

/** Find or add a contact, and return its index; DEALER_COUNT_MAX: the roll is full. */
static unsigned want(struct roll *roll, const struct host_id *id, const char *address)
{
    unsigned free_index = roll->contact_count;
    for (unsigned i = roll->contact_count; i-- > 0;) {
        struct contact *contact = &roll->contacts[i];
        if (!contact->address[0]) {
            free_index = i;
        } else if (host_id_equal(&contact->id, id) && strcmp(contact->address, address) == 0) {
            contact->is_wanted = true;
            return i;
        }
    }
    if (free_index == DEALER_COUNT_MAX)
        return free_index;
    struct contact *contact = &roll->contacts[free_index];
    *contact = (struct contact){.id = *id, .is_wanted = true};
    snprintf(contact->address, sizeof contact->address, "%s", address);
    roll->contact_count += free_index == roll->contact_count;
    return free_index;
}

void roll_add_config(struct roll *roll, const struct config *config)
{
    struct roll_group group = {.shard = config->shard, .index = config->index, .member_count = config->member_count};
    for (unsigned i = 0; i < config->member_count; i++) {
        const struct member *member = &config->members[i];
        if (host_id_equal(&member->id, &roll->self))
            continue;
        const unsigned index = want(roll, &member->id, member->address);
        if (index < DEALER_COUNT_MAX)
            group.contacts[group.contact_count++] = (uint16_t)index;
    }
    CHECK(roll->group_count < SHARD_COUNT_MAX);
    if (config_member_index(config, &roll->self) >= 0)
        roll->groups[roll->group_count++] = group;
}

void roll_add_host(struct roll *roll, const struct host_id *id, const char *address)
{
    for (unsigned i = 0; i < roll->contact_count; i++)
        if (roll->contacts[i].is_wanted && strcmp(roll->contacts[i].address, address) == 0)
            return;
    if (!host_id_equal(id, &roll->self))
        want(roll, id, address);
}

void roll_end(struct roll *roll)
{
    for (unsigned i = 0; i < roll->contact_count; i++)
        if (!roll->contacts[i].is_wanted)
            roll->contacts[i] = (struct contact){0};
}

bool roll_is_member(const struct roll *roll)
{
    return roll->group_count > 0;
}

bool roll_is_behind(const struct roll *roll, const struct config *final)
{
    for (unsigned i = 0; i < roll->group_count; i++)
        if (roll->groups[i].shard == final->shard)
            return roll->groups[i].index < final->index;
    return false;
}

/* ---------------------------------------------------------------- who was heard */

bool roll_hear(struct roll *roll, unsigned contact_index, const struct hearing *hearing)
{
    CHECK(contact_index < roll->contact_count);
    struct contact *contact = &roll->contacts[contact_index];
    if (host_id_equal(&hearing->host, &roll->self))
        return false;
    if (contact->id.text[0] && !host_id_equal(&hearing->host, &contact->id))
        return false;
    contact->is_open = hearing->is_open;
    contact->heard_ns = hearing->asked_ns;
    return true;
}

uint64_t contact_heard_ns(const struct contact *contact, bool is_closed)
{
    return contact->is_open && is_closed ? 0 : contact->heard_ns;
}

/** The latest time since which a majority of the group has been heard. */
static uint64_t majority_ns(const struct roll *roll, const struct roll_group *group, bool is_closed)
{
    uint64_t latest_first[MEMBER_COUNT_MAX] = {UINT64_MAX}; /* this host itself */
    for (unsigned i = 0; i < group->contact_count; i++) {
        const uint64_t heard_ns = contact_heard_ns(&roll->contacts[group->contacts[i]], is_closed);
        unsigned at = i + 1;
        for (; at > 0 && latest_first[at - 1] < heard_ns; at--)
            latest_first[at] = latest_first[at - 1];
        latest_first[at] = heard_ns;
    }
    return latest_first[group->member_count / 2];
}

uint64_t roll_compared_ns(const struct roll *roll, bool is_closed)
{
    const bool is_member = roll_is_member(roll);
    uint64_t latest_ns = 0;
    for (unsigned i = 0; i < (is_member ? roll->group_count : roll->contact_count); i++) {
        const uint64_t heard_ns = is_member ? majority_ns(roll, &roll->groups[i], is_closed)
                                            : contact_heard_ns(&roll->contacts[i], is_closed);
        latest_ns = heard_ns > latest_ns ? heard_ns : latest_ns;
    }
    return latest_ns;
}
