/*
 * The simulator is a learner of every register of the object pool: it sees each version leave its writer and reach the
 * disks, and so knows the objects at every moment, whatever the calls report.
 */
#include "core/register/key.h"
#include "core/register/lineage.h"
#include "sim/fragments.h"
#include "sim/inside.h"

#include <stdlib.h>

static struct slice slice_of_text(const char *text)
{
    return slice_borrow(text, strlen(text));
}

void ledger_fini(struct object_ledger *ledger)
{
    if (!ledger)
        return;
    for (uint32_t i = 0; i < ledger->register_count; i++) {
        slice_unref(&ledger->registers[i].key);
        free(ledger->registers[i].ballots);
    }
    free(ledger->registers);
    free(ledger->streams);
    free(ledger->changes);
}

static struct object_register *find(const struct object_ledger *ledger, struct slice key)
{
    for (uint32_t at = ledger->buckets[key_hash(key) % OBJECT_BUCKET_COUNT]; at; at = ledger->registers[at - 1].next)
        if (slice_equal(ledger->registers[at - 1].key, key))
            return &ledger->registers[at - 1];
    return NULL;
}

static const struct object_register *find_place(const struct object_ledger *ledger, struct object_place place)
{
    static const struct object_register unwritten;
    struct object_key room;
    const struct object_register *found = find(ledger, object_key(place, &room));
    return found ? found : &unwritten;
}

const struct object_register *ledger_name(struct object_ledger *ledger, const char *name)
{
    return find_place(ledger, (struct object_place){.name = slice_of_text(name)});
}

const struct object_register *ledger_draw_register(struct sim *sim)
{
    const uint32_t count = sim->objects ? sim->objects->register_count : 0;
    return count > 0 ? &sim->objects->registers[count - draw_scale(sim, 1, count)] : NULL;
}

uint32_t ledger_find(const struct object_ledger *ledger, struct areg_id id)
{
    for (uint32_t i = ledger->change_count; --i > 0;)
        if (ledger->changes[i].effect_at && object_id_equal(ledger->changes[i].id, id))
            return i;
    return 0;
}

/* Each write of a name rounds its times, so only half of the time is sure. */
bool ledger_may_be_due(const struct sim *sim, uint64_t since_ns, uint32_t time_ms)
{
    return sim->objects->was_forced || sim->report->fault_counts[FAULT_CLOCK] > 0 ||
           sim->now_ns >= since_ns + time_ms * MS / 2;
}

static void accuse(struct sim *sim, const char *check, struct slice key, const char *what)
{
    char text[KEY_TEXT_BYTES];
    broken(sim, check, "%s %s", key_print(key, text), what);
}

/* ---------------------------------------------------------------- O1 and O4 */

static void check_pieces(struct sim *sim, const struct object_change *commit)
{
    const struct object_ledger *ledger = sim->objects;
    for (unsigned i = 0; i < commit->stream_count && commit->has_pieces; i++) {
        const struct areg_part *part = &ledger->streams[commit->streams[i]].part;
        struct object_place place = {
            OBJECT_PIECE, slice_of_text(commit->name), commit->id, part->number, part->attempt, 0};
        for (; (uint64_t)place.index * ledger->settings.piece_bytes < part->bytes; place.index++)
            if (!find_place(ledger, place)->is_visible)
                broken(sim, "O1", "%s is committed without piece %u of part %u", commit->name, place.index, place.part);
    }
}

/* The commit whose manifest has this key; NULL: none. */
static const struct object_change *owner_of(const struct object_ledger *ledger, struct slice key)
{
    struct object_place place;
    CHECK(object_key_parse(key, &place));
    const struct object_change *commit = &ledger->changes[ledger_find(ledger, place.id)];
    for (unsigned i = 0; i < commit->stream_count && place.level == OBJECT_PIECE; i++) {
        const struct areg_part *part = &ledger->streams[commit->streams[i]].part;
        if (part->number == place.part && part->attempt == place.attempt)
            return commit;
    }
    return NULL;
}

static void check_deletion(struct sim *sim, struct slice key)
{
    const struct object_change *commit = owner_of(sim->objects, key);
    if (commit && !commit->replaced_at)
        accuse(sim, "O1", key, "is deleted, but its object is visible");
    else if (commit && !ledger_may_be_due(sim, commit->replaced_ns, sim->objects->settings.replaced_ms))
        accuse(sim, "due", key, "is deleted too soon after its object was replaced");
}

