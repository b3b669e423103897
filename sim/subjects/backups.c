/*
 * The operator of a run with backups. Like a person, it repeats a command that has failed. After some failures the
 * faults end, and the command must then succeed.
 */
#include "sim/subjects/backups.h"

#include "client/backup/logs.h"
#include "client/backup/reader.h"
#include "client/call/object/stored.h"
#include "sim/inside.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

enum {
    CHAIN_COUNT_MAX = 3,
    STORMY_TRY_COUNT = 4,
    CALM_TRY_COUNT = 2,
    LATE_TOKEN_COUNT = 6,
    CALL_COUNT_DEFAULT = 120,
    /* A command that is to be interrupted has up to so many ticks. Any other one has run for too long after the second
       number. */
    KILL_TICK_COUNT_MAX = 2000,
    TICK_COUNT_MAX = 200 * 1000,
    OUTAGE_OP_COUNT_MAX = 100,
};

/** What a file has about one pool, together with the files before it. */
struct pool_image {
    uint32_t values[SITE_KEY_COUNT];
    bool is_written[SITE_KEY_COUNT]; /* by this file */
    bool is_lost[SITE_KEY_COUNT];    /* this file could not read it, so the value is that of the earlier ones */
    bool has_lock;
    unsigned queue_keys;     /* one bit for the queue's own key, and one for each partition */
    struct site_marks marks; /* without the token */
};

struct chain_link {
    struct memory_file file;
    bool has_gaps; /* it lacks shards or registers */
    struct pool_image pools[SITE_POOL_COUNT_MAX];
};

/** What imports have reported about a log or a queue. */
struct complaints {
    bool has_holes;
    bool is_refused; /* the cluster has later parts than the file */
    bool is_forked;
};

struct operator_state {
    const struct site *origin;
    struct site *site; /* where it works now */
    struct backup_process process;
    const struct backup *running;
    struct complaints logs[SITE_POOL_COUNT_MAX];
    struct complaints queues[SITE_POOL_COUNT_MAX];
    bool has_doubtful_skip; /* the last import has skipped something that a repetition may import */
    bool must_repeat;       /* it has met an abandoned write, and no client works that could disturb it again */
    bool may_have_holes;    /* the running import ends the chain with a file that has gaps */
    unsigned link_count;
    struct chain_link chain[CHAIN_COUNT_MAX];
};

static struct slice bytes_of(const struct memory_file *file)
{
    return slice_borrow(file->at, file->bytes);
}

static bool is_text(struct slice key, const char *text)
{
    return slice_equal(key, slice_borrow(text, strlen(text)));
}

/* ---------------------------------------------------------------- what a file has */

static void take_value(const struct site *site, const struct site_pool *pool, const struct export_record *record,
                       struct pool_image *image)
{
    const bool is_object = record->flags & EXPORT_OBJECTS;
    const int index = site_key_index(shown_key(record->key, is_object));
    if (index >= 0)
        image->is_lost[index] = record->kind == EXPORT_LOST;
    if (index < 0 || (record->kind != EXPORT_PUT && record->kind != EXPORT_DEL))
        return;
    struct object_name name = {0};
    if (record->kind == EXPORT_PUT &&
        (is_object ? name_decode(record->value, &name) != AREG_OK
                   : !site_is_intact(pool, (unsigned)index, record->value, record->ttl_ms)))
        broken(site->sim, "B1", "an export has a value with wrong bytes or a wrong TTL");
    image->values[index] = (uint32_t)(is_object ? name.manifest.bytes : record->value.bytes);
    image->is_written[index] = true;
    name_fini(&name);
}

static unsigned index_of_pool(const struct site *site, const char *name)
{
    unsigned index = 0;
    while (strcmp(site->pools[index].pool.name, name) != 0)
        CHECK(++index < site->pool_count);
    return index;
}

