/*
 * The scrubber is the task that reads all fragments of a host at a limited rate, and marks the damaged ones for the
 * mender (docs/internals/repair.md). Its position is on the host's disk, so a restart does not make it begin again. If
 * it is asked, it begins a scrub at once, also if one is running.
 */
#include "core/base/bytes.h"
#include "core/base/check.h"
#include "core/base/time_units.h"
#include "server/store/record.h"
#include "server/tasks/task.h"

#include <string.h>

/* One step reads what the rate allows in this time. Longer steps cost less CPU, but hold their snapshot longer. */
#define STEP_NS UINT64_C(50000000)
enum { STEP_BYTES_MAX = 4 << 20 };
/*
 * While clients write, a read from the disk counts as at least this much. Smaller ones cost the disk and the CPU about
 * the same, and 2,000 of them a second would make each put a tenth dearer.
 */
enum { BUSY_READ_BYTES_MIN = 64 << 10, BUSY_PUTS_PER_S = 50 };
/* How often the position is stored, and how often the end is, until the store shows it. */
#define SAVE_NS (30 * SECOND)
#define END_AGAIN_NS SECOND
#define END_POLL_NS UINT64_C(10000000)
/* While it waits for the next scrub, it looks at the wall clock this often, since that clock may jump. */
enum { WAIT_S_MAX = 60 };

/* The stored progress: 1, is_running, the figures, the slot, the key, is_urgent. Later releases may append to it. */
enum { PROGRESS_BYTES_MAX = 2 + 5 * 8 + 4 + 2 + AREG_KEY_BYTES_MAX + 1 };

struct scrubber {
    struct task task;
    struct scrub_pace pace;
    struct config_snapshot *configs; /* counted */
    bool is_ending;                  /* all is read, and the store does not show that yet */
    struct scrub_figures figures;
    uint32_t slot; /* the scrub goes on in the first configuration from this slot on, */
    size_t after_bytes;
    uint8_t after[AREG_KEY_BYTES_MAX]; /* after this key */
    bool is_host_busy;
    uint64_t put_count; /* of the host, at the last step */
    uint64_t step_ns;
    uint64_t save_ns;
    struct slice progress; /* counted; as it was last handed out */
};

static void fini(struct task *task)
{
    struct scrubber *scrubber = (struct scrubber *)task;
    config_snapshot_unref(scrubber->configs);
    slice_unref(&scrubber->progress);
}

/* ---------------------------------------------------------------- the stored progress */

static void save(struct scrubber *scrubber, uint64_t now_ns)
{
    const struct scrub_figures *figures = &scrubber->figures;
    uint8_t encoded[PROGRESS_BYTES_MAX];
    struct bytes_writer writer = bytes_writer_on(encoded, sizeof encoded);
    bytes_put_u8(&writer, 1);
    bytes_put_u8(&writer, !scrubber->is_ending);
    bytes_put_u64(&writer, figures->began_s);
    bytes_put_u64(&writer, figures->ended_s);
    bytes_put_u64(&writer, figures->register_count);
    bytes_put_u64(&writer, figures->bytes);
    bytes_put_u64(&writer, figures->damaged_count);
    bytes_put_u32(&writer, scrubber->slot);
    bytes_put_text(&writer, scrubber->after, scrubber->after_bytes);
    bytes_put_u8(&writer, figures->is_urgent && !scrubber->is_ending);
    slice_unref(&scrubber->progress);
    scrubber->progress = slice_copy(slice_borrow(encoded, writer.used_bytes));
    if (scrubber->progress.owner)
        task_note(&scrubber->task, &(struct request){.kind = MESSAGE_SCRUBBED, .payload = scrubber->progress});
    scrubber->save_ns = now_ns + (scrubber->is_ending ? END_AGAIN_NS : SAVE_NS);
}

