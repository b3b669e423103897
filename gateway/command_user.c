/*
 * areg-gateway user: changes the users in the cluster. It needs their key, but no gateway.
 */
#include "core/cli/table.h"
#include "core/cluster/config.h"
#include "core/register/key.h"
#include "core/text/append.h"
#include "gateway/commands.h"
#include "gateway/users/edit.h"
#include "gateway/users/store.h"

#include <stdlib.h>

enum { RIGHTS_TEXT_BYTES = 400 };

/* ---------------------------------------------------------------- flags */

struct given_rights {
    struct flag_texts read_prefixes, write_prefixes, read_pools, write_pools;
    struct flag_texts read, append, write;
    /* What the account borrows. */
    char pools[KEY_RIGHT_COUNT_MAX][POOL_NAME_BYTES_MAX + 1];
    char patterns[3][PATTERNS_BYTES_MAX + 2];
};

/* clang-format off */
#define RIGHTS_FLAGS(given, account)                                                                                   \
    {"read-prefix", 0, FLAG_TEXTS, &(given).read_prefixes, "PREFIX", "may read the keys with PREFIX; '' is all", 0, 0},\
    {"write-prefix", 0, FLAG_TEXTS, &(given).write_prefixes, "PREFIX", "may read and write them", 0, 0},               \
    {"read-pool", 0, FLAG_TEXTS, &(given).read_pools, "POOL[:PREFIX]", "may read this pool, or a prefix of it", 0, 0}, \
    {"write-pool", 0, FLAG_TEXTS, &(given).write_pools, "POOL[:PREFIX]", "may read and write it", 0, 0},               \
    {"create-buckets", 0, FLAG_SWITCH, &(account).creates_buckets, NULL,                                               \
     "may create buckets, and use and delete them", 0, 0},                                                             \
    {"read", 0, FLAG_TEXTS, &(given).read, "PATTERNS", "may list and read these buckets: 'photos,logs-*'", 0, 0},      \
    {"append", 0, FLAG_TEXTS, &(given).append, "PATTERNS", "may also create objects in them", 0, 0},                   \
    {"write", 0, FLAG_TEXTS, &(given).write, "PATTERNS", "may also replace and delete objects", 0, 0},                 \
    {"admin", 0, FLAG_SWITCH, &(account).is_admin, NULL, "may manage users, and use all pools and buckets", 0, 0}
#define KEYS_FLAG(is_given)                                                                                            \
    {"keys-from-env", 0, FLAG_SWITCH, is_given, NULL,                                                                  \
     "take AREG_TOKEN, AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY from the environment, where they are set", 0, 0}
/* clang-format on */

static const char *join(const struct flag_texts *texts, char joined[PATTERNS_BYTES_MAX + 2])
{
    for (unsigned i = 0; i < texts->count; i++)
        text_append(joined, PATTERNS_BYTES_MAX + 2, "%s%s", i ? "," : "", texts->at[i]);
    return joined;
}

static void take_rights(struct fields *fields, struct given_rights *given, struct account *account)
{
    const struct {
        const struct flag_texts *texts;
        bool may_write;
        bool has_pool;
    } lists[] = {{&given->read_prefixes, false, false},
                 {&given->write_prefixes, true, false},
                 {&given->read_pools, false, true},
                 {&given->write_pools, true, true}};
    account->read = join(&given->read, given->patterns[0]);
    account->append = join(&given->append, given->patterns[1]);
    account->write = join(&given->write, given->patterns[2]);
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        for (unsigned j = 0; j < lists[i].texts->count; j++) {
            if (account->right_count == KEY_RIGHT_COUNT_MAX) {
                fields_fail(fields, AREG_EINVAL, "a user can have at most %d rights for keys", KEY_RIGHT_COUNT_MAX);
                return;
            }
            const char *text = lists[i].texts->at[j];
            const size_t pool_bytes = lists[i].has_pool ? strcspn(text, ":") : 0;
            char *pool = given->pools[account->right_count];
            if (lists[i].has_pool && (!text_copy(pool, sizeof *given->pools, slice_borrow(text, pool_bytes)) || !*pool))
                fields_fail(fields, AREG_EINVAL, "\"%.64s\" does not begin with the name of a pool", text);
            const char *prefix = text + pool_bytes + (lists[i].has_pool && text[pool_bytes]);
            account->rights[account->right_count++] =
                (struct key_right){lists[i].may_write, pool, slice_of_text(prefix)};
        }
    }
}

