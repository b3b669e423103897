/*
 * The export of registers and pools: what its file has, what it reads for that, and what it makes of failures.
 */
#include "stage.h"

#include "client/backup/listing.h"
#include "client/backup/writer.h"
#include "codec/checksum.h"
#include "core/base/array.h"

#include <stdio.h>
#include <stdlib.h>

#define MIB (UINT32_C(1) << 20)

enum { P_SHARD = POOL_SHARD_SPAN, Q_SHARD = 2 * POOL_SHARD_SPAN };

static void put_many(unsigned count)
{
    for (unsigned i = 0; i < count; i++)
        stage_do("k%03u=%u", i, i);
}

static struct stage_key *many(unsigned number)
{
    char word[16];
    snprintf(word, sizeof word, "k%03u", number);
    return stage_key(word);
}

/* ---------------------------------------------------------------- registers */

static void a_full_export_has_each_value_and_the_tombstones_that_bound_tokens(void **)
{
    for (enum pool_kind kind = POOL_PLAIN; kind <= POOL_TRANSACTIONAL; kind++) {
        stage_open(kind);
        stage_do("a=1 b= -c d=long-value d/x=2 -/jd z=3");
        stage_key("d")->ttl_ms = UINT64_C(5) << 32;
        const struct exported *full = EXPORT(0);
        assert_file(full, kind == POOL_PLAIN ? "a=1 b= d=long-value d/x=2 z=3" : "a=1 b= -c d=long-value d/x=2 z=3",
                    "");
        assert_int_equal(record_of(full, "d")->ttl_ms, UINT64_C(5) << 32);
        assert_int_equal(full->report.value_count, 5);
        assert_int_equal(full->report.deleted_count, kind != POOL_PLAIN);
        assert_int_equal(full->report.begin_ms, STAGE_WALL_MS);
        assert_int_equal(full->report.flags, AREG_EXPORT_HAS_SETUP);
        assert_int_equal(full->header.header.origin.restored_id, 9);
        assert_int_equal(stage_key("a")->get_count + stage_key("a")->stat_count, 1);
        assert_null(full->why_kept);
        const struct exported *part = EXPORT(.prefix = "d");
        assert_file(part, "d=long-value d/x=2", "");
        assert_true(part->report.flags == 0 && part->report.prefix_bytes == 1);
    }
}

static void assert_unchanged(const struct exported *exported, const char *word, const char *value)
{
    const struct export_record *record = record_of(exported, word);
    assert_true(tag_equal(record->tag, stage_key(word)->tag) && record->size.is_known && record->base.is_known);
    assert_int_equal(record->size.bytes, strlen(value));
    assert_int_equal(record->base.checksum, checksum_crc32(0, slice_borrow(value, strlen(value))));
}

static void an_incremental_export_has_the_differences_and_reads_only_these(void **)
{
    for (enum pool_kind kind = POOL_PLAIN; kind <= POOL_DECIDED; kind++) {
        stage_open(kind);
        stage_do("a=one b=2 c=3 d=4 e=5 t=6 y=7");
        stage_key("t")->ttl_ms = 9;
        const struct exported *first = EXPORT(0);
        stage_do("b=8 -c !d ?e f=9 !y");
        const struct exported *second = EXPORT(.since = first);
        assert_file(second, "=a b=8 -c -d ?e f=9 t=6 -y", "unreadable:e@first");
        assert_int_equal(stage_key("a")->get_count + stage_key("a")->stat_count, 0);
        assert_contains(second->details, "s1 is damaged");
        assert_contains(second->report.detail, "some registers are unreadable");
        assert_true(second->report.unreadable_count == 1 && second->report.deleted_count == 3);
        assert_int_equal(second->report.damage_count + second->report.skipped_count, 0);
        assert_unchanged(second, "a", "one");
        stage_do("e=5");
        const struct exported *third = EXPORT(.since = second);
        assert_file(third, kind == POOL_PLAIN ? "=a =b e=5 =f t=6" : "=a =b =c e=5 =f t=6", "");
        assert_unchanged(third, "a", "one");
        assert_int_equal(record_of(third, "e")->base.checksum, checksum_crc32(0, slice_borrow("5", 1)));
        const struct export_header *header = &third->header.header;
        assert_true(header->since_id == second->report.id && header->full_id == first->report.id && header->depth == 2);
    }
}

static void show_abandoned_deletion(struct listed_key *listed)
{
    listed->tag.z++;
    listed->is_tombstone = true;
}

static void hide_all(struct listed_key *listed)
{
    listed->key.bytes = 0;
}

static void only_a_read_shows_a_value_or_a_deletion(void **)
{
    void (*const lies[])(struct listed_key *) = {show_abandoned_deletion, hide_all};
    stage_open(POOL_PLAIN);
    stage_do("a=one");
    stage.on_list = show_abandoned_deletion;
    const struct exported *first = EXPORT(0);
    assert_file(first, "a=one", "");
    for (unsigned i = 0; i < 2; i++) {
        stage.on_list = lies[i];
        const struct exported *next = EXPORT(.since = first);
        assert_file(next, "=a", "");
        assert_unchanged(next, "a", "one");
    }
    stage.on_list = NULL;
    stage_do("/jo=1");
    assert_file(EXPORT(.since = first), "/jo=1 =a", "");
}

