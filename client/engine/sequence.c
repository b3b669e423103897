/*
 * The configurations of a shard, as far as this client knows them [ARES, read-config].
 *
 * A successor is proposed to a finalized configuration only, so there are never more than two to know: the last one
 * that is finalized, with all registers in it, and its pending successor. It follows that a configuration which has a
 * successor is finalized.
 */
#include "client/engine/engine.h"

#include "client/dap/ask.h"
#include "client/engine/moved.h"

#include <stdlib.h>
#include <string.h>

struct view *view_ref(struct view *view)
{
    if (view)
        view->reference_count++;
    return view;
}

void view_unref(struct view *view)
{
    while (view && --view->reference_count == 0) {
        struct view *successor = view->successor;
        for (unsigned i = 0; i < view->config.member_count; i++)
            view->all_peers[view->peers[i]].view_count--;
        slice_unref(&view->descriptor);
        free(view);
        view = successor;
    }
}

void view_set(struct view **place, struct view *view)
{
    view_unref(*place);
    *place = view;
}

/* ---------------------------------------------------------------- making views */

static struct codec *codec_for(struct client *client, struct code code)
{
    for (unsigned i = 0; i < client->codec_count; i++)
        if (client->codes[i].n == code.n && client->codes[i].k == code.k)
            return client->codecs[i];
    struct codec *codec = codec_create(code.n, code.k);
    if (!codec)
        return NULL;
    client->codes[client->codec_count] = code;
    client->codecs[client->codec_count++] = codec;
    return codec;
}

/* Fill in the rest of a view whose configuration is set. */
static bool complete_view(struct client *client, struct view *view)
{
    view->reference_count = 1;
    view->codec = dap_ask_of(view->config.code) ? codec_for(client, view->config.code) : NULL;
    if (!view->codec)
        return false;
    for (unsigned i = 0; i < view->config.member_count; i++) {
        struct member *member = &view->config.members[i];
        const int peer_index = peer_add(client, client_address_of(client, &member->id, member->address));
        if (peer_index < 0)
            return false;
        memcpy(member->address, client->peers[peer_index].address, sizeof member->address); /* for messages */
        view->peers[i] = (uint16_t)peer_index;
    }
    view->all_peers = client->peers;
    for (unsigned i = 0; i < view->config.member_count; i++)
        client->peers[view->peers[i]].view_count++;
    return true;
}

static struct view *create_view(struct client *client, struct slice descriptor)
{
    struct view *view = calloc(1, sizeof *view);
    if (!view)
        return NULL;
    view->descriptor = slice_copy(descriptor);
    if (view->descriptor.owner && config_decode(descriptor, &view->config) == AREG_OK && complete_view(client, view))
        return view;
    slice_unref(&view->descriptor);
    free(view);
    return NULL;
}

static struct view *create_genesis_view(struct client *client, uint32_t shard)
{
    uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    struct config config;
    cluster_genesis_config(client->cluster, shard, &config);
    const size_t encoded_bytes = config_encode(&config, encoded, sizeof encoded);
    return create_view(client, slice_borrow(encoded, encoded_bytes));
}

struct view *sequence_view(struct client *client, struct slice descriptor)
{
    struct config config;
    if (config_decode(descriptor, &config) != AREG_OK || !config_id_equal(config.cluster, client->cluster->digest))
        return NULL;
    struct view *current = sequence_known(client, config.shard);
    if (current && config_id_equal(current->config.id, config.id))
        return view_ref(current);
    if (current && current->successor && config_id_equal(current->successor->config.id, config.id))
        return view_ref(current->successor);
    return create_view(client, descriptor);
}

/* ---------------------------------------------------------------- a shard's known configurations */

struct view *sequence_known(const struct client *client, uint32_t shard)
{
    const struct known_shard *known = shard_table_find(&client->shards, shard);
    return known ? known->current : NULL;
}

const struct config *sequence_known_config(const struct client *client, uint32_t shard)
{
    const struct view *current = sequence_known(client, shard);
    return current ? &current->config : NULL;
}

struct slice client_config_of_key(const struct client *client, struct slice key)
{
    const int64_t shard = client_is_ready(client) ? client_shard_of_key(client->cluster, client_pool(client), key) : -1;
    const struct view *current = shard >= 0 ? sequence_known(client, (uint32_t)shard) : NULL;
    return current && !view_is_of_file(current) ? current->descriptor : (struct slice){0};
}

struct view *sequence_current(struct client *client, uint32_t shard)
{
    struct known_shard *known = shard_table_take(&client->shards, shard);
    if (known && !known->current && shard < client->cluster->shard_count)
        known->current = create_genesis_view(client, shard);
    return known ? known->current : NULL;
}

void sequence_advance(struct client *client, struct view *view)
{
    struct known_shard *known = shard_table_take(&client->shards, view->config.shard);
    if (known && (!known->current || known->current->config.index < view->config.index))
        view_set(&known->current, view_ref(view));
}

struct view *sequence_successor(struct client *client, struct view *view, struct slice descriptor)
{
    sequence_advance(client, view);
    if (!view->successor)
        view->successor = sequence_view(client, descriptor);
    /* A configuration never has two successors (I1), so ignore a second one. */
    return view->successor && slice_equal(view->successor->descriptor, descriptor) ? view_ref(view->successor) : NULL;
}

struct view *sequence_adopt(struct client *client, struct slice descriptor)
{
    struct view *view = client->cluster ? sequence_view(client, descriptor) : NULL;
    const struct view *current = view ? sequence_known(client, view->config.shard) : NULL;
    if (current && current->config.index > view->config.index)
        view_set(&view, NULL);
    if (view)
        sequence_advance(client, view);
    return view;
}
