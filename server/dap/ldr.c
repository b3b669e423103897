/*
 * LDR, answering half [ARES, LDR]. Directories and replicas keep and trim a list of entries, as members of TREAS do.
 * Only the fragments differ: a replica stores the whole value, a directory stores which replicas have it.
 *
 * A replica may drop a value only when a majority of the directories knows a newer one, because clients that still ask
 * for the old value get the newer one instead. `confirmed` tells which tags these are: the list is trimmed below it. A
 * newer value that is not confirmed must not be returned instead: the next get might not find it (C3').
 */
#include "client/dap/location.h"
#include "codec/checksum.h"
#include "server/dap/list.h"

static bool is_directory(const struct seat *seat)
{
    return voters_has(code_deciders(seat->config->code), seat->member_index);
}

static bool ldr_fragment_fits(const struct seat *seat, const struct entry *entry, struct slice fragment)
{
    struct voters replicas;
    if (!is_directory(seat))
        return list_fragment_fits(seat, entry, fragment);
    return list_entry_fits(entry) && location_decode(fragment, seat->config->code, &replicas) &&
           checksum_fragment(fragment) == entry->fragment_checksum;
}

/* The newest confirmed entry above `tag`, to be returned in its place. NULL if there is none, or `tag` is listed. */
static const struct entry *newest_confirmed(const struct data_reply *reply, struct tag tag)
{
    const struct entry *newest = NULL;
    for (unsigned i = 0; i < reply->entry_count; i++) {
        const struct entry *entry = &reply->entries[i];
        if (tag_equal(entry->tag, tag))
            return NULL;
        if (tag_compare(entry->tag, tag) > 0 && tag_compare(entry->tag, reply->confirmed) <= 0)
            newest = entry;
    }
    return newest;
}

static enum areg_error ldr_get_data(const struct seat *seat, struct slice key, const struct get_data *asked,
                                    struct data_reply *reply, struct slice *payload)
{
    const enum areg_error error = list_get_data(seat, key, asked, reply, payload);
    if (error != AREG_OK || asked->want != WANT_TAG || is_directory(seat))
        return error;
    const struct entry *instead = newest_confirmed(reply, asked->tag);
    if (!instead)
        return AREG_OK;
    const struct get_data newer = {.want = WANT_TAG, .tag = instead->tag};
    return list_get_data(seat, key, &newer, reply, payload);
}

const struct dap_answer ldr_answer = {
    .get_tag = list_get_tag,
    .get_data = ldr_get_data,
    .fragment_fits = ldr_fragment_fits,
    .put_data = list_put_data,
    .sweep = list_sweep,
};