uint32_t ledger_metadata_of(const struct object_ledger *ledger, uint32_t commit)
{
    return ledger->changes[commit].update ? ledger->changes[commit].update : commit;
}

bool ledger_had_metadata(const struct object_ledger *ledger, uint32_t commit, const struct areg_object_info *info,
                         uint64_t since_at)
{
    uint32_t index = UINT32_MAX;
    if (info->metadata_bytes == sizeof index)
        memcpy(&index, info->metadata, sizeof index);
    if (index >= ledger->change_count)
        return false;
    const struct object_change *change = &ledger->changes[index];
    const bool is_update =
        change->kind == AREG_CALL_OBJECT_UPDATE && change->effect_at && object_id_equal(change->base, info->id);
    return (index == commit || is_update) && (!change->updated_at || change->updated_at > since_at);
}

static void update_object(struct sim *sim, const struct object_register *name, uint32_t index)
{
    struct object_ledger *ledger = sim->objects;
    struct object_change *commit = &ledger->changes[name->current];
    struct object_change *update = &ledger->changes[index];
    if (update->has_failed || update->effect_at)
        accuse(sim, "outcome", name->key, "is updated by a call that has failed, or has taken effect before");
    else if ((update->has_base && !object_id_equal(commit->id, update->base)) ||
             (update->if_metadata && update->if_metadata != ledger_metadata_of(ledger, name->current)))
        accuse(sim, "condition", name->key, "is updated against the condition of the call");
    ledger->changes[ledger_metadata_of(ledger, name->current)].updated_at = update->effect_at = ledger->clock;
    update->base = commit->id;
    commit->update = index;
}

static void change_object(struct sim *sim, struct object_register *name, const struct object_ballot *ballot,
                          const struct summary *summary)
{
    struct object_ledger *ledger = sim->objects;
    struct object_change *former = &ledger->changes[name->current];
    struct object_change *change = &ledger->changes[ballot->change];
    if (name->current ? summary->is_visible && object_id_equal(former->id, summary->id) : !summary->is_visible) {
        if (change->kind == AREG_CALL_OBJECT_UPDATE)
            update_object(sim, name, ballot->change);
        return;
    }
    if (!summary->is_visible && ballot->change == 0 && ballot->is_after_loss) {
        former->replaced_at = ledger->clock;
        former->replaced_ns = ballot->sent_ns;
        name->current = 0;
        return;
    }
    if (summary->is_visible && ledger_find(ledger, summary->id))
        accuse(sim, "O4", name->key, "gets an id that was current before, or was aborted");
    else if (summary->is_visible ? change->stream_count == 0 : change->kind != AREG_CALL_OBJECT_DELETE)
        accuse(sim, "O4", name->key, "changes its object without a commit or a delete");
    else if (change->has_failed || change->effect_at)
        accuse(sim, "outcome", name->key, "is changed by a call that has failed, or has taken effect before");
    else if ((change->is_if_absent && name->current) ||
             (change->if_metadata && change->if_metadata != ledger_metadata_of(ledger, name->current)) ||
             (change->has_base && !object_id_equal(former->id, change->base)))
        accuse(sim, "condition", name->key, "is changed against the condition of the call");
    former->replaced_at = change->effect_at = ledger->clock;
    former->replaced_ns = ballot->sent_ns;
    change->id = summary->id;
    name->current = summary->is_visible ? ballot->change : 0;
    check_pieces(sim, change);
}

static void take_effect(struct sim *sim, struct object_register *target, const struct object_ballot *ballot,
                        const struct entry *entry)
{
    const struct summary summary = summary_decode(lineage_attributes(entry->lineage).summary);
    const bool is_name = target->key.at[0] == OBJECT_KEY_NAME;
    const bool is_visible = is_name ? summary.is_visible : !(entry->flags & ENTRY_TOMBSTONE);
    char text[KEY_TEXT_BYTES];
    if (sim->options.log)
        trace_note(sim, "%s: version " TAG_FORMAT " takes effect, %s%s", key_print(target->key, text),
                   TAG_ARGUMENTS(ballot->version), is_visible ? "visible" : "hidden",
                   summary.has_items ? ", with items" : "");
    sim->objects->clock++;
    sim->report->objects.deleted_keys += !is_name && !is_visible && target->is_visible;
    target->turned_at = is_visible == target->is_visible ? target->turned_at : sim->objects->clock;
    target->version = ballot->version;
    target->number = ballot->number;
    target->has_items = summary.has_items;
    target->time_ms = summary.time_ms;
    target->is_visible = is_visible;
    if (is_name)
        change_object(sim, target, ballot, &summary);
    else if (!is_visible)
        check_deletion(sim, target->key);
}