static bool has_rights(const struct account *account)
{
    return account->is_admin || account->creates_buckets || account->right_count > 0 || account->read[0] ||
           account->append[0] || account->write[0];
}

static void warn_of_patterns(const struct call *call, const struct account *account)
{
    for (const struct key_right *right = account->rights; right < account->rights + account->right_count; right++)
        if (right->prefix.bytes > 0 && right->prefix.at[right->prefix.bytes - 1] == '*')
            call_warn(call, "a prefix is no pattern, so \"%s\" allows only keys with that star", right->prefix.at);
}

static void take_variable(struct fields *fields, const char *name, char *to, size_t room_bytes)
{
    const char *value = secure_getenv(name);
    if (value && !text_copy(to, room_bytes, slice_of_text(value)))
        fields_fail(fields, AREG_EINVAL, "%s can have at most %zu characters", name, room_bytes - 1);
}

static void make_key(struct fields *fields, bool takes_variables, struct new_key *key)
{
    if (takes_variables) {
        take_variable(fields, "AREG_TOKEN", key->token, sizeof key->token);
        take_variable(fields, "AWS_ACCESS_KEY_ID", key->access_key, sizeof key->access_key);
        take_variable(fields, "AWS_SECRET_ACCESS_KEY", key->secret_key, sizeof key->secret_key);
    }
    if (!new_key_complete(key))
        fields_fail(fields, AREG_EIO, "the system gives no random numbers; nothing was changed");
}

/* The variables of "serve", for only these two flags. */
static struct user_place default_place(void)
{
    const char *pool = secure_getenv("AREG_GATEWAY_USERS_POOL");
    return (struct user_place){pool && pool[0] ? pool : USERS_POOL_DEFAULT, secure_getenv("AREG_GATEWAY_USERS_KEY")};
}

/* ---------------------------------------------------------------- changing */

struct change {
    struct user_place place;
    struct user_edit edit;
    struct fields fields;
    bool is_first;
};

static enum areg_change apply(const void *data, size_t data_bytes, struct areg_value **next, void *arg)
{
    struct change *change = arg;
    struct draft text = {0};
    change->fields = (struct fields){0};
    change->is_first = !data;
    user_edit_apply(&change->fields, &change->edit, slice_borrow(data, data_bytes), &text);
    *next = change->fields.error ? NULL : areg_value_create(text.bytes);
    if (*next)
        memcpy(areg_value_data_mutable(*next), text.at, text.bytes);
    draft_close(&text);
    return change->fields.error ? AREG_LEAVE : AREG_WRITE;
}

/* Take back the first user, if it has landed in a pool of the cluster file. */
static enum areg_error check_own_pool(struct areg_client *client, struct areg_tag written, struct fields *fields)
{
    if (!user_place_is_open(client, written))
        return AREG_OK;
    fields_fail(fields, AREG_EINVAL, USERS_OPEN_TEXT);
    return areg_del(client, USER_TABLE_KEY, strlen(USER_TABLE_KEY), &(struct areg_op_options){.base = &written}, NULL);
}

static void print_change(const struct call *call, const struct user_edit *edit)
{
    const struct new_key *key = &edit->key;
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        if (key->token[0])
            new_key_print(&json, edit->account.name, key);
        else
            json_string(&json, "name", edit->account.name);
        json_end_document(&json);
    } else if (key->token[0]) {
        printf("AREG_TOKEN=%s\nAWS_ACCESS_KEY_ID=%s\nAWS_SECRET_ACCESS_KEY=%s\n", key->token, key->access_key,
               key->secret_key);
    }
}

static enum exit_code commit(struct call *call, struct change *change)
{
    struct fields *fields = &change->fields;
    struct areg_client *client;
    struct areg_tag tag;
    enum exit_code code;
    change->edit.account.name = call->words[0];
    if (fields->error)
        return call_fail_error(call, fields->error, "%s", fields->why);
    if (!user_place_open(call, change->place, &client, &code))
        return code;
    enum areg_error error = areg_update(client, USER_TABLE_KEY, strlen(USER_TABLE_KEY), NULL, apply, change, &tag);
    if (!error && !fields->error && change->is_first)
        error = check_own_pool(client, tag, fields);
    if (error == AREG_EMAYBE)
        code = call_fail_error(call, error, "%s. To see the result, run: areg-gateway user list", areg_detail(client));
    else if (error)
        code = call_fail_error(call, error, "cannot change the users: %s", areg_detail(client));
    else
        code = fields->error ? call_fail_error(call, fields->error, "%s", fields->why) : EXIT_CODE_OK;
    areg_close(client);
    if (code)
        return code;
    warn_of_patterns(call, &change->edit.account);
    print_change(call, &change->edit);
    return EXIT_CODE_OK;
}

