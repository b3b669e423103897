/* Two hosts with keys in this process, asked over loopback: when they serve, and which changes of the list they take.
 */
#include "server/daemon/allow_driver.h"

#include "core/os/clock.h"
#include "net/crypto/cipher.h"
#include "net/socket/dealers.h"
#include "server/daemon/genesis.h"
#include "server/daemon/service.h"
#include "tests/unit/server/daemon/scratch.h"

#include <arpa/inet.h>
#include <signal.h>
#include <sys/resource.h>

#define PATIENCE_NS UINT64_C(20000000000)

enum who { S1, S2, OPS, BOSS, DASH, APP, WHO_COUNT };
static const char *const NAMES[WHO_COUNT] = {"s1", "s2", "ops", "boss", "dash", "app"};
static const enum role ROLES[WHO_COUNT] = {ROLE_HOST, ROLE_HOST, ROLE_ADMIN, ROLE_ADMIN, ROLE_READ, ROLE_WRITE};

struct site {
    int port_fd; /* bound, so that no other test gets the port */
    char address[32];
    struct settings settings;
    struct host host;
    struct service *service;
};

struct world {
    void *scratch;
    struct key_pair pairs[WHO_COUNT];
    struct cluster cluster;
    struct log log;
    struct site sites[2];
    struct dealers *dealers[WHO_COUNT][2];
    struct rlimit file_limit; /* as before the test */
    struct reply reply;       /* the last one */
};

/* ---------------------------------------------------------------- hosts */

static void reserve_port(struct site *site)
{
    struct sockaddr_in at = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t at_bytes = sizeof at;
    site->port_fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(setsockopt(site->port_fd, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int)), 0);
    assert_int_equal(bind(site->port_fd, (struct sockaddr *)&at, sizeof at), 0);
    assert_int_equal(getsockname(site->port_fd, (struct sockaddr *)&at, &at_bytes), 0);
    snprintf(site->address, sizeof site->address, "tcp://127.0.0.1:%u", ntohs(at.sin_port));
}

static void write_keys(struct world *world)
{
    char text[1024] = "peers = (";
    char path[SCRATCH_PATH_BYTES];
    char why[KEY_FILE_WHY_BYTES];
    char key[PUBLIC_KEY_TEXT_BYTES];
    for (unsigned i = 0; i < WHO_COUNT; i++) {
        assert_int_equal(key_pair_generate(&world->pairs[i], NAMES[i]), AREG_OK);
        assert_int_equal(key_file_write(scratch_path(world->scratch, NAMES[i], path), &world->pairs[i], why), AREG_OK);
        snprintf(text + strlen(text), sizeof text - strlen(text), "{ name = \"%s\"; key = \"%s\"; role = \"%s\"; %s}%s",
                 NAMES[i], public_key_print(&world->pairs[i].public, key), role_name(ROLES[i]),
                 i == APP ? "prefix = \"app/\"; " : "", i + 1 < WHO_COUNT ? "," : ");");
    }
    scratch_write(world->scratch, "allow.conf", text);
}

static int world_create(void **state)
{
    char text[512];
    char path[SCRATCH_PATH_BYTES];
    char why[CONF_WHY_BYTES];
    struct world *world = *state = calloc(1, sizeof *world);
    assert_int_equal(scratch_create(&world->scratch), 0);
    assert_int_equal(cipher_load(why), AREG_OK);
    assert_int_equal(getrlimit(RLIMIT_FSIZE, &world->file_limit), 0);
    write_keys(world);
    reserve_port(&world->sites[S1]);
    reserve_port(&world->sites[S2]);
    snprintf(text, sizeof text,
             "cluster = \"c\"; hosts = ( { id = \"s1\"; addr = \"%s\"; }, { id = \"s2\"; addr = \"%s\"; } );\n"
             "pools = ( { name = \"p\"; code = \"repl:2\"; } );\n",
             world->sites[S1].address, world->sites[S2].address);
    scratch_write(world->scratch, "genesis.conf", text);
    assert_int_equal(genesis_load(scratch_path(world->scratch, "genesis.conf", path), &world->cluster, why), AREG_OK);
    return 0;
}