static void take_record(const struct site *site, struct reader *reader, struct chain_link *link)
{
    const struct export_record *record = &reader->record;
    const unsigned index = index_of_pool(site, record->pool.name);
    struct pool_image *image = &link->pools[index];
    struct log_part head = {0};
    take_value(site, &site->pools[index], record, image);
    image->has_lock |= is_text(record->key, SITE_LOCK);
    const struct partition partition = partition_of_key(record->key);
    if (is_text(partition_queue_key(record->key), SITE_QUEUE))
        image->queue_keys |= partition.count > 0 ? 2U << partition.index : 1U;
    if (is_text(record->key, site->log_name) &&
        part_decode(reader->backup, record->key, &record->value, 1, &head) == PART_DECODED)
        image->marks.log_last = log_part_last(&head);
    log_part_fini(&head);
}

static void read_file(const struct site *site, struct chain_link *link)
{
    struct sim_backup reading = sim_backup_of(NULL);
    struct memory_source source = memory_source_of(bytes_of(&link->file));
    struct reader *reader = calls_allocate(sizeof *reader);
    for (reader_open(reader, &reading.backup, READER_EARLIER, &source.source); reader->has_more; reader_advance(reader))
        take_record(site, reader, link);
    if (reading.backup.error)
        broken(site->sim, "B1", "%.300s", reading.backup.report.detail);
    reader_close(reader);
    free(reader);
}

static void drop_chain(struct operator_state *state)
{
    while (state->link_count > 0)
        free(state->chain[--state->link_count].file.at);
    memset(state->chain, 0, sizeof state->chain);
}

static bool is_in_missing_shard(struct backup *export, const struct site_pool *pool, struct slice name)
{
    struct key_copy room;
    if (pool->pool.name[0] && !backup_find_pool(export, pool->pool.name))
        return export->report.missing_shard_count > 0;
    export->pool = pool->pool;
    return backup_misses_key(export, backup_key_prefix(&pool->pool, name, &room));
}

/* B1, for the last link. The record of a lost object takes back the one before it. */
static void check_values(struct operator_state *state, struct backup *export, unsigned pool_index, uint64_t begin_ns)
{
    struct chain_link *link = &state->chain[state->link_count - 1];
    const struct site_pool *pool = &state->site->pools[pool_index];
    struct pool_image *image = &link->pools[pool_index];
    for (unsigned i = 0; i < SITE_KEY_COUNT; i++) {
        const bool is_omitted = !image->is_written[i] && image->values[i] == 0;
        if (image->is_lost[i] && link->has_gaps) {
            image->values[i] = link > state->chain ? link[-1].pools[pool_index].values[i] : 0;
            image->is_written[i] = false;
        } else if (!site_may_have(&pool->keys[i], image->values[i], begin_ns) &&
                   !(is_omitted && is_in_missing_shard(export, pool, site_key_name(i)))) {
            broken(state->site->sim, "B1",
                   "export %u has value %u (0: none) for key %u in pool \"%s\", which it did not have",
                   state->link_count, image->values[i], i, pool->pool.name);
        }
    }
}

/* Add the file to the chain, and check it. `before` has the marks of each pool when the export began. */
static void add_link(struct operator_state *state, struct backup *export, struct memory_file file, uint64_t begin_ns,
                     const struct site_marks before[])
{
    const struct site *site = state->site;
    struct chain_link *link = &state->chain[state->link_count];
    if (state->link_count++ > 0)
        *link = link[-1];
    link->file = file;
    link->has_gaps = export->report.missing_shard_count > 0 || export->report.unreadable_count > 0;
    for (unsigned i = 0; i < site->pool_count; i++) {
        memset(link->pools[i].is_written, 0, sizeof link->pools[i].is_written);
        memset(link->pools[i].is_lost, 0, sizeof link->pools[i].is_lost);
    }
    read_file(site, link);
    for (unsigned i = 0; i < site->pool_count; i++) {
        const struct site_pool *pool = &site->pools[i];
        struct pool_image *image = &link->pools[i];
        check_values(state, export, i, begin_ns);
        if (image->marks.log_last < before[i].log_last && !link->has_gaps)
            broken(site->sim, "B1", "in export %u, the log ends at %" PRIu64 ", but %" PRIu64 " was known before",
                   state->link_count, image->marks.log_last, before[i].log_last);
        image->marks.log_trimmed = pool->marks.log_trimmed;
        image->marks.pushed_count = before[i].pushed_count;
        image->marks.finished_count = pool->marks.finished_count;
    }
}