static enum exit_code run_add(struct call *call)
{
    struct change change = {.place = default_place(), .edit.kind = USER_ADD};
    struct account *account = &change.edit.account;
    struct given_rights given = {0};
    bool takes_variables = false;
    const struct flag flags[] = {
        RIGHTS_FLAGS(given, *account), KEYS_FLAG(&takes_variables), USER_PLACE_FLAGS(&change.place), {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    take_rights(&change.fields, &given, account);
    make_key(&change.fields, takes_variables, &change.edit.key);
    code = commit(call, &change);
    if (!code && !has_rights(account))
        call_say(call, "%s has no rights yet; see areg-gateway user set --help", account->name);
    return code;
}

static enum exit_code run_set(struct call *call)
{
    struct change change = {.place = default_place(), .edit.kind = USER_SET};
    struct given_rights given = {0};
    const struct flag flags[] = {RIGHTS_FLAGS(given, change.edit.account), USER_PLACE_FLAGS(&change.place), {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    take_rights(&change.fields, &given, &change.edit.account);
    if (!has_rights(&change.edit.account) && given.read.count == 0)
        return call_fail_usage(call, "give all rights that the user is to have; for none at all: --read ''");
    return commit(call, &change);
}

static enum exit_code run_rotate(struct call *call)
{
    struct change change = {.place = default_place(), .edit.kind = USER_ROTATE};
    bool takes_variables = false;
    enum exit_code code;
    if (!call_parse(call, (struct flag[]){KEYS_FLAG(&takes_variables), USER_PLACE_FLAGS(&change.place), {0}}, &code))
        return code;
    make_key(&change.fields, takes_variables, &change.edit.key);
    return commit(call, &change);
}

static enum exit_code run_revoke(struct call *call)
{
    struct change change = {.place = default_place(), .edit.kind = USER_REVOKE};
    enum exit_code code;
    if (!call_parse(call, (struct flag[]){USER_PLACE_FLAGS(&change.place), {0}}, &code))
        return code;
    change.edit.access_key = call->words[1];
    return commit(call, &change);
}

static enum exit_code run_del(struct call *call)
{
    struct change change = {.place = default_place(), .edit.kind = USER_DELETE};
    enum exit_code code;
    return call_parse(call, (struct flag[]){USER_PLACE_FLAGS(&change.place), {0}}, &code) ? commit(call, &change)
                                                                                          : code;
}

/* ---------------------------------------------------------------- listing */

struct row {
    char name[USER_NAME_BYTES_MAX + 1];
    char access_keys[USER_KEY_COUNT_MAX * (ACCESS_KEY_BYTES_MAX + 1)];
    char rights[RIGHTS_TEXT_BYTES + sizeof "..."];
};

/* As the flags that would set them. */
static void describe_rights(const struct account *account, char *text)
{
    const struct field patterns[] = {{"read", account->read}, {"append", account->append}, {"write", account->write}};
    text_append(text, RIGHTS_TEXT_BYTES, "%s%s", account->is_admin ? "--admin " : "",
                account->creates_buckets ? "--create-buckets " : "");
    for (const struct key_right *right = account->rights; right < account->rights + account->right_count; right++) {
        char prefix[KEY_TEXT_BYTES];
        text_append(text, RIGHTS_TEXT_BYTES, "--%s-%s '%s%s%s' ", right->may_write ? "write" : "read",
                    right->pool[0] ? "pool" : "prefix", right->pool, right->pool[0] && right->prefix.bytes ? ":" : "",
                    key_print(right->prefix, prefix));
    }
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++)
        if (patterns[i].value[0])
            text_append(text, RIGHTS_TEXT_BYTES, "--%s '%s' ", patterns[i].name, patterns[i].value);
    const size_t bytes = strlen(text);
    if (bytes + 1 == RIGHTS_TEXT_BYTES)
        memcpy(text + bytes, "...", sizeof "...");
    else if (bytes > 0)
        text[bytes - 1] = 0;
}

static const struct row *fill_row(const struct account *account, struct row *row)
{
    *row = (struct row){0};
    snprintf(row->name, sizeof row->name, "%s", account->name);
    for (unsigned i = 0; i < account->key_count; i++)
        text_append(row->access_keys, sizeof row->access_keys, "%s%s", i ? " " : "", account->keys[i].access_key);
    describe_rights(account, row->rights);
    return row;
}

static void print_table(const struct user_table *table)
{
    struct row row;
    struct column columns[] = {{"USER", -1, offsetof(struct row, name)},
                               {"ACCESS KEYS", -1, offsetof(struct row, access_keys)},
                               {"RIGHTS", -1, offsetof(struct row, rights)},
                               {0}};
    table_fit(columns, NULL);
    for (size_t i = 0; i < table->count; i++)
        table_fit(columns, fill_row(&table->accounts[i], &row));
    table_print(columns, NULL, stdout);
    for (size_t i = 0; i < table->count; i++)
        table_print(columns, fill_row(&table->accounts[i], &row), stdout);
}

static enum exit_code run_list(struct call *call)
{
    struct user_place place = default_place();
    struct areg_client *client;
    struct user_table *table;
    enum exit_code code;
    char why[WHY_TEXT_BYTES];
    if (!call_parse(call, (struct flag[]){USER_PLACE_FLAGS(&place), {0}}, &code) ||
        !user_place_open(call, place, &client, &code))
        return code;
    const enum areg_error error = user_table_read(client, NULL, &table, why);
    areg_close(client);
    if (error)
        return call_fail_error(call, error, "%s", why);
    if (call->flags.json) {
        struct json_writer json = json_begin_document(stdout);
        user_table_print(&json, table);
        json_end_document(&json);
    } else {
        print_table(table);
    }
    user_table_unref(table);
    return EXIT_CODE_OK;
}

static const struct command steps[] = {
    {"add", "add [FLAG...] NAME", "add a user, and print its key",
     "Add a user, and print its token for the API and its keys for S3. They are shown only this once.\n"
     "The flags for keys and buckets can be repeated.",
     "  areg-gateway user add root --admin\n  areg-gateway user add shop --write-prefix shop/ --read-pool catalog\n", 1,
     1, .run = run_add},
    {"set", "set [FLAG...] NAME", "replace the rights of a user",
     "Replace all rights of a user with those of the flags. Its keys stay.",
     "  areg-gateway user set shop --write-prefix shop/ --read 'photos'\n", 1, 1, .run = run_set},
    {"rotate", "rotate [FLAG...] NAME", "give a user a second key",
     "Add a second key, and print it. Revoke the first one once nothing uses it.", "  areg-gateway user rotate shop\n",
     1, 1, .run = run_rotate},
    {"revoke", "revoke [FLAG...] NAME ACCESS_KEY", "revoke one key of a user",
     "Revoke the key with this access key, and its token. All gateways refuse them within a second.",
     "  areg-gateway user revoke shop Q3JZ8WKD0PMV5XTB7HNC\n", 2, 2, .run = run_revoke},
    {"del", "del [FLAG...] NAME", "delete a user",
     "Delete a user with its keys. Its data stays, and its buckets belong to the next user of this name.",
     "  areg-gateway user del shop\n", 1, 1, .run = run_del},
    {"list", "list [FLAG...]", "list the users",
     "Print the access keys of each user, the older one first, and its rights.", "  areg-gateway user list\n", 0, 0,
     .run = run_list},
};

static enum exit_code run_user(struct call *call)
{
    static const struct command *const commands[] = {&steps[0], &steps[1], &steps[2], &steps[3],
                                                     &steps[4], &steps[5], NULL};
    static const struct program group = {
        .name = "areg-gateway user",
        .help_begin = "usage: areg-gateway user COMMAND [FLAG...] [NAME]\n\n"
                      "Manage the users in the cluster. Each command needs their key: --users-key FILE, or\n"
                      "AREG_GATEWAY_USERS_KEY=FILE.\n\ncommands:\n",
        .help_end = "\nFor the flags of a command: areg-gateway user COMMAND --help. For exit codes: areg-gateway "
                    "--help.\n\nexamples:\n"
                    "  areg-gateway user add root --admin --users-key users.secret\n",
        .commands = commands,
    };
    struct program local = *call->program;
    struct call inner = *call;
    local.has_pool_flag = false;
    local.verbose_help = "has no effect here";
    inner.program = &local;
    return call_run_group(&inner, &group);
}

const struct command command_user = {
    .name = "user",
    .summary = "manage the users in the cluster",
    .run = run_user,
};
