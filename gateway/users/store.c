#include "gateway/users/store.h"

#include "core/base/time_units.h"
#include "core/os/clock.h"
#include "net/crypto/secret_file.h"

#include <poll.h>

#define LOOK_NS (200 * MS)
#define VALID_NS (900 * MS)
#define REFRESH_NS (2 * SECOND) /* of the handle */

enum {
    PAUSE_MS_MIN = 10, /* so that wrong tokens cannot keep the hosts busy */
    STAT_TIMEOUT_MS = 2000,
};

/* ---------------------------------------------------------------- the register */

static const char *refuse_plain(const char *name, const char *value, void *arg)
{
    (void)value, (void)arg;
    return text_is(name, "plain") ? "with \"plain\", any client could forge users; remove that line" : NULL;
}

bool user_place_open(const struct call *call, struct user_place place, struct areg_client **client,
                     enum exit_code *code)
{
    char why[WHY_TEXT_BYTES];
    struct call sealed = *call;
    sealed.flags.values = place.key_path;
    sealed.hint = NULL;
    if (!place.key_path || !place.key_path[0] || !place.pool[0]) {
        *code = call_fail_usage(call, "%s",
                                place.pool[0] ? "give --users-key FILE, such as gateway/users.secret from init. If the "
                                                "cluster has no users yet, make one: areg-reconfig keygen --values FILE"
                                              : "--users-pool needs the name of a pool");
        return false;
    }
    enum areg_error error = secret_file_read(place.key_path, "key of the users", refuse_plain, NULL, why);
    if (!error && !call_open(&sealed, client, code))
        return false;
    if (!error && (error = areg_use_pool(*client, place.pool)) != AREG_OK) {
        why_fail(why, error, "--users-pool: %s", areg_detail(*client));
        areg_close(*client);
        *client = NULL;
    }
    if (error)
        *code = call_fail_error(call, error, "%s", why);
    return !error;
}

bool user_place_is_open(struct areg_client *client, struct areg_tag tag)
{
    const struct areg_op_options quick = {.timeout_ms = STAT_TIMEOUT_MS};
    struct areg_tag found;
    struct areg_client *clone = NULL;
    const bool is_open =
        areg_clone(&clone, client) == AREG_OK && areg_use_pool(clone, "") == AREG_OK &&
        areg_stat(clone, USER_TABLE_KEY, strlen(USER_TABLE_KEY), &quick, &found, &(uint64_t){0}) == AREG_OK &&
        found.z == tag.z && found.writer == tag.writer;
    areg_close(clone);
    return is_open;
}

enum areg_error user_table_read(struct areg_client *client, struct areg_tag *known, struct user_table **table,
                                char why[WHY_TEXT_BYTES])
{
    const struct slice key = slice_of_text(USER_TABLE_KEY);
    const struct areg_op_options quick = {.timeout_ms = STAT_TIMEOUT_MS};
    struct areg_tag tag = {0};
    struct areg_value *value = NULL;
    struct fields fields = {0};
    *table = NULL;
    enum areg_error error = known ? areg_stat(client, key.at, key.bytes, &quick, &tag, &(uint64_t){0}) : AREG_OK;
    if (known && !error && tag.z == known->z && tag.writer == known->writer)
        return AREG_OK;
    error = error ? error : areg_get(client, key.at, key.bytes, NULL, &value, &tag);
    if (error && error != AREG_ENOTFOUND)
        return why_fail(why, error, "cannot read the users: %s", areg_detail(client));
    const struct slice stored =
        value ? slice_borrow(areg_value_data(value), areg_value_bytes(value)) : (struct slice){0};
    if (value && !stored.at)
        fields_fail(&fields, AREG_ENOMEM, "out of memory");
    else
        *table = user_table_decode(&fields, stored);
    areg_value_free(value);
    if (known && *table)
        *known = tag;
    return why_fail(why, fields.error, "cannot read the users: %s", fields.why);
}

/* ---------------------------------------------------------------- the thread */

/* It takes `table`, which may be NULL. */
static void publish(struct user_store *store, struct user_table *table, uint64_t begin_ns, const char *failure)
{
    pthread_mutex_lock(&store->lock);
    const struct user_view former = store->view;
    store->view =
        (struct user_view){table ? table : former.table, failure ? former.read_ns : begin_ns, failure != NULL};
    pthread_cond_broadcast(&store->changed);
    pthread_mutex_unlock(&store->lock);
    if (table)
        user_table_unref(former.table);
    if (failure && !former.has_failed)
        log_write(store->log, LOG_WARN, "%s", failure);
    else if (!failure && former.has_failed)
        log_write(store->log, LOG_INFO, "the users can be read again");
}

static enum areg_error look(struct user_store *store, char why[WHY_TEXT_BYTES])
{
    struct user_table *table;
    const uint64_t begin_ns = clock_now_ns();
    const enum areg_error error = user_table_read(store->client, &store->tag, &table, why);
    publish(store, table, begin_ns, error ? why : NULL);
    return error;
}