static void start(struct world *world, enum who who)
{
    struct site *site = &world->sites[who];
    char text[512];
    char path[SCRATCH_PATH_BYTES];
    char why[HOST_WHY_BYTES];
    snprintf(text, sizeof text,
             "id = \"%s\"; data = \"%s.data\"; genesis = \"genesis.conf\"; storage: { reserve = \"0\"; };\n"
             "security: { secret = \"%s\"; allow = \"allow.conf\"; };",
             NAMES[who], NAMES[who], NAMES[who]);
    scratch_write(world->scratch, "aregd.conf", text);
    const struct settings_sources sources = {.file = scratch_path(world->scratch, "aregd.conf", path)};
    if (settings_load(&site->settings, &sources, why) != AREG_OK ||
        host_open(&site->host, &site->settings, &world->cluster, &world->log, why) != AREG_OK ||
        service_start(&site->service, &site->host, site->address, why) != AREG_OK)
        fail_msg("%s", why);
}

static int world_destroy(void **state)
{
    struct world *world = *state;
    setrlimit(RLIMIT_FSIZE, &world->file_limit);
    for (unsigned i = 0; i < 2; i++) {
        struct site *site = &world->sites[i];
        if (site->service)
            service_stop(site->service);
        host_close(&site->host);
        settings_fini(&site->settings);
        close(site->port_fd);
        for (unsigned who = 0; who < WHO_COUNT; who++)
            dealers_destroy(world->dealers[who][i], 0);
    }
    slice_unref(&world->reply.payload);
    scratch_destroy(&world->scratch);
    free(world);
    return 0;
}

/* ---------------------------------------------------------------- asking */

/** Wait until the connection is up; DENIAL_NONE. Or until it is refused. */
static enum denial reach(struct world *world, enum who who, enum who host)
{
    struct dealers **dealers = &world->dealers[who][host];
    if (!*dealers) {
        struct keyring *keyring = keyring_create(&world->pairs[who], &world->pairs[host].public, 1);
        assert_int_equal(dealers_create(dealers), AREG_OK);
        assert_int_equal(dealers_add(*dealers, world->sites[host].address, keyring), AREG_OK);
        keyring_unref(keyring);
    }
    for (const uint64_t end_ns = clock_now_ns() + PATIENCE_NS;; dealers_wait(*dealers, 100)) {
        unsigned peer_index;
        enum denial denial;
        struct packet packet;
        bool is_up;
        assert_true(clock_now_ns() < end_ns);
        assert_false(dealers_receive(*dealers, &peer_index, &packet));
        while (dealers_next_change(*dealers, &peer_index, &is_up))
            continue;
        if (dealers_next_refusal(*dealers, &peer_index, &denial))
            return denial;
        if (dealers_is_up(*dealers, 0))
            return DENIAL_NONE;
    }
}

/** The reply, lent until the next call; NULL: the host has closed the connection. */
static const struct reply *try_exchange(struct world *world, enum who who, enum who host, struct request request)
{
    struct packet packet;
    struct packet_reader reader;
    unsigned peer_index;
    uint32_t version;
    bool is_up;
    if (reach(world, who, host) != DENIAL_NONE)
        return NULL;
    struct dealers *dealers = world->dealers[who][host];
    struct packet_writer *writer = packet_writer_create();
    assert_int_equal(packet_add_request(writer, &request), AREG_OK);
    packet_take(writer, &packet);
    packet_writer_destroy(writer);
    dealers_send(dealers, 0, &packet);
    for (const uint64_t end_ns = clock_now_ns() + PATIENCE_NS; !dealers_receive(dealers, &peer_index, &packet);) {
        assert_true(clock_now_ns() < end_ns);
        if (dealers_next_change(dealers, &peer_index, &is_up))
            return NULL;
        dealers_wait(dealers, 100);
    }
    slice_unref(&world->reply.payload);
    assert_int_equal(packet_open(&reader, &packet, &version), AREG_OK);
    assert_int_equal(packet_next_reply(&reader, &world->reply), AREG_OK);
    slice_ref(world->reply.payload);
    packet_fini(&packet);
    return &world->reply;
}

