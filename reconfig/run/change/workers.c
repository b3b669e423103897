#include "reconfig/run/change/workers.h"

#include "core/text/append.h"

#include <inttypes.h>
#include <string.h>

bool worker_has_told(const struct host_asked *host)
{
    return host->has_answered && host->reply_status == REPLY_OK;
}

static void sum_up(struct workers *workers)
{
    workers->sum = (struct transfer_progress){0};
    workers->silent_count = 0;
    for (unsigned i = 0; i < workers->count; i++) {
        const struct host_asked *host = &workers->hosts[i];
        if (!worker_has_told(host)) {
            workers->silent_count++;
            continue;
        }
        workers->sum.parts_given |= host->transfer.parts_given;
        workers->sum.parts_moved |= host->transfer.parts_moved;
        workers->sum.register_count += host->transfer.register_count;
        workers->sum.bytes += host->transfer.bytes;
        workers->sum.stuck_count += host->transfer.stuck_count;
        workers->sum.is_paused |= host->transfer.is_paused;
    }
}

static void prepare(const struct shard *shard, unsigned index, struct host_asked *host)
{
    const struct member *member = &shard->pending.members[index];
    *host = host_query(&member->id, member->address, DIRECT_USUAL);
    host->request = (struct request){.kind = MESSAGE_TRANSFER, .shard = shard->shard, .config = shard->pending.id};
}

enum areg_error workers_ask(const struct admin *admin, const struct shard *shard, struct workers *workers)
{
    memset(workers, 0, sizeof *workers);
    workers->count = shard->pending.member_count;
    for (unsigned i = 0; i < workers->count; i++)
        prepare(shard, i, &workers->hosts[i]);
    const enum areg_error error =
        hosts_ask(admin->inquiry, workers->hosts, workers->count, inquiry_answer_ns(admin->inquiry));
    sum_up(workers);
    return error;
}

enum areg_error workers_set_pace(const struct admin *admin, const struct shard *shard, const struct pace *pace,
                                 struct workers *workers)
{
    enum areg_error error = workers_ask(admin, shard, workers);
    if (error)
        return error;
    /* Include the workers that did not answer: they may be back, although their previous settings are unknown. */
    for (unsigned i = 0; i < workers->count; i++) {
        const struct transfer_progress before = workers->hosts[i].transfer;
        prepare(shard, i, &workers->hosts[i]);
        workers->hosts[i].request.transfer = (struct transfer){
            .sets_pace = true,
            .is_paused = pace->sets_paused ? pace->is_paused : before.is_paused,
            .bytes_per_s = pace->sets_rate ? pace->bytes_per_s : before.bytes_per_s,
        };
    }
    error = hosts_ask(admin->inquiry, workers->hosts, workers->count, inquiry_deadline_ns(admin->inquiry));
    sum_up(workers);
    for (unsigned i = 0; i < workers->count && !error; i++)
        if (workers->hosts[i].denial)
            error = AREG_EACCES;
    return !error && workers->silent_count > 0 ? AREG_EUNAVAIL : error;
}

bool workers_have_rate(const struct workers *workers, uint64_t bytes_per_s)
{
    for (unsigned i = 0; i < workers->count; i++)
        if (worker_has_told(&workers->hosts[i]) && workers->hosts[i].transfer.bytes_per_s != bytes_per_s)
            return false;
    return true;
}

struct voters workers_busy(const struct workers *workers)
{
    struct voters busy = {0};
    for (unsigned i = 0; i < workers->count; i++) {
        const struct transfer_progress *progress = &workers->hosts[i].transfer;
        if (worker_has_told(&workers->hosts[i]) && (progress->parts_given & ~progress->parts_moved) != 0)
            voters_add(&busy, i);
    }
    return busy;
}

void workers_list_silent(const struct workers *workers, char *to, size_t room_bytes)
{
    to[0] = 0;
    for (unsigned i = 0; i < workers->count; i++) {
        const struct host_asked *host = &workers->hosts[i];
        if (!worker_has_told(host))
            text_append(to, room_bytes, "%s%s (%s)", to[0] ? ", " : "", host->id.text,
                        host->denial ? denial_sentence(host->denial) : host->address);
    }
}

void workers_list_stuck(const struct workers *workers, char *to, size_t room_bytes)
{
    to[0] = 0;
    for (unsigned i = 0; i < workers->count; i++) {
        const struct host_asked *host = &workers->hosts[i];
        const uint32_t stuck_count = worker_has_told(host) ? host->transfer.stuck_count : 0;
        if (stuck_count > 0)
            text_append(to, room_bytes, "%s%s: %" PRIu32 " register%s cannot be moved: see its log", to[0] ? ", " : "",
                        host->id.text, stuck_count, stuck_count == 1 ? "" : "s");
    }
}
