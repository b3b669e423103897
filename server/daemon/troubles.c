#include "server/daemon/troubles.h"

#include "core/cluster/compaction.h"
#include "core/text/units.h"

#include <inttypes.h>
#include <stdio.h>
#include <string.h>

void troubles_init(struct troubles *troubles, const struct log *log)
{
    /* A host on the edge of a limit runs into it again and again. */
    *troubles = (struct troubles){.log = log, .shortages.repeat_ns = UINT64_C(60000000000)};
}

static bool read_stats(struct store *store, struct store_stats *stats)
{
    struct store_txn *txn;
    if (store_begin(store, STORE_READ, &txn) != AREG_OK)
        return false;
    const enum areg_error error = store_stats_get(txn, stats);
    store_abort(txn);
    return error == AREG_OK;
}

/* The free bytes of the statistics include pages of the index, which a large fragment cannot use. */
static bool has_room(struct store *store, uint64_t fragment_bytes)
{
    struct store_txn *txn;
    if (store_begin(store, STORE_READ, &txn) != AREG_OK)
        return false;
    const bool fits = store_has_room(txn, fragment_bytes);
    store_abort(txn);
    return fits;
}

void troubles_note_no_room(struct troubles *troubles, uint64_t now_ns, struct store *store, uint64_t fragment_bytes)
{
    static const char *const CAUSES[] = {
        [STORE_LIMIT_DISK] = "the disk is full",
        [STORE_LIMIT_QUOTA] = "the quota is reached",
        [STORE_LIMIT_FILE_SIZE] = "the limit on file sizes is reached",
    };
    static const char *const REMEDIES[] = {
        [STORE_LIMIT_DISK] = "free space on the disk (storage.reserve stays free)",
        [STORE_LIMIT_QUOTA] = "raise storage.quota and send SIGHUP",
        [STORE_LIMIT_FILE_SIZE] = "raise the limit (ulimit -f) and restart the host",
    };
    char used[UNITS_TEXT_BYTES];
    struct store_stats stats;
    uint64_t hidden_count;
    if (atomic_load(&troubles->refused_bytes) > 0 ||
        !log_limit_take(&troubles->shortages, now_ns, slice_borrow("room", 4), &hidden_count) ||
        !read_stats(store, &stats))
        return;
    const uint64_t refused_bytes = fragment_bytes > 0 ? fragment_bytes : 1;
    /* If the fragment fits within the limit, then the file system has refused it. */
    const bool fits =
        stats.limit == STORE_LIMIT_QUOTA ? stats.free_bytes >= refused_bytes : has_room(store, refused_bytes);
    const enum store_limit limit = fits ? STORE_LIMIT_DISK : stats.limit;
    const char *advice = tombstones_weigh(stats.tombstone_count, stats.used_bytes)
                             ? "Drop tombstones (see areg-reconfig status)"
                             : "Delete values";
    atomic_store(&troubles->refused_bytes, refused_bytes);
    log_write(troubles->log, LOG_WARN,
              "no room for a fragment of %" PRIu64
              " bytes: %s, with %s in use. This host refuses such writes; reads and deletes go on. %s, or %s",
              fragment_bytes, CAUSES[limit], units_print_bytes(stats.used_bytes, used), advice, REMEDIES[limit]);
}

void troubles_watch_room(struct troubles *troubles, struct store *store)
{
    const uint64_t refused_bytes = atomic_load(&troubles->refused_bytes);
    if (refused_bytes > 0 && has_room(store, refused_bytes) && atomic_exchange(&troubles->refused_bytes, 0) > 0)
        log_write(troubles->log, LOG_INFO, "there is room again");
}

void troubles_watch_files(struct troubles *troubles, const struct store *store, const char *path)
{
    const bool are_lost = store_has_lost_files(store);
    if (atomic_exchange(&troubles->has_lost_files, are_lost) == are_lost)
        return;
    if (are_lost)
        log_write(troubles->log, LOG_ERROR,
                  "files in %s were deleted or replaced. This host still serves, but its next start loses their data. "
                  "Keep it running, and run: areg-reconfig status",
                  path);
    else
        log_write(troubles->log, LOG_INFO, "the files in %s are back", path);
}

void troubles_note_damage(struct troubles *troubles, uint64_t now_ns, const struct request *request)
{
    char key[KEY_TEXT_BYTES];
    log_about(troubles->log, &troubles->damaged, now_ns, request->key, LOG_ERROR,
              "the fragment of register \"%s\" in shard %" PRIu32
              " is damaged: this host tries to rebuild it from the others. Check the disk",
              key_print(request->key, key), request->shard);
}

void troubles_note_mark(struct troubles *troubles, uint64_t now_ns, const struct request *note)
{
    char key[KEY_TEXT_BYTES];
    if (!tag_is_zero(note->mark.tag)) {
        troubles_note_damage(troubles, now_ns, note);
        return;
    }
    log_about(troubles->log, &troubles->damaged, now_ns, note->key, LOG_ERROR,
              "the record of register \"%s\" in shard %" PRIu32
              " is corrupt, so this host does not serve that register. Check the disk, then run: areg-reconfig status",
              key_print(note->key, key), note->shard);
}