static const struct reply *exchange(struct world *world, enum who who, enum who host, struct request request)
{
    const struct reply *reply = try_exchange(world, who, host, request);
    assert_non_null(reply);
    return reply;
}

static struct request ask_allow(const struct allow_list *changes)
{
    return (struct request){.kind = MESSAGE_ALLOW, .payload = changes ? changes->encoded : (struct slice){0}};
}

static struct allow_list *change_of(const struct world *world, enum who who, bool is_removed, uint64_t version)
{
    struct allow_list *list = NULL;
    struct allow_record record = {
        .key = world->pairs[who].public, .grant.role = ROLES[who], .is_removed = is_removed, .version = version};
    strcpy(record.name, NAMES[who]);
    assert_int_equal(allow_create(&list, &record, 1, (struct allow_closing){0}), AREG_OK);
    return list;
}

static bool shows(const struct reply *reply, const struct allow_list *changes)
{
    struct allow_list *list;
    assert_int_equal(allow_decode(&list, reply->payload), AREG_OK);
    const bool is_covered = allow_covers(list, changes);
    allow_unref(list);
    return is_covered;
}

/** Push changes as an admin does, until the host has stored them. */
static void push(struct world *world, enum who host, const struct allow_list *changes)
{
    const uint64_t end_ns = clock_now_ns() + PATIENCE_NS;
    while (!shows(exchange(world, BOSS, host, ask_allow(changes)), changes))
        assert_true(clock_now_ns() < end_ns);
}

/** A reader gets in only after the confirmation. */
static void start_both(struct world *world)
{
    start(world, S1);
    start(world, S2);
    assert_int_equal(reach(world, DASH, S1), DENIAL_NONE);
    assert_int_equal(reach(world, DASH, S2), DENIAL_NONE);
}

/* ---------------------------------------------------------------- cases */

static void an_unconfirmed_host_only_helps_to_compare_lists(void **state)
{
    struct world *world = *state;
    struct allow_list *removal = change_of(world, DASH, true, 1);
    const struct request get_tag = {.kind = MESSAGE_GET_TAG, .key = slice_borrow("k", 1)};
    start(world, S1);
    assert_int_equal(exchange(world, OPS, S1, (struct request){.kind = MESSAGE_HINT})->status, REPLY_OK);
    assert_int_equal(exchange(world, OPS, S1, get_tag)->status, REPLY_BUSY);
    assert_false(exchange(world, OPS, S1, ask_allow(removal))->allow.is_fresh);
    start(world, S2);
    assert_int_equal(reach(world, DASH, S1), DENIAL_NONE);
    assert_int_not_equal(exchange(world, OPS, S1, get_tag)->status, REPLY_BUSY);
    assert_true(exchange(world, OPS, S1, ask_allow(NULL))->allow.is_fresh);
    assert_false(shows(&world->reply, removal));
    allow_unref(removal);
}

static void a_removed_admin_cannot_return_through_a_host_that_has_not_heard_of_it(void **state)
{
    struct world *world = *state;
    struct allow_list *removal = change_of(world, OPS, true, 1);
    struct allow_list *comeback = change_of(world, OPS, false, 2);
    struct allow_list *later = change_of(world, DASH, true, 3);
    start_both(world);
    assert_int_equal(reach(world, OPS, S1), DENIAL_NONE);
    push(world, S2, removal);
    try_exchange(world, OPS, S1, ask_allow(comeback));
    push(world, S1, later);
    assert_true(shows(&world->reply, removal));
    assert_false(shows(&world->reply, comeback));
    allow_unref(removal);
    allow_unref(comeback);
    allow_unref(later);
}