static void a_tag_shows_no_unchanged_value_if_it_is_a_floor_or_the_earlier_export_lacks_the_value(void **)
{
    stage_open(POOL_TRANSACTIONAL);
    stage_do("a=1 b=2");
    stage_key("a")->tag.w = 0;
    struct exported *first = EXPORT(0);
    record_of(first, "b")->kind = EXPORT_LOST;
    record_of(first, "b")->value.bytes = 0;
    stage_rewrite(first);
    assert_file(EXPORT(.since = first), "a=1 b=2", "");
}

static void an_earlier_export_must_be_intact_in_order_and_of_the_same_prefix(void **)
{
    stage_open(POOL_PLAIN);
    stage_do("ka=1 kb=2");
    struct exported *first = EXPORT(.prefix = "k");
    assert_fails(EXPORT(.since = first), AREG_EINVAL, "FILE is an export of the prefix \"k\"");
    stage_do("!ka !kb");
    static const char *const wrong_keys[] = {"ka", "k", "lb"};
    for (unsigned i = 0; i < 3; i++) {
        first->records[1].key.at = (const uint8_t *)wrong_keys[i];
        first->records[1].key.bytes = strlen(wrong_keys[i]);
        stage_rewrite(first);
        assert_fails(EXPORT(.prefix = "k", .since = first), AREG_EINVAL, "out of order");
    }
    first->file[first->file_bytes / 2] ^= 1;
    assert_fails(EXPORT(.prefix = "k", .since = first), AREG_EINVAL, "use an intact export");
}

/* ---------------------------------------------------------------- reads */

static void reads_fill_their_window_and_are_written_in_order(void **)
{
    stage_open(POOL_PLAIN);
    put_many(300);
    stage.page_count = 50;
    const struct exported *usual = EXPORT(0);
    assert_true(usual->report.value_count == 300 && strstr(usual->text, "k255=255 k256=256 k257=257"));
    assert_in_range(stage.running_count_max, BACKUP_WINDOW_COUNT - 1, BACKUP_WINDOW_COUNT);
    for (unsigned i = 0; i <= BACKUP_WINDOW_COUNT; i += BACKUP_WINDOW_COUNT) {
        many(i)->error = AREG_EUNAVAIL; /* Each read has its own second try. */
        many(i)->error_count = 1;
    }
    stage.ends_newest_first = true;
    assert_file(EXPORT(0), usual->text, "");
    stage.op_count_max = 2;
    assert_file(EXPORT(0), usual->text, "");
    stage.op_count_max = 0; /* No operation runs whose end would make room. */
    assert_fails(EXPORT(0), AREG_EBUSY, "");
}

static void the_values_under_way_fit_16_mib_also_if_listings_have_no_sizes(void **)
{
    static const struct {
        uint32_t bytes;
        uint64_t count;
    } cases[] = {{4 * MIB, 4}, {4 * MIB + 1, 3}, {16 * MIB, 1}, {16 * MIB + 1, 1}};
    for (unsigned i = 0; i < 8; i++) {
        stage_open(POOL_PLAIN);
        put_many(12);
        stage_do("-j");
        for (unsigned j = 0; j < 12; j++)
            many(j)->told_bytes = cases[i / 2].bytes;
        stage.hides_sizes = i % 2;
        const struct exported *full = EXPORT(0);
        assert_int_equal(full->report.value_count, 12);
        assert_int_equal(stage.running_bytes_max, cases[i / 2].bytes * cases[i / 2].count);
        assert_true(many(11)->get_count == 1 && many(11)->stat_count == stage.hides_sizes);
        assert_true(full->spent_ns < MS);
    }
    for (unsigned j = 0; j < 12; j++) {
        *many(j) = (struct stage_key){.key = many(j)->key, .tag = many(j)->tag, .value = many(j)->value};
        many(j)->told_bytes = 9 * MIB;
        many(j)->error = AREG_EUNAVAIL; /* Without a STAT, the value may have any size. */
        many(j)->error_count = 1;
    }
    assert_int_equal(EXPORT(0)->report.value_count, 12);
    assert_int_equal(stage.running_bytes_max, 9 * MIB);
}

static void fail_reads(unsigned count, enum areg_error error, unsigned error_count)
{
    for (unsigned i = 0; i < count; i++) {
        many(i)->error = error;
        many(i)->error_count = error_count;
    }
}

