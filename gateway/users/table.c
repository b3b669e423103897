#include "gateway/users/table.h"

#include "core/cluster/config.h"
#include "core/register/key.h"

#include <sodium/crypto_hash_sha256.h>
#include <stdlib.h>

#define RIGHTS_FIELDS "admin create_buckets read append write rights"

static_assert(sizeof(struct token_digest) == crypto_hash_sha256_BYTES, "it is a SHA-256");

struct token_digest token_digest_of(struct slice token)
{
    struct token_digest digest;
    crypto_hash_sha256(digest.bytes, token.at, token.bytes);
    return digest;
}

bool account_allows(const struct account *account, struct key_right wanted)
{
    for (const struct key_right *right = account->rights; right < account->rights + account->right_count; right++)
        if (right->may_write >= wanted.may_write && text_is(right->pool, wanted.pool) &&
            key_has_prefix(wanted.prefix, right->prefix))
            return true;
    return account->is_admin;
}

void user_of_key(const struct user_key *key, struct user *user)
{
    const struct account *account = key->account;
    *user = (struct user){.creates_buckets = account->creates_buckets || account->is_admin,
                          .is_admin = account->is_admin,
                          .is_in_cluster = true};
    snprintf(user->name, sizeof user->name, "%s", account->name);
    snprintf(user->access_key, sizeof user->access_key, "%s", key->access_key);
    snprintf(user->secret_key, sizeof user->secret_key, "%s", key->secret_key);
    snprintf(user->read, sizeof user->read, "%s", account->read);
    snprintf(user->append, sizeof user->append, "%s", account->append);
    snprintf(user->write, sizeof user->write, "%s", account->write);
}

/* ---------------------------------------------------------------- reading */

static const char *text_or_empty(struct fields *fields, const json_t *object, const char *name)
{
    const char *text = fields_text(fields, object, name);
    return text ? text : "";
}

static struct key_right read_right(struct fields *fields, json_t *object)
{
    fields_allow(fields, object, "a right", "access pool prefix prefix_base64");
    const char *access = fields_text(fields, object, "access");
    const char *pool = text_or_empty(fields, object, "pool");
    const struct slice prefix = fields_bytes(fields, object, "prefix");
    if (!text_is(access, "read") && !text_is(access, "write"))
        fields_fail(fields, AREG_EINVAL, "the \"access\" of a right is \"read\" or \"write\"");
    if (pool[0] && !name_is_valid(pool, POOL_NAME_BYTES_MAX))
        fields_fail(fields, AREG_EINVAL, "\"%.64s\" is not the name of a pool", pool);
    if (prefix.bytes > AREG_KEY_BYTES_MAX)
        fields_fail(fields, AREG_ETOOBIG, "a prefix can have at most 1,024 bytes");
    return (struct key_right){text_is(access, "write"), pool, prefix.at ? prefix : slice_of_text("")};
}

static void read_rights(struct fields *fields, json_t *object, struct account *account)
{
    account->is_admin = fields_switch(fields, object, "admin");
    account->creates_buckets = fields_switch(fields, object, "create_buckets");
    account->read = text_or_empty(fields, object, "read");
    account->append = text_or_empty(fields, object, "append");
    account->write = text_or_empty(fields, object, "write");
    const json_t *rights = fields_array(fields, object, "rights", KEY_RIGHT_COUNT_MAX);
    for (account->right_count = 0; account->right_count < json_array_size(rights); account->right_count++)
        account->rights[account->right_count] = read_right(fields, json_array_get(rights, account->right_count));
}

void account_read_rights(struct fields *fields, json_t *object, struct account *account)
{
    fields_allow(fields, object, "the body", RIGHTS_FIELDS);
    read_rights(fields, object, account);
}