/* Without a progress that can be read, there has never been a scrub. */
static void load_progress(struct scrubber *scrubber, struct store_txn *txn)
{
    struct slice stored;
    struct scrub_figures figures;
    if (store_meta_get(txn, REPLICA_SCRUB_NAME, &stored) != AREG_OK)
        return;
    struct bytes_reader reader = bytes_reader_on(stored.at, stored.bytes);
    const uint8_t version = bytes_get_u8(&reader);
    figures.is_running = bytes_get_u8(&reader) != 0;
    figures.began_s = bytes_get_u64(&reader);
    figures.ended_s = bytes_get_u64(&reader);
    figures.register_count = bytes_get_u64(&reader);
    figures.bytes = bytes_get_u64(&reader);
    figures.damaged_count = bytes_get_u64(&reader);
    const uint32_t slot = bytes_get_u32(&reader);
    const struct slice after = bytes_get_text(&reader);
    figures.is_urgent = reader.left_bytes > 0 && bytes_get_u8(&reader) != 0;
    if (reader.failed || version != 1 || after.bytes > sizeof scrubber->after)
        return;
    scrubber->figures = figures;
    scrubber->slot = slot;
    scrubber->after_bytes = after.bytes;
    if (after.bytes > 0)
        memcpy(scrubber->after, after.at, after.bytes);
}

static enum areg_error load(struct task *task, const struct task_input *input, struct store_txn *txn)
{
    struct scrubber *scrubber = (struct scrubber *)task;
    if (!task->is_loaded) {
        load_progress(scrubber, txn);
        if (!store_fragments_match(task->host->store))
            scrubber->figures.is_urgent = task->is_asked = true;
    }
    if (memcmp(&scrubber->pace, &input->scrub_pace, sizeof scrubber->pace) != 0)
        task->wake_ns = 0;
    scrubber->pace = input->scrub_pace;
    config_snapshot_unref(scrubber->configs);
    scrubber->configs = config_snapshot_ref(input->configs);
    return AREG_OK;
}

/* ---------------------------------------------------------------- reading */

/* One step. In each configuration, a first scan chooses the registers, and a second takes the results. */
struct visit {
    struct scrubber *scrubber;
    struct store_txn *txn;
    const struct config_entry *config;
    uint64_t register_count;
    uint64_t bytes;
    uint64_t padding_bytes; /* up to BUSY_READ_BYTES_MIN */
    bool has_stopped;
    unsigned chosen_count; /* registers that the second scan has yet to visit */
    unsigned probe_count;
    unsigned probe_index; /* of the second scan */
    struct fragment_probe probes[FRAGMENT_PROBE_COUNT_MAX];
};
static_assert(ENTRY_COUNT_MAX + HANDOFF_COUNT_MAX <= FRAGMENT_PROBE_COUNT_MAX, "every register must fit a step");

/* The time that the step's reads take at the rate limits. */
static uint64_t paced_ns(const struct visit *visit)
{
    const uint64_t bytes_ns = (visit->bytes + visit->padding_bytes) * SECOND / visit->scrubber->pace.bytes_per_s;
    const uint64_t registers_ns = visit->register_count * (SECOND / SCRUB_REGISTERS_PER_S);
    return u64_max(bytes_ns, registers_ns);
}

static bool choose_register(struct slice key, const struct stored_register *found, void *arg)
{
    (void)key;
    struct visit *visit = arg;
    const unsigned fragment_count = found ? store_fragment_count(found) : 0;
    visit->has_stopped = paced_ns(visit) >= STEP_NS || visit->bytes >= STEP_BYTES_MAX ||
                         visit->probe_count + fragment_count > FRAGMENT_PROBE_COUNT_MAX;
    if (visit->has_stopped)
        return false;
    for (unsigned i = 0; i < fragment_count; i++) {
        const struct stored_entry *stored = store_fragment_at(found, i);
        const bool fits = visit->bytes + stored->fragment_bytes <= STEP_BYTES_MAX; /* the others are read one by one */
        visit->probes[visit->probe_count++] =
            (struct fragment_probe){.place = stored->place,
                                    .fragment_bytes = fits ? stored->fragment_bytes : 0,
                                    .checksum = stored->entry.fragment_checksum};
        visit->bytes += stored->fragment_bytes;
        if (visit->scrubber->is_host_busy && stored->fragment_bytes > FRAGMENT_INLINE_BYTES_MAX &&
            stored->fragment_bytes < BUSY_READ_BYTES_MIN)
            visit->padding_bytes += BUSY_READ_BYTES_MIN - stored->fragment_bytes;
    }
    visit->register_count++;
    visit->chosen_count++;
    return true;
}

