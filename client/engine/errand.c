/*
 * Errands: short questions that follow no sequence of configurations.
 *
 *   VISIT      GREET --> WRITE_MAP or READ_MAP, if the host's copy is older or later
 *   JOIN       GREET --> JOIN
 *   FINALIZE   FINALIZE
 */
#include "client/engine/engine.h"

#include <stdio.h>
#include <stdlib.h>

static struct view *view_of(struct client *client, struct config *config)
{
    uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    config->cluster = client->cluster->digest;
    return sequence_view(client, slice_borrow(encoded, config_encode(config, encoded, sizeof encoded)));
}

enum areg_error errand_submit(struct client *client, struct operation *operation, const struct client_op *op)
{
    /* Questions go to the members of a configuration, so a visit makes one up, with the host as its only member. */
    struct config config = {.code = {.dap = DAP_ABD, .n = 1, .k = 1}, .member_count = 1};
    if (op->kind == CLIENT_VISIT)
        config.members[0] = *op->visit.host;
    else if (op->kind == CLIENT_JOIN)
        config = *op->change.wanted;
    if (op->kind != CLIENT_FINALIZE)
        operation->view = view_of(client, &config);
    else if (op->change.target.bytes > 0)
        operation->view = sequence_view(client, op->change.target);
    else
        operation->view = view_ref(sequence_known(client, op->shard));
    operation->question = operation->view ? calloc(1, sizeof *operation->question) : NULL;
    if (!operation->question)
        return AREG_ENOMEM;
    operation->shard = operation->view->config.shard;
    operation->outcome.hello = (struct hello_reply){0};
    operation->outcome.fence = FENCE_NONE;
    operation->question->cluster = client->cluster->digest;
    operation->question->map_serial = op->visit.map ? op->visit.map->serial : op->change.map_serial;
    operation->next = op->visit.map ? slice_ref(op->visit.map->encoded) : (struct slice){0};
    return AREG_OK;
}

static void ask(struct client *client, struct operation *operation, enum ask_kind kind, uint64_t now_ns)
{
    struct config_question *question = operation->question;
    const struct ask_options options = operation_ask_options(client, operation, now_ns);
    question->descriptor = operation->view->descriptor;
    question->config = operation->view->config.id;
    question->map = operation->next;
    question->copy = &operation->outcome.page;
    const enum areg_error error = config_ask_begin(&operation->ask, &options, kind, question, now_ns);
    operation_enter_or_give_up(client, operation, OP_ON_ERRAND, error, now_ns);
}

void errand_begin(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const enum ask_kind first = operation->kind == CLIENT_FINALIZE ? ASK_FINALIZE : ASK_GREET;
    operation->question->trusts_cluster = operation->kind == CLIENT_VISIT;
    ask(client, operation, first, now_ns);
}

/* Name the members under the incarnations that they have sent. */
static void join(struct client *client, struct operation *operation, uint64_t now_ns)
{
    struct config config;
    if (config_decode(operation->view->descriptor, &config) == AREG_OK) {
        for (unsigned i = 0; i < config.member_count; i++)
            config.members[i].incarnation = operation->question->incarnations[i];
        view_set(&operation->view, view_of(client, &config));
    }
    if (operation->view)
        ask(client, operation, ASK_JOIN, now_ns);
    else
        operation_end(client, operation, AREG_ENOMEM);
}

static void compare_maps(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const struct config_question *question = operation->question;
    operation->outcome.hello = question->hello;
    operation->outcome.fence = client->peers[operation->view->peers[0]].fence;
    if (operation->next.bytes == 0 || operation->outcome.fence == FENCE_DAMAGED ||
        question->hello.copy_serial == question->map_serial)
        operation_end(client, operation, AREG_OK);
    else
        ask(client, operation, question->hello.copy_serial < question->map_serial ? ASK_WRITE_MAP : ASK_READ_MAP,
            now_ns);
}

static void finish(struct client *client, struct operation *operation, enum ask_kind kind)
{
    if (kind == ASK_WRITE_MAP)
        operation->outcome.hello.copy_serial = operation->question->map_serial;
    if (kind == ASK_FINALIZE)
        sequence_advance(client, operation->view);
    if (operation->kind != CLIENT_VISIT)
        operation->outcome.current = slice_ref(operation->view->descriptor);
    operation_end(client, operation, AREG_OK);
}

void errand_proceed(struct client *client, struct operation *operation, uint64_t now_ns)
{
    const enum ask_kind kind = operation->ask.kind;
    if (kind == ASK_JOIN && operation->ask.later.bytes > 0) {
        struct view *rival = sequence_adopt(client, operation->ask.later);
        view_unref(rival);
        snprintf(operation->outcome.detail, sizeof operation->outcome.detail, "shard %u exists already",
                 operation->shard);
        operation_end(client, operation, AREG_ESTALE);
    } else if (operation->kind == CLIENT_JOIN && reconfigure_meets_fence(client, operation)) {
        operation_end(client, operation, AREG_EINVAL);
    } else if (operation->ask.state == ASK_WAITING) {
        operation_settle(client, operation);
    } else if (operation->ask.state == ASK_FAILED) {
        reconfigure_describe_refusal(operation);
        operation_end(client, operation, operation->ask.error);
    } else {
        operation_close_ask(client, operation);
        if (kind != ASK_GREET)
            finish(client, operation, kind);
        else if (operation->kind == CLIENT_JOIN)
            join(client, operation, now_ns);
        else
            compare_maps(client, operation, now_ns);
    }
}
