#include "asked_members.h"

#include "core/check.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

struct config config;
struct slice successor;
struct codec *codec;
static struct random_source random_source;
struct config_question question;
struct ask ask;
struct reply reply;
uint64_t now_ns;
struct request sent[MEMBER_COUNT_MAX]; /* the last one to each member */

static struct slice describe(struct config *described)
{
    uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    const size_t bytes = config_encode(described, encoded, sizeof encoded);
    struct slice descriptor = slice_copy(slice_borrow(encoded, bytes));
    CHECK(descriptor.owner != NULL);
    return descriptor;
}

void open_members(const char *code)
{
    config = (struct config){.shard = 1, .index = 4};
    CHECK(code_parse(code, &config.code) == AREG_OK);
    config.member_count = config.code.n;
    for (unsigned i = 0; i < config.member_count; i++) {
        snprintf(config.members[i].id.text, sizeof config.members[i].id.text, "s%u", i + 1);
        snprintf(config.members[i].address, sizeof config.members[i].address, "tcp://10.0.0.%u:1", i + 1);
    }
    struct slice descriptor = describe(&config);
    slice_unref(&descriptor);
    struct config next = config;
    next.index++;
    next.parent = config.id;
    successor = describe(&next);
    codec = codec_create(config.code.n, config.code.k);
    CHECK(codec != NULL);
    ask_init(&ask);
    now_ns = 1000 * MS;
}

void close_members(void)
{
    ask_destroy(&ask);
    codec_destroy(codec);
    slice_unref(&successor);
}

void begin(enum ask_kind kind)
{
    static uint32_t phase;
    const struct ask_options options = {
        .config = &config, .codec = codec, .random = &random_source, .phase = ++phase, .hedge_ns = HEDGE_NS};
    ask_fini(&ask);
    assert_int_equal(config_ask_begin(&ask, &options, kind, &question, now_ns), AREG_OK);
}

struct voters take(void)
{
    struct voters members = {0};
    while (ask.state == ASK_WAITING && ask.due.bits) {
        const unsigned i = (unsigned)__builtin_ctz(ask.due.bits);
        memset(&sent[i], 0, sizeof sent[i]);
        assert_int_equal(ask_request(&ask, i, now_ns, &sent[i]), AREG_OK);
        assert_int_equal(sent[i].kind, ask_message_kind(ask.kind));
        assert_int_equal(sent[i].shard, config.shard);
        voters_add(&members, i);
    }
    return members;
}

struct reply *blank(void)
{
    reply = (struct reply){.kind = ask_message_kind(ask.kind), .phase = ask.phase};
    return &reply;
}

void give(unsigned member_index)
{
    assert_int_equal(ask_receive(&ask, now_ns, member_index, &reply), AREG_OK);
}

void answer(unsigned member_index)
{
    blank();
    give(member_index);
}

void refuse(unsigned member_index, enum reply_status status)
{
    blank()->status = status;
    give(member_index);
}

void pass(uint64_t ns)
{
    now_ns += ns;
    assert_int_equal(ask_tick(&ask, now_ns), AREG_OK);
    assert_true(ask.state != ASK_WAITING || ask.due.bits || ask.wake_ns > now_ns);
}
