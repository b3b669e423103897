/*
 * The routes that serve the console: its files, and the health of the cluster.
 */
#include "gateway/api/console.h"

#include "core/base/minmax.h"
#include "gateway/api/exchange.h"

#define REPORT_NS_MAX (2500 * MS) /* a little more than the time between two reports */

/* ---------------------------------------------------------------- files */

struct console_policy console_policy_of(const struct s3_address *address, const char *host)
{
    struct console_policy policy;
    struct origin s3;
    const bool has_s3 = s3_address_resolve(address, host, &s3);
    if (has_s3 && strpbrk(s3.name, "[_")) /* A policy cannot spell such a name. */
        snprintf(s3.name, sizeof s3.name, "*");
    snprintf(policy.text, sizeof policy.text,
             "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; connect-src 'self'%s%s; "
             "base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; "
             "trusted-types 'none'",
             has_s3 ? " " : "", has_s3 ? origin_print(&s3).text : "");
    return policy;
}

/* A proxy may serve both under one name. An uploaded page could then read the token of a login. */
static bool shares_origin_with_s3(const struct exchange *exchange)
{
    const struct origin *s3 = &exchange->loop->gateway->s3_address.origin;
    struct origin own;
    return origin_parse_host(exchange->host, s3->has_tls, &own) && text_is(own.name, s3->name) &&
           text_is(own.port, s3->port);
}

void begin_file(struct exchange *exchange)
{
    const char *name = text_is(exchange->target.route->path, "/") ? "index.html" : exchange->target.name;
    const struct console_file *file = CONSOLE_FILES;
    while (file->name && !text_is(name, file->name))
        file++;
    if (shares_origin_with_s3(exchange))
        exchange_fail(exchange, OUTCOME_DENIED, "the console needs another name or port than S3 has; see --s3-url");
    else if (file->name)
        exchange_answer_file(exchange, file);
    else
        exchange_fail(exchange, OUTCOME_NOT_FOUND, "the console has no such file; its address is /");
}

/* ---------------------------------------------------------------- the cluster */

static void answer_report(struct exchange *exchange, size_t bytes)
{
    struct gateway *gateway = exchange->loop->gateway;
    if (!exchange_reserve(exchange, bytes) || !exchange_begin_json(exchange))
        return;
    json_string(&exchange->json, "users_pool", gateway->user_store.place.pool);
    fputc(',', exchange->text.file);
    monitor_print(&gateway->monitor, exchange->text.file);
    exchange_answer_json(exchange);
}

void begin_cluster(struct exchange *exchange)
{
    const uint64_t wait_ns = exchange->target.wait_ms * MS;
    const uint64_t age_ns = wait_ns > 0 ? 0 : u64_min(REPORT_NS_MAX, exchange->begin_ns);
    char why[WHY_TEXT_BYTES];
    size_t bytes = 0;
    if (!exchange_is_allowed(exchange, begin_cluster) || !exchange_begin_waiting(exchange))
        return;
    if (wait_ns > 0)
        exchange->deadline_ns = exchange->begin_ns + wait_ns;
    switch (monitor_ask(&exchange->loop->gateway->monitor, exchange->begin_ns - age_ns, &bytes, why)) {
    case MONITOR_REPORT:
        answer_report(exchange, bytes);
        break;
    case MONITOR_FAILURE:
        exchange_fail(exchange, OUTCOME_UNAVAILABLE, why);
        break;
    case MONITOR_WAIT:
        exchange_block(exchange, begin_cluster, "the gateway has no new report on the cluster yet; try again");
        break;
    }
}