enum { EXAMPLES_TEXT_BYTES = EXAMPLE_COUNT_MAX * (KEY_TEXT_BYTES + 16) };

/* ', such as "a", "b"', or nothing. */
static const char *print_examples(const struct lacks *lacks, enum lack_kind lack, char to[EXAMPLES_TEXT_BYTES])
{
    struct slice key;
    char text[KEY_TEXT_BYTES];
    size_t used_bytes = 0;
    to[0] = 0;
    for (size_t cursor = 0; lacks->examples.lack == lack && examples_next(&lacks->examples, &cursor, &key);)
        used_bytes += (size_t)snprintf(to + used_bytes, EXAMPLES_TEXT_BYTES - used_bytes, "%s\"%s\"",
                                       used_bytes ? ", " : ", such as ", key_print(key, text));
    return to;
}

static uint64_t count_unbuilt(const uint64_t counts[LACK_COUNT])
{
    return counts[LACK_MISSING] + counts[LACK_HOLLOW] + counts[LACK_DAMAGED];
}

static void tell_lacks(const struct troubles *troubles, const struct host_id *self, const struct mender_news *news)
{
    const uint64_t *counts = news->lacks.counts;
    char keys[EXAMPLES_TEXT_BYTES];
    if (counts[LACK_LOST] > 0)
        log_write(troubles->log, LOG_ERROR,
                  "shard %" PRIu32
                  ": registers that cannot be read, because too few fragments or records are intact: %" PRIu64
                  "%s. Start the members that are down. If all are up, write these registers anew, or delete them",
                  news->shard, counts[LACK_LOST], print_examples(&news->lacks, LACK_LOST, keys));
    if (counts[LACK_BAD_RECORD] > 0)
        log_write(troubles->log, LOG_ERROR,
                  "shard %" PRIu32 ": registers with a corrupt record, for which this host does not answer: %" PRIu64
                  "%s. Check the disk. If the shard has a quorum, run: areg-reconfig apply replace %s %s",
                  news->shard, counts[LACK_BAD_RECORD], print_examples(&news->lacks, LACK_BAD_RECORD, keys), self->text,
                  self->text);
    if (count_unbuilt(counts) > 0)
        log_write(troubles->log, LOG_WARN,
                  "shard %" PRIu32 ": fragments that could not be rebuilt yet: %" PRIu64
                  ". This host has no room, or too few members answer; it keeps trying",
                  news->shard, count_unbuilt(counts));
}

void troubles_note_repairs(struct troubles *troubles, uint64_t now_ns, const struct host_id *self,
                           const struct mender_news *news)
{
    uint64_t hidden_count;
    const uint64_t *counts = news->lacks.counts;
    /* A full host lacks more with every write, which is no news. */
    const uint64_t subject[] = {news->shard, counts[LACK_LOST], counts[LACK_BAD_RECORD], count_unbuilt(counts) > 0};
    const bool lacks_any = subject[1] || subject[2] || subject[3];
    if (lacks_any && news->has_changed &&
        log_limit_take(&troubles->lacks, now_ns, slice_borrow(subject, sizeof subject), &hidden_count))
        tell_lacks(troubles, self, news);
    if (news->rebuilt_count > 0 || !lacks_any)
        log_about(troubles->log, &troubles->repairs, now_ns, (struct slice){0}, LOG_INFO,
                  "shard %" PRIu32 ": %" PRIu64 " fragment%s rebuilt%s", news->shard, news->rebuilt_count,
                  news->rebuilt_count == 1 ? "" : "s", lacks_any ? "" : "; no other is known to be missing or damaged");
}

void troubles_note_other_cluster(struct troubles *troubles, uint64_t now_ns, const struct other_cluster *peer)
{
    char digest[CONFIG_ID_TEXT_BYTES];
    char own_digest[CONFIG_ID_TEXT_BYTES];
    log_about(troubles->log, &troubles->other_clusters, now_ns, slice_borrow(peer->address, strlen(peer->address)),
              LOG_ERROR,
              "%s at %s belongs to another cluster: its cluster file (genesis) has the digest %s, and this host's "
              "has %s. The two hosts do not work together. To see which is wrong, run: areg-reconfig status",
              peer->host.text, peer->address, config_id_print(peer->digest, digest),
              config_id_print(peer->own_digest, own_digest));
}

void troubles_note_other_incarnation(struct troubles *troubles, uint64_t now_ns, const struct registration *peer)
{
    const struct slice subject = slice_borrow(&peer->incarnation, sizeof peer->incarnation);
    log_about(troubles->log, &troubles->other_incarnations, now_ns, subject, LOG_WARN,
              "%s was refused: it has another data directory (incarnation %016" PRIx64
              ") than the member of this name, so it does not serve. If its data is gone, and the others have a "
              "quorum, run: areg-reconfig apply replace %s %s",
              peer->host.text, peer->incarnation, peer->host.text, peer->host.text);
}
