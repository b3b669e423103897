#include "reconfig/run/security/allow_edit.h"

#include "core/cluster/grant_limits.h"
#include "core/text/suggest.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

/* ---------------------------------------------------------------- changes */

/* The records that an edit changes. There is room for one more than the list has. */
struct picked {
    unsigned count;
    struct allow_record *at;
};

/* The name's keys are the models for a grant: the key itself, else the listed ones, else those removed last. */
static bool is_better_model(const struct allow_record *a, const struct allow_record *b, const struct public_key *key)
{
    if (a->is_removed != b->is_removed)
        return b->is_removed;
    return a->is_removed ? a->version > b->version : public_key_equal(&a->key, key);
}

/* False: the given limits and the kept ones do not fit together. */
static bool make_grant(const struct allow_edit *edit, const struct allow_record *model, struct grant *grant)
{
    grant->role = edit->keeps_role ? model->grant.role : edit->record.grant.role;
    const bool may_keep = role_is_limited(grant->role);
    const struct grant_limits pools = grant_limits(may_keep && edit->keeps_pools ? &model->grant : &edit->record.grant);
    struct grant_limits limits = grant_limits(may_keep && edit->keeps_prefixes ? &model->grant : &edit->record.grant);
    limits.pool_count = pools.pool_count;
    memcpy((void *)limits.pools, (const void *)pools.pools, sizeof limits.pools);
    limits.has_no_holds =
        grant_limits(may_keep && edit->keeps_holds ? &model->grant : &edit->record.grant).has_no_holds;
    return !grant_set(grant, &limits);
}

/* Fill in the parts of the grant that were not given, so that a rotation never widens access by omission. */
static enum exit_code complete_grant(const struct allow_edit *edit, const struct allow_list *list, struct grant *grant,
                                     char why[EDIT_WHY_BYTES])
{
    const struct allow_record *wanted = &edit->record;
    const struct allow_record *model = NULL;
    bool is_ambiguous = false;
    bool has_other_key = false;
    bool fits = true;
    for (unsigned i = 0; i < list->record_count; i++) {
        const struct allow_record *record = &list->records[i];
        if (strcmp(record->name, wanted->name) != 0)
            continue;
        struct grant other = {0};
        const bool other_fits = make_grant(edit, record, &other);
        has_other_key |= !public_key_equal(&record->key, &wanted->key);
        if (!model || is_better_model(record, model, &wanted->key)) {
            model = record;
            *grant = other;
            fits = other_fits;
            is_ambiguous = false;
        } else if (!is_better_model(model, record, &wanted->key)) {
            is_ambiguous |= !grant_equal(grant, &other);
        }
    }
    /* This is no rotation. Scripts for release 0.1.0 drop the prefixes of a key in this way. */
    if (!has_other_key && !edit->keeps_role) {
        const struct allow_edit anew = {.record = *wanted, .keeps_holds = edit->keeps_holds};
        fits = make_grant(&anew, model ? model : wanted, grant);
    }
    const char *problem = NULL;
    if (!model && edit->keeps_role)
        problem = "is a new name, so give --role read, write, admin or host";
    else if (is_ambiguous)
        problem = "has keys with different roles or prefixes (see areg-reconfig allow list); give --role, and --prefix "
                  "or --all. If only some have holds, give --holds or --no-holds";
    else if (!fits)
        problem = "would have too many or too long limits with those that it keeps; give both --pool and --prefix";
    else if (grant_limits(grant).has_no_holds && !role_is_limited(grant->role))
        problem = "has a role that cannot be denied holds; give --role read or write";
    else if (grant->prefix_count > 0 && !role_is_limited(grant->role))
        problem = "has a role that cannot have a --prefix or --pool; give --role read or write";
    if (problem)
        snprintf(why, EDIT_WHY_BYTES, "%s %s", wanted->name, problem);
    return problem ? EXIT_CODE_USAGE : EXIT_CODE_OK;
}

static enum exit_code pick_added(const struct allow_edit *edit, const struct allow_list *list, struct picked *picked,
                                 char why[EDIT_WHY_BYTES])
{
    struct allow_record wanted = edit->record;
    const enum exit_code code = complete_grant(edit, list, &wanted.grant, why);
    if (code)
        return code;
    /* Clients see only the records of hosts, so they would never learn that a host's key has got another role. */
    const struct allow_record *old = allow_find(list, &wanted.key);
    if (old && (old->grant.role == ROLE_HOST) != (wanted.grant.role == ROLE_HOST)) {
        snprintf(why, EDIT_WHY_BYTES,
                 "this key %s to %s with the role %s, and no key can change to or from the role host; make a new key "
                 "with areg-reconfig keygen",
                 old->is_removed ? "belonged" : "belongs", old->name, role_name(old->grant.role));
        return EXIT_CODE_REFUSED;
    }
    picked->at[picked->count++] = wanted;
    return EXIT_CODE_OK;
}

static enum exit_code pick_key(const struct public_key *key, const struct allow_list *list, struct picked *picked,
                               char why[EDIT_WHY_BYTES])
{
    const struct allow_record *old = allow_find(list, key);
    if (!old) {
        snprintf(why, EDIT_WHY_BYTES, "this key is not on the allow-list; see areg-reconfig allow list");
        return EXIT_CODE_NOT_FOUND;
    }
    picked->at[picked->count++] = *old;
    return EXIT_CODE_OK;
}