/* ---------------------------------------------------------------- commands */

static void note_complaint(struct operator_state *state, const struct areg_problem *problem)
{
    const struct slice key = slice_borrow(problem->key, problem->key_bytes);
    const bool is_log = is_text(key, state->site->log_name);
    if (!is_log && !is_text(partition_queue_key(key), SITE_QUEUE))
        return;
    const unsigned index = index_of_pool(state->site, state->running->pool.name);
    struct complaints *complaints = is_log ? &state->logs[index] : &state->queues[index];
    complaints->has_holes |= strstr(problem->detail, " of its registers") || strstr(problem->detail, "older head");
    /* A log that is ahead of the file has the file's records, so that complaint excuses nothing. */
    complaints->is_refused |=
        strstr(problem->detail, "later parts") || (!is_log && strstr(problem->detail, "later records or trims"));
    complaints->is_forked |= strstr(problem->detail, "other records") != NULL;
}

/* Only a disaster loses a register. Without one, a hole is a bug. */
static void take_problem(const struct areg_problem *problem, void *arg)
{
    struct operator_state *state = arg;
    struct sim *sim = state->site->sim;
    trace_note(sim, "problem: %s", problem->detail);
    if (state->may_have_holes)
        return;
    if (state->site->is_harmed)
        note_complaint(state, problem);
    else if (strstr(problem->detail, " of its registers") || strstr(problem->detail, "older head") ||
             strstr(problem->detail, "piece is missing"))
        broken(sim, problem->kind == AREG_PROBLEM_SKIPPED ? "B2" : "B1", "%.300s", problem->detail);
    state->must_repeat |= sim->losses.has_struck && strcmp(problem->detail, SKIP_IN_USE) == 0;
    const bool is_ahead = strstr(problem->detail, "later records or trims");
    state->has_doubtful_skip |= problem->kind == AREG_PROBLEM_SKIPPED && !is_ahead;
}

/* The operator's process is the reconfigurer before the application's. */
static struct sim_backup begin_command(struct operator_state *state, unsigned try_count)
{
    struct site *site = state->site;
    struct sim *sim = site->sim;
    if (try_count == STORMY_TRY_COUNT)
        site_heal(site);
    backup_process_open(&state->process, sim, site->application.port.client_index - 1, site->wall_offset_ns);
    state->process.port.on_step = site_step;
    state->process.port.arg = site;
    state->has_doubtful_skip = state->must_repeat = false;
    struct sim_backup command = sim_backup_of(&state->process);
    command.backup.problem = take_problem;
    command.backup.arg = state;
    command.ticks_left = TICK_COUNT_MAX;
    if (try_count < STORMY_TRY_COUNT && random_below(&sim->random, 2))
        command.backup.timeout_ms = calls_draw_ms(sim);
    if (try_count < STORMY_TRY_COUNT && random_below(&sim->random, 3) == 0)
        command.ticks_left = draw_scale(sim, 20, KILL_TICK_COUNT_MAX);
    return command;
}

static void end_command(struct operator_state *state, struct sim_backup *command, const char *name, unsigned try_count,
                        bool is_done)
{
    struct sim *sim = state->site->sim;
    const struct backup *backup = &command->backup;
    const enum areg_error error = backup->error;
    const bool is_usual = error == AREG_ECANCELED || error == AREG_EUNAVAIL || error == AREG_EFULL ||
                          error == AREG_ECORRUPT ||
                          (error == AREG_ESTALE && (backup->report.skipped_count > 0 || sim->options.has_instants));
    trace_note(sim, "the %s ends with %s %s", name, error_name(error), backup->report.detail);
    if (!is_done && (!is_usual || try_count + 1 == STORMY_TRY_COUNT + CALM_TRY_COUNT))
        broken(sim, is_usual ? "liveness" : "command", "an %s fails with %s: %.300s", name, error_name(error),
               backup->report.detail);
    backup_fini(&command->backup);
    backup_process_close(&state->process);
}

