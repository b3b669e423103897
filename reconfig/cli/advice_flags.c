#include "reconfig/cli/advice_flags.h"

#include "core/base/check.h"
#include "core/text/units.h"

#define DURATION_NS_MAX UINT64_C(60000000000)
enum { ROW_COUNT_MAX = 24 };

/* "20ms", or milliseconds without a unit. */
static bool parse_slo(const char *text, uint64_t *slo_ns)
{
    uint64_t milliseconds;
    if (units_parse_count(text, &milliseconds) != AREG_OK)
        return units_parse_duration(text, slo_ns) == AREG_OK && *slo_ns <= DURATION_NS_MAX;
    *slo_ns = milliseconds * UINT64_C(1000000);
    return milliseconds <= DURATION_NS_MAX / UINT64_C(1000000);
}

static enum exit_code check(const struct call *call, struct advice_flags *flags)
{
    if (flags->bandwidth && rate_parse(flags->bandwidth, &flags->bandwidth_bytes_per_s) != AREG_OK)
        return call_fail_usage(call, "--bandwidth takes a rate (\"125MB/s\") or none, not \"%s\"", flags->bandwidth);
    if (flags->slo_p99 && !parse_slo(flags->slo_p99, &flags->p99_ns))
        return call_fail_usage(call,
                               "--slo-p99 takes milliseconds, or a duration (\"800us\") of up to a minute, not \"%s\"",
                               flags->slo_p99);
    if ((flags->rtt_min_ns != NOT_GIVEN && flags->rtt_min_ns > flags->rtt_max_ns) ||
        (flags->commit_min_ns != NOT_GIVEN && flags->commit_min_ns > flags->commit_max_ns))
        return call_fail_usage(call, "--rtt must not exceed --rtt-max, and --commit must not exceed --commit-max");
    return EXIT_CODE_OK;
}

bool advice_flags_parse(struct call *call, const struct flag *own, struct advice_flags *flags, enum exit_code *code)
{
    *flags = (struct advice_flags){.rtt_min_ns = NOT_GIVEN,
                                   .rtt_max_ns = NOT_GIVEN,
                                   .commit_min_ns = NOT_GIVEN,
                                   .commit_max_ns = NOT_GIVEN,
                                   .bandwidth_bytes_per_s = machines_usual().bandwidth_bytes_per_s};
    const struct flag shared[] = {{"clients", 0, FLAG_COUNT, &flags->client_count, "N",
                                   "clients that share the load (default: enough that none limits it)", 0, UINT32_MAX},
                                  {"rtt", 0, FLAG_DURATION, &flags->rtt_min_ns, "DURATION",
                                   "shortest round trip (default: measured from here)", 0, DURATION_NS_MAX},
                                  {"rtt-max", 0, FLAG_DURATION, &flags->rtt_max_ns, "DURATION",
                                   "longest round trip (default: measured, or --rtt)", 0, DURATION_NS_MAX},
                                  {"bandwidth", 0, FLAG_TEXT, &flags->bandwidth, "RATE",
                                   "bandwidth of each machine (default: 1250MB/s, which is 10 Gbit/s)", 0, 0},
                                  {"commit", 0, FLAG_DURATION, &flags->commit_min_ns, "DURATION",
                                   "shortest commit of a host (default: measured by the hosts)", 0, DURATION_NS_MAX},
                                  {"commit-max", 0, FLAG_DURATION, &flags->commit_max_ns, "DURATION",
                                   "longest commit of a host (default: measured, or --commit)", 0, DURATION_NS_MAX},
                                  {0}};
    struct flag list[ROW_COUNT_MAX + 1] = {{"slo-p99", 0, FLAG_TEXT, &flags->slo_p99, "TIME",
                                            "required 99th percentile of the latency of reads and of writes", 0, 0}};
    const struct flag *const parts[] = {own, shared};
    for (unsigned i = 0, count = 1; i < sizeof parts / sizeof parts[0]; i++)
        for (const struct flag *flag = parts[i]; flag->name; flag++) {
            CHECK(count < ROW_COUNT_MAX);
            list[count++] = *flag;
        }
    if (!call_parse(call, list, code))
        return false;
    *code = check(call, flags);
    return *code == EXIT_CODE_OK;
}
