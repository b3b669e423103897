/*
 * A host's metrics as one JSON object, for STATUS requests and for the log.
 *
 * This file is pure, so the simulator's hosts report with it, too. sample.h adds what only aregd has.
 */
#ifndef SERVER_DAEMON_STATUS_H
#define SERVER_DAEMON_STATUS_H

#include "core/text/json_writer.h"
#include "server/daemon/metrics.h"

/** The texts of a sample, one after the other. STATUS_BYTES_MAX is enough for every status, and so for these. */
struct status_texts {
    size_t used_bytes;
    char at[STATUS_BYTES_MAX];
};

/** A sample with its texts. Some texts are borrowed from the host and its service. */
struct status_sample {
    struct metrics metrics;
    struct status_texts texts;
};

/** What status_derive() needs besides the first part of the sample. */
struct status_source {
    const struct host_id *id;
    uint64_t incarnation;
    const struct cluster *cluster;
    enum fence_state fence;
    bool was_refused; /* the tasks have reported TASK_EFFECT_DATA_LOST since the host's start */
    uint64_t started_ns;
    uint64_t now_ns;
    uint64_t wall_s;
    /* A damaged host lacks these three. */
    struct store_txn *txn;
    const struct replica *replica;
    const struct config_snapshot *configs;
};

enum { STATUS_HEARD_BYTES = STATUS_BYTES_MAX / 16 * 7 };

/**
 * The hosts that this one reaches, with the milliseconds since each last answered: {"s1@tcp://...":12}. Also sends a
 * beat to some of them. Returns `to`, or NULL if the text does not fit.
 */
const char *status_print_heard(struct heartbeat *heartbeat, uint64_t now_ns, char to[STATUS_HEARD_BYTES]);

/** Add a text to a sample, and lend it. */
__attribute__((format(printf, 2, 3))) const char *status_add_text(struct status_texts *texts, const char *format, ...);
/** The same for one JSON value, which is written between these two calls. */
struct json_writer status_begin_json(struct status_texts *texts);
const char *status_end_json(struct status_texts *texts, const struct json_writer *json);

/** Derive the rest of a sample whose first part is gathered. Its texts fill the room that others have left. */
void status_derive(struct status_sample *sample, const struct status_source *source);
/** The status as a counted slice; empty without memory. */
struct slice status_print(const struct metrics *sample);

#endif
