#include "gateway/users/edit.h"

#include "core/base/time_units.h"
#include "core/os/clock.h"

#define TOKEN_PREFIX "areg_"
#define TOKEN_SIGNS "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-._~+/="

bool new_key_complete(struct new_key *key)
{
    if (!key->token[0] && !users_generate_key(stpcpy(key->token, TOKEN_PREFIX), SECRET_KEY_BYTES))
        return false;
    return (key->access_key[0] || users_generate_key(key->access_key, ACCESS_KEY_BYTES)) &&
           (key->secret_key[0] || users_generate_key(key->secret_key, SECRET_KEY_BYTES));
}

void new_key_print(struct json_writer *json, const char *name, const struct new_key *key)
{
    json_string(json, "name", name);
    json_string(json, "token", key->token);
    json_string(json, "access_key", key->access_key);
    json_string(json, "secret_key", key->secret_key);
}

/* ---------------------------------------------------------------- one user */

static void add_key(struct fields *fields, struct account *account, const struct new_key *key)
{
    if (strlen(key->token) < TOKEN_BYTES_MIN || key->token[strspn(key->token, TOKEN_SIGNS)])
        fields_fail(fields, AREG_EINVAL, "a token has 16 to 128 letters, digits, or characters of \"-._~+/=\"");
    if (account->key_count == USER_KEY_COUNT_MAX)
        fields_fail(fields, AREG_ESTALE, "the user %s has two keys; revoke one first", account->name);
    else
        account->keys[account->key_count++] = (struct user_key){.access_key = key->access_key,
                                                                .secret_key = key->secret_key,
                                                                .token = token_digest_of(slice_of_text(key->token)),
                                                                .created_s = clock_wall_ns() / SECOND};
}

static void remove_key(struct fields *fields, struct account *account, const char *access_key)
{
    unsigned kept_count = 0;
    for (unsigned i = 0; i < account->key_count; i++)
        if (!text_is(account->keys[i].access_key, access_key))
            account->keys[kept_count++] = account->keys[i];
    if (kept_count == account->key_count)
        fields_fail(
            fields, AREG_ENOTFOUND,
            "the user %s has no key with this access key; the list of users shows its keys, the older one first",
            account->name);
    account->key_count = kept_count;
}

/* `former` is NULL only for a new user. */
static struct account change(struct fields *fields, const struct user_edit *edit, const struct account *former)
{
    struct account account = former && edit->kind != USER_SET ? *former : edit->account;
    if (former) {
        account.key_count = former->key_count;
        memcpy(account.keys, former->keys, sizeof account.keys);
    }
    if (edit->kind == USER_ADD || edit->kind == USER_ROTATE)
        add_key(fields, &account, &edit->key);
    if (edit->kind == USER_REVOKE)
        remove_key(fields, &account, edit->access_key);
    return account;
}

/* ---------------------------------------------------------------- the table */

static void print_stored(struct json_writer *json, const struct account *account)
{
    json_begin_object(json, NULL);
    account_print(json, account, ACCOUNT_STORED);
    json_end_object(json);
}

static void print_table(FILE *to, const struct user_table *table, const struct user_edit *edit,
                        const struct account *changed)
{
    const struct account *const end = table->accounts + table->count;
    const struct account *at = table->accounts;
    struct json_writer json = json_writer_on(to);
    json_begin_object(&json, NULL);
    json_uint(&json, "v", USER_TABLE_VERSION);
    json_begin_array(&json, "users");
    for (; at < end && strcmp(at->name, changed->name) < 0; at++)
        print_stored(&json, at);
    if (edit->kind != USER_DELETE)
        print_stored(&json, changed);
    for (at += edit->kind != USER_ADD; at < end; at++)
        print_stored(&json, at);
    json_end_array(&json);
    json_end_object(&json);
}

static void check_edit(struct fields *fields, const struct user_edit *edit, const struct user_table *table)
{
    const struct user_key *author = edit->author ? user_table_find_token(table, edit->author) : NULL;
    const char *name = edit->account.name;
    const bool exists = user_table_find(table, name) != NULL;
    if (edit->author && !(author && author->account->is_admin))
        fields_fail(fields, AREG_EACCES, "only an admin can change users");
    if (edit->kind == USER_ADD && exists)
        fields_fail(fields, AREG_ESTALE, "the user %s exists; set its rights, or rotate its key", name);
    if (edit->kind != USER_ADD && !exists)
        fields_fail(fields, AREG_ENOTFOUND, "the cluster has no user %.64s", name);
}

void user_edit_apply(struct fields *fields, const struct user_edit *edit, struct slice stored, struct draft *next)
{
    struct user_table *table = user_table_decode(fields, stored);
    if (!table)
        return;
    check_edit(fields, edit, table);
    if (!fields->error) {
        const struct account changed = change(fields, edit, user_table_find(table, edit->account.name));
        if (draft_open(next))
            print_table(next->file, table, edit, &changed);
        if (!draft_flush(next))
            fields_fail(fields, AREG_ENOMEM, "out of memory");
    }
    user_table_unref(table);
    if (next->bytes > USER_TABLE_BYTES_MAX)
        fields_fail(fields, AREG_ETOOBIG, "all users together can have at most 8 MiB; delete other users first");
    if (!fields->error) /* This checks the new names and rights, and that gateways can read the result. */
        user_table_unref(user_table_decode(fields, slice_borrow(next->at, next->bytes)));
}
