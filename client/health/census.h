/* Sums up, over the selected shards, which values lack fragments or are lost, and when hosts were last scrubbed. */
#ifndef CLIENT_HEALTH_CENSUS_H
#define CLIENT_HEALTH_CENSUS_H

#include "client/health/lack.h"
#include "client/health/view.h"
#include "core/text/json_writer.h"

#include <stdio.h>

enum { CENSUS_KEY_COUNT_MAX = 64 };

/** A number of registers. Hosts count by themselves, so for several hosts it is only a lower bound. */
struct tally {
    uint64_t count;
    bool is_exact;
};

struct census {
    struct tally lacking; /* have fewer fragments than they should, and are not known to be lost */
    struct tally lost;
    unsigned key_count;
    struct lacking_key keys[CENSUS_KEY_COUNT_MAX]; /* some of these registers, each once; the lost ones first */
};

/** Call it after hosts_take_facts(). The census borrows the hosts' status. */
void census_take(const struct cluster_view *view, struct census *census);
/** The age of the oldest of the members' last scrubs; false while a member has finished none. */
bool census_scrub_age(const struct cluster_view *view, uint64_t *age_s);

/** The line "data: ..." and its details. `is_verbose`: also name the registers that are not lost. */
void census_print(FILE *to, const struct cluster_view *view, const struct census *census, bool is_verbose);
/** The line "scrub: ..."; nothing if no member checks its data. */
void census_print_scrubs(FILE *to, const struct cluster_view *view);
/** `"data":{...}`. */
void census_print_json(struct json_writer *json, const struct cluster_view *view, const struct census *census);

#endif
