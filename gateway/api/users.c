/*
 * The routes that show and change the users.
 */
#include "gateway/api/exchange.h"
#include "gateway/users/edit.h"

#include <stdlib.h>

enum { SHOWN_ACCOUNT_BYTES = 4 << 10 }; /* a guess; all of them together have at most USER_TABLE_BYTES_MAX */

/* ---------------------------------------------------------------- changing */

static void apply_edit(struct exchange *exchange)
{
    struct fields fields = {0};
    struct draft next = {0};
    user_edit_apply(&fields, exchange->edit, slice_borrow(exchange->call->data, exchange->call->data_bytes), &next);
    exchange_note(exchange, outcome_of(fields.error), fields.why);
    exchange_resume(exchange, fields.error ? AREG_LEAVE : AREG_WRITE, slice_borrow(next.at, next.bytes));
    draft_close(&next);
}

static void take_table(struct exchange *exchange)
{
    const struct user_edit *edit = exchange->edit;
    if (exchange->call->state == AREG_CALL_PAUSED) {
        apply_edit(exchange);
    } else if (exchange->call->error || exchange->outcome) {
        exchange_answer_error(exchange);
    } else if (exchange_begin_json(exchange)) {
        user_store_hurry(&exchange->loop->gateway->user_store);
        if (edit->kind == USER_ADD || edit->kind == USER_ROTATE)
            new_key_print(&exchange->json, edit->account.name, &edit->key);
        exchange_answer_json(exchange);
    }
}

static void fill_edit(struct fields *fields, struct exchange *exchange, enum user_edit_kind kind)
{
    struct user_edit *edit = exchange->edit;
    const char *name = exchange->target.name;
    *edit = (struct user_edit){.kind = kind, .access_key = exchange->target.access_key, .author = &exchange->token};
    if (exchange->document)
        account_read_rights(fields, exchange->document, &edit->account);
    edit->account.name = name;
    if (kind != USER_DELETE && gateway_has_file_user(exchange->loop->gateway, name))
        fields_fail(fields, kind == USER_ADD ? AREG_ESTALE : AREG_EINVAL,
                    "the user %s is in the gateway's file of users, so only that file can change it", name);
    if (!new_key_complete(&edit->key))
        fields_fail(fields, AREG_EIO, "the system gives no random numbers");
}

static void begin_edit(struct exchange *exchange, enum user_edit_kind kind)
{
    const struct areg_call_request request = {
        .kind = AREG_CALL_UPDATE, .key = USER_TABLE_KEY, .key_bytes = strlen(USER_TABLE_KEY)};
    struct fields fields = {0};
    exchange->edit = malloc(sizeof *exchange->edit);
    if (exchange->edit)
        fill_edit(&fields, exchange, kind);
    else
        fields_fail(&fields, AREG_ENOMEM, "out of memory");
    if (exchange_check(exchange, &fields))
        exchange_call(exchange, request, take_table);
}

void begin_user_add(struct exchange *exchange)
{
    begin_edit(exchange, USER_ADD);
}

void begin_user_set(struct exchange *exchange)
{
    begin_edit(exchange, USER_SET);
}

void begin_user_rotate(struct exchange *exchange)
{
    begin_edit(exchange, USER_ROTATE);
}

void begin_user_revoke(struct exchange *exchange)
{
    begin_edit(exchange, USER_REVOKE);
}

void begin_user_delete(struct exchange *exchange)
{
    begin_edit(exchange, USER_DELETE);
}

/* ---------------------------------------------------------------- showing */

/* So an admin sees each change that has ended before the request. */
static bool has_new_table(struct exchange *exchange, exchange_step_fn *retry)
{
    if (!exchange_is_allowed(exchange, retry))
        return false;
    if (exchange->loop->view.read_ns >= exchange->begin_ns)
        return true;
    user_store_hurry(&exchange->loop->gateway->user_store);
    exchange_block(exchange, retry, USERS_UNKNOWN_TEXT);
    return false;
}

void begin_users(struct exchange *exchange)
{
    const struct user_table *table = exchange->loop->view.table;
    if (!has_new_table(exchange, begin_users) || !exchange_reserve(exchange, table->count * SHOWN_ACCOUNT_BYTES) ||
        !exchange_begin_json(exchange))
        return;
    user_table_print(&exchange->json, table);
    exchange_answer_json(exchange);
}

void begin_me(struct exchange *exchange)
{
    if (!has_new_table(exchange, begin_me) || !exchange_begin_json(exchange))
        return;
    const struct user_key *key = user_table_find_token(exchange->loop->view.table, &exchange->token);
    account_print(&exchange->json, key->account, ACCOUNT_SHOWN);
    exchange_answer_json(exchange);
}
