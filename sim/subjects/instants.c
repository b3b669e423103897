#include "sim/subjects/instants.h"

#include "client/backup/reader.h"
#include "core/cluster/floor.h"
#include "core/register/key.h"
#include "sim/inside.h"
#include "sim/subjects/backups.h"
#include "sim/subjects/transaction_log.h"

#include <stdlib.h>
#include <string.h>

enum { EXPORT_COUNT_MAX = 40, TICK_COUNT_MAX = 20 * 1000, KILL_TICK_COUNT_MAX = 400, OP_COUNT_DEFAULT = 400 };
enum { REPLY_MARK_BYTES = 8 }; /* before the reply under a request key, which is the number of its try */

/** What a chain of exports has of the keys. */
struct image {
    struct memory_file last;                /* empty: the chain has no file yet */
    struct slice values[SIM_TXN_KEY_COUNT]; /* counted */
    struct tag tags[SIM_TXN_KEY_COUNT];
};

/** The request keys of one file. They have a TTL, so every file repeats their values. */
struct requests {
    uint32_t *tries;
    size_t count;
    size_t room;
};

struct sim_options instants_shape(struct sim_options options)
{
    options.transactions = SIM_CALLS_ON;
    options.pool = SIM_POOL_DECIDED;
    options.is_transactional = options.has_ttls = true;
    options.reconfigurer_count = 2; /* The second one exports. */
    options.editor_count = options.map == SIM_MAP_ON;
    options.map = options.map == SIM_MAP_ON ? SIM_MAP_ON : SIM_MAP_OFF;
    options.op_count = options.op_count ? options.op_count : OP_COUNT_DEFAULT;
    options.faults |= UINT32_C(1) << FAULT_RECONFIG;
    return options;
}

static void image_fini(struct image *image)
{
    free(image->last.at);
    for (unsigned key = 0; key < SIM_TXN_KEY_COUNT; key++)
        slice_unref(&image->values[key]);
    *image = (struct image){0};
}

/* ---------------------------------------------------------------- checking a file */

static void take_record(struct sim *sim, const struct export_record *record, struct image *image,
                        struct requests *requests)
{
    const uint32_t key = host_key_index(sim, record->key) - transactions_log(sim)->key_first;
    if (key < SIM_TXN_KEY_COUNT)
        image->tags[key] = record->tag;
    if (key < SIM_TXN_KEY_COUNT && record->kind != EXPORT_SAME) {
        slice_unref(&image->values[key]);
        image->values[key] = slice_copy(record->value);
    } else if (record->kind == EXPORT_PUT && key >= SIM_TXN_KEY_COUNT) {
        CHECK(record->value.bytes == REPLY_MARK_BYTES + sizeof *requests->tries &&
              array_grow((void **)&requests->tries, requests->count, &requests->room, sizeof *requests->tries));
        memcpy(&requests->tries[requests->count++], record->value.at + REPLY_MARK_BYTES, sizeof *requests->tries);
    }
}

static void read_file(struct sim *sim, struct image *image, struct requests *requests)
{
    struct sim_backup reading = sim_backup_of(NULL);
    struct memory_source source = memory_source_of(slice_borrow(image->last.at, image->last.bytes));
    struct reader *reader = calls_allocate(sizeof *reader);
    for (unsigned key = 0; key < SIM_TXN_KEY_COUNT; key++)
        if (image->values[key].bytes == 0) /* A compaction may have dropped its tombstone. */
            image->tags[key] = TAG_ZERO;
    reader_open(reader, &reading.backup, READER_EARLIER, &source.source);
    for (; reader->has_more; reader_advance(reader))
        take_record(sim, &reader->record, image, requests);
    if (reading.backup.error)
        broken(sim, "B1", "%.300s", reading.backup.report.detail);
    reader_close(reader);
    free(reader);
}

static bool has_request(const struct txn_log *log, const struct requests *requests, uint32_t request)
{
    for (size_t i = 0; i < requests->count; i++)
        if (txn_log_try(log, requests->tries[i])->request == request)
            return true;
    return false;
}