/* ---------------------------------------------------------------- requests and disks */

static struct object_register *add_register(struct object_ledger *ledger, const struct request *request)
{
    uint32_t *bucket = &ledger->buckets[key_hash(request->key) % OBJECT_BUCKET_COUNT];
    CHECK(array_grow((void **)&ledger->registers, ledger->register_count, &ledger->register_room,
                     sizeof *ledger->registers));
    struct object_register *added = &ledger->registers[ledger->register_count];
    *added = (struct object_register){.key = slice_copy(request->key), .shard = request->shard, .next = *bucket};
    *bucket = ++ledger->register_count;
    return added;
}

/* A forced rescue may give a smaller version than one that it has replaced. */
static bool is_news(const struct sim *sim, const struct object_register *target, const struct object_ballot *ballot)
{
    const struct config *config = &sim->configs[ballot->number]->config;
    const int order = tag_compare(ballot->version, target->version);
    return order > 0 || (order < 0 && sim->losses.lapse == LAPSE_ALL && config_is_of_rescue(config) &&
                         ballot->number > target->number);
}

/* Whether fewer than k serving members have a fragment of the register's effective version. */
static bool is_lost_in(struct sim *sim, uint32_t number, const struct object_register *target)
{
    static struct stored_register found;
    const struct sim_config *config = sim->configs[number];
    const struct voters rotten = fragments_find_rot(sim, number, target->key);
    struct voters holders = {0};
    for (unsigned i = 0; i < config->config.member_count; i++) {
        const uint32_t host_index = config->hosts[i];
        if (!host_is_up(sim, host_index) || heartbeats_is_fenced(sim, host_index) ||
            disaster_absent(sim) & disaster_bit(host_index) || voters_has(rotten, i) ||
            !host_record(sim, host_index, number, target->key, &found))
            continue;
        for (const struct stored_entry *at = found.entries; at < found.entries + found.entry_count; at++)
            if (tag_equal(lineage_version(at->entry.lineage, at->entry.tag), target->version))
                voters_add(&holders, i);
    }
    return voters_count(voters_common(holders, code_holders(config->config.code))) < config->config.code.k;
}

/* Copies of different ages may lack k fragments of a name. With --on-lost, a rescue may then delete it. */
static bool may_give_up(struct sim *sim, uint32_t number, const struct object_register *target)
{
    const struct config *config = &sim->configs[number]->config;
    if (sim->report->disasters.with_on_lost == 0 || !config_is_of_rescue(config))
        return false;
    return is_lost_in(sim, sequence_find(sim, config->parent), target) && is_lost_in(sim, number, target);
}

/* Whether `sent` may be `ballot` under a new version. A hidden name has no id, so any abandoned delete may be it. */
static bool is_renumbered(const struct object_ledger *ledger, const struct object_register *target,
                          const struct object_ballot *ballot, const struct object_ballot *sent, bool is_visible)
{
    if (!object_id_equal(ballot->id, sent->id))
        return false;
    return is_visible || (target->key.at[0] == OBJECT_KEY_NAME && !sent->is_after_loss &&
                          ledger->changes[ballot->change].kind == AREG_CALL_OBJECT_DELETE &&
                          tag_compare(ballot->version, target->version) > 0);
}

