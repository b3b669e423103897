/* A program that runs out of threads, descriptors or memory, has a small stack, or closes descriptors 0 to 2. */
#define _GNU_SOURCE
#include "program.h"

#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <malloc.h>
#include <pthread.h>
#include <stdatomic.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <unistd.h>

static bool note_key(const void *key, size_t key_bytes, struct areg_tag tag, void *arg)
{
    (void)key, (void)key_bytes, (void)tag;
    ++*(unsigned *)arg;
    return true;
}

static void note_host(const struct areg_host_status *host, void *arg)
{
    *(unsigned *)arg += host->is_up;
}

static void lose_all_connections(void)
{
    for (int fd = 3; fd < 100; fd++)
        shutdown(fd, SHUT_RDWR);
}

/* ---------------------------------------------------------------- threads */

static atomic_bool has_no_threads;

/* In place of the C library's. */
int pthread_create(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *), void *arg)
{
    typedef int create_fn(pthread_t *, const pthread_attr_t *, void *(*)(void *), void *);
    union {
        void *at;
        create_fn *call;
    } real = {.at = dlsym(RTLD_NEXT, "pthread_create")};
    return has_no_threads ? EAGAIN : real.call(thread, attributes, run, arg);
}

/* A seed with a name, which a thread looks up. */
static const char *name_seed(void)
{
    static char where[200];
    snprintf(where, sizeof where, "tcp://localhost%s", strrchr(getenv("AREG_SEEDS"), ':'));
    return where;
}

static void too_few_threads_are_an_error(void)
{
    const struct areg_op_options soon = {.timeout_ms = 300};
    struct areg_client *client;
    has_no_threads = true;
    enum areg_error error = areg_open(&client, name_seed(), NULL);
    if (!error)
        error = areg_put(client, "k", 1, "v", 1, &soon, NULL);
    MUST(error == AREG_EIO);
    has_no_threads = false;
    MUST(!client || works(client));
    areg_close(client);
}

static void threads_may_run_out_later(void)
{
    struct areg_client *client = open_cluster();
    unsigned host_count = 0;
    MUST(works(client));
    has_no_threads = true;
    MUST(areg_ping(client, NULL, note_host, &host_count) == AREG_OK && host_count > 0);
    lose_all_connections();
    MUST(works(client));
    has_no_threads = false;
    areg_close(client);
}

/* ---------------------------------------------------------------- descriptors */

static void assert_few_descriptors_are_enough_or_an_error(const char *where)
{
    const struct areg_op_options soon = {.timeout_ms = 300};
    struct rlimit before;
    MUST(getrlimit(RLIMIT_NOFILE, &before) == 0);
    const unsigned used_count = count_own("fd") - 1; /* it has opened one to count them */
    unsigned good_count = 0;
    for (unsigned left_count = 0; left_count < 12; left_count++) {
        const struct rlimit few = {.rlim_cur = used_count + left_count, .rlim_max = before.rlim_max};
        struct areg_client *client;
        MUST(setrlimit(RLIMIT_NOFILE, &few) == 0);
        enum areg_error error = areg_open(&client, where, NULL);
        if (!error)
            error = areg_put(client, "k", 1, "v", 1, &soon, NULL);
        MUST(error == AREG_EIO || error == AREG_OK);
        good_count += error == AREG_OK;
        MUST(setrlimit(RLIMIT_NOFILE, &before) == 0);
        MUST(!client || works(client)); /* descriptors are available again */
        areg_close(client);
    }
    MUST(good_count > 0);
}

static void too_few_descriptors_are_an_error(void)
{
    assert_few_descriptors_are_enough_or_an_error(getenv("AREG_SEEDS"));
    assert_few_descriptors_are_enough_or_an_error(name_seed());
    assert_few_descriptors_are_enough_or_an_error(write_settings());
}

static void descriptors_may_run_out_later(void)
{
    const struct areg_op_options soon = {.timeout_ms = 300};
    struct rlimit before;
    MUST(getrlimit(RLIMIT_NOFILE, &before) == 0);
    const struct rlimit none = {.rlim_cur = 3, .rlim_max = before.rlim_max};
    struct areg_client *client = open_cluster();
    struct areg_value *value;
    unsigned count = 0;
    MUST(works(client));
    MUST(setrlimit(RLIMIT_NOFILE, &none) == 0);
    lose_all_connections();
    MUST(areg_put(client, "k", 1, "v", 1, &soon, NULL) == AREG_EIO);
    MUST(areg_get(client, "k", 1, &soon, &value, NULL) == AREG_EIO);
    MUST(areg_list(client, "", 0, &soon, note_key, &count) == AREG_EIO);
    MUST(areg_ping(client, &soon, note_host, &count) == AREG_EIO);
    MUST(areg_fd(client) == -1);
    MUST(setrlimit(RLIMIT_NOFILE, &before) == 0);
    MUST(works(client));
    areg_close(client);
}

static void assert_stderr_is_free(void)
{
    for (int fd = 0; fd <= 2; fd++)
        MUST(fcntl(fd, F_GETFD) < 0);
}

static void descriptors_0_to_2_stay_free(void)
{
    for (int fd = 0; fd <= 2; fd++)
        close(fd);
    struct areg_client *client = open_cluster();
    MUST(works(client));
    MUST(areg_fd(client) > 2);
    assert_stderr_is_free();
    lose_all_connections();
    MUST(works(client));
    assert_stderr_is_free();
    areg_close(client);
}

/* ---------------------------------------------------------------- memory */