/* The zero tag stands for the whole record. False if memory has run out. */
static bool report_damage(struct visit *visit, struct slice key, struct tag tag)
{
    const struct request note = {.kind = MESSAGE_MARK,
                                 .shard = visit->config->shard,
                                 .config = visit->config->id,
                                 .key = key,
                                 .mark = {.tag = tag, .is_damaged = true}};
    if (!task_note(&visit->scrubber->task, &note))
        return false;
    visit->scrubber->figures.damaged_count++;
    return true;
}

/* False if memory has run out. */
static bool check_fragment(struct visit *visit, struct slice key, const struct stored_entry *stored)
{
    if (visit->probes[visit->probe_index++].is_intact)
        return true;
    const enum areg_error error = store_fragment_verify(visit->txn, stored);
    return error == AREG_ECORRUPT ? report_damage(visit, key, stored->entry.tag) : error != AREG_ENOMEM;
}

static bool check_register(struct slice key, const struct stored_register *found, void *arg)
{
    struct visit *visit = arg;
    struct scrubber *scrubber = visit->scrubber;
    if (!found && !report_damage(visit, key, TAG_ZERO))
        return false;
    for (unsigned i = 0; found && i < store_fragment_count(found); i++)
        if (!check_fragment(visit, key, store_fragment_at(found, i)))
            return false;
    memcpy(scrubber->after, key.at, key.bytes);
    scrubber->after_bytes = key.bytes;
    return --visit->chosen_count > 0;
}

/* Read on in the present configuration. Returns whether it has more registers. */
static bool read_config(struct visit *visit)
{
    struct scrubber *scrubber = visit->scrubber;
    uint8_t copy[AREG_KEY_BYTES_MAX];
    const struct slice after = slice_borrow(memcpy(copy, scrubber->after, sizeof copy), scrubber->after_bytes);
    enum areg_error error =
        store_register_scan(visit->txn, scrubber->slot, (struct slice){0}, after, choose_register, visit);
    scrubber->figures.damaged_count += error == AREG_ECORRUPT;
    store_fragments_probe(visit->txn, visit->probes + visit->probe_index, visit->probe_count - visit->probe_index);
    if (error != AREG_ENOMEM && visit->chosen_count > 0)
        error = store_register_scan(visit->txn, scrubber->slot, (struct slice){0}, after, check_register, visit);
    return visit->has_stopped || visit->chosen_count > 0 || error == AREG_ENOMEM;
}

/* Returns whether there is more to read. */
static bool read_some(struct scrubber *scrubber, struct store_txn *txn, uint64_t now_ns)
{
    struct visit visit = {.scrubber = scrubber, .txn = txn};
    bool has_more = false;
    for (uint32_t i = 0; i < scrubber->configs->joined_count && !has_more; i++) {
        visit.config = &scrubber->configs->joined[i];
        if (visit.config->slot < scrubber->slot)
            continue;
        if (visit.config->slot != scrubber->slot)
            scrubber->after_bytes = 0;
        scrubber->slot = visit.config->slot;
        has_more = visit.config->next != LINK_FINALIZED && read_config(&visit);
    }
    scrubber->figures.register_count += visit.register_count;
    scrubber->figures.bytes += visit.bytes;
    const uint64_t pause_ns = visit.register_count > 0 ? paced_ns(&visit) : STEP_NS;
    scrubber->task.wake_ns = now_ns + (scrubber->figures.is_urgent ? 0 : pause_ns);
    return has_more;
}

/* ---------------------------------------------------------------- steps */

/* Seconds until the next scrub is due. A last one in the future means that the clock was wrong. */
static uint64_t wait_s_of(const struct scrubber *scrubber, uint64_t wall_s)
{
    const uint64_t began_s = scrubber->figures.began_s;
    if (scrubber->pace.every_s == 0)
        return UINT64_MAX;
    const uint64_t since_s = began_s == 0 || began_s > wall_s + WAIT_S_MAX ? UINT64_MAX
                             : began_s > wall_s                            ? 0
                                                                           : wall_s - began_s;
    return since_s < scrubber->pace.every_s ? scrubber->pace.every_s - since_s : 0;
}

