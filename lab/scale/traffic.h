/*
 * Models the reads and writes of many clients on many hosts. Latencies are sampled from the model that areg-reconfig
 * advise also uses [reconfig/plan/latency.h], with each host's total load and slowness. Not modelled: contention on a
 * register (no read writes back), lost messages and retries.
 */
#ifndef LAB_SCALE_TRAFFIC_H
#define LAB_SCALE_TRAFFIC_H

#include "core/base/histogram.h"
#include "lab/scale/field.h"

enum traffic_kind { TRAFFIC_READ, TRAFFIC_WRITE, TRAFFIC_KIND_COUNT };

struct traffic_options {
    const struct scale_options *scale;
    bool hedges; /* request late fragments from other members */
};

struct traffic_tally {
    uint64_t op_count;
    uint64_t latency_ns; /* the sum over all operations */
    uint64_t hedge_count;
    uint64_t request_count;
    struct histogram latencies_ns;
};

struct traffic_report {
    struct traffic_tally kinds[TRAFFIC_KIND_COUNT]; /* without the warm-up, a tenth of the duration */
    uint64_t begun_count;
    uint64_t ended_count;
    uint64_t refused_count; /* dropped because too many operations were in flight */
    double in_flight_mean;  /* operations in flight, sampled at each arrival */
    double busy_mean;       /* mean utilisation of each host's busiest resource */
    double busy_max;        /* that utilisation on the busiest host */
    uint64_t event_count;   /* requests and ends of operations */
    uint64_t virtual_ns;
};

/** Run the traffic until its last operation ends. Fails a CHECK without memory. */
void traffic_run(const struct traffic_options *options, const struct field *field, struct traffic_report *report);

#endif
