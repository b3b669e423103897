#include "server/daemon/restore.h"

#include "core/os/clock.h"
#include "server/replica/keep.h"
#include "server/store/store_lmdb_mirror.h"

#include <errno.h>
#include <inttypes.h>
#include <limits.h>
#include <string.h>
#include <unistd.h>

/** The configurations of a shard that the host is a member of, and that are not retired. */
struct shard_place {
    bool is_member;
    uint32_t first_index;
    uint32_t last_index; /* above the first while a change is pending */
};

/** What a copy contains. */
struct copy {
    bool was_fenced;
    bool has_decided_pool;
    bool has_keys;
    bool is_closed;
    uint32_t last_slot;
    unsigned revived_count;
    struct shard_table shards; /* of struct shard_place */
};

/* ---------------------------------------------------------------- reading the copy */

static enum areg_error read_config(struct copy *copy, struct store_txn *txn, uint32_t slot, struct slice descriptor)
{
    struct config config;
    struct link next;
    if (config_decode(descriptor, &config) != AREG_OK)
        return AREG_ECORRUPT;
    copy->last_slot = slot;
    const enum areg_error error = store_link_get(txn, slot, &next);
    if (error != AREG_OK || next.status == LINK_FINALIZED)
        return error;
    struct shard_place *place = shard_table_take(&copy->shards, config.shard);
    if (!place)
        return AREG_ENOMEM;
    if (!place->is_member)
        *place = (struct shard_place){.is_member = true, .first_index = config.index};
    const uint32_t last_index = config.index + (next.status == LINK_PENDING);
    place->last_index = last_index > place->last_index ? last_index : place->last_index;
    copy->has_decided_pool |= config.kind >= POOL_DECIDED;
    return AREG_OK;
}