static void a_read_that_times_out_is_repeated_once_with_others_unless_they_are_large(void **)
{
    stage_open(POOL_PLAIN);
    put_many(6);
    stage_do("l=1 m=2");
    fail_reads(6, AREG_EUNAVAIL, 1);
    assert_file(EXPORT(0), "k000=0 k001=1 k002=2 k003=3 k004=4 k005=5 l=1 m=2", "");
    assert_int_equal(stage.last_op.stall_ns, STAGE_TIMEOUT_NS);
    stage.ends_newest_first = true; /* So all have timed out when the first one has. */
    static const struct {
        uint32_t bytes;
        uint64_t timeout_count;
    } cases[] = {{1, 2}, {MIB / 2, 4}, {MIB / 2 + 1, 7}, {2 * MIB, 7}};
    for (unsigned i = 0; i < 4; i++) {
        fail_reads(6, AREG_EUNAVAIL, 0);
        for (unsigned j = 0; j < 6; j++)
            many(j)->told_bytes = cases[i].bytes;
        const struct exported *exported = EXPORT(0);
        assert_string_equal(exported->text, "?k000 ?k001 ?k002 ?k003 ?k004 ?k005 l=1 m=2");
        assert_int_equal(exported->spent_ns / STAGE_TIMEOUT_NS, cases[i].timeout_count);
        assert_true(many(0)->get_count == 2 && many(5)->get_count == 2 && stage_key("l")->get_count == 1);
    }
}

static void an_error_that_is_not_the_registers_own_ends_the_export(void **)
{
    stage_open(POOL_PLAIN);
    stage_do("a=1 b=2 c=3");
    stage_key("b")->error = AREG_EACCES;
    assert_fails(EXPORT(0), AREG_EACCES, "cannot read b: ");
    assert_int_equal(stage_key("b")->get_count, 1);
    stage_do("b=2");
    stage_after("a", 1, "#0");
    const struct exported *exported = EXPORT(0);
    assert_fails(exported, AREG_EUNAVAIL, "cannot read b: no quorum of hosts answered in time");
    assert_int_equal(exported->spent_ns / SECOND, STAGE_TIMEOUT_NS * 5 / 4 / SECOND);
    assert_fails(EXPORT(0), AREG_EUNAVAIL, "cannot list the keys: s1 is silent");
    assert_int_equal(stage.probe_count, 0);
    stage_fail_shard(0, AREG_ECORRUPT);
    assert_fails(EXPORT(0), AREG_EUNAVAIL, "cannot list the keys");
    stage_fail_shard(0, AREG_ECANCELED);
    assert_fails(EXPORT(0), AREG_ECANCELED, "interrupted");
    assert_file(EXPORT(.prefix = "z"), "", "");
    stage.lacks_cluster = true;
    assert_fails(EXPORT(0), AREG_EUNAVAIL, "no seed has answered");
    assert_fails(EXPORT(.pool = "first"), AREG_EUNAVAIL, "no seed has answered");
    assert_fails(EXPORT(.own_pool = "first"), AREG_EUNAVAIL, "no seed has answered");
}

static void an_interrupted_export_is_continued_with_the_values_that_still_have_their_tags(void **)
{
    for (enum pool_kind kind = POOL_PLAIN; kind <= POOL_DECIDED; kind++) {
        stage_open(kind);
        stage_add_pool("p", kind, 1);
        stage_do("a=1 b=2 c=3 e=4 g=5 t=6 p:a=7");
        stage_key("t")->ttl_ms = 9;
        const struct exported *left = EXPORT(0);
        stage_do("b=8 !c d=9");
        stage_key("d")->tag = stage_key("e")->tag;
        stage_key("t")->ttl_ms = 5;
        const struct exported *next = EXPORT(.salvage = left);
        assert_file(next, "a=1 b=8 d=9 e=4 g=5 t=6 p:a=7", "");
        assert_true(next->report.resumed_count == 4 && record_of(next, "t")->ttl_ms == 5);
        assert_int_equal(stage_key("a")->get_count + stage_key("e")->get_count + stage_key("p:a")->get_count, 0);
        assert_true(tag_equal(record_of(next, "a")->tag, stage_key("a")->tag));
        assert_false(record_of(next, "b")->flags & EXPORT_IN_LOG);
        assert_int_equal(EXPORT(.since = next, .salvage = next)->report.resumed_count, 0);
        assert_file(EXPORT(.salvage = EXPORT(.since = next)), next->text, "");
    }
}

static void a_value_from_an_interrupted_export_inherits_nothing_from_another_read(void **)
{
    stage_open(POOL_PLAIN);
    put_many(BACKUP_WINDOW_COUNT + 2);
    stage.page_count = 50;
    many(0)->ttl_ms = 9;
    const struct exported *left = EXPORT(0);
    stage.hides_sizes = true;
    many(BACKUP_WINDOW_COUNT + 1)->error = AREG_ECORRUPT;
    const struct exported *next = EXPORT(.salvage = left);
    assert_file(next, left->text, "");
    stage.hides_sizes = false;
    assert_int_equal(record_of(EXPORT(.salvage = left), "k256")->ttl_ms, 0);
}

