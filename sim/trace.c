/*
 * Records the events of a run: as a digest for comparing runs, and optionally as one line of text each.
 */
#include "sim/inside.h"

#include <inttypes.h>
#include <stdarg.h>

static uint64_t mix(uint64_t digest, uint64_t with)
{
    digest ^= with;
    digest *= UINT64_C(0x9E3779B97F4A7C15);
    return digest ^ digest >> 32;
}

const char *trace_message_name(uint64_t kind)
{
    return kind == 0 ? "(line)" : message_row((enum message_kind)kind).name;
}

static const char *op_name(uint64_t kind)
{
    static const char *const names[] = {"get", "stat", "put", "del", "list"};
    return names[kind];
}

static void print_packet(const struct sim *sim, const char *what, uint64_t client, uint64_t host, uint64_t to_host,
                         uint64_t kind)
{
    const char *host_id = sim->hosts[host].id.text;
    char name[PROCESS_NAME_BYTES];
    process_name(sim, (uint32_t)client, name);
    if (to_host)
        fprintf(sim->options.log, "%-8s %s > %s  %s\n", what, name, host_id, trace_message_name(kind));
    else
        fprintf(sim->options.log, "%-8s %s > %s  %s reply\n", what, host_id, name, trace_message_name(kind));
}

static void print_op(const struct sim *sim, uint64_t client, uint64_t op_index)
{
    const struct sim_op *op = &sim->ops[op_index];
    fprintf(sim->options.log, "c%" PRIu64 "  op %" PRIu64 "  %s %s", client + 1, op_index, op_name(op->kind),
            op->kind == CLIENT_LIST ? "" : sim->keys[op->key_index].text);
}

const char *trace_call_name(uint64_t kind)
{
    return call_kind_of((enum areg_call_kind)kind)->name;
}

static void print_call(FILE *log, enum trace_kind kind, uint64_t client, uint64_t call, uint64_t number, uint64_t error)
{
    fprintf(log, "%-8s c%" PRIu64 "  %s %" PRIu64, kind == TRACE_CALL_DONE ? "end" : "begin", client + 1,
            trace_call_name(call), number);
    if (kind == TRACE_CALL_DONE)
        fprintf(log, "  %s", error_name((enum areg_error)error));
    fputc('\n', log);
}

static void print(const struct sim *sim, enum trace_kind kind, uint64_t a, uint64_t b, uint64_t c, uint64_t d)
{
    FILE *log = sim->options.log;
    char name[PROCESS_NAME_BYTES];
    fprintf(log, "%14.6f ms  ", (double)sim->now_ns / 1e6);
    switch (kind) {
    case TRACE_SUBMIT:
        fprintf(log, "begin    ");
        print_op(sim, a, b);
        fprintf(log, "\n");
        break;
    case TRACE_DONE:
        fprintf(log, "end      ");
        print_op(sim, a, b);
        fprintf(log, "  %s, tag %" PRIu64 ".%" PRIx64 "\n", error_name((enum areg_error)c), d, sim->ops[b].tag.w);
        break;
    case TRACE_SEND:
    case TRACE_DROP:
    case TRACE_ARRIVE:
        print_packet(sim, kind == TRACE_SEND ? "send" : kind == TRACE_DROP ? "drop" : "arrive", a, b, c, d);
        break;
    case TRACE_COMMIT:
        fprintf(log, "commit   %s  %s\n", sim->hosts[a].id.text, error_name((enum areg_error)b));
        break;
    case TRACE_FAULT:
    case TRACE_REPAIR:
        fprintf(log, "%-8s %s %" PRIu64 "\n", kind == TRACE_FAULT ? "fault" : "repair", fault_name((enum fault)a), b);
        break;
    case TRACE_HOST_UP:
        fprintf(log, "up       %s, life %" PRIu64 "\n", sim->hosts[a].id.text, b);
        break;
    case TRACE_HOST_DOWN:
        fprintf(log, "down     %s\n", sim->hosts[a].id.text);
        break;
    case TRACE_CLIENT_UP:
        fprintf(log, "up       %s, life %" PRIu64 "\n", process_name(sim, (uint32_t)a, name), b);
        break;
    case TRACE_DECIDED:
        fprintf(log, "decided  %s\n", sequence_describe(sim, (uint32_t)b).text);
        break;
    case TRACE_FINALIZED:
        fprintf(log, "final    %s, recorded by %s\n", sequence_describe(sim, (uint32_t)b).text, sim->hosts[c].id.text);
        break;
    case TRACE_CHANGE:
        fprintf(log, "begin    %s  change %" PRIu64 "  %s\n", process_name(sim, (uint32_t)a, name), b,
                c == RECONFIGURE_LOOK     ? "look"
                : c == RECONFIGURE_FINISH ? "finish the pending change"
                                          : sim->changes.items[b]->wanted.reason);
        break;
    case TRACE_CHANGED:
        fprintf(log, "end      %s  change %" PRIu64 "  %s\n", process_name(sim, (uint32_t)a, name), b,
                error_name((enum areg_error)c));
        break;
    case TRACE_MOVED:
        fprintf(log, "moved    %s  %s  slices %08" PRIx64 "\n", sim->hosts[a].id.text,
                sequence_describe(sim, (uint32_t)b).text, c);
        break;
    case TRACE_CALL_BEGIN:
    case TRACE_CALL_DONE:
        print_call(log, kind, a, b, c, d);
        break;
    case TRACE_MAP:
        fprintf(log, "map      %" PRIu64 " (%s: %s)\n", a, sim->maps.latest->author, sim->maps.latest->reason);
        break;
    case TRACE_BROKEN:
        fprintf(log, "BROKEN   %s: %s\n", sim->report->broken, sim->report->why);
        break;
    }
}

void trace(struct sim *sim, enum trace_kind kind, uint64_t a, uint64_t b, uint64_t c, uint64_t d)
{
    uint64_t digest = mix(sim->digest, sim->now_ns ^ (uint64_t)kind << 56);
    digest = mix(digest, a ^ b << 32);
    sim->digest = mix(digest, c ^ d << 8);
    if (sim->options.log)
        print(sim, kind, a, b, c, d);
}

void trace_note(struct sim *sim, const char *format, ...)
{
    FILE *log = sim->options.log;
    va_list arguments;
    if (!log)
        return;
    fprintf(log, "%14.6f ms  note     ", (double)sim->now_ns / 1e6);
    va_start(arguments, format);
    vfprintf(log, format, arguments);
    va_end(arguments);
    fputc('\n', log);
}
