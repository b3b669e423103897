#include "reconfig/health/lost.h"

#include "client/call/object/stored.h"
#include "core/register/key.h"
#include "core/register/key_page.h"
#include "core/text/json_writer.h"

#include <stdlib.h>

static enum areg_error add_page(struct lost_keys *lost, const struct shard *shard, struct slice page)
{
    struct listed_key listed;
    size_t count = lost->count;
    for (struct bytes_reader reader = bytes_reader_on(page.at, page.bytes); key_page_get(&reader, &listed) == AREG_OK;)
        count++;
    struct lost_key *keys = realloc(lost->at, (count + 1) * sizeof *keys);
    if (!keys)
        return AREG_ENOMEM;
    lost->at = keys;
    for (struct bytes_reader reader = bytes_reader_on(page.at, page.bytes);
         key_page_get(&reader, &listed) == AREG_OK;) {
        keys[lost->count] = (struct lost_key){shard->shard, shard->pool, slice_copy(listed.key)};
        if (!keys[lost->count].key.owner)
            return AREG_ENOMEM;
        lost->count++;
    }
    return AREG_OK;
}

static int compare(const void *a, const void *b)
{
    const struct lost_key *first = a;
    const struct lost_key *second = b;
    if (first->shard != second->shard)
        return first->shard < second->shard ? -1 : 1;
    return key_compare(first->key, second->key);
}

/* Two workers list the same key if its part was given to another one. */
static void sort_from(struct lost_keys *lost, size_t first)
{
    size_t count = first + 1;
    qsort(lost->at + first, lost->count - first, sizeof *lost->at, compare);
    for (size_t i = count; i < lost->count; i++)
        if (compare(&lost->at[i], &lost->at[count - 1]) == 0)
            slice_unref(&lost->at[i].key);
        else
            lost->at[count++] = lost->at[i];
    lost->count = count;
}

enum areg_error lost_keys_add(struct lost_keys *lost, struct inquiry *inquiry, struct shard *shard,
                              const struct host_asked *hosts, unsigned host_count)
{
    const struct request request = {.kind = MESSAGE_LIST_LOST, .shard = shard->shard, .config = shard->pending.id};
    const size_t first = lost->count;
    struct direct direct = {.port = inquiry->port};
    for (unsigned i = 0; i < shard->pending.member_count; i++) {
        const struct host_asked *host = hosts_find(hosts, host_count, &shard->pending.members[i].id);
        if (member_state(&shard->pending, i, host) != MEMBER_UP)
            continue;
        direct_add_host(&direct, host->address, DIRECT_USUAL);
        direct_add(&direct, direct.host_count - 1, &request, NULL);
    }
    enum areg_error error = direct_run(&direct, inquiry_answer_ns(inquiry));
    for (unsigned i = 0; i < direct.request_count && !error; i++) {
        const struct direct_request *asked = &direct.requests[i];
        if (asked->error || asked->reply.status != REPLY_OK)
            continue;
        lost->has_more |= asked->reply.keys.has_more;
        error = add_page(lost, shard, asked->reply.payload);
    }
    direct_fini(&direct);
    shard->has_lost = lost->count > first;
    if (shard->has_lost)
        sort_from(lost, first);
    return error;
}

void lost_keys_fini(struct lost_keys *lost)
{
    for (size_t i = 0; i < lost->count; i++)
        slice_unref(&lost->at[i].key);
    free(lost->at);
    *lost = (struct lost_keys){0};
}

struct slice lost_object(const struct pool *pool, struct slice key)
{
    struct object_place place;
    return pool && pool->kind == POOL_OBJECTS && object_key_parse(key, &place) ? place.name : (struct slice){0};
}

void lost_key_print_json(struct json_writer *json, const struct pool *pool, struct slice key)
{
    const struct slice name = lost_object(pool, key);
    json_bytes(json, "key", key.at, key.bytes);
    if (name.bytes > 0)
        json_bytes(json, "object", name.at, name.bytes);
}

void lost_keys_print_json(struct json_writer *json, const char *name, const struct lost_keys *lost)
{
    json_begin_array(json, name);
    for (size_t i = 0; i < lost->count; i++) {
        json_begin_object(json, NULL);
        json_uint(json, "shard", lost->at[i].shard);
        json_string(json, "pool", lost->at[i].pool->name);
        lost_key_print_json(json, lost->at[i].pool, lost->at[i].key);
        json_string(json, "state", "lost");
        json_end_object(json);
    }
    json_end_array(json);
}
