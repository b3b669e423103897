#include "server/replica/contacts.h"

#include "core/cluster/domains.h"

#include <stdio.h>
#include <string.h>

void contacts_begin(struct contacts *contacts)
{
    FOR_EACH_CONTACT (contact, contacts)
        contact->is_wanted = false;
}

/* Find or add a contact. */
static uint16_t want(struct contacts *contacts, const struct host_id *id, const char *address)
{
    if (host_id_equal(id, &contacts->self))
        return CONTACT_SELF;
    unsigned free_index = contacts->count;
    for (unsigned i = contacts->count; i-- > 0;) {
        struct contact *contact = &contacts->at[i];
        if (!contact->address[0]) {
            free_index = i;
        } else if (host_id_equal(&contact->id, id) && strcmp(contact->address, address) == 0) {
            contact->is_wanted = true;
            return (uint16_t)i;
        }
    }
    if (free_index == CONTACT_COUNT_MAX)
        return CONTACT_NONE;
    struct contact *contact = &contacts->at[free_index];
    *contact = (struct contact){.id = *id, .is_wanted = true};
    snprintf(contact->address, sizeof contact->address, "%s", address);
    contacts->count += free_index == contacts->count;
    return (uint16_t)free_index;
}

static uint64_t settings_serial(const struct contacts *contacts)
{
    return contacts->settings ? contacts->settings->serial : 0;
}

static const char *machine_of(const struct contacts *contacts, const struct member *member,
                              char machine[ADDRESS_BYTES_MAX + 1])
{
    struct map_host host = {.id = member->id};
    memcpy(host.address, member->address, sizeof host.address);
    if (contacts->settings)
        host_name_machine(&host, contacts->settings);
    return host_machine(&host, machine);
}

static struct voters find_neighbours(const struct contacts *contacts, const struct config *config)
{
    const int own = config_member_index(config, &contacts->self);
    char machines[2][ADDRESS_BYTES_MAX + 1];
    struct voters neighbours = {0};
    if (own < 0 || !machine_of(contacts, &config->members[own], machines[0])[0])
        return neighbours;
    for (unsigned i = 0; i < config->member_count; i++)
        if (strcmp(machine_of(contacts, &config->members[i], machines[1]), machines[0]) == 0)
            voters_add(&neighbours, i);
    return neighbours;
}

void contacts_add_config(struct contacts *contacts, const struct config *config, struct contact_group *group)
{
    *group = (struct contact_group){.id = config->id,
                                    .member_count = config->member_count,
                                    .code = config->code,
                                    .neighbours = find_neighbours(contacts, config),
                                    .settings_serial = settings_serial(contacts)};
    for (unsigned i = 0; i < config->member_count; i++) {
        group->contacts[i] = want(contacts, &config->members[i].id, config->members[i].address);
        group->has_self |= group->contacts[i] == CONTACT_SELF;
    }
}

void contacts_add_entry(struct contacts *contacts, const struct config_entry *entry, struct contact_group *group)
{
    struct config config;
    bool is_known = config_id_equal(group->id, entry->id);
    for (unsigned i = 0; i < group->member_count && is_known; i++) {
        is_known = group->contacts[i] != CONTACT_NONE;
        if (group->contacts[i] < CONTACT_COUNT_MAX)
            contacts->at[group->contacts[i]].is_wanted = true;
    }
    if (is_known && group->settings_serial == settings_serial(contacts))
        return;
    config_entry_decode(entry, &config);
    if (!is_known) {
        contacts_add_config(contacts, &config, group);
        return;
    }
    group->neighbours = find_neighbours(contacts, &config);
    group->settings_serial = settings_serial(contacts);
}

void contacts_add_host(struct contacts *contacts, const struct host_id *id, const char *address)
{
    FOR_EACH_CONTACT (contact, contacts)
        if (contact->is_wanted && strcmp(contact->address, address) == 0)
            return;
    want(contacts, id, address);
}

void contacts_end(struct contacts *contacts)
{
    FOR_EACH_CONTACT (contact, contacts) {
        if (contact->is_wanted)
            continue;
        allow_unref(contact->allow.held.list);
        *contact = (struct contact){0};
    }
}