static void values_of_every_size_pass_the_writers_buffer(void **)
{
    static const size_t sizes[] = {(32 << 10) + 1, 32 << 10, WRITER_BUFFER_BYTES + 3};
    stage_open(POOL_PLAIN);
    put_many(14);
    for (unsigned i = 0; i < 14; i++) {
        const size_t bytes = i < 9 ? 30000 : i < 11 ? 1 : sizes[i - 11] + 2;
        struct buffer *buffer = buffer_create(bytes);
        memset(buffer_at(buffer), (int)i, bytes);
        slice_unref(&many(i)->value);
        many(i)->value = slice_of(buffer, 0, bytes);
    }
    assert_int_equal(EXPORT(0)->report.value_count, 14);
    stage_do("!k012 !k013");
    stage_fail_each_step((struct stage_request){.prefix = "k"}, NULL);
}

/* ---------------------------------------------------------------- pools */

static void open_with_pools(void)
{
    stage_open(POOL_DECIDED);
    stage_add_pool("q", POOL_DECIDED, 1);
    stage_add_pool("p", POOL_PLAIN, 2);
    stage_do("a=1 z=2 q:a=3 p:a=4 p:b=5");
}

static void delete_pool(const char *name)
{
    stage.map->pools[map_pool_named(stage.map, name) - stage.map->pools].state = POOL_DELETING;
}

static void an_export_has_all_ready_pools_by_their_names_or_the_chosen_one(void **)
{
    open_with_pools();
    stage_add_pool("new", POOL_PLAIN, 1)->state = POOL_CREATING;
    const struct exported *all = EXPORT(0);
    assert_file(all, "a=1 z=2 p:a=4 p:b=5 q:a=3", "");
    assert_string_equal(all->pools, "p q");
    assert_true(all->records[0].pool.shard_count == 2 && all->records[1].pool.kind == POOL_DECIDED);
    assert_ptr_equal(stage.copy, stage.map);
    stage_do("#0 #%d", MAP_SHARD);
    assert_fails(EXPORT(0), AREG_EUNAVAIL, "cannot read the map of pools: no quorum");
    const struct exported *second = EXPORT(.pool = "second");
    assert_file(second, "z=2", "");
    assert_true(strcmp(second->report.pool, "second") == 0 && !second->pools[0] && !second->report.flags);
    assert_file(EXPORT(.own_pool = "q"), "q:a=3", "");
    stage_do("^%d", MAP_SHARD);
    assert_file(EXPORT(.pool = "p", .own_pool = "q"), "p:a=4 p:b=5", "");
    assert_fails(EXPORT(.pool = "new"), AREG_EINVAL, "there is no pool \"new\"");
    assert_fails(EXPORT(.pool = MAP_POOL_NAME), AREG_EINVAL, "there is no pool");
    assert_fails(EXPORT(.pool = "none"), AREG_EINVAL, "there is no pool");
    assert_fails(EXPORT(.own_pool = "none"), AREG_EINVAL, "");
    stage.map_error = AREG_EVERSION;
    assert_fails(EXPORT(0), AREG_EVERSION, "cannot read the map of pools");
}

static void a_deleted_pool_gets_a_deletion_for_each_key_once(void **)
{
    open_with_pools();
    stage_add_pool("o", POOL_OBJECTS, 1);
    stage_do("o:x=&1.2 -q:b q:l/p1 -q:l/p0 q:l=@2:.:1 q:m=6");
    const struct exported *first = EXPORT(0);
    delete_pool("o");
    delete_pool("q");
    const struct exported *second = EXPORT(.since = first, .is_partial = true);
    assert_file(second, "=a =z -o:x =p:a =p:b -q:a -q:l/p1 -q:l -q:m", "");
    assert_string_equal(second->pools, "o+- p+ q+-");
    assert_true(second->records[0].pool.kind == POOL_OBJECTS && second->records[2].pool.shard_count == 1);
    assert_int_equal(record_of(second, "q:a")->flags, EXPORT_DECIDED | EXPORT_INCREMENTAL);
    assert_int_equal(record_of(second, "q:l/p1")->flags, EXPORT_DECIDED | EXPORT_INCREMENTAL | EXPORT_IN_LOG);
    assert_string_equal(EXPORT(.since = second)->pools, "p+");
    stage_fail_each_step((struct stage_request){.since = first}, NULL);
    stage.map->pools[3].state = POOL_READY;
    assert_string_equal(EXPORT(.since = second)->pools, "p+ q");
}

static void an_earlier_export_may_not_lead_to_more_pools_than_a_file_can_have(void **)
{
    stage_open(POOL_PLAIN);
    struct exported *first = EXPORT(0);
    const struct pool *live = &stage_add_pool("p", POOL_PLAIN, 1)->pool;
    for (unsigned i = 0; i < EXPORT_POOL_COUNT_MAX; i++) {
        struct export_record record = {.kind = EXPORT_POOL, .pool = {.code = live->code, .shard_count = 1}};
        snprintf(record.pool.name, sizeof record.pool.name, "d%03u", i);
        assert_true(array_grow((void **)&first->records, i, &first->record_room, sizeof record));
        first->records[first->record_count++] = record;
        if (first->record_count == EXPORT_POOL_COUNT_MAX - 1) {
            stage_rewrite(first);
            assert_int_equal(EXPORT(.since = first)->record_count, EXPORT_POOL_COUNT_MAX);
        }
    }
    stage_rewrite(first);
    assert_fails(EXPORT(.since = first), AREG_EINVAL, "has the pool d127");
}

