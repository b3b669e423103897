/* The interface between the load generator and a store. Each store's file defines `backend`. */
#ifndef TESTS_PEERS_BACKEND_H
#define TESTS_PEERS_BACKEND_H

#include <err.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

enum {
    KEY_BYTES_MAX = 64, /* with the final NUL */
    CONCURRENCY_MAX = 4096,
    SPARE_BYTES = 65536, /* after each value, for a protocol's framing or a code's padding */
};

/* Writes that add to one key. */
enum addition { ADDITION_NONE, ADDITION_APPEND, ADDITION_PUSH, ADDITION_INCREMENT };

struct operation {
    bool is_put;
    enum addition addition; /* in place of a put */
    char key[KEY_BYTES_MAX];
    uint8_t *value;     /* a put's bytes, which stay valid and unchanged; or space for a blocking get */
    size_t value_bytes; /* a get of another size has failed */
};

/* The outcome of an increment or a transfer. Counters and accounts are stored as a uint64_t, and wrap around. */
struct update {
    uint64_t sum; /* that an increment has written */
    long try_count;
    double read_end_s; /* of the last try; only areg sets it */
    bool is_unknown;   /* it has failed, but may have taken effect */
};

struct transfer {
    const char *keys[2];
    uint64_t amounts[2]; /* to add */
};

struct backend {
    /* Connect one thread, or exit. All calls come from the main thread, as do those of close(). */
    void *(*open)(unsigned thread_index);
    void (*close)(void *connection);
    /* Blocking calls; false on failure. */
    bool (*put)(void *connection, const struct operation *operation);
    bool (*get)(void *connection, const struct operation *operation);
    /* Optional: read, then compare-and-set, and retry after a conflict. `*update` starts zeroed. */
    bool (*update)(void *connection, const char *key, struct update *update);
    /* Optional, both or neither: like update(), for two keys in one transaction; read an account that exists. */
    bool (*transfer)(void *connection, const struct transfer *transfer, struct update *update);
    bool (*get_balance)(void *connection, const char *key, uint64_t *balance);
    /* Optional, for many operations on one thread: poll() waits, and calls operation_end() for those that ended. */
    bool (*begin)(void *connection, struct operation *operation);
    void (*poll)(void *connection);
    /* Optional, if begin() takes additions: the records, the jobs or the sum of the operation's key; -1 on failure. */
    long (*count_additions)(void *connection, const struct operation *operation);
};

extern const struct backend backend;

void operation_end(struct operation *operation, bool has_succeeded);
/** The value of "-x NAME=VALUE", or `fallback`. Without a fallback, the option is required. */
const char *backend_option(const char *name, const char *fallback);

/** Exit if an allocation has failed. */
static inline void *allocated(void *memory)
{
    if (!memory)
        errx(2, "out of memory");
    return memory;
}

#endif