static enum areg_error read_copy(struct copy *copy, struct store_txn *txn)
{
    struct allow_list *list;
    enum areg_error error = allow_sync_load(&list, txn);
    if (error != AREG_OK)
        return error;
    copy->has_keys = list->record_count > 0;
    copy->is_closed = list->closing.is_closed;
    allow_unref(list);
    for (uint32_t slot = 1; error == AREG_OK; slot++) {
        struct slice descriptor;
        error = store_config_next(txn, &slot, &descriptor);
        if (error == AREG_OK)
            error = read_config(copy, txn, slot, descriptor);
    }
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

/* ---------------------------------------------------------------- warnings */

static bool is_same_place(const struct shard_place *a, const struct shard_place *b)
{
    return a->first_index == b->first_index && a->last_index == b->last_index;
}

static void print_shards(const struct copy *copy, FILE *out)
{
    const struct shard_entry *shards = copy->shards.entries;
    for (uint32_t first = 0, end; first < copy->shards.count; first = end) {
        const struct shard_place *place = shards[first].slot;
        for (end = first + 1; end < copy->shards.count && shards[end].shard == shards[end - 1].shard + 1 &&
                              is_same_place(place, shards[end].slot);)
            end++;
        if (end - first == 1)
            fprintf(out, "    shard %" PRIu32 ": c%" PRIu32, shards[first].shard, place->first_index);
        else
            fprintf(out, "    shards %" PRIu32 " to %" PRIu32 ": c%" PRIu32, shards[first].shard, shards[end - 1].shard,
                    place->first_index);
        if (place->last_index > place->first_index)
            fprintf(out, ", changing to c%" PRIu32, place->last_index);
        fputc('\n', out);
    }
}

static void print_warnings(const struct copy *copy, FILE *out)
{
    fprintf(out,
            "The directory is accepted as it is%s. The host serves it from its next start on.\n"
            "If \"areg-reconfig status\" has advised this, start the host, and follow status again.\n"
            "Otherwise accept it only if the whole cluster is restored; rebuild a single host instead.\n\n",
            copy->was_fenced ? ", and is no longer fenced" : "");
    if (copy->revived_count > 0)
        fputs("warning: the host serves the data that it had kept again, and forgets the later configurations.\n", out);
    if (copy->last_slot > 0)
        fputs("warning: writes and deletes since this copy was made are undone. If the hosts' copies differ in age, "
              "registers can be unreadable until step 2.\n",
              out);
    if (copy->has_decided_pool)
        fputs("warning: tokens of locks and queues, and tags in decided pools, repeat until step 2 raises them. A lock "
              "or queue that was first used after the copy starts anew: reset the resources that check its tokens.\n"
              "warning: finished jobs are back in their queues, and logs give out later positions again. Move the "
              "readers of each log back to its end before anything is appended.\n",
              out);
    if (copy->has_keys)
        fprintf(out,
                "warning: the allow-list went back: keys that were removed since are valid again, and added ones are "
                "missing%s. Check it (areg-reconfig allow list), and repeat these changes.\n",
                copy->is_closed ? "" : "; the cluster is open to clients without a key");
    fputs("warning: configuration changes since the copy are undone. If the whole cluster is restored, keep other "
          "hosts off, or empty them: a later configuration makes restored hosts stop serving their data.\n",
          out);
    if (copy->last_slot > 0) {
        fputs("  All its copies must show the same configuration for a shard. If they differ, use those that agree, "
              "and start the other hosts with empty directories. This copy has:\n",
              out);
        print_shards(copy, out);
    }
    fputs("\nNext steps, if the whole cluster is restored:\n"
          "  1. Stop all clients, accept the directories of all restored hosts, and start the hosts.\n"
          "  2. Run: areg-reconfig rescue --force\n"
          "     If some hosts are off or empty, \"areg-reconfig status\" shows the command instead.\n"
          "  3. Start the clients. Keep the copies until \"areg-reconfig status\" shows a healthy cluster.\n",
          out);
}

/* ---------------------------------------------------------------- the record */

static enum areg_error accept_store(struct store *store, struct copy *copy)
{
    struct store_txn *txn = NULL;
    enum areg_error error = store_begin(store, STORE_WRITE, &txn);
    if (error == AREG_OK)
        error = keep_accept(txn, &copy->revived_count);
    if (error == AREG_OK)
        error = read_copy(copy, txn);
    if (error == AREG_OK)
        error = fence_accept(txn, clock_wall_ns() / 1000, &copy->was_fenced);
    if (error == AREG_OK)
        return store_commit(txn);
    store_abort(txn);
    return error;
}

static bool has_file(const char *path, const char *name)
{
    char full[PATH_MAX + sizeof "/data.mdb"];
    snprintf(full, sizeof full, "%s/%s", path, name);
    return access(full, F_OK) == 0;
}

/** The index alone is an older copy of the directory. A log is given up only after the admin has moved it away. */
static enum areg_error open_copy(struct store **store, const char *path, FILE *out, char why[STORE_WHY_BYTES])
{
    struct store_options options = {.path = path, .sync = true};
    enum areg_error error = store_lmdb_open(store, &options, why);
    if (error != AREG_ECORRUPT || has_file(path, "wal.0") || has_file(path, "wal.1"))
        return error;
    options.drops_log = true;
    error = store_lmdb_open(store, &options, why);
    if (error == AREG_OK)
        fputs(
            "warning: wal.0 and wal.1 are missing. Unless the host had stopped cleanly, its latest writes are undone, "
            "and large values that they replaced may be lost.\n",
            out);
    return error;
}

static const char *way_forward(enum areg_error error, const char *store_why)
{
    if (error == AREG_EBUSY)
        return ": stop the host first";
    if (error != AREG_ECORRUPT)
        return "";
    return strstr(store_why, STORE_LOG_DAMAGE)
               ? ": rebuild the host. Or give up its latest writes: move wal.0 and wal.1 away, and repeat this command"
               : ": a damaged directory must be rebuilt from the other hosts";
}

enum areg_error restore_accept(const char *path, FILE *out, char why[HOST_WHY_BYTES])
{
    if (!has_file(path, "data.mdb")) { /* opening would make a new store */
        char text[128];
        snprintf(why, HOST_WHY_BYTES, "%.300s is not the data directory of a host: data.mdb: %s", path,
                 strerror_r(errno, text, sizeof text));
        return AREG_EINVAL;
    }
    struct store *store;
    struct copy copy = {.shards.slot_bytes = sizeof(struct shard_place)};
    char store_why[STORE_WHY_BYTES] = "";
    unsigned mended_count;
    enum areg_error error = mirror_mend(path, &mended_count, store_why);
    if (error == AREG_OK && mended_count > 0) {
        fprintf(out,
                "Mended %u corrupt record%s; no data was lost. Check the disk, and start the host.\n"
                "If this directory was also restored from a copy, first repeat this command to accept it.\n",
                mended_count, mended_count == 1 ? "" : "s");
        return AREG_OK;
    }
    if (error == AREG_OK)
        error = open_copy(&store, path, out, store_why);
    if (error == AREG_OK) {
        error = accept_store(store, &copy);
        store_close(store);
    }
    if (error == AREG_OK)
        print_warnings(&copy, out);
    shard_table_fini(&copy.shards);
    snprintf(why, HOST_WHY_BYTES, "%s. Nothing was accepted%s", store_why[0] ? store_why : store_error_sentence(error),
             way_forward(error, store_why));
    return error;
}