static rlim_t address_space_bytes(void)
{
    unsigned long page_count = 0;
    FILE *file = fopen("/proc/self/statm", "r");
    MUST(file && fscanf(file, "%lu", &page_count) == 1);
    fclose(file);
    return (rlim_t)page_count * (rlim_t)sysconf(_SC_PAGESIZE);
}

static void a_value_without_memory_for_it_is_an_error(void)
{
    static char large[AREG_VALUE_BYTES_MAX];
    const struct areg_op_options soon = {.timeout_ms = 500};
    struct areg_value *value;
    struct areg_client *client = open_cluster();
    MUST(areg_put(client, "large", 5, large, sizeof large, NULL, NULL) == AREG_OK);
    areg_close(client);
    malloc_trim(0);
    client = open_cluster();
    MUST(works(client));
    struct rlimit before;
    MUST(getrlimit(RLIMIT_AS, &before) == 0);
    const struct rlimit little = {.rlim_cur = address_space_bytes() + (2 << 20), .rlim_max = before.rlim_max};
    MUST(setrlimit(RLIMIT_AS, &little) == 0);
    MUST(areg_get(client, "large", 5, &soon, &value, NULL) == AREG_ENOMEM);
    MUST(setrlimit(RLIMIT_AS, &before) == 0);
    MUST(areg_get(client, "large", 5, NULL, &value, NULL) == AREG_OK);
    areg_value_free(value);
    MUST(areg_del(client, "large", 5, NULL, NULL) == AREG_OK);
    areg_close(client);
}

/* ---------------------------------------------------------------- stack */

static void note_done(const struct areg_result *result, void *arg)
{
    areg_value_free(result->value);
    ++*(unsigned *)arg;
}

static void call_what_blocks(struct areg_client *client)
{
    static char large[1 << 20];
    struct areg_value *value = areg_value_wrap(large, sizeof large, NULL, NULL);
    unsigned key_count = 0;
    unsigned host_count = 0;
    MUST(areg_put(client, "large", 5, large, sizeof large, NULL, NULL) == AREG_OK);
    MUST(areg_put_value(client, "large", 5, value, NULL, NULL) == AREG_OK);
    areg_value_free(value);
    MUST(areg_get(client, "large", 5, NULL, &value, NULL) == AREG_OK && areg_value_data(value));
    areg_value_free(value);
    MUST(areg_stat(client, "large", 5, NULL, NULL, NULL) == AREG_OK);
    MUST(areg_del(client, "large", 5, NULL, NULL) == AREG_OK);
    MUST(areg_list(client, "", 0, NULL, note_key, &key_count) == AREG_OK && key_count > 1);
    MUST(areg_ping(client, NULL, note_host, &host_count) == AREG_OK && host_count > 0);
}

static void call_what_does_not(struct areg_client *client)
{
    unsigned done_count = 0;
    uint64_t ids[2];
    const struct areg_request get = {
        .op = AREG_GET, .key = "program", .key_bytes = 7, .done = note_done, .arg = &done_count};
    const struct areg_request gets[2] = {get, get};
    MUST(areg_submit(client, gets, 2, ids) == AREG_OK);
    MUST(areg_fd(client) > 2);
    MUST(areg_cancel(client, ids[0]) == AREG_OK);
    MUST(areg_wait(client, ids[1]) == AREG_OK);
    while (done_count < 2)
        areg_run(client, AREG_FOREVER);
    areg_interrupt(client);
    areg_run(client, AREG_FOREVER);
    const struct areg_request unheard = {.op = AREG_GET, .key = "program", .key_bytes = 7};
    MUST(areg_submit(client, &unheard, 1, NULL) == AREG_OK); /* areg_close() ends it */
}

static void *call_everything(void *arg)
{
    struct areg_client *client;
    char detail[200];
    const struct areg_options options = {.inflight_max = 4096, .detail = detail, .detail_bytes = sizeof detail};
    MUST(areg_open(&client, arg, &options) == AREG_OK);
    MUST(works(client));
    struct areg_request requests[50];
    for (unsigned i = 0; i < 50; i++)
        requests[i] = (struct areg_request){
            .op = AREG_PUT, .key = "few", .key_bytes = 3, .data = "v", .data_bytes = 1, .done = AREG_KEEP};
    MUST(areg_submit(client, requests, 50, NULL) == AREG_OK);
    struct areg_result result;
    for (unsigned i = 0; i < 50; i++)
        MUST(areg_next(client, AREG_FOREVER, &result) && result.error == AREG_OK);
    call_what_blocks(client);
    call_what_does_not(client);
    areg_close(client);
    return NULL;
}

static void a_stack_of_64_kib_is_enough(void)
{
    enum { STACK_BYTES = 64 << 10 };
    pthread_attr_t small;
    pthread_t thread;
    const char *where[] = {getenv("AREG_SEEDS"), write_settings()};
    for (unsigned i = 0; i < 2; i++) {
        pthread_attr_init(&small);
        MUST(pthread_attr_setstacksize(&small, STACK_BYTES) == 0);
        MUST(pthread_create(&thread, &small, call_everything, (void *)where[i]) == 0);
        pthread_join(thread, NULL);
        pthread_attr_destroy(&small);
    }
}

int main(void)
{
    a_value_without_memory_for_it_is_an_error(); /* first, before threads leave malloc arenas with free memory */
    too_few_threads_are_an_error();
    threads_may_run_out_later();
    too_few_descriptors_are_an_error();
    descriptors_may_run_out_later();
    a_stack_of_64_kib_is_enough();
    descriptors_0_to_2_stay_free();
    return 0;
}
