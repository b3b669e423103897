#include "server/dap/transfer.h"

#include "core/check.h"
#include "core/plant.h"
#include "core/rescue.h"
#include "server/dap/claim.h"

_Static_assert(TRANSFER_PART_COUNT == 32, "a bit for each part");

/* ---------------------------------------------------------------- the worker's job */

static bool is_parent(const struct config *of, struct slice descriptor)
{
    struct config parent;
    return config_decode(descriptor, &parent) == AREG_OK && config_id_equal(parent.id, of->parent) &&
           config_same_shard(&parent, of);
}

/* `*is_news`: the request brings a rescue order that differs from the stored one. */
static enum areg_error take_order(const struct seat *seat, const struct request *request, bool *is_news)
{
    struct slice stored;
    enum areg_error error = store_rescue_order_get(seat->txn, seat->slot, &stored);
    *is_news = error == AREG_OK && request->payload.bytes > 0 && !slice_equal(stored, request->payload);
    return *is_news ? store_rescue_order_put(seat->txn, seat->slot, request->payload) : error;
}

enum areg_error transfer_answer(const struct seat *seat, const struct request *request, struct reply *reply,
                                bool *is_news)
{
    const struct transfer *asked = &request->transfer;
    struct stored_transfer job;
    struct rescue_order order;
    *is_news = false;
    if ((asked->parts != 0 && !is_parent(seat->config, request->descriptor)) ||
        (request->payload.bytes > 0 && !rescue_order_decode(request->payload, &order))) {
        reply->status = REPLY_INVALID;
        return AREG_OK;
    }
    enum areg_error error = store_transfer_get(seat->txn, seat->slot, &job);
    if (error == AREG_OK && job.progress.parts_moved != TRANSFER_PARTS_ALL)
        error = take_order(seat, request, is_news);
    if (error == AREG_OK && *is_news) /* What was lent is no longer valid. */
        error = store_transfer_get(seat->txn, seat->slot, &job);
    if (error != AREG_OK)
        return error;
    const struct transfer_progress before = job.progress;
    if (*is_news)
        job.progress.stuck_count = 0;
    if (asked->parts != 0)
        job.source = request->descriptor;
    job.progress.parts_given |= asked->parts;
    if (asked->sets_pace) {
        job.progress.is_paused = asked->is_paused;
        job.progress.bytes_per_s = asked->bytes_per_s;
    }
    reply->transfer = job.progress;
    *is_news |= job.progress.parts_given != before.parts_given || job.progress.is_paused != before.is_paused ||
                job.progress.bytes_per_s != before.bytes_per_s;
    if (!*is_news)
        return AREG_OK;
    error = store_transfer_put(seat->txn, seat->slot, &job);
    return error ? error : store_link_get(seat->txn, seat->slot, &reply->next);
}

enum areg_error transfer_note(const struct seat *seat, const struct transferred *note, bool *is_news)
{
    struct stored_transfer job;
    *is_news = false;
    const enum areg_error error = store_transfer_get(seat->txn, seat->slot, &job);
    if (error != AREG_OK)
        return error;
    const uint32_t open_parts = job.progress.parts_given & ~job.progress.parts_moved;
    const bool is_stuck = note->parts == 0 && open_parts != 0;
    if ((note->parts == 0 && !is_stuck) || (note->parts & ~open_parts) != 0 || note->after.bytes > AREG_KEY_BYTES_MAX)
        return AREG_OK;
    *is_news = true;
    job.progress.stuck_count = note->stuck_count;
    if (!is_stuck) {
        job.after = note->after;
        job.parts_at_work = note->after.bytes ? note->parts : 0;
        job.progress.parts_moved |= note->after.bytes ? 0 : note->parts;
    }
    job.progress.register_count += note->register_count;
    job.progress.bytes += note->bytes;
    return store_transfer_put(seat->txn, seat->slot, &job);
}

enum areg_error transfer_end(const struct seat *seat, bool *is_news)
{
    struct stored_transfer job;
    *is_news = false;
    enum areg_error error = store_rescue_order_put(seat->txn, seat->slot, (struct slice){0});
    if (error == AREG_OK)
        error = store_transfer_get(seat->txn, seat->slot, &job);
    if (error != AREG_OK || job.progress.parts_moved == TRANSFER_PARTS_ALL)
        return error;
    *is_news = (job.progress.parts_given & ~job.progress.parts_moved) != 0;
    job.progress.parts_moved = TRANSFER_PARTS_ALL;
    job.progress.stuck_count = 0;
    job.parts_at_work = 0;
    job.after = (struct slice){0};
    return store_transfer_put(seat->txn, seat->slot, &job);
}

/* ---------------------------------------------------------------- adopting */

static const struct entry *entry_of(const struct data_reply *data, struct tag tag)
{
    for (unsigned i = 0; i < data->entry_count; i++)
        if (tag_equal(data->entries[i].tag, tag))
            return &data->entries[i];
    return NULL;
}