/* Any beginning of an export is what an interrupted one may have left. */
static struct slice draw_salvage(struct sim *sim, const struct memory_file *file)
{
    return slice_borrow(file->at, u64_min(file->bytes, draw_between(sim, 0, 2 * file->bytes)));
}

static bool has_partial_exports(const struct sim_options *options)
{
    return options->seed % 4 == 3 && !options->has_disaster && !options->has_map_disaster;
}

/* The last export of a chain is mostly spared, because only then can logs be checked. */
static void plan_obstacles(struct operator_state *state, struct backup *export, struct memory_spool *spool)
{
    struct sim *sim = state->site->sim;
    if (random_below(&sim->random, 4) < (state->link_count + 1 < CHAIN_COUNT_MAX ? 3u : 1u)) {
        state->process.outage.shard_mask = random_next(&sim->random);
        state->process.outage.ops_left = draw_scale(sim, 1, OUTAGE_OP_COUNT_MAX);
    }
    spool->limited = random_below(&sim->random, 2) ? export : NULL;
    spool->bytes_max = draw_scale(sim, 1, SITE_VALUE_BYTES_MAX);
}

static bool try_export(struct operator_state *state, unsigned try_count)
{
    struct site *site = state->site;
    struct sim *sim = site->sim;
    struct sim_backup command = begin_command(state, try_count);
    const struct memory_file *last = &state->chain[state->link_count > 0 ? state->link_count - 1 : 0].file;
    struct memory_source earlier = memory_source_of(bytes_of(last));
    struct memory_source salvage = memory_source_of(draw_salvage(sim, last));
    struct memory_sink output = memory_sink_create();
    struct site_marks before[SITE_POOL_COUNT_MAX] = {0};
    const uint64_t begin_ns = sim->now_ns;
    for (unsigned i = 0; i < site->pool_count; i++)
        before[i] = site->pools[i].marks;
    const bool is_full = state->link_count == 0 || random_below(&sim->random, 4) == 0;
    output.sink.salvage = &salvage.source;
    site->calls_left = random_below(&sim->random, 4) ? sim->options.op_count / 4 : 0;
    state->running = &command.backup;
    struct memory_source earlier_again = earlier;
    struct memory_spool spool = memory_spool_create();
    const bool is_consistent = sim->options.has_instants;
    const bool is_partial = has_partial_exports(&sim->options) && try_count < STORMY_TRY_COUNT;
    if (is_partial)
        plan_obstacles(state, &command.backup, &spool);
    backup_export(&command.backup,
                  &(struct export_request){.prefix = slice_borrow(SITE_PREFIX, strlen(SITE_PREFIX)),
                                           .earlier = is_full ? NULL : &earlier.source,
                                           .sink = &output.sink,
                                           .is_partial = is_partial,
                                           .spool = is_consistent ? &spool.spool : NULL,
                                           .earlier_again = is_consistent && !is_full ? &earlier_again.source : NULL});
    free(spool.output.file.at);
    const bool is_done = command.backup.error == AREG_OK || (is_partial && command.backup.error == AREG_ECORRUPT);
    workload_count(&sim->report->backups.exports, command.backup.error);
    if (is_done && is_full)
        drop_chain(state);
    if (is_done)
        add_link(state, &command.backup, output.file, begin_ns, before);
    else
        free(output.file.at);
    end_command(state, &command, "export", try_count, is_done);
    return is_done;
}

/*
 * A failed import may have written any of its records, so its `end_ns` is UINT64_MAX. A write that only may have
 * happened gets the `begin_ns` 0, and so replaces no other.
 */
