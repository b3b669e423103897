#include "gateway/api/rights.h"

#include "core/register/key.h"

/* A log or a queue has further keys. They all begin with its name, so the same right covers them. */
static bool allows_key(const struct account *account, struct key_right wanted, char why[WHY_TEXT_BYTES])
{
    char key[KEY_TEXT_BYTES];
    return account_allows(account, wanted) ||
           !why_fail(why, AREG_EACCES, "the user %s may not %s \"%s\"%s%s; GET /v1/me shows its rights", account->name,
                     wanted.may_write ? "write" : "read", key_print(wanted.prefix, key),
                     wanted.pool[0] ? " in the pool " : "", wanted.pool);
}

static bool allows_plan(const struct account *account, const struct plan *plan, const char *pool,
                        char why[WHY_TEXT_BYTES])
{
    for (size_t i = 0; i < plan->count; i++)
        if (!allows_key(account, (struct key_right){i >= plan->read_count, pool, plan->steps[i].key}, why))
            return false;
    return !plan->request.at || allows_key(account, (struct key_right){true, pool, plan->request}, why);
}

/* This much is known of a transaction before its body takes memory. */
static bool has_pool(const struct account *account, const char *pool)
{
    for (unsigned i = 0; i < account->right_count; i++)
        if (strcmp(account->rights[i].pool, pool) == 0)
            return true;
    return account->is_admin;
}

bool rights_allow(const struct account *account, const struct wish *wish, char why[WHY_TEXT_BYTES])
{
    const struct target *target = wish->target;
    const enum need need = target->route->need;
    if (strcmp(target->pool, wish->users_pool) == 0)
        return !why_fail(why, AREG_EACCES, "the pool %s holds the users, so no request can use it", target->pool);
    if (need == NEED_ADMIN || need == NEED_KNOWN_ADMIN)
        return account->is_admin || !why_fail(why, AREG_EACCES, "the user %s is no admin", account->name);
    if (need == NEED_READ || need == NEED_WRITE)
        return allows_key(account, (struct key_right){need == NEED_WRITE, target->pool, target->key}, why);
    if (target->route->begin == begin_transaction && !has_pool(account, target->pool))
        return !why_fail(why, AREG_EACCES, "the user %s may use no key%s%s; GET /v1/me shows its rights", account->name,
                         target->pool[0] ? " in the pool " : " without a pool", target->pool);
    return !wish->plan || allows_plan(account, wish->plan, target->pool, why);
}
