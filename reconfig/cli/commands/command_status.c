/* areg-reconfig status and ok-to-stop: show the health of the cluster, and how many more hosts may fail. */
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/print/health_text.h"
#include "reconfig/cli/print/print.h"
#include "reconfig/cli/print/status_print.h"
#include "reconfig/run/status/stop_check.h"

static void show_status(const struct admin *admin, const struct cluster_status *status,
                        const struct restore_state *restore)
{
    admin->call->hint->values[HINT_POOL] = admin->pool_name;
    if (view_has_limited_key(&status->view))
        admin->call->hint->values[HINT_SECRET] = NULL; /* The suggested commands would be denied. */
    (admin->call->flags.json ? status_print_json : status_print)(admin, status, restore);
}

static enum exit_code run_status(struct call *call)
{
    struct admin *admin = call->own;
    enum exit_code code;
    if (!call_parse(call, NULL, &code))
        return code;
    if (admin->call->word_count > 0)
        admin->pool_name = admin->call->words[0];
    struct cluster_status status;
    code = cluster_status_take(admin, &status);
    if (!code) {
        struct restore_state restore;
        const bool is_known = open_restore_find(admin, &status.view, &restore);
        status.health = open_restore_health(&restore, status.health);
        show_status(admin, &status, is_known ? &restore : NULL);
        code = health_exit_code(status.health);
    }
    view_drop(&status.view);
    return code;
}

const struct command command_status = {
    .name = "status",
    .synopsis = "status [FLAG...] [POOL]",
    .summary = "show hosts, pools, and how many more hosts may fail",
    .text =
        "Show the hosts, the rebalancing, and for each pool how many more hosts may fail. Shards that are not healthy\n"
        "are shown with their configurations and members; with --verbose, all are. Hosts from 80 % on get a warning,\n"
        "and so does a cluster that has no room to repair the loss of its largest host.\n\n"
        "The tolerance is lowered by full and fenced hosts, hosts that cannot reach each other, and fragments that\n"
        "hosts have found to be damaged or missing. Also show lost values (with --verbose also others that lack\n"
        "fragments), the last scrub, and whether the cluster is open to everybody. If something needs an admin, the\n"
        "line \"next\" names the step that keeps the most data.\n\n"
        "Exit code: 0 healthy, 10 degraded (tolerates fewer failures than the code, lacks fragments, or is half\n"
        "restored), 11 at risk (the next failure may stop reads or writes, or lose a value), 12 unavailable\n"
        "(something cannot be read or written now, lost values included) or full. For all others see\n"
        "areg-reconfig --help.",
    .examples = "  areg-reconfig status\n"
                "  areg-reconfig status meta\n"
                "  areg-reconfig status --json | jq '.shards[] | select(.pending) | .shard'\n",
    .word_count_max = 1,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_status,
};

/* ---------------------------------------------------------------- ok-to-stop */

static enum exit_code print_refusal(const struct call *call, const struct stop_check *check)
{
    char why[2 * MEMBER_COUNT_MAX * (HOST_ID_BYTES_MAX + 1) + 256] = "";
    FILE *text = fmemopen(why, sizeof why, "w");
    if (text) {
        findings_print_refusal(text, check->shard, &check->shard_health, check->shortage);
        fclose(text);
    }
    const bool needs_admin = check->shortage == SHORTAGE_FRAGMENTS && view_has_limited_key(&check->view);
    return call_fail(call, EXIT_CODE_REFUSED, "no: %s %s%s", shard_name(check->shard).text, why,
                     needs_admin ? " (that needs an admin's key)" : "");
}

static void print_consent(const struct call *call, const struct stop_check *check)
{
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        json_bool(&json, "ok", true);
        json_string(&json, "health", health_json_name(check->health));
        json_end_document(&json);
    } else if (check->health == HEALTH_STOPPED) {
        call_print(call, stdout,
                   "yes: something is %s already (see areg-reconfig status), and no shard loses what it needs\n",
                   health_word(check->health, findings_is_only_full(&check->view)));
    } else {
        printf("yes: all shards stay available; meanwhile the cluster is %s\n", health_name(check->health));
    }
}

static enum exit_code run_ok_to_stop(struct call *call)
{
    enum exit_code code;
    struct stop_check check = {0};
    const struct flag flags[] = {
        {"machine", 0, FLAG_TEXT, &check.machine, "NAME", "all hosts of this machine: see host list", 0, 0}, {0}};
    if (!call_parse(call, flags, &code))
        return code;
    if (call->word_count == 0 && !check.machine)
        return call_fail_usage(call, "give a host, or --machine");
    check.id_count = call->word_count;
    code = admin_parse_hosts(call->own, check.ids);
    if (!code)
        code = stop_check_take(call->own, &check);
    if (!code && check.shortage)
        code = print_refusal(call, &check);
    else if (!code)
        print_consent(call, &check);
    view_drop(&check.view);
    return code;
}

const struct command command_ok_to_stop = {
    .name = "ok-to-stop",
    .synopsis = "ok-to-stop [FLAG...] HOST... | --machine NAME",
    .summary = "check whether hosts may be stopped for a while",
    .text = "Check whether every shard can still read and write while these hosts are stopped, besides those that are\n"
            "down, fenced, full or cut off from others, and whether every value keeps enough fragments. Values that\n"
            "are lost already do not count. A host that is full or lacks fragments may stop while a quorum remains.\n"
            "A member whose files were deleted or replaced may never stop: that would lose its data.\n\n"
            "Exit code: 0 yes, 9 no (the shard that would become unavailable is named), 3 no such member or machine.",
    .examples = "  areg-reconfig ok-to-stop s2 && ssh s2 systemctl restart aregd\n"
                "  areg-reconfig ok-to-stop --machine 10.0.0.2 && ssh 10.0.0.2 reboot\n",
    .word_count_max = CHANGE_WORD_COUNT_MAX,
    .timeout_ms = TIMEOUT_MS_QUICK,
    .run = run_ok_to_stop,
};