static void note_record(struct site_key *key, struct site_write write, bool keeps_existing)
{
    const bool is_sure = !keeps_existing || (write.value > 0 && key->found == (key->is_broken ? write.value : 0));
    if (!is_sure && (write.value == 0 || !site_may_have(key, 0, write.begin_ns)))
        return;
    if (is_sure && write.end_ns != UINT64_MAX) {
        key->found = write.value;
        key->is_broken = false;
    }
    write.begin_ns = is_sure ? write.begin_ns : 0;
    site_add_write(key, write);
}

static void note_import(struct site *site, const struct chain_link *link, struct site_write write, uint64_t flags)
{
    for (unsigned i = 0; i < site->pool_count; i++) {
        for (unsigned j = 0; j < SITE_KEY_COUNT; j++) {
            write.value = link->pools[i].values[j];
            if (link->pools[i].is_written[j])
                note_record(&site->pools[i].keys[j], write, flags & AREG_IMPORT_KEEP_EXISTING);
        }
    }
}

/* Returns whether a repetition would import no more. */
static bool run_import(struct operator_state *state, const struct chain_link *link, unsigned try_count, uint64_t flags)
{
    struct sim *sim = state->site->sim;
    struct sim_backup command = begin_command(state, try_count);
    struct memory_source input = memory_source_of(bytes_of(&link->file));
    if (try_count < STORMY_TRY_COUNT && random_below(&sim->random, 2))
        input.slow_port = &state->process.port;
    state->running = &command.backup;
    state->may_have_holes = link->has_gaps && !(flags & AREG_IMPORT_MORE_FILES);
    backup_import(&command.backup, &(struct import_request){.source = &input.source, .flags = flags});
    const enum areg_error error = command.backup.error;
    const bool has_skipped =
        (error == AREG_ESTALE || (error == AREG_ECORRUPT && (state->site->is_harmed || state->may_have_holes))) &&
        command.backup.report.skipped_count > 0;
    const bool is_final = state->site == state->origin ? !state->must_repeat : !state->has_doubtful_skip;
    const bool is_done = !error || (has_skipped && is_final);
    workload_count(&sim->report->backups.imports, error);
    end_command(state, &command, "import", try_count, is_done);
    return is_done;
}

/* Clients may work between two commands, so a repeated import must not trust what it has written before. */
static void import(struct operator_state *state, const struct chain_link *link, uint64_t flags)
{
    struct site *site = state->site;
    struct sim *sim = site->sim;
    bool is_done = false;
    for (unsigned try_count = 0; !is_done && !sim->is_broken; try_count++) {
        const bool may_work = !sim->losses.has_struck && (try_count > 0 || random_below(&sim->random, 2));
        site_work(site, may_work ? (uint32_t)draw_between(sim, 1, try_count > 0 ? 24 : 8) : 0);
        const uint64_t begin_ns = sim->now_ns;
        is_done = run_import(state, link, try_count, flags);
        note_import(site, link, (struct site_write){0, begin_ns, is_done ? sim->now_ns : UINT64_MAX}, flags);
    }
}

/* ---------------------------------------------------------------- restoring one key */

/* Without faults: import a key from the files that begin at `first`. Returns whether that has succeeded. */
static bool import_key(struct operator_state *state, unsigned key_index, const struct chain_link *first)
{
    struct site *site = state->site;
    const struct chain_link *last = &state->chain[state->link_count - 1];
    const struct slice name = site_key_name(key_index);
    const struct areg_key key = {.key = name.at, .key_bytes = name.bytes};
    const uint64_t begin_ns = site->sim->now_ns;
    enum areg_error error = AREG_OK;
    for (const struct chain_link *link = first; link <= last && !error; link++) {
        struct sim_backup command = begin_command(state, STORMY_TRY_COUNT);
        struct memory_source input = memory_source_of(bytes_of(&link->file));
        const uint64_t flags = (link == first ? AREG_IMPORT_FORCE : 0) | (link < last ? AREG_IMPORT_MORE_FILES : 0);
        backup_import(&command.backup, &(struct import_request){.source = &input.source,
                                                                .flags = flags,
                                                                .selection = {.keys = &key, .key_count = 1}});
        error = command.backup.error == AREG_ENOTFOUND ? AREG_OK : command.backup.error;
        end_command(state, &command, "import of one key", STORMY_TRY_COUNT, !error);
        for (unsigned i = 0; i < site->pool_count; i++) {
            const uint32_t value = link->pools[i].values[key_index];
            const uint64_t end_ns = error ? UINT64_MAX : site->sim->now_ns;
            if (link->pools[i].is_written[key_index] || (link == last && !error && value > 0))
                site_add_write(&site->pools[i].keys[key_index], (struct site_write){value, begin_ns, end_ns});
        }
    }
    return !error;
}