static void a_chain_never_drops_a_pool_or_changes_its_kind(void **)
{
    open_with_pools();
    const struct exported *all = EXPORT(0);
    const struct exported *one = EXPORT(.pool = "q");
    assert_file(EXPORT(.pool = "q", .since = all), "=q:a", "");
    assert_file(EXPORT(.pool = "q", .since = one), "=q:a", "");
    assert_fails(EXPORT(.since = one), AREG_EINVAL, "FILE is an export of the pool q");
    assert_fails(EXPORT(.pool = "first", .since = all), AREG_EINVAL, "cannot be incremental");
    struct pool *q = &stage.map->pools[3].pool;
    q->kind = POOL_TRANSACTIONAL;
    assert_file(EXPORT(.since = all), "=a =z =p:a =p:b =q:a", "");
    q->kind = POOL_OBJECTS;
    assert_fails(EXPORT(.since = all), AREG_EINVAL, "the pool q is of another kind");
    strcpy(q->name, "r");
    strcpy(stage.cluster.pools[1].name, "q");
    assert_fails(EXPORT(.since = all), AREG_EINVAL, "here it is in the cluster file");
    strcpy(stage.cluster.pools[1].name, "second");
    map_remove_pool(stage.map, 4);
    map_remove_pool(stage.map, 2); /* The map's own pool: no map is founded. */
    map_unref(stage.copy);
    stage.copy = map_of_genesis(&stage.cluster);
    assert_fails(EXPORT(.since = all), AREG_EINVAL, "this cluster has no such pool");
}

static void a_pool_that_the_clients_key_may_not_read_is_left_out_of_a_full_export(void **)
{
    open_with_pools();
    const struct exported *all = EXPORT(.prefix = "a");
    stage_fail_shard(P_SHARD, AREG_EACCES);
    assert_fails(EXPORT(.prefix = "a"), AREG_EACCES, "cannot list the keys");
    stage.port.is_secure = true;
    assert_file(EXPORT(.prefix = "a"), "a=1 p:a=4", "pool");
    assert_fails(EXPORT(.prefix = "a", .since = all), AREG_EINVAL, "use a key that may read the pool");
    stage_do("#%d", MAP_SHARD);
    assert_fails(EXPORT(.prefix = "a", .since = all, .is_partial = true), AREG_EINVAL, "use a key that may read");
}

static void the_header_has_the_highest_floor_of_the_pools_with_tokens(void **)
{
    for (unsigned i = 0; i < 4; i++) {
        stage_open(POOL_TRANSACTIONAL);
        stage_add_pool("p", POOL_TRANSACTIONAL, 1);
        stage_add_pool("o", POOL_OBJECTS, 1);
        for (unsigned j = 0; j < 4; j++)
            stage.floor_z[j] = (UINT64_C(1) + (i == j)) << 32;
        assert_int_equal(EXPORT(0)->header.header.floor_z, (UINT64_C(1) + (i < 3)) << 32);
    }
}

static void the_header_names_the_cluster_and_the_incarnations_of_some_hosts(void **)
{
    stage_open(POOL_PLAIN);
    stage.configs[0] = stage_config(0, 1, "01234");
    stage.configs[0].members[1].incarnation = UINT64_C(7) << 32;
    stage.hosts[2].is_silent = true;
    stage.hosts[3].status = REPLY_INVALID;
    stage.done_restore = "abc";
    const struct exported *exported = EXPORT(0);
    const uint64_t wanted[EXPORT_INCARNATION_COUNT_MAX] = {UINT64_C(7) << 32, UINT64_MAX, UINT64_MAX - 4};
    char id[CONFIG_ID_TEXT_BYTES];
    config_id_print(stage.cluster.digest, id);
    id[16] = 0;
    assert_memory_equal(exported->header.header.origin.incarnations, wanted, sizeof wanted);
    assert_memory_equal(exported->report.incarnations, wanted, sizeof wanted);
    assert_true(exported->report.cluster_id == strtoull(id, NULL, 16) && exported->report.restored_id == 0xabc);
    assert_string_equal(exported->header.header.origin.name, "stage");
    for (stage.configs[0].member_count = 0; stage.configs[0].member_count < 12;)
        stage.configs[0].members[stage.configs[0].member_count++].incarnation = 5;
    exported = EXPORT(0);
    assert_true(exported->report.incarnations[7] == 5 && exported->report.restored_id == 0xabc);
    stage.done_restore = NULL;
    assert_int_equal(EXPORT(0)->report.restored_id, 0);
    stage.configs[0].member_count = 0;
    assert_int_equal(EXPORT(0)->report.incarnations[0], 0);
    stage.cluster.digest.bytes[0]++;
    assert_file(EXPORT(.since = exported), "", "doubt");
}

