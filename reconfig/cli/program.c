#include "reconfig/cli/program.h"

#include "core/os/clock.h"
#include "core/text/suggest.h"
#include "net/socket/keyring.h"

#include <string.h>

uint64_t admin_deadline_ns(const struct admin *admin)
{
    return clock_now_ns() + admin->call->flags.timeout_ms * UINT64_C(1000000);
}

uint64_t admin_answer_ns(const struct admin *admin)
{
    const bool is_bounded =
        admin->call->command->timeout_ms > TIMEOUT_MS_QUICK && admin->call->flags.timeout_ms > TIMEOUT_MS_QUICK;
    return is_bounded ? clock_now_ns() + TIMEOUT_MS_QUICK * UINT64_C(1000000) : admin_deadline_ns(admin);
}

void admin_pause(const struct admin *admin, uint64_t pause_ns)
{
    const uint64_t until_ns = clock_now_ns() + pause_ns;
    while (clock_now_ns() < until_ns)
        handle_run(admin->client, until_ns);
}

static bool find_pool(struct admin *admin, enum exit_code *code)
{
    const char *names[POOL_COUNT_MAX + 1] = {0};
    for (unsigned i = 0; i < admin->cluster->pool_count; i++) {
        names[i] = admin->cluster->pools[i].name;
        if (admin->pool_name && strcmp(admin->pool_name, names[i]) == 0)
            admin->pool = &admin->cluster->pools[i];
    }
    if (!admin->pool_name || admin->pool)
        return true;
    const char *near = text_suggest(admin->pool_name, names);
    *code = call_fail(admin->call, EXIT_CODE_NOT_FOUND,
                      near ? "there is no pool %s (did you mean %s?)" : "there is no pool %s", admin->pool_name, near);
    return false;
}

bool admin_open(struct admin *admin, enum exit_code *code)
{
    if (!call_open(admin->call, &admin->client, code))
        return false;
    admin->cluster = handle_await_cluster(admin->client, admin_deadline_ns(admin));
    if (!admin->cluster) {
        const enum areg_error error = handle_no_cluster(admin->client);
        *code = call_fail_error(admin->call, error, "%s: %s",
                                error == AREG_EACCES ? "access denied" : "the cluster cannot be reached",
                                areg_detail(admin->client));
    }
    if (admin->cluster && find_pool(admin, code))
        return true;
    admin_close(admin);
    return false;
}

bool admin_parse_hosts(const struct admin *admin, struct host_id ids[ADMIN_WORD_COUNT_MAX], enum exit_code *code)
{
    for (unsigned i = 0; i < admin->call->word_count; i++)
        if (!host_id_parse(admin->call->words[i], &ids[i])) {
            *code = call_fail_usage(admin->call, "\"%s\" is not a valid host id", admin->call->words[i]);
            return false;
        }
    return true;
}

bool admin_check_role(const struct admin *admin, enum role role, enum exit_code *code)
{
    if (role == ROLE_OPEN)
        *code = call_fail(admin->call, EXIT_CODE_DENIED,
                          "access denied: this command needs an admin's key; give --secret FILE, and seeds with a "
                          "host's key (tcp://HOST:PORT/KEY)");
    else if (role < ROLE_ADMIN)
        *code = call_fail(admin->call, EXIT_CODE_DENIED,
                          "access denied: your key has the role %s, and this command needs the role admin; give "
                          "an admin's key with --secret FILE",
                          role_name(role));
    return role >= ROLE_ADMIN;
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

void admin_close(struct admin *admin)
{
    areg_close(admin->client);
    admin->client = NULL;
}
