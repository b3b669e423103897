/*
 * The rules of the cache and of sessions, with given times. The simulator runs them with real operations.
 */
#include "client/call/session.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

enum { VALUE_BYTES = 10000, ROOM_BYTES = 100 << 20, AGE_NS = 1000 };

static struct cache_name name_of(unsigned number)
{
    return cache_name_of("", slice_borrow(&number, sizeof number));
}

static struct cache_sighting sighting_of(unsigned number, uint64_t z, uint64_t began_ns)
{
    return (struct cache_sighting){name_of(number), {z, 1}, began_ns, began_ns + 10};
}

static void take(struct cache *cache, struct cache_sighting sighting)
{
    struct slice value = slice_of(buffer_create(VALUE_BYTES), 0, VALUE_BYTES);
    cache_take(cache, &sighting, &value, 1);
    slice_unref(&value);
    assert_true(cache->used_bytes <= cache->bytes_max);
}

static void the_least_recently_used_value_is_evicted(void **)
{
    struct cache cache = {.bytes_max = ROOM_BYTES};
    for (unsigned i = 0; i < 1000; i++)
        take(&cache, sighting_of(i, 1, 1));
    assert_non_null(cache_find(&cache, name_of(0)));
    cache_resize(&cache, cache.used_bytes);
    take(&cache, sighting_of(1000, 1, 1));
    for (unsigned i = 0; i <= 1000; i++)
        assert_int_equal(cache_find(&cache, name_of(i)) != NULL, i != 1);
    cache_resize(&cache, VALUE_BYTES); /* the overhead counts */
    take(&cache, sighting_of(0, 1, 1));
    assert_int_equal(cache.count, 0);
    cache_clear(&cache);
}

static void a_value_is_shared_unless_it_is_a_small_part_of_its_buffer(void **)
{
    struct cache cache = {.bytes_max = ROOM_BYTES};
    struct buffer *buffer = buffer_create(VALUE_BYTES);
    memset(buffer_at(buffer), 7, VALUE_BYTES);
    const struct slice pieces[] = {slice_of(buffer, 0, VALUE_BYTES), slice_of(buffer, 0, 10)};
    const struct cache_sighting sighting = sighting_of(0, 1, 1);
    cache_take(&cache, &sighting, pieces, 2);
    const struct cached *entry = cache_find(&cache, sighting.name);
    assert_ptr_equal(entry->pieces[0].owner, buffer);
    assert_true(entry->pieces[1].owner != buffer && slice_equal(entry->pieces[1], pieces[1]));
    buffer_unref(buffer);
    cache_clear(&cache);
}

static void a_smaller_tag_counts_only_after_a_restore(void **)
{
    struct cache cache = {.bytes_max = ROOM_BYTES};
    take(&cache, sighting_of(0, 5, 100));
    take(&cache, sighting_of(0, 4, 105));
    assert_int_equal(cache_find(&cache, name_of(0))->tag.z, 5);
    take(&cache, sighting_of(0, 3, 200));
    assert_int_equal(cache_find(&cache, name_of(0))->tag.z, 3);
    const struct cache_sighting lower = sighting_of(0, 2, 300);
    assert_null(cache_confirm(&cache, &lower));
    assert_null(cache_find(&cache, name_of(0)));
    cache_clear(&cache);
}

static void a_hit_is_younger_than_max_age(void **)
{
    struct cache cache = {.bytes_max = ROOM_BYTES};
    struct session session;
    take(&cache, sighting_of(0, 1, 100));
    session_init(&session, AGE_NS);
    assert_null(session_hit(&session, &cache, name_of(0), 100 + AGE_NS));
    assert_non_null(session_hit(&session, &cache, name_of(0), 99 + AGE_NS));
    cache_clear(&cache);
}

static void a_key_that_the_token_has_no_room_for_is_not_forgotten(void **)
{
    struct cache none = {0};
    struct cache next = {.bytes_max = ROOM_BYTES};
    struct session writer;
    struct session reader;
    char token[AREG_SESSION_TEXT_BYTES];
    session_init(&writer, AGE_NS);
    for (unsigned i = 0; i <= SESSION_KEY_COUNT_MAX; i++) {
        const bool fits = i < SESSION_KEY_COUNT_MAX;
        take(&next, sighting_of(i, fits ? 2 : 1, 100));
        take(&next, sighting_of(i, fits ? 2 : 1, 200));
        session_note(&writer, &none, (struct session_key){name_of(i), {2, 1}}, 300);
        session_print(&writer, token);
        session_init(&reader, AGE_NS);
        assert_true(session_load(&reader, &next, token, 400));
        assert_int_equal(session_hit(&reader, &next, name_of(i), 500) != NULL, fits);
    }
    cache_clear(&next);
}

static void a_changed_or_shortened_token_is_refused(void **)
{
    struct cache none = {0};
    struct session session;
    char token[AREG_SESSION_TEXT_BYTES];
    session_init(&session, AGE_NS);
    for (unsigned i = 0; i < 3; i++)
        session_note(&session, &none, (struct session_key){name_of(i), {2, 1}}, 1);
    session_print(&session, token);
    for (char *at = token; *at; at++) {
        const char right = *at;
        for (int wrong = 0; wrong < 128; wrong++) {
            *at = (char)wrong;
            session_init(&session, AGE_NS);
            assert_int_equal(session_load(&session, &none, token, 1), *at == right);
        }
        *at = right;
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_least_recently_used_value_is_evicted),
        cmocka_unit_test(a_value_is_shared_unless_it_is_a_small_part_of_its_buffer),
        cmocka_unit_test(a_smaller_tag_counts_only_after_a_restore),
        cmocka_unit_test(a_hit_is_younger_than_max_age),
        cmocka_unit_test(a_key_that_the_token_has_no_room_for_is_not_forgotten),
        cmocka_unit_test(a_changed_or_shortened_token_is_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