/* ---------------------------------------------------------------- partial exports */

static void a_partial_export_names_the_silent_shards_and_takes_back_no_key_of_these(void **)
{
    open_with_pools();
    const struct exported *first = EXPORT(.is_partial = true);
    assert_file(first, "a=1 z=2 p:a=4 p:b=5 q:a=3", "");
    stage_do("#1 #%d #%d", Q_SHARD, Q_SHARD + 1);
    const struct exported *full = EXPORT(.is_partial = true);
    assert_file(full, "a=1 q:a=3", "shard@second shard@p shard@p");
    assert_contains(full->details, "shard 1 of the pool second has no quorum");
    assert_contains(full->report.detail, "some shards are missing");
    assert_string_equal(full->end.missing_pools, "second p");
    assert_int_equal(full->spent_ns / STAGE_TIMEOUT_NS, 2);
    const struct exported *next = EXPORT(.is_partial = true, .since = first);
    assert_file(next, "=a ?z ?p:a ?p:b =q:a", "shard@second shard@p shard@p");
    assert_true(next->report.unreadable_count == 3 && stage_key("z")->get_count == 0);
    assert_file(EXPORT(.is_partial = true, .pool = "first"), "a=1", "");
    assert_file(EXPORT(.is_partial = true, .prefix = "a", .pool = "q"), "q:a=3", "");
    stage_fail_each_step((struct stage_request){.is_partial = true, .since = first}, NULL);
}

static enum areg_error stop_second_pool_at_third_page(struct slice prefix)
{
    static unsigned page_count;
    if (prefix.bytes == 0 && ++page_count == 3)
        stage_do("#1");
    return AREG_OK;
}

static enum areg_error time_out(struct slice prefix)
{
    return prefix.bytes == 0 ? AREG_EUNAVAIL : AREG_OK;
}

static void a_partial_export_goes_on_if_a_shard_becomes_silent_in_the_middle(void **)
{
    stage_open(POOL_PLAIN);
    stage_do("a=1 b=2 c=3 d=4 y=5 z=6 zz=7");
    stage.on_page = stop_second_pool_at_third_page;
    assert_file(EXPORT(.is_partial = true), "a=1 b=2 c=3 d=4 y=5", "shard@second");
    stage.on_page = time_out;
    assert_fails(EXPORT(.is_partial = true), AREG_EUNAVAIL, "cannot list the keys");
    stage.on_page = NULL;
    stage_do("^1");
    stage_after("a", 1, "#1");
    assert_file(EXPORT(.is_partial = true), "a=1 b=2 c=3 d=4 y=5 ?z ?zz", "shard@second");
}

static void a_partial_export_probes_all_shards_of_a_wide_pool(void **)
{
    stage_open(POOL_PLAIN);
    stage.map->next_pool_number = 1000;
    const uint32_t first = stage_add_pool("p", POOL_PLAIN, 2 * BACKUP_WINDOW_COUNT + 1)->pool.shard_first;
    stage_do("#%u #%u #%u", first + 255, first + 256, first + 512);
    assert_file(EXPORT(.is_partial = true, .pool = "p"), "", "shard@p shard@p shard@p");
    assert_int_equal(stage.probe_count, 2 * BACKUP_WINDOW_COUNT + 1);
}

static void without_the_maps_quorum_a_partial_export_takes_a_copy_and_deletes_no_pool(void **)
{
    open_with_pools();
    const struct exported *first = EXPORT(0);
    stage_do("#%d", MAP_SHARD);
    const struct exported *next = EXPORT(.is_partial = true, .since = first);
    assert_file(next, "=a =z =p:a =p:b =q:a", "shard@.map");
    assert_contains(next->details, "the map has no quorum");
    stage_fail_each_step((struct stage_request){.is_partial = true, .prefix = "b"}, NULL);
    delete_pool("p");
    assert_fails(EXPORT(.is_partial = true, .since = first), AREG_EUNAVAIL, "no host has shown the pool p");
    stage_fail_shard(MAP_SHARD, AREG_EACCES);
    assert_fails(EXPORT(.is_partial = true), AREG_EACCES, "cannot read the map");
}

static void without_a_copy_of_the_map_only_a_silent_shard_explains_its_silence(void **)
{
    stage_open(POOL_PLAIN);
    stage_do("a=1 #%d", MAP_SHARD);
    assert_file(EXPORT(.is_partial = true), "a=1", "shard@.map");
    stage_do("#1");
    assert_file(EXPORT(.is_partial = true), "a=1", "shard@second");
    assert_file(EXPORT(.is_partial = true, .prefix = "a"), "a=1", "shard@.map");
    stage.map_expected_ns = 1;
    assert_file(EXPORT(.is_partial = true), "a=1", "shard@second shard@.map");
}