/* The cluster or the pool may have been made anew and restored, and only a new handle finds that. */
static void start_over(struct user_store *store)
{
    struct areg_client *client;
    struct user_table *table;
    struct areg_tag tag = {0};
    enum exit_code code;
    char why[WHY_TEXT_BYTES];
    const uint64_t begin_ns = clock_now_ns();
    if (!user_place_open(store->call, store->place, &client, &code))
        return;
    if (user_table_read(client, &tag, &table, why) != AREG_OK || !table || table->count == 0) {
        user_table_unref(table);
        areg_close(client);
        return;
    }
    areg_close(store->client);
    store->client = client;
    store->tag = tag;
    handles_replace(&store->handles, client);
    publish(store, table, begin_ns, NULL);
}

static bool wait_until(struct user_store *store, uint64_t until_ns)
{
    const struct timespec until = {(time_t)(until_ns / SECOND), (long)(until_ns % SECOND)};
    return pthread_cond_clockwait(&store->changed, &store->lock, CLOCK_MONOTONIC, &until) == 0;
}

/* False: the gateway stops. */
static bool await_look(struct user_store *store, uint64_t due_ns)
{
    poll(NULL, 0, PAUSE_MS_MIN);
    pthread_mutex_lock(&store->lock);
    while (!store->is_hurried && !store->is_stopping && wait_until(store, due_ns))
        continue;
    store->is_hurried = false;
    const bool goes_on = !store->is_stopping;
    pthread_mutex_unlock(&store->lock);
    return goes_on;
}

static void *run(void *arg)
{
    struct user_store *store = arg;
    char why[WHY_TEXT_BYTES];
    uint64_t looked_ns = clock_now_ns();
    for (uint64_t refreshed_ns = looked_ns; await_look(store, looked_ns + LOOK_NS);) {
        const bool had_failed = store->view.has_failed;
        looked_ns = clock_now_ns();
        const enum areg_error error = look(store, why);
        if (clock_now_ns() < refreshed_ns + REFRESH_NS)
            continue;
        handles_refresh(&store->handles, store->client);
        if (error && had_failed)
            start_over(store);
        refreshed_ns = clock_now_ns();
    }
    return NULL;
}

enum areg_error user_store_start(struct user_store *store, char why[WHY_TEXT_BYTES])
{
    store->handles.hub_count = 1;
    const enum areg_error error = look(store, why);
    if (error && error != AREG_EUNAVAIL)
        return error;
    if (!error && store->view.table->count > 0 && user_place_is_open(store->client, store->tag))
        return why_fail(why, AREG_EINVAL, USERS_OPEN_TEXT);
    handles_refresh(&store->handles, store->client);
    store->is_running = pthread_create(&store->thread, NULL, run, store) == 0;
    return store->is_running ? AREG_OK : why_fail(why, AREG_EIO, "cannot start a thread");
}

void user_store_stop(struct user_store *store)
{
    pthread_mutex_lock(&store->lock);
    store->is_stopping = true;
    pthread_cond_broadcast(&store->changed);
    pthread_mutex_unlock(&store->lock);
    if (store->is_running)
        pthread_join(store->thread, NULL);
    handles_fini(&store->handles);
    areg_close(store->client);
    user_table_unref(store->view.table);
}

/* ---------------------------------------------------------------- for requests */

void user_store_view(struct user_store *store, struct user_view *view)
{
    struct user_table *former = view->table;
    pthread_mutex_lock(&store->lock);
    *view = store->view;
    if (view->table != former)
        user_table_ref(view->table);
    pthread_mutex_unlock(&store->lock);
    if (view->table != former)
        user_table_unref(former);
}

static void hurry(struct user_store *store)
{
    if (!store->is_hurried)
        pthread_cond_broadcast(&store->changed);
    store->is_hurried = true;
}

void user_store_hurry(struct user_store *store)
{
    pthread_mutex_lock(&store->lock);
    hurry(store);
    pthread_mutex_unlock(&store->lock);
}

bool user_store_await(struct user_store *store, const struct user_view *view, uint64_t deadline_ns)
{
    bool has_time = true;
    pthread_mutex_lock(&store->lock);
    hurry(store);
    while (has_time && store->view.read_ns == view->read_ns && !store->view.has_failed)
        has_time = wait_until(store, deadline_ns);
    pthread_mutex_unlock(&store->lock);
    return has_time && clock_now_ns() < deadline_ns;
}

enum user_verdict user_view_judge(const struct user_view *view, bool is_allowed, uint64_t begin_ns)
{
    if (is_allowed && clock_now_ns() < view->read_ns + VALID_NS)
        return VERDICT_YES;
    if (!is_allowed && view->read_ns >= begin_ns)
        return VERDICT_NO;
    return view->has_failed ? VERDICT_UNKNOWN : VERDICT_WAIT;
}