/* The last file may lack the value. Then its import must fail, and the advised one of the whole chain must succeed. */
static void restore_one_key(struct operator_state *state)
{
    struct sim *sim = state->site->sim;
    const struct chain_link *last = &state->chain[state->link_count - 1];
    const struct pool_image *image = &last->pools[random_below(&sim->random, state->site->pool_count)];
    unsigned key_index = 0;
    while (key_index + 1 < SITE_KEY_COUNT && (image->is_written[key_index] || image->values[key_index] == 0))
        key_index++;
    site_work(state->site, (uint32_t)draw_between(sim, 0, 32));
    bool is_done = import_key(state, key_index, last);
    for (unsigned i = 0; i < CALM_TRY_COUNT && !is_done && !sim->is_broken; i++)
        is_done = import_key(state, key_index, state->chain);
    if (!is_done)
        broken(sim, "liveness", "the import of key %u fails with the whole chain", key_index);
    site_check_keys(state->site);
}

/* ---------------------------------------------------------------- a run */

void operator_export(struct operator_state *state)
{
    struct sim *sim = state->site->sim;
    site_work(state->site, (uint32_t)draw_between(sim, 0, sim->options.op_count / 2));
    for (unsigned try_count = 0; !sim->is_broken && !try_export(state, try_count); try_count++)
        continue;
}

void operator_work_on(struct operator_state *state)
{
    struct site *site = state->site;
    site_work(site, (uint32_t)draw_between(site->sim, 0, site->sim->options.op_count / 4));
    site->load = SITE_LOAD_LOCKS; /* No file knows of these tokens. */
    site_work(site, LATE_TOKEN_COUNT);
}

/* At the origin, the queue may be the file's afterwards, or stay as it is. */
static void expect_marks(struct site *site, const struct site *origin, const struct chain_link *link)
{
    for (unsigned i = 0; i < site->pool_count; i++) {
        const struct pool_image *image = &link->pools[i];
        struct site_marks *marks = &site->pools[i].marks;
        marks->log_last = u64_max(marks->log_last, image->marks.log_last);
        marks->log_trimmed = u64_max(marks->log_trimmed, image->marks.log_trimmed);
        marks->pushed_count = image->marks.pushed_count;
        marks->finished_count = u64_max(marks->finished_count, image->marks.finished_count);
        marks->token = image->has_lock ? origin->pools[i].marks.token : marks->token;
    }
}

static void import_chain(struct operator_state *state)
{
    for (const struct chain_link *link = state->chain; link < state->chain + state->link_count; link++) {
        const bool is_last = link + 1 == state->chain + state->link_count;
        import(state, link, link->has_gaps && !is_last ? AREG_IMPORT_MORE_FILES : 0);
        if (!link->has_gaps)
            expect_marks(state->site, state->origin, link);
    }
}

static void restore(struct operator_state *state, struct site *site)
{
    state->site = site;
    site->load = SITE_LOAD_DISTURBANCE;
    import_chain(state);
    site_heal(site);
    if (state->chain[state->link_count - 1].has_gaps) {
        site_check_keys(site);
        return;
    }
    site_check(site);
    if (state->link_count > 1 && !site->sim->is_broken)
        restore_one_key(state);
}

/* ---------------------------------------------------------------- after a disaster */

/* The manual's way to fill holes and missing keys, with the newest file first. */
#define FILL_FLAGS (AREG_IMPORT_KEEP_EXISTING | AREG_IMPORT_FORCE | AREG_IMPORT_MORE_FILES)

