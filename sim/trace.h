/*
 * The digest and the log of events.
 */
#ifndef SIM_TRACE_H
#define SIM_TRACE_H

#include <stdint.h>

struct sim;

enum trace_kind {
    TRACE_SUBMIT,    /* client, operation */
    TRACE_DONE,      /* client, operation, outcome */
    TRACE_SEND,      /* packet leaves */
    TRACE_DROP,      /* packet is lost, or its receiver is gone */
    TRACE_ARRIVE,    /* packet arrives */
    TRACE_COMMIT,    /* host, outcome */
    TRACE_FAULT,     /* class, target */
    TRACE_REPAIR,    /* class, target */
    TRACE_HOST_UP,   /* host */
    TRACE_HOST_DOWN, /* host */
    TRACE_CLIENT_UP, /* client, life */
    TRACE_BROKEN,
    TRACE_DECIDED,    /* index, number */
    TRACE_FINALIZED,  /* index, number, the first host that recorded it, the process that finalized it */
    TRACE_CHANGE,     /* process, change, goal */
    TRACE_CHANGED,    /* process, change, outcome */
    TRACE_MOVED,      /* host, number, parts */
    TRACE_CALL_BEGIN, /* client, kind, token or position */
    TRACE_CALL_DONE,  /* client, kind, token or position, outcome */
    TRACE_MAP,        /* serial number */
};

/** Record an event. The meaning of a, b, c and d depends on `kind`. */
void trace(struct sim *sim, enum trace_kind kind, uint64_t a, uint64_t b, uint64_t c, uint64_t d);
/** Add a line to the log only. */
void trace_note(struct sim *sim, const char *format, ...) __attribute__((format(printf, 2, 3)));
/** The name of a message kind in the log, such as "get-tag". */
const char *trace_message_name(uint64_t kind);
/** The same for an enum areg_call_kind. */
const char *trace_call_name(uint64_t kind);

#endif
