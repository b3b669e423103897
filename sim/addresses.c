#include "sim/addresses.h"

#include "sim/inside.h"

#include <stdlib.h>
#include <string.h>

static const char prefix[] = "tcp://10.0.";
enum { FIRST_PORT = 7600 };

void addresses_assign(struct sim *sim, uint32_t host_index)
{
    struct sim_host *host = &sim->hosts[host_index];
    const uint32_t machine = 1 + (sim->options.has_machines ? host->hardware.machine : host_index);
    snprintf(host->address, sizeof host->address, "%s%u.%u:%u", prefix, machine / 256, machine % 256,
             FIRST_PORT + (sim->options.has_machines ? host_index : host->move_count));
}

uint32_t addresses_find_host(const struct sim *sim, const char *address)
{
    char *dot;
    char *colon;
    if (strncmp(address, prefix, strlen(prefix)) != 0)
        return PROCESS_NONE;
    const unsigned long high = strtoul(address + strlen(prefix), &dot, 10);
    const unsigned long machine = 256 * high + strtoul(dot + 1, &colon, 10);
    const uint32_t host_index =
        (uint32_t)(sim->options.has_machines ? strtoul(colon + 1, NULL, 10) - FIRST_PORT : machine - 1);
    const bool is_there = host_index < sim->host_count && strcmp(address, sim->hosts[host_index].address) == 0;
    return is_there ? host_index : PROCESS_NONE;
}

void addresses_move(struct sim *sim, uint32_t host_index)
{
    trace_note(sim, "%s moves to a new address", host_name(sim, host_index));
    host_crash(sim, host_index);
    for (uint32_t i = 0; i < sim->process_count; i++)
        process_connection(sim, i, host_index, false);
    for (uint32_t i = 0; i < sim->process_count; i++)
        process_drop_peer(sim, i, host_index);
    sim->hosts[host_index].move_count++;
    sim->report->maps.hosts_moved++;
    addresses_assign(sim, host_index);
    host_start(sim, host_index);
}

void addresses_write_setting(struct sim *sim)
{
    trace_note(sim, "all hosts and clients restart with the setting \"moved\"");
    sim->moved.count = 0;
    for (const struct sim_host *host = sim->hosts; host < sim->hosts + sim->host_count; host++) {
        if (host->move_count == 0)
            continue;
        struct moved_host *entry = &sim->moved.hosts[sim->moved.count++];
        entry->id = host->id;
        memcpy(entry->address, host->address, sizeof entry->address);
    }
    for (uint32_t i = 0; i < sim->host_count; i++) {
        if (!host_is_up(sim, i))
            continue;
        host_crash(sim, i);
        host_start(sim, i);
    }
    process_crash_all(sim, 0);
}

bool addresses_need_setting(const struct sim *sim)
{
    for (uint32_t number = 0; number < sim->config_count; number++) {
        const struct sim_config *config = sim->configs[number];
        struct voters usable = {0};
        bool has_moved = false;
        for (unsigned i = 0; i < config->config.member_count; i++) {
            if (addresses_find_host(sim, config->config.members[i].address) == PROCESS_NONE)
                has_moved = true;
            else if (host_is_up(sim, config->hosts[i]) && !sequence_has_forgotten(sim, number, i) &&
                     !voters_has(config->rotted, i))
                voters_add(&usable, i);
        }
        /* Beside hollow handoffs, a value may need every member. */
        const bool may_be_hollow = code_hands_off(config->config.code) && losses_was_full(sim, 0);
        if (has_moved && sequence_is_live(sim, number) &&
            (may_be_hollow || code_spare_count(config->config.code, usable) < 0))
            return true;
    }
    return false;
}