void operator_try_to_fill(struct operator_state *state)
{
    struct site *site = state->site;
    for (const struct chain_link *link = state->chain + state->link_count; link-- > state->chain;) {
        const uint64_t end_ns = run_import(state, link, 0, FILL_FLAGS) ? site->sim->now_ns : UINT64_MAX;
        for (unsigned i = 0; i < site->pool_count; i++)
            for (unsigned j = 0; j < SITE_KEY_COUNT; j++)
                site_add_write(&site->pools[i].keys[j], (struct site_write){link->pools[i].values[j], 0, end_ns});
    }
}

/*
 * The log must have what could be read before the imports, and the records of the files. These are the exceptions:
 * - A head that the imports have kept or refused to replace ends the log.
 * - The records in the file's head cannot fill a part that the cluster has sealed since. That hole must be reported.
 */
static void expect_log(struct site_pool *pool, uint64_t file_last, struct complaints complaints, bool is_kept)
{
    uint64_t last = complaints.is_forked ? 0 : file_last;
    if (complaints.is_refused || (is_kept && pool->log_tail > 0))
        last = u64_min(last, pool->log_tail);
    if (complaints.has_holes && log_part_of(pool->log_tail) > log_part_of(file_last))
        last = u64_min(last, log_position(log_part_of(file_last), 0));
    pool->marks.log_last = u64_max(last, pool->log_read_last);
    pool->may_log_fail = complaints.has_holes || complaints.is_forked || last == 0 || last < pool->marks.log_trimmed;
}

/* Without the plain imports, a queue and a lock that have gone back stay as they are. */
static void expect_losses(struct operator_state *state, bool is_overwritten)
{
    for (unsigned i = 0; i < state->site->pool_count; i++) {
        const struct pool_image *image = &state->chain[state->link_count - 1].pools[i];
        const struct complaints queue = state->queues[i];
        struct site_pool *pool = &state->site->pools[i];
        expect_log(pool, image->marks.log_last, state->logs[i], !is_overwritten);
        const bool has_queue = image->queue_keys == (2U << site_partition_count(state->site)) - 1;
        pool->may_queue_fail = queue.has_holes || queue.is_forked || !has_queue;
        pool->marks.pushed_count =
            is_overwritten && !queue.is_refused && !queue.is_forked ? image->marks.pushed_count : 0;
        pool->marks.token = is_overwritten && image->has_lock ? pool->marks.token : 0;
    }
}

static void fill(struct operator_state *state)
{
    for (unsigned i = state->link_count; i-- > 0;)
        import(state, &state->chain[i], FILL_FLAGS);
}

static bool has_holes(const struct operator_state *state)
{
    for (unsigned i = 0; i < state->site->pool_count; i++)
        if (state->logs[i].has_holes || state->queues[i].has_holes)
            return true;
    return false;
}

/* An admin either sets the data back to the last export, or only fills what is missing. */
static void restore_after_disaster(struct operator_state *state)
{
    struct site *site = state->site;
    const bool is_overwritten = random_below(&site->sim->random, 2);
    memset(state->logs, 0, sizeof state->logs);
    memset(state->queues, 0, sizeof state->queues);
    if (is_overwritten)
        import_chain(state);
    if (site->is_harmed || !is_overwritten)
        fill(state);
    if (has_holes(state)) /* A file may have a large record before the missing part that refers to it. */
        fill(state);
    if (site->is_harmed)
        expect_losses(state, is_overwritten);
    site_check(site);
}

/* ---------------------------------------------------------------- the sites */

