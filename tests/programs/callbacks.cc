// Callbacks that close their handle, block, or throw exceptions; and areg_next(), which needs no callback.
#include "program.h"

#include <clocale>
#include <locale.h>
#include <stdexcept>
#include <vector>

struct surprise {
};

static void close_it(const struct areg_result *result, void *arg)
{
    areg_value_free(result->value);
    areg_close(static_cast<struct areg_client *>(arg));
}

static bool close_in_list(const void *, size_t, struct areg_tag, void *arg)
{
    areg_close(static_cast<struct areg_client *>(arg));
    return true;
}

static void close_in_ping(const struct areg_host_status *, void *arg)
{
    areg_close(static_cast<struct areg_client *>(arg));
}

static struct areg_client *freed_of;
static unsigned freed_count;

static void close_in_free(void *, void *)
{
    areg_close(freed_of);
    freed_count++;
}

static struct areg_request get_request(areg_done_fn *done, void *arg)
{
    struct areg_request request = {};
    request.op = AREG_GET;
    request.key = "program";
    request.key_bytes = 7;
    request.done = done;
    request.arg = arg;
    return request;
}

static void closing_is_harmless_in_every_callback()
{
    struct areg_client *client = open_cluster();
    MUST(works(client));
    const struct areg_request get = get_request(close_it, client);
    MUST(areg_submit(client, &get, 1, nullptr) == AREG_OK);
    MUST(areg_run(client, AREG_FOREVER) == 1);
    MUST(works(client));
    MUST(areg_list(client, "", 0, nullptr, close_in_list, client) == AREG_OK);
    MUST(works(client));
    MUST(areg_ping(client, nullptr, close_in_ping, client) == AREG_OK);
    MUST(works(client));
    freed_of = client;
    static char memory[100000];
    struct areg_value *value = areg_value_wrap(memory, sizeof memory, close_in_free, nullptr);
    MUST(areg_put_value(client, "lent", 4, value, nullptr, nullptr) == AREG_OK);
    areg_value_free(value);
    MUST(works(client));
    areg_close(client);
    MUST(freed_count == 1);
}

static bool get_in_list(const void *, size_t, struct areg_tag, void *arg)
{
    return works(static_cast<struct areg_client *>(arg));
}

static void get_in_ping(const struct areg_host_status *, void *arg)
{
    MUST(works(static_cast<struct areg_client *>(arg)));
}

static void lists_and_pings_may_call_what_blocks()
{
    struct areg_client *client = open_cluster();
    MUST(works(client));
    MUST(areg_list(client, "", 0, nullptr, get_in_list, client) == AREG_OK);
    MUST(areg_ping(client, nullptr, get_in_ping, client) == AREG_OK);
    areg_close(client);
}

static void throw_it(const struct areg_result *result, void *)
{
    areg_value_free(result->value);
    throw surprise();
}

static bool throw_in_list(const void *, size_t, struct areg_tag, void *)
{
    throw surprise();
}

static void throw_in_ping(const struct areg_host_status *, void *)
{
    throw surprise();
}

template <typename Call> static void must_throw(Call call)
{
    try {
        call();
    } catch (const surprise &) {
        return;
    }
    MUST(!"an exception gets through");
}

static void count_done(const struct areg_result *result, void *arg)
{
    areg_value_free(result->value);
    ++*static_cast<unsigned *>(arg);
}

static void throw_in_any(struct areg_client *client, unsigned which)
{
    const struct areg_request get = get_request(throw_it, nullptr);
    if (which == 0) {
        MUST(areg_submit(client, &get, 1, nullptr) == AREG_OK);
        areg_run(client, AREG_FOREVER);
    } else if (which == 1) {
        MUST(areg_list(client, "", 0, nullptr, throw_in_list, nullptr) == AREG_OK);
    } else {
        MUST(areg_ping(client, nullptr, throw_in_ping, nullptr) == AREG_OK);
    }
}