/* The first process that sends a version is its writer. */
void ledger_sent(struct sim *sim, uint32_t client_index, const struct request *request)
{
    struct object_ledger *ledger = sim->objects;
    if (!ledger || (!message_is_put(request->kind) && request->kind != MESSAGE_ADOPT))
        return;
    const struct entry *entry = request->kind == MESSAGE_ADOPT ? &request->adopt.entry : &request->put_data.entry;
    struct object_ballot sent = {.number = sequence_find(sim, request->config),
                                 .tag = entry->tag,
                                 .version = lineage_version(entry->lineage, entry->tag),
                                 .change = client_index < sim->options.client_count ? ledger->running[client_index] : 0,
                                 .sent_ns = sim->now_ns};
    if (sent.number == CONFIG_NONE || sim->configs[sent.number]->config.kind != POOL_OBJECTS)
        return;
    struct object_register *target = find(ledger, request->key);
    target = target ? target : add_register(ledger, request);
    if (!is_news(sim, target, &sent))
        return;
    const struct summary summary = summary_decode(lineage_attributes(entry->lineage).summary);
    sent.id = summary.is_visible ? summary.id : (struct areg_id){0};
    sent.is_after_loss = !summary.is_visible && may_give_up(sim, sent.number, target);
    /* A forced rescue gives a new version to an abandoned commit or delete, also in a change that it completes. */
    const bool may_be_rescued = client_index >= sim->options.client_count && sim->report->disasters.forced > 0;
    for (uint32_t i = target->ballot_count; i-- > 0;) {
        const struct object_ballot *ballot = &target->ballots[i];
        if (ballot->number == sent.number && tag_equal(ballot->tag, sent.tag))
            return;
        if (tag_equal(ballot->version, sent.version) ||
            (may_be_rescued && is_renumbered(ledger, target, ballot, &sent, summary.is_visible))) {
            sent.change = ballot->change;
            sent.sent_ns = ballot->sent_ns;
            sent.is_after_loss |= ballot->is_after_loss;
        }
    }
    CHECK(array_grow((void **)&target->ballots, target->ballot_count, &target->ballot_room, sizeof sent));
    target->ballots[target->ballot_count++] = sent;
}

void ledger_stored(struct sim *sim, uint32_t host_index, uint32_t number, struct slice key, const struct entry *entry,
                   struct voters handoffs)
{
    struct object_register *target = sim->objects ? find(sim->objects, key) : NULL;
    for (uint32_t i = target ? target->ballot_count : 0; i-- > 0;) {
        struct object_ballot *ballot = &target->ballots[i];
        if (ballot->number != number || !tag_equal(ballot->tag, entry->tag))
            continue;
        const struct code code = sim->configs[number]->config.code;
        acceptances_add(&ballot->stored_by, (unsigned)sequence_member(sim->configs[number], host_index),
                        accepted_tag_of(entry, handoffs).handoffs);
        if (acceptances_complete(&ballot->stored_by, code) && is_news(sim, target, ballot))
            take_effect(sim, target, ballot, entry);
        return;
    }
}

struct disk_scan {
    struct sim *sim;
    uint32_t host_index;
    uint32_t number;
    struct slice garbage; /* borrowed from the ledger */
};

static struct slice scan_disk(struct sim *sim, uint32_t host_index, store_scan_fn *each)
{
    const struct sim_host *host = &sim->hosts[host_index];
    struct store_txn *txn = host_begin(host, STORE_READ);
    struct disk_scan scan = {.sim = sim, .host_index = host_index};
    for (uint32_t i = 0; i < host->config_count; i++) {
        scan.number = host->configs[i];
        if (sim->configs[scan.number]->config.kind == POOL_OBJECTS)
            CHECK(store_register_scan(txn, shadow_of(sim, host_index, scan.number)->slot, (struct slice){0},
                                      (struct slice){0}, each, &scan) == AREG_OK);
    }
    store_abort(txn);
    return scan.garbage;
}

static bool count_votes(struct slice key, const struct stored_register *found, void *arg)
{
    const struct disk_scan *scan = arg;
    for (uint32_t i = 0; found && i < found->entry_count; i++)
        ledger_stored(scan->sim, scan->host_index, scan->number, key, &found->entries[i].entry,
                      found->entries[i].handoffs);
    return true;
}

void ledger_read_disk(struct sim *sim, uint32_t host_index)
{
    if (sim->objects)
        scan_disk(sim, host_index, count_votes);
}

/* ---------------------------------------------------------------- O3 */

void ledger_check_replaced(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->objects->register_count; i++) {
        const struct object_register *piece = &sim->objects->registers[i];
        const struct object_change *commit = piece->is_visible ? owner_of(sim->objects, piece->key) : NULL;
        if (commit && commit->replaced_at)
            accuse(sim, "O3", piece->key, "is still stored, but the name has forgotten its replaced object");
    }
}

/* An entry below the effective version is only one that its host has yet to replace. */
static bool note_garbage(struct slice key, const struct stored_register *found, void *arg)
{
    struct disk_scan *scan = arg;
    struct sim *sim = scan->sim;
    if (key.at[0] == OBJECT_KEY_NAME || !found || found->entry_count == 0 ||
        scan->number != sequence_base(sim->configs[scan->number]->sequence))
        return true;
    const struct entry *newest = &found->entries[found->entry_count - 1].entry;
    const struct object_change *commit = owner_of(sim->objects, key);
    if (!(newest->flags & ENTRY_TOMBSTONE) && (!commit || commit->replaced_at) &&
        tag_compare(lineage_version(newest->lineage, newest->tag), find(sim->objects, key)->version) >= 0)
        scan->garbage = find(sim->objects, key)->key;
    return true;
}

