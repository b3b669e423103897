/*
 * The cache and sessions of libareg.so, against the rs:5,3 cluster in argv[1]. It prints the bytes of a checked hit.
 */
#include <areg.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

#define MUST(claim) must(claim, #claim, __LINE__)

enum { LARGE_BYTES = 1 << 20, CACHE_BYTES = 8 << 20, HOUR_MS = 3600 * 1000, HIT_COUNT = 20 };

static struct areg_client *cached;
static struct areg_client *other;
static char large[LARGE_BYTES];

static void must(bool holds, const char *claim, int line)
{
    if (holds)
        return;
    fprintf(stderr, "line %d: %s\n", line, claim);
    _exit(1);
}

static void put(struct areg_client *client, const char *key, char letter)
{
    memset(large, letter, sizeof large);
    MUST(areg_put(client, key, strlen(key), large, sizeof large, NULL, NULL) == AREG_OK);
}

static char letter_of(struct areg_value *value)
{
    const char *data = areg_value_data(value);
    MUST(areg_value_bytes(value) == LARGE_BYTES && memcmp(data, data + 1, LARGE_BYTES - 1) == 0);
    const char letter = data[0];
    areg_value_free(value);
    return letter;
}

static char get(const char *key)
{
    struct areg_value *value;
    MUST(areg_get(cached, key, strlen(key), NULL, &value, NULL) == AREG_OK);
    return letter_of(value);
}

static char get_in(struct areg_session *session, const char *key)
{
    struct areg_value *value;
    MUST(areg_session_get(session, key, strlen(key), NULL, &value, NULL) == AREG_OK);
    return letter_of(value);
}

static uint64_t wire_bytes(void)
{
    return areg_counter(cached, AREG_COUNT_BYTES_SENT) + areg_counter(cached, AREG_COUNT_BYTES_RECEIVED) +
           areg_counter(cached, AREG_COUNT_OVERHEAD_SENT) + areg_counter(cached, AREG_COUNT_OVERHEAD_RECEIVED);
}

/* The cheapest round counts: the first one fetches the value, and a slow host can make another one fetch a fragment. */
static void measure_a_hit(void)
{
    enum { ROUND_COUNT = 10 };
    uint64_t bytes_min = UINT64_MAX;
    put(other, "c/wire", 'a');
    for (int round = 0; round < ROUND_COUNT; round++) {
        const uint64_t before = wire_bytes();
        for (int i = 0; i < HIT_COUNT; i++)
            MUST(get("c/wire") == 'a');
        const uint64_t bytes = wire_bytes() - before;
        bytes_min = bytes < bytes_min ? bytes : bytes_min;
    }
    MUST(areg_counter(cached, AREG_COUNT_CACHE_HITS) == ROUND_COUNT * HIT_COUNT - 1);
    printf("%" PRIu64 "\n", bytes_min / HIT_COUNT);
    fflush(stdout);
}

static void submitted_gets_are_checked_and_can_be_canceled(void)
{
    const struct areg_request request = {.op = AREG_GET, .key = "c/submit", .key_bytes = 8, .done = AREG_KEEP};
    struct areg_result result;
    uint64_t id;
    put(cached, "c/submit", 'a');
    put(other, "c/submit", 'b');
    for (uint64_t i = 0; i < 2; i++) {
        const uint64_t hits = areg_counter(cached, AREG_COUNT_CACHE_HITS);
        MUST(areg_submit(cached, &request, 1, &id) == AREG_OK && areg_next(cached, AREG_FOREVER, &result));
        MUST(result.id == id && result.error == AREG_OK && letter_of(result.value) == 'b');
        MUST(areg_counter(cached, AREG_COUNT_CACHE_HITS) == hits + i);
    }
    MUST(areg_submit(cached, &request, 1, &id) == AREG_OK && areg_cancel(cached, id) == AREG_OK);
    MUST(areg_next(cached, AREG_FOREVER, &result) && result.error == AREG_ECANCELED && !result.value);
}

static void a_session_by_age_alone_is_stale_and_a_token_is_not(void)
{
    struct areg_session *session;
    char token[AREG_SESSION_TEXT_BYTES];
    put(cached, "c/photo", 'a');
    MUST(areg_session_begin(other, NULL, HOUR_MS, &session) == AREG_OK);
    memset(large, 'b', sizeof large);
    MUST(areg_session_put(session, "c/photo", 7, large, sizeof large, NULL, NULL) == AREG_OK);
    MUST(get_in(session, "c/photo") == 'b');
    areg_session_token(session, token);
    areg_session_free(session);

    const uint64_t reads = areg_counter(cached, AREG_COUNT_READS);
    MUST(areg_session_begin(cached, NULL, HOUR_MS, &session) == AREG_OK && get_in(session, "c/photo") == 'a');
    MUST(areg_counter(cached, AREG_COUNT_READS) == reads && areg_counter(cached, AREG_COUNT_SESSION_HITS) == 1);
    areg_session_free(session);

    struct areg_value *value;
    MUST(areg_session_begin(cached, token, HOUR_MS, &session) == AREG_OK && get_in(session, "c/photo") == 'b');
    MUST(areg_session_del(session, "c/photo", 7, NULL, NULL) == AREG_OK);
    MUST(areg_session_get(session, "c/photo", 7, NULL, &value, NULL) == AREG_ENOTFOUND && !value);
    MUST(areg_session_get(session, "", 0, NULL, &value, NULL) == AREG_EINVAL && !value);
    areg_session_free(session);
}

static void a_forked_child_gets_no_hit(void)
{
    struct areg_session *session;
    struct areg_value *value;
    int status;
    put(cached, "c/fork", 'a');
    MUST(areg_session_begin(cached, NULL, HOUR_MS, &session) == AREG_OK);
    const pid_t child = fork();
    if (child == 0) {
        MUST(areg_session_get(session, "c/fork", 6, NULL, &value, NULL) == AREG_EINVAL);
        areg_close(cached);
        _exit(0);
    }
    MUST(waitpid(child, &status, 0) == child && status == 0);
    areg_session_free(session);
}

static void another_pool_begins_with_an_empty_cache(void)
{
    put(cached, "c/pool", 'a');
    const uint64_t hits = areg_counter(cached, AREG_COUNT_CACHE_HITS);
    MUST(areg_use_pool(cached, "") == AREG_OK && get("c/pool") == 'a');
    MUST(areg_cache_set(cached, 0) == AREG_OK && get("c/pool") == 'a' && get("c/pool") == 'a');
    MUST(areg_counter(cached, AREG_COUNT_CACHE_HITS) == hits);
}

int main(int argc, char **argv)
{
    const struct areg_options options = {.timeout_ms = 30000};
    MUST(argc == 2 && areg_open(&cached, argv[1], &options) == AREG_OK);
    MUST(areg_clone(&other, cached) == AREG_OK && areg_cache_set(cached, CACHE_BYTES) == AREG_OK);
    measure_a_hit();
    submitted_gets_are_checked_and_can_be_canceled();
    a_session_by_age_alone_is_stale_and_a_token_is_not();
    a_forked_child_gets_no_hit();
    another_pool_begins_with_an_empty_cache();
    areg_close(cached);
    areg_close(other);
    return 0;
}