// Closing ends the operations in progress, and leaves no descriptor open.
static void a_handle_can_be_closed_after_an_exception()
{
    for (unsigned i = 0; i < 3; i++) {
        const unsigned before_count = count_own("fd");
        unsigned done_count = 0;
        const struct areg_request get = get_request(count_done, &done_count);
        struct areg_client *client = open_cluster();
        MUST(works(client));
        must_throw([=] { throw_in_any(client, i); });
        MUST(areg_submit(client, &get, 1, nullptr) == AREG_OK);
        areg_close(client);
        MUST(done_count == 1);
        MUST(count_own("fd") == before_count);
    }
}

static void a_handle_outlives_exceptions()
{
    struct areg_client *client = open_cluster();
    MUST(works(client));
    const struct areg_request get = get_request(throw_it, nullptr);
    MUST(areg_submit(client, &get, 1, nullptr) == AREG_OK);
    must_throw([=] { areg_run(client, AREG_FOREVER); });
    MUST(works(client));
    // Amid a call that waits for another operation.
    MUST(areg_submit(client, &get, 1, nullptr) == AREG_OK);
    must_throw([=] {
        while (put_text(client, "other", "text") == AREG_OK)
            continue;
    });
    MUST(works(client));
    must_throw([=] { MUST(areg_list(client, "", 0, nullptr, throw_in_list, nullptr) == AREG_OK); });
    must_throw([=] { MUST(areg_ping(client, nullptr, throw_in_ping, nullptr) == AREG_OK); });
    MUST(works(client));
    areg_close(client);

    client = open_nothing();
    MUST(areg_submit(client, &get, 1, nullptr) == AREG_OK);
    must_throw([=] { areg_close(client); });
    areg_close(client); // once more
}

static void outcomes_are_told_one_by_one()
{
    struct areg_client *client = open_cluster();
    std::vector<struct areg_request> requests(1024, get_request(AREG_KEEP, nullptr));
    std::vector<uint64_t> ids(requests.size());
    MUST(works(client));
    for (size_t i = 0; i < requests.size(); i++)
        requests[i].arg = &requests[i];
    MUST(areg_submit(client, requests.data(), requests.size(), ids.data()) == AREG_OK);
    std::vector<bool> has_ended(requests.size());
    struct areg_result result;
    for (size_t i = 0; i < requests.size(); i++) {
        MUST(areg_next(client, AREG_FOREVER, &result));
        const size_t which = static_cast<struct areg_request *>(result.arg) - requests.data();
        MUST(which < requests.size() && !has_ended[which] && result.id == ids[which]);
        MUST(result.error == AREG_OK && areg_value_bytes(result.value) == 5);
        areg_value_free(result.value);
        has_ended[which] = true;
    }
    MUST(!areg_next(client, AREG_FOREVER, &result));
    MUST(!areg_next(client, AREG_NO_WAIT, &result));

    // A batch above inflight_max is invalid; a full handle is only busy.
    requests.push_back(requests[0]);
    MUST(areg_submit(client, requests.data(), requests.size(), nullptr) == AREG_EINVAL);
    requests.pop_back();
    MUST(areg_submit(client, requests.data(), requests.size(), nullptr) == AREG_OK);
    MUST(areg_submit(client, requests.data(), 1, nullptr) == AREG_EBUSY);
    areg_close(client); // with outcomes that were never collected
}

static void the_locale_of_a_thread_stays()
{
    const locale_t own = newlocale(LC_ALL_MASK, "C", nullptr);
    uselocale(own);
    struct areg_client *client;
    MUST(areg_open(&client, write_settings(), nullptr) == AREG_OK);
    areg_close(client);
    MUST(uselocale(nullptr) == own);
    uselocale(LC_GLOBAL_LOCALE);
    freelocale(own);
}

int main()
{
    closing_is_harmless_in_every_callback();
    lists_and_pings_may_call_what_blocks();
    a_handle_can_be_closed_after_an_exception();
    a_handle_outlives_exceptions();
    outcomes_are_told_one_by_one();
    the_locale_of_a_thread_stays();
    return 0;
}