static struct sim_options shape_options(struct sim_options options)
{
    struct random_source random = {.state = options.seed ^ UINT64_C(0x6261636b7570)};
    if (options.code.n == 0 && (options.has_disaster || options.has_map_disaster)) { /* Large codes take long. */
        const unsigned n = 3 + (unsigned)random_below(&random, 3);
        options.code = code_plain(n, 1 + (unsigned)random_below(&random, n - 2 + (n == 3)));
    }
    const bool can_decide = options.code.n == 0 || code_can_decide(options.code);
    if (options.map == SIM_MAP_ANY)
        options.map = can_decide && random_below(&random, 3) == 0 ? SIM_MAP_ON : SIM_MAP_OFF;
    const bool has_map = options.map == SIM_MAP_ON;
    return (struct sim_options){
        .seed = options.seed,
        .has_backups = true,
        .has_instants = options.has_instants,
        .has_disaster = options.has_disaster,
        .has_map_disaster = options.has_map_disaster,
        .pool = has_map || (can_decide && random_below(&random, 5) > 0) ? SIM_POOL_DECIDED : SIM_POOL_PLAIN,
        .is_transactional = has_map || random_below(&random, 3) > 0,
        .map = options.map,
        .pool_count = 1,
        .shard_count = options.shard_count ? options.shard_count
                                           : 1 + (unsigned)random_below(&random, options.has_disaster ? 1 : 3),
        .code = options.code,
        .host_count = options.host_count,
        /* One changes configurations or the map. The others are the operator and the application. */
        .reconfigurer_count = 3,
        .editor_count = has_map,
        .client_count = 1,
        .key_count = 1,
        .op_count = options.op_count ? options.op_count : CALL_COUNT_DEFAULT,
        .value_bytes_max = 8 * SITE_VALUE_BYTES_MAX,
        .has_faults = options.has_faults,
        .faults = options.faults | UINT32_C(1) << FAULT_RECONFIG,
        .log = options.log,
    };
}

/* The spare site has the pools of the origin, but its own code, shards and faults. */
static void restore_to_spare(struct operator_state *state, struct sim_options options)
{
    const struct site *origin = state->origin;
    struct sim_report *report = calls_allocate(sizeof *report);
    struct sim_report *whole = origin->sim->report;
    struct site *spare = calls_allocate(sizeof *spare);
    options.seed = random_next(&origin->sim->random);
    options.has_disaster = options.has_map_disaster = false;
    options.shard_count = (unsigned)draw_between(origin->sim, 1, 3);
    trace_note(origin->sim, "the spare site begins");
    struct sim *sim = sim_create(&options, report);
    report->backups = whole->backups;
    site_init(spare, sim, origin);
    restore(state, spare);
    site_fini(spare);
    if (sim->is_broken)
        broken(origin->sim, report->broken, "at the spare site: %.370s", report->why);
    whole->backups = report->backups;
    whole->event_count += report->event_count;
    origin->sim->digest ^= sim->digest;
    sim_destroy(sim);
    free(spare);
    free(report);
}

void backups_run(const struct sim_options *options, struct sim_report *report)
{
    const struct sim_options shaped = shape_options(*options);
    struct sim *sim = sim_create(&shaped, report);
    struct site *origin = calls_allocate(sizeof *origin);
    struct operator_state *state = calls_allocate(sizeof *state);
    state->origin = state->site = origin;
    report->backups.runs = 1;
    site_init(origin, sim, NULL);
    const bool has_disaster = shaped.has_disaster || shaped.has_map_disaster;
    if (has_disaster)
        site_rest(origin);
    const uint64_t export_count =
        has_partial_exports(&shaped) ? CHAIN_COUNT_MAX : draw_between(sim, 1, CHAIN_COUNT_MAX);
    for (uint64_t left = export_count - has_disaster; left > 0; left--)
        operator_export(state);
    if (!has_disaster)
        operator_work_on(state);
    const bool stays = has_disaster ? backup_disaster_run(state, origin) : random_below(&sim->random, 3) == 0;
    if (!sim->is_broken && !stays)
        restore_to_spare(state, shaped);
    else if (!sim->is_broken && has_disaster)
        restore_after_disaster(state);
    else if (!sim->is_broken)
        restore(state, origin);
    site_fini(origin);
    drop_chain(state);
    report->trace_digest = sim->digest;
    report->virtual_ns = sim->now_ns - SECOND;
    sim_destroy(sim);
    free(state);
    free(origin);
}