struct slice ledger_find_garbage(struct sim *sim)
{
    struct slice garbage = {0};
    for (uint32_t i = 0; i < sim->host_count && garbage.bytes == 0; i++)
        if (host_is_well(sim, i))
            garbage = scan_disk(sim, i, note_garbage);
    return garbage;
}

/* ---------------------------------------------------------------- O5 */

uint32_t ledger_check_info(struct sim *sim, const char *check, const struct areg_object_info *info, uint64_t begin_at)
{
    const uint32_t index = ledger_find(sim->objects, info->id);
    const struct object_change *commit = &sim->objects->changes[index];
    const struct slice name = slice_borrow(info->name, info->name_bytes);
    if (commit->stream_count == 0 || (commit->replaced_at && commit->replaced_at <= begin_at))
        accuse(sim, check, name, "is shown with an id that was not current during the call");
    else if (!slice_equal(name, slice_of_text(commit->name)) || info->bytes != commit->bytes ||
             !slice_equal(slice_borrow(info->label, info->label_bytes), slice_borrow(&index, sizeof index)))
        accuse(sim, check, name, "is shown with the name, size or label of another commit");
    return sim->is_broken ? 0 : index;
}

/* The start of the key that stands for it in the listing; empty: the listing leaves it out. */
static struct slice entry_of(const struct object_cursor *cursor, struct slice key)
{
    const struct areg_object_query *query = &cursor->query;
    char name[16] = "";
    memcpy(name, key.at + 1, u64_min(key.bytes - 1, sizeof name - 1));
    if (key.at[0] != cursor->kind || strncmp(name, query->prefix, query->prefix_bytes) != 0)
        return (struct slice){0};
    char *delimiter = query->delimiter_bytes ? strstr(name + query->prefix_bytes, query->delimiter) : NULL;
    if (delimiter)
        delimiter[query->delimiter_bytes] = 0;
    const int order = strcmp(name, query->start);
    if (order < 0 || (order == 0 && query->flags & AREG_OBJECT_AFTER))
        return (struct slice){0};
    return slice_borrow(key.at, delimiter ? 1 + strlen(name) : key.bytes);
}

void ledger_check_entry(struct sim *sim, struct object_cursor *cursor, const struct areg_object_info *info)
{
    const struct object_ledger *ledger = sim->objects;
    const struct slice last = slice_borrow(cursor->last.at, cursor->last_bytes);
    struct object_key room;
    struct slice shown = {0};
    bool has_existed = false;
    if (cursor->query.limit && cursor->count == cursor->query.limit) {
        if (info)
            broken(sim, "O5", "a listing goes beyond its limit");
        return;
    }
    if (info) {
        const bool is_upload = cursor->kind == OBJECT_KEY_UPLOAD && !info->is_prefix;
        shown = object_key((struct object_place){.level = is_upload ? OBJECT_UPLOAD : OBJECT_NAME,
                                                 .name = slice_borrow(info->name, info->name_bytes),
                                                 .id = info->id},
                           &room);
        room.at[0] = cursor->kind;
    }
    for (uint32_t i = 0; i < ledger->register_count; i++) {
        const struct object_register *other = &ledger->registers[i];
        const struct slice entry = entry_of(cursor, other->key);
        if (slice_compare(entry, last) <= 0)
            continue;
        const int order = info ? slice_compare(entry, shown) : -1;
        has_existed |= order == 0 && (other->is_visible || other->turned_at > cursor->begin_at);
        if (order < 0 && other->is_visible && other->turned_at <= cursor->begin_at)
            accuse(sim, "O5", other->key, "is missing from a listing, but has existed during the whole call");
    }
    if (!info)
        return;
    if (!has_existed)
        accuse(sim, "O5", shown, "is listed out of order, or has not existed during the call");
    if (!info->is_prefix && cursor->kind == OBJECT_KEY_NAME)
        ledger_check_info(sim, "O5", info, cursor->begin_at);
    memcpy(cursor->last.at, shown.at, cursor->last_bytes = shown.bytes);
    cursor->count++;
    sim->report->objects.listed++;
}