/* B7: a request key comes with the writes of its transaction, or with later ones. */
static void check_request(struct sim *sim, const struct image *image, uint32_t number)
{
    const struct txn_log *log = transactions_log(sim);
    for (unsigned key = 0; key < SIM_TXN_KEY_COUNT; key++) {
        const uint32_t write = txn_log_try(log, number)->writes[key];
        const struct history_op *op = write == TXN_NONE ? NULL : &txn_log_record(log, write)->op;
        if (op && op->has_version && !tag_is_floor(image->tags[key]) && tag_compare(image->tags[key], op->version) < 0)
            broken(sim, "B7", "an export has the request key of try %u, but not its write of key %u", number, key);
    }
}

static void check_file(struct sim *sim, struct image *image, uint32_t try)
{
    struct txn_log *log = transactions_log(sim);
    struct requests requests = {0};
    read_file(sim, image, &requests);
    for (unsigned key = 0; key < SIM_TXN_KEY_COUNT && !sim->is_broken; key++) {
        const struct config *last = &sim->configs[sequence_last(sim->keys[log->key_first + key].sequence)]->config;
        const struct tag tag = tag_is_floor(image->tags[key]) ? config_floor(last) : image->tags[key];
        const struct txn_record *write = txn_log_export(sim, log, try, key, image->values[key], tag);
        const uint32_t request = write ? txn_log_try(log, write->try)->request : TXN_NONE;
        if (request != TXN_NONE && txn_log_keep_ms(request) == TXN_TTL_MS && !has_request(log, &requests, request))
            broken(sim, "B7", "an export has a write of request %u, but not its request key", request);
    }
    for (size_t i = 0; i < requests.count; i++)
        check_request(sim, image, requests.tries[i]);
    free(requests.tries);
}

/* ---------------------------------------------------------------- exporting */

static enum areg_error export_once(struct sim *sim, struct image *image, uint64_t tick_count)
{
    const uint32_t client_index = sim->options.client_count + sim->options.reconfigurer_count - 1;
    const uint32_t try = txn_log_begin(sim, transactions_log(sim), client_index, false);
    struct backup_process process;
    backup_process_open(&process, sim, client_index, 0);
    struct sim_backup command = sim_backup_of(&process);
    struct memory_source earlier = memory_source_of(slice_borrow(image->last.at, image->last.bytes));
    struct memory_source earlier_again = earlier;
    struct memory_sink output = memory_sink_create();
    struct memory_spool spool = memory_spool_create();
    command.ticks_left = tick_count;
    backup_export(&command.backup,
                  &(struct export_request){.prefix = slice_borrow(TXN_PREFIX, strlen(TXN_PREFIX)),
                                           .earlier = image->last.at ? &earlier.source : NULL,
                                           .earlier_again = image->last.at ? &earlier_again.source : NULL,
                                           .sink = &output.sink,
                                           .spool = &spool.spool});
    const enum areg_error error = command.backup.error;
    trace_note(sim, "the export ends with %s %s", error_name(error), command.backup.report.detail);
    workload_count(&sim->report->backups.exports, error);
    backup_fini(&command.backup);
    backup_process_close(&process);
    free(spool.output.file.at);
    free(error ? output.file.at : image->last.at);
    if (!error) {
        image->last = output.file;
        check_file(sim, image, try);
    }
    txn_log_end(sim, transactions_log(sim), try, error ? HISTORY_FAIL : HISTORY_OK);
    return error;
}

void instants_run_under_faults(struct sim *sim)
{
    struct image image = {0};
    if (!sim->options.has_instants || !transactions_log(sim))
        return;
    sim->report->backups.runs = 1;
    for (unsigned i = 0; i < EXPORT_COUNT_MAX && !sim->is_broken && sim->report->op_count < sim->op_count_max; i++) {
        sim_pass(sim, draw_scale(sim, MS, 300 * MS));
        if (random_below(&sim->random, 3) == 0)
            image_fini(&image);
        (void)export_once(sim, &image,
                          random_below(&sim->random, 8) ? TICK_COUNT_MAX : draw_scale(sim, 20, KILL_TICK_COUNT_MAX));
    }
    image_fini(&image);
}

void instants_await(struct sim *sim)
{
    struct image image = {0};
    if (!sim->options.has_instants || !transactions_log(sim) || sim->is_broken)
        return;
    const enum areg_error error = export_once(sim, &image, UINT64_MAX);
    if (error)
        broken(sim, "liveness", "a consistent export fails with %s after the faults", error_name(error));
    image_fini(&image);
}
