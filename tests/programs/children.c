/* A program that forks while it uses the library. */
#define _GNU_SOURCE
#include "busy.h"

#include <sys/wait.h>
#include <unistd.h>

static bool note_key(const void *key, size_t key_bytes, struct areg_tag tag, void *arg)
{
    (void)key, (void)key_bytes, (void)tag, (void)arg;
    return true;
}

static void note_host(const struct areg_host_status *host, void *arg)
{
    (void)host, (void)arg;
}

static void note_nothing(const struct areg_result *result, void *arg)
{
    (void)result, (void)arg;
}

static void everything_is_refused_at_once(struct areg_client *client)
{
    const struct areg_request get = {.op = AREG_GET, .key = "k", .key_bytes = 1, .done = note_nothing};
    const double begin_s = now_s();
    struct areg_value *value;
    struct areg_result result;
    MUST(areg_get(client, "k", 1, NULL, &value, NULL) == AREG_EINVAL && !value);
    MUST(put_text(client, "k", "v") == AREG_EINVAL);
    MUST(areg_del(client, "k", 1, NULL, NULL) == AREG_EINVAL);
    MUST(areg_stat(client, "k", 1, NULL, NULL, NULL) == AREG_EINVAL);
    MUST(strstr(areg_detail(client), "parent") != NULL);
    MUST(areg_submit(client, &get, 1, NULL) == AREG_EINVAL);
    MUST(areg_run(client, AREG_FOREVER) == 0);
    MUST(!areg_next(client, AREG_FOREVER, &result));
    MUST(areg_wait(client, 1) == AREG_EINVAL);
    MUST(areg_cancel(client, 1) == AREG_EINVAL);
    MUST(areg_fd(client) == -1);
    MUST(areg_list(client, "", 0, NULL, note_key, NULL) == AREG_EINVAL);
    MUST(areg_ping(client, NULL, note_host, NULL) == AREG_EINVAL);
    areg_interrupt(client);
    areg_close(client);
    MUST(now_s() - begin_s < 0.5);
}

/* A child that hangs is ended by a signal, which its parent then notices. */
static pid_t fork_for_a_while(void)
{
    const pid_t child = fork();
    if (child == 0)
        alarm(20);
    return child;
}

static void await(pid_t child)
{
    int status;
    MUST(waitpid(child, &status, 0) == child && status == 0);
}

static void a_child_begins_anew(void)
{
    struct areg_client *client = open_cluster();
    MUST(works(client));
    MUST(areg_fd(client) >= 0);
    const unsigned before_count = count_own("fd");
    const pid_t child = fork_for_a_while();
    if (child == 0) {
        everything_is_refused_at_once(client);
        MUST(count_own("fd") < before_count); /* the connections are the parent's alone */
        client = open_cluster();
        MUST(works(client));
        areg_close(client);
        exit(0);
    }
    MUST(works(client)); /* meanwhile */
    await(child);
    MUST(works(client));
    areg_close(client);
}

static void count_done(const struct areg_result *result, void *arg)
{
    (void)result;
    ++*(unsigned *)arg;
}

/* The parent's operations continue, and their callbacks do not run in the child. */
static void closing_in_a_child_only_frees_memory(void)
{
    unsigned done_count = 0;
    struct areg_client *client = open_cluster();
    const struct areg_request put = {.op = AREG_PUT,
                                     .key = "k",
                                     .key_bytes = 1,
                                     .data = "v",
                                     .data_bytes = 1,
                                     .done = count_done,
                                     .arg = &done_count};
    MUST(works(client));
    MUST(areg_submit(client, &put, 1, NULL) == AREG_OK);
    const pid_t child = fork_for_a_while();
    if (child == 0) {
        const double begin_s = now_s();
        areg_close(client);
        MUST(done_count == 0);
        MUST(now_s() - begin_s < 0.5);
        exit(0);
    }
    await(child);
    MUST(areg_run(client, AREG_FOREVER) == 1 && done_count == 1);
    MUST(works(client));
    areg_close(client);
}

static void children_of_a_busy_program_begin_anew(void)
{
    pthread_t threads[3];
    struct areg_client *client = open_cluster();
    for (unsigned i = 0; i < 3; i++)
        MUST(pthread_create(&threads[i], NULL, go_on, NULL) == 0);
    for (unsigned i = 0; i < 50; i++) {
        const pid_t child = fork_for_a_while();
        if (child == 0) {
            areg_close(client);
            client = open_cluster();
            MUST(works(client));
            areg_close(client);
            _exit(0);
        }
        MUST(works(client));
        await(child);
    }
    is_over = true;
    for (unsigned i = 0; i < 3; i++)
        pthread_join(threads[i], NULL);
    areg_close(client);
}

static void fork_and_return(const struct areg_result *result, void *arg)
{
    (void)result;
    *(pid_t *)arg = fork_for_a_while();
}

static void a_callback_may_fork(void)
{
    struct areg_client *client = open_cluster();
    pid_t child = -1;
    const struct areg_request put = {.op = AREG_PUT,
                                     .key = "k",
                                     .key_bytes = 1,
                                     .data = "v",
                                     .data_bytes = 1,
                                     .done = fork_and_return,
                                     .arg = &child};
    MUST(areg_submit(client, &put, 1, NULL) == AREG_OK);
    while (child == -1)
        areg_run(client, AREG_FOREVER);
    if (child == 0) {
        areg_close(client);
        exit(0);
    }
    MUST(works(client));
    await(child);
    areg_close(client);
}

int main(void)
{
    a_child_begins_anew();
    closing_in_a_child_only_frees_memory();
    a_callback_may_fork();
    children_of_a_busy_program_begin_anew();
    return 0;
}