/* Names, patterns and keys have the rules of the file. `key` may be NULL. */
static void check_like_file(struct fields *fields, const struct account *account, const struct user_key *key)
{
    const struct field settings[] = {{"user", account->name},
                                     {"read", account->read},
                                     {"append", account->append},
                                     {"write", account->write},
                                     {"access_key", key ? key->access_key : ""},
                                     {"secret_key", key ? key->secret_key : ""}};
    struct user user;
    struct users trial = {.at = &user, .room = 1};
    if (text_is(account->name, USER_ANONYMOUS))
        fields_fail(fields, AREG_EINVAL, "the name " USER_ANONYMOUS " stands for requests without a key");
    for (size_t i = 0; !fields->error && i < sizeof settings / sizeof *settings; i++) {
        const char *problem = users_set(&trial, settings[i].name, settings[i].value);
        if (problem)
            fields_fail(fields, AREG_EINVAL, "%s", problem);
    }
    if (key && (!key->access_key[0] || strlen(key->secret_key) < SECRET_KEY_BYTES_MIN))
        fields_fail(fields, AREG_EINVAL, "a key needs an access key, and a secret key of at least 16 characters");
}

static void read_key(struct fields *fields, json_t *object, struct user_key *key)
{
    fields_allow(fields, object, "a key", "access_key secret_key token_sha256 created_s");
    key->access_key = text_or_empty(fields, object, "access_key");
    key->secret_key = text_or_empty(fields, object, "secret_key");
    key->created_s = fields_number(fields, json_object_get(object, "created_s"), "created_s");
    if (!hex_parse(text_or_empty(fields, object, "token_sha256"), key->token.bytes, sizeof key->token.bytes))
        fields_fail(fields, AREG_EINVAL, "a key lacks the digest of its token");
    check_like_file(fields, key->account, key);
}

static void read_account(struct fields *fields, json_t *object, struct user_table *table)
{
    struct account *account = &table->accounts[table->count++];
    fields_allow(fields, object, "a user", "name keys " RIGHTS_FIELDS);
    account->name = text_or_empty(fields, object, "name");
    read_rights(fields, object, account);
    check_like_file(fields, account, NULL);
    if (table->count > 1 && strcmp(account[-1].name, account->name) >= 0)
        fields_fail(fields, AREG_EINVAL, "the users are not in the order of their names");
    const json_t *keys = fields_array(fields, object, "keys", USER_KEY_COUNT_MAX);
    for (; account->key_count < json_array_size(keys); account->key_count++, table->key_count++) {
        struct user_key *key = &account->keys[account->key_count];
        key->account = account;
        read_key(fields, json_array_get(keys, account->key_count), key);
        table->by_token[table->key_count] = table->by_access_key[table->key_count] = key;
    }
}

static int compare_tokens(const void *a, const void *b)
{
    const struct user_key *const *first = a;
    const struct user_key *const *second = b;
    return memcmp((*first)->token.bytes, (*second)->token.bytes, sizeof(struct token_digest));
}

static int compare_access_keys(const void *a, const void *b)
{
    const struct user_key *const *first = a;
    const struct user_key *const *second = b;
    return strcmp((*first)->access_key, (*second)->access_key);
}

static void sort_keys(struct fields *fields, struct user_table *table)
{
    qsort((void *)table->by_token, table->key_count, sizeof(struct user_key *), compare_tokens);
    qsort((void *)table->by_access_key, table->key_count, sizeof(struct user_key *), compare_access_keys);
    for (size_t i = 1; i < table->key_count; i++)
        if (compare_tokens(&table->by_token[i - 1], &table->by_token[i]) == 0 ||
            compare_access_keys(&table->by_access_key[i - 1], &table->by_access_key[i]) == 0)
            fields_fail(fields, AREG_EINVAL, "another key has the same token or access key");
}

static void read_table(struct fields *fields, struct user_table *table)
{
    if (table->document && json_integer_value(json_object_get(table->document, "v")) != USER_TABLE_VERSION)
        fields_fail(fields, AREG_EINVAL, "the users have the format of a later release; upgrade this program");
    const json_t *users = fields_array(fields, table->document, "users", ACCOUNT_COUNT_MAX);
    const size_t room = json_array_size(users) + 1;
    table->accounts = calloc(room, sizeof *table->accounts);
    table->by_token = calloc(room * USER_KEY_COUNT_MAX, sizeof(struct user_key *));
    table->by_access_key = calloc(room * USER_KEY_COUNT_MAX, sizeof(struct user_key *));
    if (!table->accounts || !table->by_token || !table->by_access_key) {
        fields_fail(fields, AREG_ENOMEM, "out of memory");
        return;
    }
    while (!fields->error && table->count < json_array_size(users))
        read_account(fields, json_array_get(users, table->count), table);
    if (!fields->error)
        sort_keys(fields, table);
}