static void on_a_full_disk_a_removal_takes_effect_but_is_not_shown(void **state)
{
    struct world *world = *state;
    struct allow_list *removal = change_of(world, DASH, true, 1);
    start_both(world);
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &(struct rlimit){8192, world->file_limit.rlim_max}), 0);
    exchange(world, BOSS, S1, ask_allow(removal));
    const uint64_t end_ns = clock_now_ns() + PATIENCE_NS;
    while (try_exchange(world, DASH, S1, (struct request){.kind = MESSAGE_HELLO}))
        assert_true(clock_now_ns() < end_ns);
    assert_int_equal(reach(world, DASH, S1), DENIAL_REMOVED);
    assert_false(shows(exchange(world, BOSS, S1, ask_allow(NULL)), removal));
    assert_int_equal(setrlimit(RLIMIT_FSIZE, &world->file_limit), 0);
    while (!shows(exchange(world, BOSS, S1, ask_allow(NULL)), removal))
        assert_true(clock_now_ns() < end_ns);
    allow_unref(removal);
}

static void a_known_list_is_not_sent_and_malformed_changes_are_invalid(void **state)
{
    struct world *world = *state;
    struct request request = ask_allow(NULL);
    start(world, S1);
    digest_of(exchange(world, OPS, S1, request)->payload, request.allow.known);
    assert_int_equal(exchange(world, OPS, S1, request)->payload.bytes, 0);
    request.payload = slice_copy(slice_borrow("nonsense", 8));
    assert_int_equal(exchange(world, OPS, S1, request)->status, REPLY_INVALID);
    slice_unref(&request.payload);
}

static void a_reader_is_denied_the_list_and_gets_its_reads_settled(void **state)
{
    struct world *world = *state;
    const struct request settle = {
        .kind = MESSAGE_SETTLE, .op = 7, .key = slice_borrow("k", 1), .settle = {.goal = SETTLE_VALUE, .tag = {5, 1}}};
    start_both(world);
    assert_int_equal(exchange(world, DASH, S1, ask_allow(NULL))->status, REPLY_DENIED);
    assert_int_equal(world->reply.denial, DENIAL_ROLE);
    for (unsigned i = 0; i < SETTLE_COUNT_MAX + 1; i++) {
        assert_int_equal(exchange(world, DASH, S1, settle)->status, REPLY_OK);
        assert_int_equal(world->reply.op, 7);
        assert_int_equal(world->reply.settle.result, SETTLED_ABSENT);
    }
}

static void an_unknown_kind_does_not_end_a_sealed_packet(void **state)
{
    struct world *world = *state;
    struct request unknown = {.kind = (enum message_kind)99, .op = 1, .payload = slice_copy(slice_borrow("new", 3))};
    struct packet_writer *writer = packet_writer_create();
    struct packet packet;
    struct packet_reader reader;
    struct reply reply;
    unsigned peer_index;
    uint32_t version;
    start_both(world);
    assert_int_equal(reach(world, DASH, S1), DENIAL_NONE);
    struct dealers *dealers = world->dealers[DASH][S1];
    assert_int_equal(packet_add_request(writer, &unknown), AREG_OK);
    assert_int_equal(packet_add_request(writer, &(struct request){.kind = MESSAGE_HINT, .op = 2}), AREG_OK);
    slice_unref(&unknown.payload);
    packet_take(writer, &packet);
    packet_writer_destroy(writer);
    assert_true(dealers_send(dealers, 0, &packet));
    for (const uint64_t end_ns = clock_now_ns() + PATIENCE_NS; !dealers_receive(dealers, &peer_index, &packet);) {
        assert_true(clock_now_ns() < end_ns);
        dealers_wait(dealers, 100);
    }
    assert_int_equal(packet_open(&reader, &packet, &version), AREG_OK);
    for (uint64_t op = 1; op <= 2; op++) {
        assert_int_equal(packet_next_reply(&reader, &reply), AREG_OK);
        assert_int_equal(reply.op, op);
        assert_int_equal(reply.status, op == 1 ? REPLY_UNSUPPORTED : REPLY_OK);
    }
    packet_fini(&packet);
}