static void begin(struct scrubber *scrubber, uint64_t wall_s)
{
    const struct scrub_figures last = scrubber->figures;
    scrubber->figures = (struct scrub_figures){
        .is_running = true, .is_urgent = last.is_urgent, .began_s = wall_s, .ended_s = last.ended_s};
    scrubber->task.is_asked = scrubber->is_ending = false;
    scrubber->slot = 0;
    scrubber->after_bytes = 0;
    scrubber->save_ns = 0;
}

/* The last note follows all marks, so they are stored when it is. A survey then finds what is missing, too. */
static void await_end(struct scrubber *scrubber, struct store_txn *txn, uint64_t now_ns)
{
    struct slice stored;
    scrubber->task.wake_ns = now_ns + END_POLL_NS;
    const struct task_effect ended = {.kind = TASK_EFFECT_SCRUBBED, .scrubbed = scrubber->figures};
    if (store_meta_get(txn, REPLICA_SCRUB_NAME, &stored) == AREG_OK && slice_equal(stored, scrubber->progress) &&
        task_emit(&scrubber->task, &ended) &&
        task_emit(&scrubber->task, &(struct task_effect){.kind = TASK_EFFECT_ASK, .asked = TASK_SWEEPER}) &&
        task_emit(&scrubber->task, &(struct task_effect){.kind = TASK_EFFECT_ASK, .asked = TASK_REPAIR}))
        scrubber->figures.is_running = scrubber->figures.is_urgent = scrubber->is_ending = false;
    else if (now_ns >= scrubber->save_ns)
        save(scrubber, now_ns);
}

static void step(struct task *task, const struct task_turn *turn, struct store_txn *txn)
{
    struct scrubber *scrubber = (struct scrubber *)task;
    const uint64_t now_ns = turn->now_ns;
    struct replica_counters counters;
    replica_counters(task->host->replica, &counters);
    scrubber->is_host_busy =
        counters.puts - scrubber->put_count > (now_ns - scrubber->step_ns) / (SECOND / BUSY_PUTS_PER_S);
    scrubber->put_count = counters.puts;
    scrubber->step_ns = now_ns;
    const uint64_t wait_s = wait_s_of(scrubber, turn->wall_s);
    if (scrubber->task.is_asked || (!scrubber->figures.is_running && wait_s == 0))
        begin(scrubber, turn->wall_s);
    if (!scrubber->figures.is_running) {
        task->wake_ns = now_ns + u64_min(wait_s, WAIT_S_MAX) * SECOND;
    } else if (scrubber->is_ending) {
        await_end(scrubber, txn, now_ns);
    } else {
        scrubber->is_ending = !read_some(scrubber, txn, now_ns);
        if (scrubber->is_ending)
            scrubber->figures.ended_s = turn->wall_s;
        if (scrubber->is_ending || now_ns >= scrubber->save_ns)
            save(scrubber, now_ns);
    }
}

static void fill_status(const struct task *task, struct task_status *status)
{
    const struct scrub_figures *figures = &((const struct scrubber *)task)->figures;
    const struct scrub_figures asked = {
        .is_running = true, .is_urgent = figures->is_urgent, .ended_s = figures->ended_s};
    status->scrub.figures = task->is_asked ? asked : *figures;
}

static void check(const struct task *task)
{
    const struct scrubber *scrubber = (const struct scrubber *)task;
    /* A scrub counts as running until the store shows its end. */
    CHECK(!scrubber->is_ending || scrubber->figures.is_running);
    CHECK(scrubber->after_bytes <= sizeof scrubber->after);
}

const struct task_type scrub_task = {
    .name = "scrub",
    .state_bytes = sizeof(struct scrubber),
    .lane = TASK_LANE_DISK,
    .needs_serving = true,
    .fini = fini,
    .load = load,
    .read = step,
    .status = fill_status,
    .check = check,
};
