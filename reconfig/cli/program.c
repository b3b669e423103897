#include "reconfig/cli/program.h"

#include "core/minmax.h"
#include "core/os/clock.h"
#include "core/text/suggest.h"
#include "core/text/units.h"
#include "net/socket/keyring.h"

#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

uint64_t admin_timeout_ns(const struct admin *admin)
{
    return admin->call->flags.timeout_ms * UINT64_C(1000000);
}

uint64_t admin_deadline_ns(const struct admin *admin)
{
    return clock_now_ns() + patience_for_replies_ns(admin->patience, admin_timeout_ns(admin));
}

uint64_t admin_answer_ns(const struct admin *admin)
{
    const bool is_bounded = admin->call->command->timeout_ms > TIMEOUT_MS_QUICK;
    return u64_min(admin_deadline_ns(admin),
                   is_bounded ? clock_now_ns() + TIMEOUT_MS_QUICK * UINT64_C(1000000) : UINT64_MAX);
}

uint64_t admin_polling_end_ns(const struct admin *admin, uint64_t most_ns)
{
    const uint64_t polling_ns = patience_for_polling_ns(admin->patience, admin_timeout_ns(admin));
    return u64_min(clock_now_ns() + u64_min(polling_ns, most_ns), admin_answer_ns(admin));
}

void admin_pause(const struct admin *admin, uint64_t pause_ns)
{
    const uint64_t until_ns = clock_now_ns() + pause_ns;
    while (clock_now_ns() < until_ns)
        handle_run(admin->client, until_ns);
}

static enum exit_code find_pool(struct admin *admin)
{
    const char *names[POOL_COUNT_MAX + 1] = {0};
    for (unsigned i = 0; i < admin->cluster->pool_count; i++) {
        names[i] = admin->cluster->pools[i].name;
        if (admin->pool_name && strcmp(admin->pool_name, names[i]) == 0)
            admin->pool = &admin->cluster->pools[i];
    }
    if (!admin->pool_name || admin->pool)
        return EXIT_CODE_OK;
    const char *near = text_suggest(admin->pool_name, names);
    return call_fail(admin->call, EXIT_CODE_NOT_FOUND,
                     near ? "there is no pool %s (did you mean %s?)" : "there is no pool %s", admin->pool_name, near);
}

enum exit_code admin_open(struct admin *admin)
{
    enum exit_code code = EXIT_CODE_OK;
    if (admin->cluster || (!admin->client && !call_open(admin->call, &admin->client, &code)))
        return code;
    admin->cluster = handle_await_cluster(admin->client, admin_deadline_ns(admin));
    if (admin->cluster)
        return find_pool(admin);
    const enum areg_error error = handle_no_cluster(admin->client);
    return call_fail_error(admin->call, error, "%s: %s",
                           error == AREG_EACCES ? "access denied" : "the cluster cannot be reached",
                           areg_detail(admin->client));
}

enum exit_code admin_fail(const struct admin *admin, enum areg_error error)
{
    return error ? call_fail_error(admin->call, error, "%s", areg_strerror(error)) : EXIT_CODE_OK;
}

enum exit_code admin_parse_hosts(const struct admin *admin, struct host_id ids[ADMIN_WORD_COUNT_MAX])
{
    for (unsigned i = 0; i < admin->call->word_count; i++)
        if (!host_id_parse(admin->call->words[i], &ids[i]))
            return call_fail_usage(admin->call, "\"%s\" is not a valid host id", admin->call->words[i]);
    return EXIT_CODE_OK;
}

enum areg_error rate_parse(const char *text, uint64_t *bytes_per_s)
{
    *bytes_per_s = 0;
    return strcmp(text, "none") == 0 ? AREG_OK : units_parse_rate(text, bytes_per_s);
}

enum exit_code admin_parse_rate(const struct admin *admin, const char *name, const char *text, uint64_t *bytes_per_s)
{
    if (!text || rate_parse(text, bytes_per_s) == AREG_OK)
        return EXIT_CODE_OK;
    return call_fail_usage(admin->call, "%s takes a rate like \"20 MiB/s\", or none, not \"%s\"", name, text);
}

void admin_name_author(char author[HOST_ID_BYTES_MAX + 1])
{
    const struct passwd *user = getpwuid(geteuid());
    const char *name = user ? user->pw_name : getenv("USER");
    char host[256] = "";
    if (gethostname(host, sizeof host - 1) != 0)
        host[0] = 0;
    snprintf(author, HOST_ID_BYTES_MAX + 1, "%s%s%s", name ? name : "?", host[0] ? "@" : "", host);
}

bool admin_own_key(const struct admin *admin, struct public_key *key)
{
    struct key_pair own;
    if (!admin->client || !admin->client->keyring)
        return false;
    keyring_own(admin->client->keyring, &own);
    *key = own.public;
    key_pair_wipe(&own);
    return true;
}