static void explain_unknown(const char *name, const struct allow_list *list, char why[EDIT_WHY_BYTES])
{
    const char **names = calloc(list->record_count + 1, sizeof *names);
    unsigned count = 0;
    for (unsigned i = 0; i < list->record_count && names; i++)
        if (!list->records[i].is_removed)
            names[count++] = list->records[i].name;
    const char *near = names ? text_suggest(name, names) : NULL;
    snprintf(why, EDIT_WHY_BYTES, "%s is not on the allow-list%s%s%s", name, near ? " (did you mean " : "",
             near ? near : "", near ? "?)" : "");
    free(names);
}

static void pick_named(const char *name, const struct allow_list *list, bool is_removed, struct picked *picked)
{
    for (unsigned i = 0; i < list->record_count; i++)
        if (list->records[i].is_removed == is_removed && strcmp(list->records[i].name, name) == 0)
            picked->at[picked->count++] = list->records[i];
}

static enum exit_code pick_name(const struct allow_edit *edit, const struct allow_list *list, struct picked *picked,
                                char why[EDIT_WHY_BYTES])
{
    const char *name = edit->record.name;
    pick_named(name, list, false, picked);
    if (picked->count > 1 && edit->kind != EDIT_REMOVE_ALL) {
        snprintf(why, EDIT_WHY_BYTES,
                 "%s has %u keys; name one of them (see areg-reconfig allow list), or remove all with --all", name,
                 picked->count);
        return EXIT_CODE_USAGE;
    }
    if (picked->count == 0)
        pick_named(name, list, true, picked);
    if (picked->count == 0)
        explain_unknown(name, list, why);
    return picked->count > 0 ? EXIT_CODE_OK : EXIT_CODE_NOT_FOUND;
}

enum exit_code allow_edit_changes(const struct allow_edit *edit, const struct allow_list *list,
                                  struct allow_list **changes, char why[EDIT_WHY_BYTES])
{
    struct picked picked = {.at = calloc(list->record_count + 1, sizeof *picked.at)};
    enum exit_code code;
    snprintf(why, EDIT_WHY_BYTES, "%s", error_sentence(AREG_ENOMEM));
    if (!picked.at)
        return EXIT_CODE_ERROR;
    if (edit->kind == EDIT_ADD)
        code = pick_added(edit, list, &picked, why);
    else if (edit->kind == EDIT_REMOVE_KEY)
        code = pick_key(&edit->record.key, list, &picked, why);
    else
        code = pick_name(edit, list, &picked, why);
    const uint64_t version = allow_next_version(list);
    for (unsigned i = 0; i < picked.count; i++) {
        picked.at[i].is_removed = edit->kind != EDIT_ADD;
        picked.at[i].version = version;
    }
    const enum areg_error error =
        code ? AREG_OK : allow_create(changes, picked.at, picked.count, (struct allow_closing){0});
    free(picked.at);
    if (error == AREG_EINVAL)
        snprintf(why, EDIT_WHY_BYTES, "the allow-list has reached its largest version, and cannot be changed");
    return error ? EXIT_CODE_ERROR : code;
}

/* ---------------------------------------------------------------- safety */

bool allow_has_admin(const struct allow_list *list)
{
    for (unsigned i = 0; i < list->record_count; i++)
        if (!list->records[i].is_removed && list->records[i].grant.role == ROLE_ADMIN)
            return true;
    return false;
}

static unsigned count_host_keys(const struct allow_list *list, const struct host_id *id, const struct public_key *key)
{
    unsigned count = 0;
    for (unsigned i = 0; i < list->record_count; i++) {
        const struct allow_record *record = &list->records[i];
        count += !record->is_removed && record->grant.role == ROLE_HOST && strcmp(record->name, id->text) == 0 &&
                 (!key || public_key_equal(&record->key, key));
    }
    return count;
}

bool allow_has_host(const struct allow_list *list, const struct host_id *id, const struct public_key *key)
{
    return count_host_keys(list, id, key) > 0;
}

static bool may_administer(const struct allow_list *list, const struct public_key *key)
{
    const struct allow_record *record = allow_find(list, key);
    return record && !record->is_removed && record->grant.role >= ROLE_ADMIN;
}

/* Why the member would be locked out, as the words that follow its id; NULL: it would not. */
static const char *find_lockout(const struct allow_list *before, const struct allow_list *after,
                                const struct host_asked *host)
{
    struct public_key key;
    if (count_host_keys(after, &host->id, NULL) >= count_host_keys(before, &host->id, NULL))
        return NULL;
    if (!allow_has_host(after, &host->id, NULL))
        return "is a member, and would have no key left; first remove the host: areg-reconfig host remove HOST";
    if (!host_is_proved(host) || !host_key(host, &key))
        return "is a member that does not answer, so it may still use this key; try again when it is up";
    if (!allow_has_host(after, &host->id, &key))
        return "still uses this key; first give the host its new key file, and reload it";
    return NULL;
}

bool allow_edit_is_safe(const struct allow_list *before, const struct allow_list *after, struct key_users users,
                        char why[EDIT_WHY_BYTES])
{
    if (allow_has_admin(before) && !allow_has_admin(after)) {
        snprintf(why, EDIT_WHY_BYTES, "no admin's key would be left; first add another one");
        return false;
    }
    if (users.own && may_administer(before, users.own) && !may_administer(after, users.own)) {
        snprintf(why, EDIT_WHY_BYTES, "you are using this key; run the command with another admin's key");
        return false;
    }
    for (unsigned i = 0; i < users.host_count; i++) {
        const char *lockout = users.hosts[i].membership_count > 0 ? find_lockout(before, after, &users.hosts[i]) : NULL;
        if (lockout) {
            snprintf(why, EDIT_WHY_BYTES, "%s %s", users.hosts[i].id.text, lockout);
            return false;
        }
    }
    return true;
}