static void settles_beyond_the_limit_are_busy_and_the_others_do_not_delay_the_end(void **state)
{
    struct world *world = *state;
    struct request settle = {.kind = MESSAGE_SETTLE, .key = slice_borrow("k", 1), .settle.goal = SETTLE_TAG};
    struct packet packet;
    start_both(world);
    service_stop(world->sites[S2].service); /* no quorum is left */
    world->sites[S2].service = NULL;
    struct packet_writer *writer = packet_writer_create();
    for (; settle.op < SETTLE_COUNT_MAX; settle.op++)
        assert_int_equal(packet_add_request(writer, &settle), AREG_OK);
    packet_take(writer, &packet);
    packet_writer_destroy(writer);
    assert_true(dealers_send(world->dealers[DASH][S1], 0, &packet));
    assert_int_equal(exchange(world, DASH, S1, settle)->status, REPLY_BUSY);
    assert_int_equal(world->reply.op, SETTLE_COUNT_MAX);
}

/** A delete in the first configuration. Other kinds take `key` as their key or prefix. */
static struct request ask_about(const struct world *world, enum message_kind kind, const char *key)
{
    struct config config;
    cluster_genesis_config(&world->cluster, 0, &config);
    struct request request = {.kind = kind, .config = config.id};
    const struct slice text = slice_borrow(key, strlen(key));
    if (kind == MESSAGE_LIST_KEYS)
        request.list_keys = (struct list_keys){.prefix = text, .after = slice_borrow("a", 1), .key_count_max = 100};
    else if (kind == MESSAGE_WATCH)
        request.watch = (struct watch_request){.shard_count = 1, .prefix = text};
    else
        request.key = text;
    if (kind == MESSAGE_PUT_DATA)
        request.put_data.entry = (struct entry){.tag = {1, 1}, .flags = ENTRY_TOMBSTONE};
    if (kind == MESSAGE_SETTLE)
        request.settle.goal = SETTLE_VALUE;
    return request;
}

/** The host may still be starting. */
static const struct reply *exchange_when_ready(struct world *world, enum who who, struct request request)
{
    const uint64_t end_ns = clock_now_ns() + PATIENCE_NS;
    while (exchange(world, who, S1, request)->status != REPLY_OK)
        assert_true(clock_now_ns() < end_ns);
    return &world->reply;
}

/** The statuses of the replies go to the index that is their `op`. */
static void await_statuses(struct dealers *dealers, enum reply_status *statuses, unsigned count)
{
    const uint64_t end_ns = clock_now_ns() + PATIENCE_NS;
    for (unsigned left = count; left > 0;) {
        struct packet packet;
        struct packet_reader reader;
        unsigned peer_index;
        uint32_t version;
        assert_true(clock_now_ns() < end_ns);
        if (!dealers_receive(dealers, &peer_index, &packet)) {
            dealers_wait(dealers, 100);
            continue;
        }
        assert_int_equal(packet_open(&reader, &packet, &version), AREG_OK);
        for (struct reply reply; packet_next_reply(&reader, &reply) == AREG_OK; left--) {
            assert_in_range(reply.op, 0, count - 1);
            assert_true(reply.status == REPLY_OK || reply.payload.bytes == 0);
            statuses[reply.op] = reply.status;
        }
        packet_fini(&packet);
    }
}

