/*
 * The status of a host, as areg-reconfig reads it. Whatever it holds, no control character reaches the terminal, and
 * the JSON that is made from it is well-formed.
 */
#include "core/text/json_writer.h"
#include "core/text/utf8.h"
#include "reconfig/cli/print/census_text.h"
#include "reconfig/cli/print/health_text.h"
#include "reconfig/cli/print/next_step_text.h"
#include "reconfig/health/findings.h"
#include "tests/fuzz/fuzz.h"
#include "tests/unit/reconfig/health/reported.h"

#include <stdlib.h>

static void check_text(const struct cluster_view *view, const struct census *census)
{
    static const struct cluster cluster;
    char *text;
    size_t bytes;
    FILE *to = open_memstream(&text, &bytes);
    CHECK(to != NULL);
    findings_print_warnings(to, &cluster, view);
    census_print(to, view, census, true);
    census_print_scrubs(to, view);
    struct next_step next;
    next_step_take(view, NULL, &next);
    next_step_print(to, &next);
    fclose(to);
    for (size_t i = 0; i < bytes; i++)
        CHECK(text[i] == '\n' || (unsigned char)text[i] >= ' ');
    free(text);
}

static void check_json(const struct cluster_view *view, const struct census *census)
{
    char *text;
    size_t bytes;
    struct json_field field;
    FILE *to = open_memstream(&text, &bytes);
    CHECK(to != NULL);
    struct json_writer json = json_begin_document(to);
    census_print_json(&json, view, census);
    json_end_document(&json);
    fclose(to);
    CHECK(utf8_is_valid(text, bytes));
    CHECK(json_find(text, "data.scrub_age_s", &field));
    free(text);
}

/* The lists that neither the text nor the JSON above reads. */
static void read_lists(const struct host_status *status)
{
    uint64_t counts[LATENCY_BUCKET_COUNT];
    status_copy_latencies(&status->commit_latencies, counts);
    status_transfer_into(status, &(struct config){.index = 1});
    status_garbage_in(status, 0);
    CHECK((double)status_tombstones_in(status, 0) <= status_tombstones_in_pools(status));
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    static struct reported reported;
    static char oldest[] = "{\"version\":\"0\"}"; /* So the other hosts may have a later release. */
    struct census census;
    char *status = strndup(bytes > 0 ? (const char *)at : "", bytes);
    CHECK(status != NULL);
    reported_init(&reported, "repl:3");
    host_set_status(&reported.hosts[0], status);
    host_set_status(&reported.hosts[1], status);
    host_set_status(&reported.hosts[2], oldest);
    hosts_take_facts(reported.hosts, reported.view.host_count);
    census_take(&reported.view, &census);
    check_text(&reported.view, &census);
    check_json(&reported.view, &census);
    read_lists(&reported.hosts[0].status);
    free(status);
    return 0;
}
