/* areg-reconfig apply and undo: their words, and saved plans. */
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/plan_cache.h"
#include "reconfig/run/change/apply.h"

#include <string.h>

/* What the words of the change point into. */
struct arguments {
    struct cached_plan kept;
    const char *host_words[1 + CHANGE_WORD_COUNT_MAX]; /* "host", and the words of that command */
};

/* ---------------------------------------------------------------- arguments */

/* Parse the change from the arguments, or from the saved plan if the only argument is a plan id. */
static enum exit_code read_words(struct apply *apply, struct arguments *given, struct edit_flags *flags)
{
    struct admin *admin = apply->admin;
    const char *const *words = admin->call->words;
    unsigned word_count = admin->call->word_count;
    char why[CONSOLE_WHY_BYTES];
    if (admin->call->command == &command_host) {
        given->host_words[0] = command_host.name;
        memcpy(given->host_words + 1, words, word_count++ * sizeof words[0]);
        words = given->host_words;
    } else if (word_count == 1 && plan_id_is_valid(words[0])) {
        const enum areg_error error = cached_plan_read(admin, words[0], &given->kept, why);
        if (error == AREG_ENOTFOUND)
            return call_fail(admin->call, EXIT_CODE_NOT_FOUND,
                             "no such plan on this machine (%s); describe the change instead", why);
        if (error)
            return call_fail(admin->call, EXIT_CODE_ERROR, "%s", why);
        apply->cached = &given->kept;
        flags->is_forced |= given->kept.is_forced;
        words = given->kept.words;
        word_count = given->kept.word_count;
        if (admin->pool_name && strcmp(admin->pool_name, given->kept.pool) != 0)
            return call_fail_usage(admin->call, "%s was made for %s%s", given->kept.id,
                                   given->kept.pool[0] ? "pool " : "all pools", given->kept.pool);
        admin->pool_name = given->kept.pool[0] ? given->kept.pool : NULL;
    }
    char change_why[CHANGE_WHY_BYTES];
    if (change_parse(words, word_count, &apply->change, change_why) != AREG_OK)
        return call_fail_usage(admin->call, "%s", change_why);
    apply->change.is_forced = flags->is_forced;
    return EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- the commands */

enum exit_code apply_run(struct admin *admin, struct edit_flags *flags)
{
    const struct command *command = admin->call->command;
    struct arguments given = {0};
    struct apply apply = {.admin = admin, .flags = flags, .is_undo = command == &command_undo};
    if (!flags->reason)
        flags->reason = apply.is_undo ? "undo" : command == &command_host ? "host move" : "";
    enum exit_code code = edit_flags_check(admin, EDIT_APPLY, flags);
    if (!code && !apply.is_undo)
        code = read_words(&apply, &given, flags);
    admin->call->hint->values[HINT_POOL] = admin->pool_name; /* It may stem from a saved plan. */
    if (!code)
        code = apply_carry_out(&apply);
    cached_plan_fini(&given.kept);
    return code;
}

static enum exit_code run_either(struct call *call)
{
    struct edit_flags flags;
    enum exit_code code;
    return edit_flags_parse(call, EDIT_APPLY, &flags, &code) ? apply_run(call->own, &flags) : code;
}

const struct command command_apply = {
    .name = "apply",
    .synopsis = "apply [FLAG...] PLAN-ID | CHANGE...",
    .summary = "carry out a plan or a change",
    .text =
        "Carry out a saved plan, or a CHANGE (see areg-reconfig plan --help), while clients go on reading and\n"
        "writing. Prints when the change is decided, the progress of the transfer, when the change is finalized, and\n"
        "which hosts can be decommissioned.\n\n"
        "A decided change stays decided: if this program or its terminal dies, no data is lost, hosts go on moving\n"
        "the registers assigned to them, and any admin can complete the change with areg-reconfig resume. With a\n"
        "map, hosts complete it by themselves, and there is one line for each pool.\n\n"
        "Exit code: 0 finalized, 3 no such plan, 4 hosts do not answer (nothing was changed), 5 conflict (the\n"
        "configuration changed after the plan was made), 6 interrupted (the change is decided, or may be), 7 no "
        "admin's\n"
        "key, 9 refused as unsafe, 10 to 12 finalized, but a host has found no room (as for status).",
    .examples = "  areg-reconfig apply replace s2 s6@tcp://10.0.0.6:7600 -m \"s2 has a bad disk\"\n"
                "  areg-reconfig apply p-4f2a91c0de --rate \"50 MiB/s\"\n"
                "  areg-reconfig apply --pool meta recode repl:5 add s4 add s5\n",
    .word_count_min = 1,
    .word_count_max = CHANGE_WORD_COUNT_MAX,
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_either,
};

const struct command command_undo = {
    .name = "undo",
    .synopsis = "undo [FLAG...]",
    .summary = "return to the configuration before the last change",
    .text =
        "Change the members, the code and delta back to what they were before the last change. This is a new change:\n"
        "removed hosts have to be up again, with or without data, and values keep what was written meanwhile.\n"
        "The switch to a transactional or decided pool cannot be undone.\n\n"
        "Exit code: as for apply; 3 if the previous configuration is not in the history.",
    .examples = "  areg-reconfig undo\n"
                "  areg-reconfig undo --pool default -m \"rs:9,5 is too slow\"\n",
    .timeout_ms = TIMEOUT_MS_LONG,
    .run = run_either,
};