static void the_end_mark_names_all_pools_with_missing_shards_or_none(void **)
{
    for (unsigned last_bytes = 22; last_bytes <= 24; last_bytes++) {
        stage_open(POOL_PLAIN);
        for (unsigned i = 0; i < 8; i++) {
            char name[POOL_NAME_BYTES_MAX + 1] = "";
            memset(name, 'a' + (int)i, i < 7 ? POOL_NAME_BYTES_MAX : last_bytes);
            stage_do("#%u", stage_add_pool(name, POOL_PLAIN, 1)->pool.shard_first);
        }
        assert_int_equal(strlen(EXPORT(.is_partial = true)->end.missing_pools), last_bytes == 22 ? 7 * 33 + 22 : 0);
    }
}

/* ---------------------------------------------------------------- unfinished restores */

static void an_export_during_a_restore_or_an_import_is_marked(void **)
{
    static const struct {
        const char *open_restore;
        const char *changes;
        const char *said;
    } cases[] = {{"1", "-q:/jr", "the cluster has an unfinished restore"},
                 {NULL, "-/jr", "the cluster has an unfinished import"},
                 {NULL, "-q:/jr", "the pool q has an unfinished import"}};
    for (unsigned i = 0; i < 3; i++) {
        open_with_pools();
        stage.open_restore = cases[i].open_restore;
        stage_do("%s", cases[i].changes);
        const struct exported *exported = EXPORT(0);
        assert_file(exported, "a=1 z=2 p:a=4 p:b=5 q:a=3", "doubt");
        assert_contains(exported->details, cases[i].said);
        assert_contains(exported->why_kept, "not restored yet");
        assert_true((exported->report.flags & AREG_EXPORT_HALF_RESTORED) && exported->end.flags);
        assert_file(EXPORT(.prefix = "a"), "a=1 p:a=4 q:a=3", "");
    }
    const struct exported *partial = EXPORT(.is_partial = true);
    assert_file(partial, "a=1 z=2 p:a=4 p:b=5", "shard@q");
    assert_contains(partial->details, "of the pool q is half imported");
    assert_false(partial->end.flags);
}

static void a_restore_that_begins_during_the_export_is_noticed_but_an_outage_at_its_end_is_not(void **)
{
    static const struct {
        const char *changes;
        const char *problems;
    } cases[] = {{"-/jr", "doubt"}, {"-p:/jr", "doubt"}, {"#0", ""}, {"#8192", ""}};
    for (unsigned i = 0; i < 4; i++) {
        open_with_pools();
        stage_after("q:a", 1, cases[i].changes);
        assert_file(EXPORT(.is_partial = true), "a=1 z=2 p:a=4 p:b=5 q:a=3", cases[i].problems);
    }
}

static void delete_p_after_its_export(struct stage_key *key)
{
    if (key->shard == P_SHARD)
        stage_fail_shard(Q_SHARD, AREG_EINVAL);
}

static void a_pool_may_be_deleted_after_its_export(void **)
{
    open_with_pools();
    stage.on_read = delete_p_after_its_export;
    assert_file(EXPORT(0), "a=1 z=2 p:a=4 p:b=5 q:a=3", "");
}

/* ---------------------------------------------------------------- the file that is replaced */

static void the_former_file_is_kept_if_it_is_of_anything_else(void **)
{
    open_with_pools();
    struct exported *all = EXPORT(0);
    const struct exported *one = EXPORT(.pool = "first");
    assert_null(EXPORT(.former = all)->why_kept);
    assert_null(EXPORT(.former = one, .pool = "first")->why_kept);
    assert_contains(EXPORT(.former = one, .pool = "second")->why_kept, "is of other pools");
    assert_contains(EXPORT(.former = all, .prefix = "a")->why_kept, "is of another prefix");
    for (unsigned i = 0; i < 4; i++) {
        stage.rescue_ns[i] = (all->report.begin_ms + 1) * MS;
        assert_contains(EXPORT(.former = all)->why_kept, "a rescue has given up");
        stage.rescue_ns[i]--;
    }
    assert_null(EXPORT(.former = all)->why_kept);
    delete_pool("p");
    const struct exported *deleting = EXPORT(.since = all);
    assert_contains(EXPORT(.former = all)->why_kept, "is of other pools");
    stage.map->pools[4].state = POOL_READY;
    const struct exported *other = EXPORT(0);
    assert_null(EXPORT(.former = deleting)->why_kept);
    delete_pool("q");
    assert_contains(EXPORT(.former = deleting)->why_kept, "is of other pools");
    assert_contains(EXPORT(.former = other, .since = all)->why_kept, "is of other pools");
    stage.map->pools[3].state = POOL_READY;
    all->header.header.origin.id++;
    stage_rewrite(all);
    assert_contains(EXPORT(.former = all)->why_kept, "is of another cluster");
    all->header.header.origin.id = 0;
    stage_rewrite(all);
    assert_null(EXPORT(.former = all)->why_kept);
    all->file[EXPORT_HEAD_BYTES] ^= 1;
    assert_contains(EXPORT(.former = all)->why_kept, "may be of another prefix or pool");
    all->file_bytes = 1;
    assert_null(EXPORT(.former = all)->why_kept);
}

