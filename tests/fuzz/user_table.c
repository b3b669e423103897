/*
 * The register of the users, or the rights of a new user. Whatever an edit accepts, every gateway can read.
 */
#include "core/base/check.h"
#include "gateway/users/edit.h"
#include "tests/fuzz/fuzz.h"

static void add_user(struct slice stored, size_t former_count, struct account account)
{
    struct user_edit edit = {USER_ADD, account, .key = {"token-of-the-fuzzer", "FUZZER", "secret-of-the-fuzzer"}};
    struct fields fields = {0};
    struct draft next = {0};
    edit.account.name = "fuzzer";
    user_edit_apply(&fields, &edit, stored, &next);
    if (!fields.error) {
        const struct token_digest token = token_digest_of(slice_of_text(edit.key.token));
        struct user_table *table = user_table_decode(&fields, slice_borrow(next.at, next.bytes));
        CHECK(table && table->count == former_count + 1);
        const struct account *added = user_table_find_token(table, &token)->account;
        CHECK(added->is_admin == account.is_admin && added->right_count == account.right_count);
        for (unsigned i = 0; i < account.right_count; i++)
            CHECK(slice_equal(added->rights[i].prefix, account.rights[i].prefix));
        user_table_unref(table);
    }
    draft_close(&next);
}

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    const struct slice input = slice_borrow(at, bytes);
    struct account account = {.read = "", .append = "", .write = ""};
    struct fields fields = {0};
    struct user_table *table = user_table_decode(&fields, input);
    if (table)
        add_user(input, table->count, account);
    user_table_unref(table);

    fields = (struct fields){0};
    json_t *document = fields_parse(&fields, input, SIZE_MAX);
    account_read_rights(&fields, document, &account);
    if (!fields.error)
        add_user((struct slice){0}, 0, account);
    json_decref(document);
    return 0;
}