struct user_table *user_table_decode(struct fields *fields, struct slice stored)
{
    struct user_table *table = calloc(1, sizeof *table);
    if (!table) {
        fields_fail(fields, AREG_ENOMEM, "out of memory");
        return NULL;
    }
    table->reference_count = 1;
    table->document = stored.at ? fields_parse(fields, stored, SIZE_MAX) : NULL;
    read_table(fields, table);
    if (!fields->error)
        return table;
    user_table_unref(table);
    return NULL;
}

struct user_table *user_table_ref(struct user_table *table)
{
    table->reference_count++;
    return table;
}

void user_table_unref(struct user_table *table)
{
    if (!table || atomic_fetch_sub(&table->reference_count, 1) > 1)
        return;
    json_decref(table->document);
    free(table->accounts);
    free((void *)table->by_token);
    free((void *)table->by_access_key);
    free(table);
}

/* ---------------------------------------------------------------- finding */

const struct account *user_table_find(const struct user_table *table, const char *name)
{
    for (size_t i = 0; table && i < table->count; i++)
        if (text_is(table->accounts[i].name, name))
            return &table->accounts[i];
    return NULL;
}

static const struct user_key *find_key(const struct user_key *wanted, const struct user_key **sorted, size_t count,
                                       int (*compare)(const void *a, const void *b))
{
    const struct user_key *const *found = bsearch(&wanted, sorted, count, sizeof(struct user_key *), compare);
    return found ? *found : NULL;
}

const struct user_key *user_table_find_token(const struct user_table *table, const struct token_digest *token)
{
    const struct user_key wanted = {.token = *token};
    return table ? find_key(&wanted, table->by_token, table->key_count, compare_tokens) : NULL;
}

const struct user_key *user_table_find_access_key(const struct user_table *table, const char *access_key)
{
    const struct user_key wanted = {.access_key = access_key};
    return table ? find_key(&wanted, table->by_access_key, table->key_count, compare_access_keys) : NULL;
}

/* ---------------------------------------------------------------- writing */

static void print_key(struct json_writer *json, const struct user_key *key, enum account_form form)
{
    char digest[2 * sizeof key->token.bytes + 1];
    json_begin_object(json, NULL);
    json_string(json, "access_key", key->access_key);
    json_uint(json, "created_s", key->created_s);
    if (form == ACCOUNT_STORED) {
        json_string(json, "secret_key", key->secret_key);
        json_string(json, "token_sha256", hex_print(key->token.bytes, sizeof key->token.bytes, digest));
    }
    json_end_object(json);
}

void account_print(struct json_writer *json, const struct account *account, enum account_form form)
{
    json_string(json, "name", account->name);
    json_bool(json, "admin", account->is_admin);
    json_bool(json, "create_buckets", account->creates_buckets);
    json_string(json, "read", account->read);
    json_string(json, "append", account->append);
    json_string(json, "write", account->write);
    json_begin_array(json, "rights");
    for (const struct key_right *right = account->rights; right < account->rights + account->right_count; right++) {
        json_begin_object(json, NULL);
        json_string(json, "access", right->may_write ? "write" : "read");
        json_string(json, "pool", right->pool);
        json_any_bytes(json, "prefix", right->prefix);
        json_end_object(json);
    }
    json_end_array(json);
    json_begin_array(json, "keys");
    for (unsigned i = 0; i < account->key_count; i++)
        print_key(json, &account->keys[i], form);
    json_end_array(json);
}

void user_table_print(struct json_writer *json, const struct user_table *table)
{
    json_begin_array(json, "users");
    for (size_t i = 0; i < table->count; i++) {
        json_begin_object(json, NULL);
        account_print(json, &table->accounts[i], ACCOUNT_SHOWN);
        json_end_object(json);
    }
    json_end_array(json);
}