/* Read the list and this tag's fragment, as for a client's get-data. The caller releases `*fragment`. */
static enum areg_error look(const struct seat *seat, struct slice key, struct tag tag, struct data_reply *data,
                            struct slice *fragment, struct adopt_effect *effect)
{
    struct get_data asked = {.want = WANT_TAG, .tag = tag};
    if (PLANTED(PLANT_ADOPT_OTHER_TAG))
        asked.want = WANT_NEWEST;
    const enum areg_error error = dap_answer_of(seat->config->code)->get_data(seat, key, &asked, data, fragment);
    for (unsigned i = 0; error == AREG_OK && i < data->entry_count; i++)
        effect->damaged_count += (data->entries[i].flags & ENTRY_DAMAGED) != 0;
    return error;
}

static bool has_same_fragments(const struct seat *seat, const struct seat *parent)
{
    return parent &&
           code_same_fragment(parent->config->code, parent->member_index, seat->config->code, seat->member_index);
}

static bool is_same_value(const struct entry *a, const struct entry *b)
{
    return a->value_digest == b->value_digest && a->value_bytes == b->value_bytes &&
           (a->flags & ENTRY_TOMBSTONE) == (b->flags & ENTRY_TOMBSTONE);
}

/* In a decided configuration a value has the tag of its move. Before, it has any tag under which its version was put.
 */
static enum areg_error find_tag_before(const struct seat *parent, const struct request *request,
                                       struct data_reply *data, struct tag *tag)
{
    const struct entry *asked = &request->adopt.entry;
    struct slice nothing = {0};
    *tag = asked->tag;
    if (asked->lineage.bytes == 0)
        return AREG_OK;
    const struct tag version = lineage_version(asked->lineage, asked->tag);
    const enum areg_error error =
        dap_answer_of(parent->config->code)
            ->get_data(parent, request->key, &(struct get_data){.want = WANT_TAGS}, data, &nothing);
    *tag = version;
    for (unsigned i = 0; error == AREG_OK && i < data->entry_count; i++)
        if (tag_equal(lineage_version(data->entries[i].lineage, data->entries[i].tag), version))
            *tag = data->entries[i].tag;
    return error;
}

/*
 * Find the entry and its fragment in the previous configuration; `*from` is NULL if the entry is missing. A lost or
 * damaged fragment is left empty, and then fails fragment_fits().
 */
static enum areg_error find_in_parent(const struct seat *parent, const struct request *request, struct data_reply *data,
                                      struct slice *fragment, const struct entry **from, struct adopt_effect *effect)
{
    const struct entry *asked = &request->adopt.entry;
    *from = NULL;
    struct tag tag;
    enum areg_error error = find_tag_before(parent, request, data, &tag);
    if (error == AREG_OK)
        error = look(parent, request->key, tag, data, fragment, effect);
    if (error == AREG_ECORRUPT)
        return AREG_OK; /* The register is corrupt there; the worker can still send the fragment. */
    if (error != AREG_OK)
        return error;
    const struct entry *found = entry_of(data, tag);
    if (PLANTED(PLANT_ADOPT_OTHER_TAG) && data->entry_count > 0) {
        *from = &data->entries[data->entry_count - 1];
        return AREG_OK;
    }
    if (found && is_same_value(found, asked))
        *from = found;
    return AREG_OK;
}

static enum areg_error adopt_from(const struct seat *seat, const struct seat *parent, const struct request *request,
                                  struct reply *reply, struct adopt_effect *effect)
{
    const struct dap_answer *answer = dap_answer_of(seat->config->code);
    struct data_reply data;
    struct slice fragment = {0};
    const struct entry *from;
    enum areg_error error = find_in_parent(parent, request, &data, &fragment, &from, effect);
    if (error == AREG_OK && from && answer->fragment_fits(seat, from, fragment)) {
        struct entry entry = *from;
        if (seat->config->is_decided) {
            entry.tag = request->adopt.entry.tag;
            entry.lineage = request->adopt.entry.lineage;
        }
        error = answer->put_data(seat, request->key, &entry, fragment, &effect->put);
        reply->adopt.is_adopted = !effect->put.is_refused;
    }
    slice_unref(&fragment);
    return error;
}

enum areg_error transfer_adopt(const struct seat *seat, const struct seat *parent, const struct request *request,
                               struct reply *reply, struct adopt_effect *effect)
{
    struct data_reply data;
    struct slice fragment = {0};
    *effect = (struct adopt_effect){0};
    reply->adopt.is_adopted = false;
    const struct request put = {.key = request->key, .put_data.entry = request->adopt.entry};
    enum areg_error error =
        seat->config->is_decided && !PLANTED(PLANT_ADOPT_UNCLAIMED) ? claim_guard_put(seat, &put, reply) : AREG_OK;
    if (error == AREG_OK && reply->status == REPLY_OK)
        error = look(seat, request->key, request->adopt.entry.tag, &data, &fragment, effect);
    slice_unref(&fragment);
    if (error != AREG_OK || reply->status != REPLY_OK)
        return error;
    const struct entry *held = entry_of(&data, request->adopt.entry.tag);
    if (held) {
        /* A damaged entry stays damaged: a put of a listed tag changes nothing. */
        reply->adopt.is_adopted = !(held->flags & ENTRY_DAMAGED);
        return AREG_OK;
    }
    return has_same_fragments(seat, parent) ? adopt_from(seat, parent, request, reply, effect) : AREG_OK;
}
