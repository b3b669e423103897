/*
 * Runs the examples of docs/use/coordination.md and docs/use/log.md, which the test cluster.coordination puts in
 * front of this file. Reads one command from each line, and prints one line for each: the outcome, and any results.
 */
#include "program.h"

#include <inttypes.h>
#include <signal.h>

static char argument[64];
static char results[128];

static void note_job(const struct areg_job *job)
{
    snprintf(results, sizeof results, "%.*s %" PRIu32, (int)areg_value_bytes(job->value),
             (const char *)areg_value_data(job->value), job->attempt);
    if (strcmp(argument, "die") == 0)
        raise(SIGKILL);
}

static const char *note_report(struct areg_value *old)
{
    if (old)
        snprintf(results, sizeof results, "%.*s", (int)areg_value_bytes(old), (const char *)areg_value_data(old));
    if (strncmp(argument, "pause", 5) == 0)
        raise(SIGSTOP);
    return argument;
}

static enum areg_error run(struct areg_client *client, const char *command, long number)
{
    static struct account account = {.number = 7};
    if (strcmp(command, "photo") == 0)
        return add_photo(client, strcat(argument, "\n"));
    if (strcmp(command, "report") == 0)
        return edit_report(client, (uint32_t)number, note_report);
    if (strcmp(command, "order") == 0)
        return order_thumbnail(client, argument);
    if (strcmp(command, "work") == 0) {
        const struct areg_lease_options lease = {.lease_ms = (uint32_t)number,
                                                 .wait_ms = strcmp(argument, "wait") == 0 ? 20000 : 0};
        return work_once(client, &lease, note_job);
    }
    if (strcmp(command, "invoice") == 0) {
        int64_t invoice;
        const enum areg_error error = next_invoice(client, &invoice);
        snprintf(results, sizeof results, "%" PRId64, invoice);
        return error;
    }
    MUST(strcmp(command, "book") == 0);
    bool is_covered;
    const enum areg_error error = book(client, &account, atol(argument), &is_covered);
    strcpy(results, is_covered ? "booked" : "refused");
    return error;
}

int main(void)
{
    struct areg_client *client;
    MUST(areg_open(&client, getenv("AREG_SEEDS"), &(struct areg_options){.timeout_ms = 20000}) == AREG_OK);
    for (char line[128]; fgets(line, sizeof line, stdin);) {
        char command[16];
        long number = 0;
        argument[0] = results[0] = '\0';
        MUST(sscanf(line, "%15s %60s %ld", command, argument, &number) >= 1);
        const enum areg_error error = run(client, command, number);
        printf("%s %s\n", areg_error_name(error), error ? areg_detail(client) : results);
        fflush(stdout);
    }
    areg_close(client);
    return 0;
}
