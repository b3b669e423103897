/* What the two halves of a study share: study.c has its phases and events, and study_load.c its clients. */
#ifndef SIM_STUDY_STUDY_INSIDE_H
#define SIM_STUDY_STUDY_INSIDE_H

#include "sim/inside.h"
#include "sim/study/study.h"

/* The kinds of EVENT_STUDY. */
enum study_step {
    STEP_SUBMIT, /* whom: client; it may begin an operation */
    STEP_ARRIVE, /* whom: load; its open loop's next operation is due */
    STEP_END,    /* no more operations start */
    STEP_EVENT,  /* whom: index into the options' events */
};

enum study_phase {
    PHASE_FILLING,
    PHASE_LOAD,
    PHASE_ENDING, /* no more operations start */
    PHASE_OVER,
};

struct study_load {
    const struct study_options *options;
    struct study_report *report;
    uint32_t client_first;
    uint32_t key_first;
    uint32_t filled_count;
    uint64_t begun_count; /* operations that have started or are waiting to start */
    uint64_t open_count;  /* those that have not ended, and running writes that fill */
    uint64_t due_ns;      /* when the next operation is due, counted from the start of the load */
    struct random_source arrivals;
    const struct sim_change *recoding; /* the last change by study_recode(), or NULL */
};

/* The changes of an event, one for each shard, by their indexes in the simulator. */
struct study_changes {
    uint32_t first; /* those before it have ended */
    uint32_t end;
};

struct study {
    const struct study_options *options; /* of the first load */
    struct study_report *report;         /* likewise; it collects the common figures */
    struct sim *sim;
    struct sim_report sim_report;
    struct listener listener;
    enum study_phase phase;
    uint64_t begin_ns;
    unsigned load_count;
    struct study_load loads[STUDY_LOAD_MAX];
    uint32_t client_count; /* of all loads */
    uint32_t key_count;
    struct study_client *clients;
    uint64_t stored_bytes[STUDY_HOST_MAX];
    uint64_t stored_sum_bytes;
    double stored_byte_ns;    /* its integral from the start of the load, */
    uint64_t stored_until_ns; /* up to this time */
    uint64_t register_counts[STUDY_HOST_MAX];
    struct study_changes changes[STUDY_EVENT_MAX];
    unsigned events_left;
};

static inline unsigned study_client_count(const struct study_options *options)
{
    return options->reader_count + options->writer_count + options->mixed_count;
}

static inline uint64_t study_now_ns(const struct study *study)
{
    return study->sim->now_ns - study->begin_ns;
}

static inline void study_push(struct study *study, uint64_t at_ns, enum study_step what, uint32_t whom)
{
    sim_push(study->sim, at_ns, (struct event){.kind = EVENT_STUDY, .a = what, .b = whom});
}

/** Needs the study's `options`, `report` and `load_count`. */
void study_loads_init(struct study *study);
void study_loads_fini(struct study *study);
/** Let the clients begin the present phase, which is PHASE_FILLING or PHASE_LOAD. */
void study_loads_begin(struct study *study);
/** Whether all operations of the present phase have ended. */
bool study_loads_are_over(const struct study *study);
/** Count operations that were due but never started as failed. */
void study_loads_miss(struct study *study);
/** STEP_SUBMIT: start the client's next operation, if the client is below its depth. */
void study_submit(struct study *study, uint32_t client_index);
/** STEP_ARRIVE. */
void study_arrive(struct study *study, uint32_t load_index);

/* The simulator's callbacks; `arg` is the study. */
void study_note_request(uint32_t client_index, const struct request *request, void *arg);
void study_note_reply(uint32_t client_index, const struct reply *reply, void *arg);
void study_note_end(uint32_t op_index, const struct client_done *done, void *arg);

#endif
