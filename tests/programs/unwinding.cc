/*
 * Updates, locks, queues and logs in a decided pool: with exceptions, cancelled threads, fork(), and 64 KiB of stack.
 */
#include "program.h"

#include <functional>
#include <pthread.h>
#include <sys/wait.h>
#include <unistd.h>

using action = std::function<void()>;

static areg_client *client;
static const areg_lease_options forever = {0, AREG_FOREVER, AREG_FOREVER};

static areg_error update_with(action act)
{
    const auto change = [](const void *, size_t, areg_value **next, void *arg) {
        *next = areg_value_wrap("new", 3, nullptr, nullptr);
        (*static_cast<action *>(arg))();
        return AREG_WRITE;
    };
    return areg_update(client, "k", 1, nullptr, change, &act, nullptr);
}

static bool act_on_record(const areg_record *, void *arg)
{
    (*static_cast<action *>(arg))();
    return true;
}

static areg_error read_with(action act)
{
    return areg_log_next(client, "log", 3, 0, nullptr, act_on_record, &act, nullptr);
}

/* The action runs in the callback of another operation, while this call waits. */
static areg_error take_with(action act)
{
    areg_request request = {};
    request.op = AREG_DEL;
    request.key = "other";
    request.key_bytes = 5;
    request.done = [](const areg_result *, void *arg) { (*static_cast<action *>(arg))(); };
    request.arg = &act;
    MUST(areg_submit(client, &request, 1, nullptr) == AREG_OK);
    areg_job job;
    return areg_queue_take(client, "empty", 5, &forever, &job);
}

static void *on_small_stack(action act)
{
    pthread_attr_t attributes;
    pthread_t thread;
    void *result;
    const auto run = [](void *arg) -> void * {
        (*static_cast<action *>(arg))();
        return nullptr;
    };
    MUST(pthread_attr_init(&attributes) == 0 && pthread_attr_setstacksize(&attributes, 64 << 10) == 0);
    MUST(pthread_create(&thread, &attributes, run, &act) == 0 && pthread_join(thread, &result) == 0);
    return result;
}

static void use_everything()
{
    static char bytes[100000];
    areg_record records[AREG_LOG_BATCH_MAX] = {};
    for (areg_record &record : records) {
        record.data = bytes;
        record.data_bytes = &record < records + 2 ? sizeof bytes : 200;
    }
    uint64_t token;
    areg_job job;
    MUST(areg_log_append(client, "log", 3, records, AREG_LOG_BATCH_MAX, nullptr, nullptr) == AREG_OK);
    MUST(areg_log_trim(client, "log", 3, AREG_LOG_END, nullptr) == AREG_OK);
    MUST(areg_log_append(client, "log", 3, records, 2, nullptr, nullptr) == AREG_OK);
    MUST(read_with([] { MUST(update_with([] { MUST(works(client)); }) == AREG_OK); }) == AREG_OK);
    MUST(areg_lock_acquire(client, "lock", 4, &forever, &token) == AREG_OK);
    MUST(areg_fenced_put(client, "fenced", 6, token, bytes, sizeof bytes, nullptr) == AREG_OK);
    MUST(areg_queue_push(client, "queue", 5, bytes, AREG_JOB_BYTES_MAX, nullptr, nullptr) == AREG_OK);
    MUST(areg_queue_take(client, "queue", 5, nullptr, &job) == AREG_OK);
    areg_value_free(job.value);
}

static void leave_early(areg_error (*call_with)(action))
{
    try {
        call_with([] { throw 1; });
        MUST(false);
    } catch (int) {
    }
    const action cancel = [] {
        pthread_cancel(pthread_self());
        pthread_testcancel();
    };
    MUST(on_small_stack([&] { call_with(cancel); }) == PTHREAD_CANCELED);
    pid_t child = -1;
    const areg_error error = call_with([&] {
        areg_close(client); /* ignored */
        if ((child = fork()) != 0)
            areg_interrupt(client);
    });
    if (child == 0)
        _exit(error == AREG_EINVAL ? 0 : 1);
    int status;
    MUST(error == AREG_ECANCELED);
    MUST(waitpid(child, &status, 0) == child && status == 0);
    MUST(has_text(client, "k", "old"));
}

int main()
{
    const unsigned descriptor_count = count_own("fd");
    client = open_cluster();
    on_small_stack(use_everything);
    MUST(put_text(client, "k", "old") == AREG_OK);
    for (const auto call_with : {update_with, read_with, take_with})
        leave_early(call_with);
    MUST(on_small_stack([] { take_with([] { pthread_cancel(pthread_self()); }); }) == PTHREAD_CANCELED);
    areg_close(client);
    MUST(count_own("fd") == descriptor_count); /* no call is left open, so areg_close() was not ignored */
    return 0;
}
