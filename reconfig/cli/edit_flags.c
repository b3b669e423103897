#include "reconfig/cli/edit_flags.h"

#include "core/text/utf8.h"

#include <string.h>

enum { ROW_COUNT = 15, EDIT_MOVING = EDIT_HOST | EDIT_POOL_SET | EDIT_POOL_COMPACT };

struct rows {
    struct row {
        unsigned verbs;
        struct flag flag;
    } at[ROW_COUNT];
};

static struct rows rows_of(struct edit_flags *to)
{
    return (struct rows){{
        {EDIT_HOST_ADD | EDIT_HOST_SET,
         {"rack", 0, FLAG_TEXT, &to->rack, "RACK",
          "the hosts' rack; a shard's members are spread evenly over the racks", 0, 0}},
        {EDIT_HOST_ADD | EDIT_HOST_SET,
         {"machine", 0, FLAG_TEXT, &to->machine, "NAME", "the hosts' machine (default: the name in their address)", 0,
          0}},
        {EDIT_HOST_ADD | EDIT_HOST_SET,
         {"weight", 0, FLAG_COUNT, &to->weight, "N", "each host's share of the data (default: by its capacity)", 0,
          HOST_WEIGHT_MAX}},
        {EDIT_POOL_CREATE | EDIT_POOL_SET, {"code", 0, FLAG_TEXT, &to->code, "CODE", CODE_FORMS, 0, 0}},
        {EDIT_POOL_CREATE | EDIT_POOL_SET,
         {"on", 0, FLAG_TEXT, &to->on, "HOSTS", "the pool's hosts, as in s1,s2,s3, or all (default: all)", 0, 0}},
        {EDIT_POOL_CREATE,
         {"shards", 0, FLAG_COUNT, &to->shard_count, "N", "the new pool's shards; this cannot be changed (default: 64)",
          1, MAP_SHARD_COUNT_MAX}},
        {EDIT_POOL_CREATE, {"plain", 0, FLAG_SWITCH, &to->is_plain, NULL, "a plain pool: the last write wins", 0, 0}},
        {EDIT_POOL_CREATE, {"objects", 0, FLAG_SWITCH, &to->has_objects, NULL, "a pool for objects, as for S3", 0, 0}},
        {EDIT_POOL_CREATE | EDIT_POOL_SET,
         {"transactional", 0, FLAG_SWITCH, &to->is_transactional, NULL,
          "with compare-and-set and expiry (the default of create); this cannot be undone", 0, 0}},
        {EDIT_POOL_CREATE | EDIT_POOL_SET,
         {"decided", 0, FLAG_SWITCH, &to->is_decided, NULL, "only compare-and-set, for clients of 0.1.0", 0, 0}},
        {EDIT_POOL_DELETE, {"yes", 0, FLAG_SWITCH, &to->is_confirmed, NULL, "really delete the pool's values", 0, 0}},
        {EDIT_HOST | EDIT_POOL,
         {"message", 'm', FLAG_TEXT, &to->reason, "WHY", "a note for areg-reconfig history", 0, 0}},
        {EDIT_MOVING,
         {"rate", 0, FLAG_TEXT, &to->rate, "RATE",
          "limit each host's transfer rate, as in \"20 MiB/s\" (default: no limit, or the map's)", 0, 0}},
        {EDIT_MOVING | EDIT_POOL_CREATE,
         {"force", 0, FLAG_SWITCH, &to->is_forced, NULL,
          "allow a code that tolerates no failure, and hosts without enough free space", 0, 0}},
        {EDIT_MOVING | EDIT_POOL_DELETE,
         {"no-wait", 0, FLAG_SWITCH, &to->is_detached, NULL, "exit when the map has the change; hosts complete it", 0,
          0}},
    }};
}

bool edit_flags_parse(struct call *call, unsigned verbs, struct edit_flags *flags, enum exit_code *code)
{
    *flags = (struct edit_flags){.weight = NOT_GIVEN, .shard_count = NOT_GIVEN};
    const struct rows rows = rows_of(flags);
    struct flag list[ROW_COUNT + 1] = {0};
    for (unsigned i = 0, count = 0; i < ROW_COUNT; i++)
        if (rows.at[i].verbs & verbs)
            list[count++] = rows.at[i].flag;
    return call_parse(call, list, code);
}

static bool is_given(const struct flag *flag)
{
    if (flag->kind == FLAG_SWITCH)
        return *(const bool *)flag->to;
    return flag->kind == FLAG_TEXT ? *(const char *const *)flag->to != NULL : *(const uint64_t *)flag->to != NOT_GIVEN;
}

enum exit_code edit_flags_check(const struct admin *admin, enum edit_verb verb, struct edit_flags *flags)
{
    const struct call *call = admin->call;
    const struct rows rows = rows_of(flags);
    if (verb == EDIT_POOL_SET && flags->shard_count != NOT_GIVEN)
        return call_fail_usage(call, "the shards of a pool cannot change: create another pool, and copy the data");
    for (const struct row *row = rows.at; row < rows.at + ROW_COUNT; row++)
        if (!(row->verbs & verb) && is_given(&row->flag))
            return call_fail_usage(call, "--%s does not apply to this command", row->flag.name);
    if (admin->pool_name && verb != EDIT_APPLY)
        return call_fail_usage(call, "--pool does not apply to this command");
    if (flags->reason && strlen(flags->reason) > REASON_BYTES_MAX)
        return call_fail_usage(call, "--message takes up to %d bytes", REASON_BYTES_MAX);
    if (flags->reason && !utf8_is_valid(flags->reason, strlen(flags->reason)))
        return call_fail_usage(call, "--message takes UTF-8");
    if (flags->rack && flags->rack[0] && !name_is_valid(flags->rack, HOST_ID_BYTES_MAX))
        return call_fail_usage(call, "--rack takes up to %d letters, digits, '-', '_' and '.'", HOST_ID_BYTES_MAX);
    if (flags->machine && flags->machine[0] &&
        (!name_is_valid(flags->machine, MACHINE_NAME_BYTES_MAX) ||
         strpbrk(flags->machine, "ABCDEFGHIJKLMNOPQRSTUVWXYZ")))
        return call_fail_usage(call, "--machine takes up to %d lower-case letters, digits, '-', '_' and '.'",
                               MACHINE_NAME_BYTES_MAX);
    return admin_parse_rate(admin, "--rate", flags->rate, &flags->bytes_per_s);
}