static void each_request_of_a_packet_is_judged_by_itself_and_a_denied_one_has_no_effect(void **state)
{
    static const enum message_kind kinds[] = {MESSAGE_PUT_DATA,  MESSAGE_GET_TAG, MESSAGE_GET_DATA,
                                              MESSAGE_LIST_KEYS, MESSAGE_WATCH,   MESSAGE_SETTLE};
    static const char *const keys[] = {"app/", "app", "app/x", "app0", "app.", "app/y"};
    enum { KEY_COUNT = sizeof keys / sizeof *keys, COUNT = sizeof kinds / sizeof *kinds * KEY_COUNT };
    struct world *world = *state;
    enum reply_status statuses[COUNT];
    struct packet packet;
    start_both(world);
    exchange_when_ready(world, APP, ask_about(world, MESSAGE_GET_TAG, "app/"));
    struct packet_writer *writer = packet_writer_create();
    for (unsigned i = 0; i < COUNT; i++) {
        struct request request = ask_about(world, kinds[i / KEY_COUNT], keys[i % KEY_COUNT]);
        request.op = i;
        assert_int_equal(packet_add_request(writer, &request), AREG_OK);
    }
    packet_take(writer, &packet);
    packet_writer_destroy(writer);
    assert_true(dealers_send(world->dealers[APP][S1], 0, &packet));
    await_statuses(world->dealers[APP][S1], statuses, COUNT);
    for (unsigned i = 0; i < COUNT; i++)
        assert_int_equal(statuses[i], strchr(keys[i % KEY_COUNT], '/') ? REPLY_OK : REPLY_DENIED);
    for (unsigned i = 0; i < KEY_COUNT; i++) {
        const struct reply *reply = exchange_when_ready(world, OPS, ask_about(world, MESSAGE_GET_TAG, keys[i]));
        assert_int_equal(tag_is_zero(reply->tag.newest), !strchr(keys[i], '/'));
    }
}

static void a_page_has_no_key_beside_its_prefix_wherever_it_begins(void **state)
{
    static const char *const keys[] = {"ap", "app", "app.SECRET", "app/x", "app0SECRET", "bSECRET"};
    struct world *world = *state;
    start_both(world);
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++)
        exchange_when_ready(world, OPS, ask_about(world, MESSAGE_PUT_DATA, keys[i]));
    for (size_t i = 0; i < sizeof keys / sizeof *keys; i++) {
        struct request listing = ask_about(world, MESSAGE_LIST_KEYS, "app/");
        listing.list_keys.after = slice_borrow(keys[i], strlen(keys[i]));
        const struct slice page = exchange_when_ready(world, APP, listing)->payload;
        assert_int_equal(page.bytes > 0, strcmp(keys[i], "app/x") < 0);
        assert_true(page.bytes == 0 || !memmem(page.at, page.bytes, "SECRET", 6));
    }
    const struct slice hints = exchange_when_ready(world, APP, ask_about(world, MESSAGE_WATCH, "app/"))->payload;
    assert_non_null(memmem(hints.at, hints.bytes, "app/x", 5));
    assert_null(memmem(hints.at, hints.bytes, "SECRET", 6));
}

#define CASE(name) cmocka_unit_test_setup_teardown(name, world_create, world_destroy)

int main(void)
{
    const struct CMUnitTest tests[] = {
        CASE(an_unconfirmed_host_only_helps_to_compare_lists),
        CASE(a_removed_admin_cannot_return_through_a_host_that_has_not_heard_of_it),
        CASE(on_a_full_disk_a_removal_takes_effect_but_is_not_shown),
        CASE(a_known_list_is_not_sent_and_malformed_changes_are_invalid),
        CASE(a_reader_is_denied_the_list_and_gets_its_reads_settled),
        CASE(each_request_of_a_packet_is_judged_by_itself_and_a_denied_one_has_no_effect),
        CASE(a_page_has_no_key_beside_its_prefix_wherever_it_begins),
        CASE(an_unknown_kind_does_not_end_a_sealed_packet),
        CASE(settles_beyond_the_limit_are_busy_and_the_others_do_not_delay_the_end),
    };
    signal(SIGXFSZ, SIG_IGN);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
