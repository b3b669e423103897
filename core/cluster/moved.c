#include "core/cluster/moved.h"

#include "core/cluster/address.h"

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *parse_host(const char *text, size_t text_bytes, struct moved_host *host)
{
    char id[HOST_ID_BYTES_MAX + 1] = "";
    const char *at = memchr(text, '@', text_bytes);
    if (!at)
        return "it must have the form " MOVED_FORM;
    const size_t id_bytes = (size_t)(at - text);
    const size_t address_bytes = text_bytes - id_bytes - 1;
    if (id_bytes < sizeof id)
        memcpy(id, text, id_bytes);
    if (!host_id_parse(id, &host->id))
        return "an id has 1 to 32 letters, digits, '-', '_' or '.'";
    if (address_bytes >= sizeof host->address)
        return "the address is too long";
    memcpy(host->address, at + 1, address_bytes);
    const char *problem = address_problem(host->address);
    if (!problem && address_scope(host->address) == ADDRESS_UNSPECIFIED)
        return "nobody can connect to that address: give the one by which other machines reach the host";
    return problem;
}

const char *moved_add(struct moved *moved, const char *text, size_t text_bytes)
{
    struct moved_host host = {0};
    const char *problem = parse_host(text, text_bytes, &host);
    if (problem)
        return problem;
    for (unsigned i = 0; i < moved->count; i++) {
        const bool has_id = host_id_equal(&moved->hosts[i].id, &host.id);
        const bool has_address = strcmp(moved->hosts[i].address, host.address) == 0;
        if (has_id && has_address)
            return NULL;
        if (has_id || has_address)
            return has_id ? "that host already has another address" : "another host already has that address";
    }
    if (moved->count == HOST_COUNT_MAX)
        return "a cluster has no more than 256 hosts";
    moved->hosts[moved->count++] = host;
    return NULL;
}

static_assert(HOST_COUNT_MAX == 256 && HOST_ID_BYTES_MAX == 32, "the sentences above have these limits");

const char *moved_add_list(struct moved *moved, const char *list, struct slice *culprit)
{
    for (const char *end = list; *end; list = end + (*end == ',')) {
        while (isspace((unsigned char)*list))
            list++;
        end = list + strcspn(list, ",");
        size_t bytes = (size_t)(end - list);
        while (bytes > 0 && isspace((unsigned char)list[bytes - 1]))
            bytes--;
        *culprit = slice_borrow(list, bytes);
        const char *problem = moved_add(moved, list, bytes);
        if (problem)
            return problem;
    }
    return NULL;
}

char *moved_print(const struct moved *moved)
{
    const size_t entry_bytes_max = HOST_ID_BYTES_MAX + ADDRESS_BYTES_MAX + sizeof ",@";
    char *list = calloc(moved->count + 1, entry_bytes_max);
    char *end = list;
    for (unsigned i = 0; list && i < moved->count; i++)
        end += snprintf(end, entry_bytes_max, "%s%s@%s", i > 0 ? "," : "", moved->hosts[i].id.text,
                        moved->hosts[i].address);
    return list;
}

const char *moved_address(const struct moved *moved, const struct host_id *id, const char *address)
{
    for (unsigned i = 0; moved && i < moved->count; i++)
        if (host_id_equal(&moved->hosts[i].id, id))
            return moved->hosts[i].address;
    return address;
}