static void the_former_file_is_kept_if_a_restore_of_the_new_one_may_need_it(void **)
{
    enum { COUNT = 8 };
    /* A chain 0 to 4; 5 follows 1, and 6 follows 2; 7 is another full export. The new one follows 3. */
    static const int parents[COUNT] = {-1, 0, 1, 2, 3, 1, 2, -1};
    static const char *const kept[] = {"kkkk....", "kkkk.k.k"};
    struct exported *files[COUNT];
    stage_open(POOL_PLAIN);
    for (unsigned i = 0; i < COUNT; i++)
        files[i] = EXPORT(.since = parents[i] < 0 ? NULL : files[parents[i]]);
    for (unsigned is_old = 0; is_old < 2; is_old++) {
        char found[COUNT + 1] = "";
        for (unsigned i = 0; i < COUNT; i++)
            found[i] = EXPORT(.since = files[3], .former = files[i])->why_kept ? 'k' : '.';
        assert_string_equal(found, kept[is_old]);
        files[3]->header.header.full_id = 0; /* as from release 0.2.0 */
        stage_rewrite(files[3]);
    }
}

/* ---------------------------------------------------------------- failures */

static void whichever_step_fails_no_incomplete_file_is_committed(void **)
{
    stage_open(POOL_DECIDED);
    stage_add_pool("p", POOL_PLAIN, 1);
    stage_do("a=one b=2 c=3 p:a=4");
    const struct exported *first = EXPORT(0);
    stage_do("-b d=5 e=6");
    const struct exported *second = EXPORT(.since = first);
    stage_do("e=7");
    stage_fail_each_step((struct stage_request){.since = first, .salvage = second, .former = second}, NULL);
    stage_fail_each_step((struct stage_request){.own_pool = "p"}, NULL);
    stage_open(POOL_PLAIN);
    stage.done_restore = "abc"; /* The set-up then has settings. */
    stage_fail_each_step((struct stage_request){0}, NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        ON_STAGE(a_full_export_has_each_value_and_the_tombstones_that_bound_tokens),
        ON_STAGE(an_incremental_export_has_the_differences_and_reads_only_these),
        ON_STAGE(only_a_read_shows_a_value_or_a_deletion),
        ON_STAGE(a_tag_shows_no_unchanged_value_if_it_is_a_floor_or_the_earlier_export_lacks_the_value),
        ON_STAGE(an_earlier_export_must_be_intact_in_order_and_of_the_same_prefix),
        ON_STAGE(reads_fill_their_window_and_are_written_in_order),
        ON_STAGE(the_values_under_way_fit_16_mib_also_if_listings_have_no_sizes),
        ON_STAGE(a_read_that_times_out_is_repeated_once_with_others_unless_they_are_large),
        ON_STAGE(an_error_that_is_not_the_registers_own_ends_the_export),
        ON_STAGE(an_interrupted_export_is_continued_with_the_values_that_still_have_their_tags),
        ON_STAGE(a_value_from_an_interrupted_export_inherits_nothing_from_another_read),
        ON_STAGE(values_of_every_size_pass_the_writers_buffer),
        ON_STAGE(an_export_has_all_ready_pools_by_their_names_or_the_chosen_one),
        ON_STAGE(a_deleted_pool_gets_a_deletion_for_each_key_once),
        ON_STAGE(an_earlier_export_may_not_lead_to_more_pools_than_a_file_can_have),
        ON_STAGE(a_chain_never_drops_a_pool_or_changes_its_kind),
        ON_STAGE(a_pool_that_the_clients_key_may_not_read_is_left_out_of_a_full_export),
        ON_STAGE(the_header_has_the_highest_floor_of_the_pools_with_tokens),
        ON_STAGE(the_header_names_the_cluster_and_the_incarnations_of_some_hosts),
        ON_STAGE(a_partial_export_names_the_silent_shards_and_takes_back_no_key_of_these),
        ON_STAGE(a_partial_export_goes_on_if_a_shard_becomes_silent_in_the_middle),
        ON_STAGE(a_partial_export_probes_all_shards_of_a_wide_pool),
        ON_STAGE(without_the_maps_quorum_a_partial_export_takes_a_copy_and_deletes_no_pool),
        ON_STAGE(without_a_copy_of_the_map_only_a_silent_shard_explains_its_silence),
        ON_STAGE(the_end_mark_names_all_pools_with_missing_shards_or_none),
        ON_STAGE(an_export_during_a_restore_or_an_import_is_marked),
        ON_STAGE(a_restore_that_begins_during_the_export_is_noticed_but_an_outage_at_its_end_is_not),
        ON_STAGE(a_pool_may_be_deleted_after_its_export),
        ON_STAGE(the_former_file_is_kept_if_it_is_of_anything_else),
        ON_STAGE(the_former_file_is_kept_if_a_restore_of_the_new_one_may_need_it),
        ON_STAGE(whichever_step_fails_no_incomplete_file_is_committed),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
