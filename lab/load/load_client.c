#include "lab/load/load_client.h"

#include "codec/checksum.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/os/clock.h"

#include <inttypes.h>
#include <math.h>
#include <poll.h>
#include <stdlib.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/random.h>
#include <time.h>

/* The load also runs with the library of an older release, which lacks these functions. */
#pragma weak areg_clone_on_hub
#pragma weak areg_update

/* How often a waiting client checks whether it must stop. */
enum { STOP_POLL_MS = 50 };
/* The library's limit; each object has several pieces under way. */
enum { OBJECT_INFLIGHT_MAX = 4096 };

static enum areg_error move_to_hub(struct areg_client **handle, unsigned hub_index)
{
    struct areg_client *first = *handle;
    if (!areg_clone_on_hub)
        return AREG_EVERSION;
    const enum areg_error error = areg_clone_on_hub(handle, first, hub_index);
    areg_close(first);
    return error;
}

static enum areg_error open_handle(const struct load_options *load, unsigned index, struct areg_client **handle,
                                   char why[LOAD_WHY_BYTES])
{
    const struct areg_options options = {
        .timeout_ms = load->timeout_ms,
        .inflight_max = load->has_objects      ? OBJECT_INFLIGHT_MAX
                        : load->is_transacting ? LOAD_TXN_KEYS_MAX * load->depth
                                               : load->depth,
        .detail = why,
        .detail_bytes = LOAD_WHY_BYTES,
    };
    /* Loads without key files and a pool also run with the library of an older release, which has only areg_open(). */
    enum areg_error error = load->key_files.secret || load->key_files.values
                                ? areg_open_with_keys(handle, load->where, &options, &load->key_files)
                                : areg_open(handle, load->where, &options);
    if (!error && load->pool && (error = areg_use_pool(*handle, load->pool)) != AREG_OK)
        snprintf(why, LOAD_WHY_BYTES, "%s", areg_detail(*handle));
    if (!error && load->hub_count > 1 && (error = move_to_hub(handle, index % load->hub_count)) != AREG_OK)
        snprintf(why, LOAD_WHY_BYTES, "cannot use several hubs: %s", areg_strerror(error));
    if (!error && load->cache_bytes > 0 && (error = areg_cache_set(*handle, load->cache_bytes)) != AREG_OK)
        snprintf(why, LOAD_WHY_BYTES, "cannot create the cache: %s", areg_strerror(error));
    return error;
}

enum areg_error load_probe_objects(const struct load_options *options, char why[LOAD_WHY_BYTES])
{
    struct areg_client *handle = NULL;
    struct areg_object *object = NULL;
    char key[LOAD_KEY_BYTES];
    load_print_key(options, 0, key);
    enum areg_error error = open_handle(options, 0, &handle, why);
    if (!error) {
        error = areg_object_open(handle, key, strlen(key), NULL, &object);
        snprintf(why, LOAD_WHY_BYTES, "%s", areg_detail(handle));
    }
    areg_object_close(object);
    areg_close(handle);
    return error == AREG_ENOTFOUND ? AREG_OK : error;
}

enum areg_error load_client_init(struct load_client *client, struct load_shared *shared, unsigned index,
                                 char why[LOAD_WHY_BYTES])
{
    *client = (struct load_client){.shared = shared, .index = index};
    CHECK(pthread_mutex_init(&client->window_lock, NULL) == 0);
    const unsigned depth = shared->options.depth;
    client->slots = calloc(depth, sizeof *client->slots);
    client->free_slots = calloc(depth, sizeof *client->free_slots);
    client->requests = calloc(depth, sizeof *client->requests);
    snprintf(why, LOAD_WHY_BYTES, "out of memory");
    if (!client->slots || !client->free_slots || !client->requests)
        return AREG_ENOMEM;
    for (unsigned i = 0; i < depth; i++) {
        client->slots[i].client = client;
        client->slots[i].index = i;
        client->free_slots[client->free_count++] = i;
    }
    uint64_t seed;
    if (getrandom(&seed, sizeof seed, 0) != sizeof seed) {
        snprintf(why, LOAD_WHY_BYTES, "cannot get random numbers from the kernel");
        return AREG_EIO;
    }
    client->random.state = seed;
    client->next_stamp = random_next(&client->random);
    const struct load_options *load = &shared->options;
    const bool is_mixed = index >= load->reader_count + load->writer_count;
    client->read_percent = is_mixed ? load->read_percent : index < load->reader_count ? 100 : 0;
    enum areg_error error = open_handle(load, index, &client->handle, why);
    for (unsigned i = 0; !error && load->runs_chains && i < LOAD_CHAIN_FUNCTION_COUNT - 1; i++)
        error = open_handle(load, index, &client->later_handles[i], why);
    if (!error && load->sessions != LOAD_NO_SESSIONS && !load->runs_chains) {
        snprintf(why, LOAD_WHY_BYTES, "out of memory");
        error = areg_session_begin(client->handle, NULL, load->max_age_ms, &client->session);
    }
    return error;
}

void load_client_fini(struct load_client *client)
{
    if (client->session) /* an older library lacks the function */
        areg_session_free(client->session);
    areg_close(client->handle);
    for (unsigned i = 0; i < LOAD_CHAIN_FUNCTION_COUNT - 1; i++)
        areg_close(client->later_handles[i]);
    pthread_mutex_destroy(&client->window_lock);
    free(client->slots);
    free(client->free_slots);
    free(client->requests);
}

uint64_t load_client_counter(const struct load_client *client, enum areg_counter counter)
{
    uint64_t sum = areg_counter(client->handle, counter);
    for (unsigned i = 0; i < LOAD_CHAIN_FUNCTION_COUNT - 1 && client->later_handles[i]; i++)
        sum += areg_counter(client->later_handles[i], counter);
    return sum;
}

void load_client_count_reads(struct load_client *client, unsigned read_count, struct load_tally *tally)
{
    tally->read_count += read_count;
    if (client->shared->options.cache_bytes == 0)
        return;
    const uint64_t checked_hits = load_client_counter(client, AREG_COUNT_CACHE_HITS);
    const uint64_t silent_hits = load_client_counter(client, AREG_COUNT_SESSION_HITS);
    tally->hit_count += checked_hits - client->checked_hits + silent_hits - client->silent_hits;
    tally->silent_count += silent_hits - client->silent_hits;
    client->checked_hits = checked_hits;
    client->silent_hits = silent_hits;
}

/* ---------------------------------------------------------------- completions */

static uint64_t hash_value(const struct areg_value *value)
{
    struct areg_piece pieces[AREG_PIECES_MAX];
    struct slice slices[AREG_PIECES_MAX];
    const size_t piece_count = areg_value_pieces(value, pieces);
    for (size_t i = 0; i < piece_count; i++)
        slices[i] = slice_borrow(pieces[i].data, pieces[i].piece_bytes);
    return checksum_value_pieces(slices, (unsigned)piece_count);
}

static enum history_status status_of(enum areg_error error)
{
    if (error == AREG_OK || error == AREG_ENOTFOUND)
        return HISTORY_OK;
    return error == AREG_EMAYBE ? HISTORY_INFO : HISTORY_FAIL;
}

/* The end time is taken under the lock, so that lines are sorted by it. The checkers therefore see a slightly longer
 * operation. */
void load_slot_record(const struct load_slot *slot, struct history_op op, const char *key)
{
    struct load_shared *shared = slot->client->shared;
    op.client = shared->options.first_client + slot->client->index * shared->options.depth + slot->index;
    op.start_ns = slot->start_ns;
    pthread_mutex_lock(&shared->history_lock);
    op.end_ns = op.status == HISTORY_INFO ? UINT64_MAX : clock_now_ns();
    load_clock_print(shared->clock, shared->options.history, op, key);
    pthread_mutex_unlock(&shared->history_lock);
}

static void record(const struct load_slot *slot, const struct areg_result *result)
{
    struct load_shared *shared = slot->client->shared;
    const enum history_status status = status_of(result->error);
    const bool is_object = shared->options.has_objects; /* it has no tag at all */
    struct history_op op = {
        .kind = slot->op == AREG_GET ? HISTORY_READ : HISTORY_WRITE,
        .status = status,
        .has_value = slot->op == AREG_PUT || !result->error,
        .value_hash = result->value ? hash_value(result->value) : slot->value_hash,
        /* A failed operation has no tag, and a write of unknown outcome may not have chosen one yet. */
        .has_version = (status == HISTORY_OK && !is_object) || (status == HISTORY_INFO && result->tag.z > 0),
        .version = {.z = result->tag.z, .w = result->tag.writer},
    };
    if (slot->kind == LOAD_UPDATE && slot->op == AREG_PUT && !atomic_load(&shared->has_plain_keys)) {
        op.has_base = true;
        op.base = slot->base;
        op.is_refused = result->error == AREG_ESTALE;
    }
    load_slot_record(slot, op, slot->key);
}

static void note_filled(struct load_client *client, const struct areg_result *result)
{
    if (result->error == AREG_OK || client->fill_error)
        return;
    client->fill_error = result->error;
    snprintf(client->fill_detail, sizeof client->fill_detail, "%s%s%s", areg_strerror(result->error),
             result->detail[0] ? "; " : "", result->detail);
}

/* Count the bytes of one request. An update consists of two requests. */
static void count_request(struct load_client *client, const struct load_slot *slot, const struct areg_result *result)
{
    pthread_mutex_lock(&client->window_lock);
    struct load_window *window = &client->window;
    if (slot->op == AREG_PUT)
        window->bytes_written += slot->value_bytes;
    else if (result->error == AREG_OK)
        window->bytes_read += result->value_bytes;
    if (result->error == AREG_OK && slot->kind <= LOAD_WRITE)
        window->kinds[slot->kind].ok_bytes += slot->op == AREG_PUT ? slot->value_bytes : result->value_bytes;
    if (slot->op == AREG_GET)
        load_client_count_reads(client, 1, &window->kinds[slot->kind]);
    if (result->configuration > window->configuration)
        window->configuration = result->configuration;
    pthread_mutex_unlock(&client->window_lock);
}

void load_slot_end(struct load_slot *slot, enum areg_error error, uint64_t end_ns)
{
    struct load_client *client = slot->client;
    pthread_mutex_lock(&client->window_lock);
    struct load_tally *tally = &client->window.kinds[slot->kind];
    histogram_add(&tally->latency_ns, end_ns - slot->due_ns);
    tally->errors[error]++;
    const uint64_t due_ns = client->shared->options.due_ns;
    const bool has_succeeded = error == AREG_OK || error == AREG_ENOTFOUND;
    tally->on_time_count += due_ns > 0 && has_succeeded && end_ns - slot->due_ns <= due_ns;
    pthread_mutex_unlock(&client->window_lock);
    if (client->free_count == 0)
        client->free_since_ns = end_ns;
    client->free_slots[client->free_count++] = slot->index;
}

static enum areg_error begin_conditional_write(struct load_slot *slot, const struct areg_tag *base);

void load_slot_complete(const struct areg_result *result, void *arg)
{
    struct load_slot *slot = arg;
    struct load_client *client = slot->client;
    CHECK(result->error <= AREG_EMAYBE);
    /* Read the clock first, so that writing the history does not count as latency. */
    const uint64_t end_ns = clock_now_ns();
    if (client->shared->options.history)
        record(slot, result);
    areg_value_free(result->value);
    if (client->is_filling) {
        note_filled(client, result);
        client->free_slots[client->free_count++] = slot->index;
        return;
    }
    count_request(client, slot, result);
    enum areg_error error = result->error;
    const bool is_half_done = slot->kind == LOAD_UPDATE && slot->op == AREG_GET;
    if (is_half_done && (error == AREG_OK || error == AREG_ENOTFOUND)) {
        error = begin_conditional_write(slot, &result->tag);
        if (error == AREG_OK)
            return;
    }
    load_slot_end(slot, error, end_ns);
}

/* ---------------------------------------------------------------- operations */

/* The shift of the load at this time, or NULL. */
static const struct load_shift *shift_at(const struct load_client *client, uint64_t at_ns)
{
    const struct load_shift *shift = &client->shared->options.shift;
    if (shift->duration_ns == 0 || client->is_filling)
        return NULL;
    const uint64_t begin_ns = atomic_load(&client->shared->begin_ns) + shift->begin_ns;
    return at_ns >= begin_ns && at_ns - begin_ns < shift->duration_ns ? shift : NULL;
}

/* Log-uniform: every order of magnitude is equally likely. */
static size_t choose_value_bytes(struct load_client *client)
{
    const struct load_shift *shift = shift_at(client, client->turn_ns);
    if (shift)
        return shift->value_bytes;
    const size_t min = client->shared->options.value_bytes_min;
    const size_t max = client->shared->options.value_bytes_max;
    if (min == max)
        return min;
    enum { FRACTION_BITS = 53 };
    const double fraction =
        (double)(random_next(&client->random) >> (64 - FRACTION_BITS)) / (double)(UINT64_C(1) << FRACTION_BITS);
    const size_t value_bytes = (size_t)((double)min * pow((double)(max + 1) / (double)min, fraction));
    return value_bytes < min ? min : value_bytes > max ? max : value_bytes;
}

/* The value is the noise block, with every word XORed with a stamp that is used only once. */
void load_client_write_noise(const struct load_client *client, uint64_t stamp, uint8_t *to, size_t bytes)
{
    const uint64_t *noise = client->shared->noise;
    uint64_t words[NOISE_WORD_COUNT];
    const size_t word_count = (bytes + sizeof words[0] - 1) / sizeof words[0];
    for (size_t i = 0; i < NOISE_WORD_COUNT && i < word_count; i++)
        words[i] = noise[i] ^ stamp;
    for (size_t done_bytes = 0; done_bytes < bytes; done_bytes += sizeof words) {
        const size_t left_bytes = bytes - done_bytes;
        memcpy(to + done_bytes, words, left_bytes < sizeof words ? left_bytes : sizeof words);
    }
}

struct areg_value *load_client_make_value(struct load_client *client)
{
    const size_t value_bytes = choose_value_bytes(client);
    struct areg_value *value = areg_value_create(value_bytes);
    if (value)
        load_client_write_noise(client, client->next_stamp++, areg_value_data_mutable(value), value_bytes);
    return value;
}

/* Build the slot's next request, with a new value if it is a write. False: out of memory. */
static bool prepare_request(struct load_slot *slot, enum areg_op op, struct areg_request *request)
{
    struct load_client *client = slot->client;
    struct areg_value *value = NULL;
    slot->op = op;
    if (op == AREG_PUT && client->shared->options.has_objects) {
        slot->value_bytes = choose_value_bytes(client);
    } else if (op == AREG_PUT) {
        value = load_client_make_value(client);
        if (!value)
            return false;
        slot->value_bytes = areg_value_bytes(value);
        slot->value_hash = client->shared->options.history ? hash_value(value) : 0;
    }
    *request = (struct areg_request){
        .op = op,
        .key = slot->key,
        .key_bytes = strlen(slot->key),
        .value = value,
        .done = load_slot_complete,
        .arg = slot,
    };
    return true;
}

/* Give the handle's next requests the deadline of a slot. A late one gets the shortest time that can be told. */
static void tell_due(const struct load_slot *slot)
{
    const struct load_options *options = &slot->client->shared->options;
    if (options->due_ns == 0 || options->hides_due || slot->client->is_filling)
        return;
    const uint64_t end_ns = slot->due_ns + options->due_ns;
    const uint64_t left_ns = end_ns > slot->start_ns ? end_ns - slot->start_ns : 1;
    areg_due_set(slot->client->handle, (uint32_t)((left_ns + 999999) / 1000000));
}

/* The write of an update, conditional on the tag that its read returned. */
static enum areg_error begin_conditional_write(struct load_slot *slot, const struct areg_tag *base)
{
    struct areg_request request;
    if (!prepare_request(slot, AREG_PUT, &request))
        return AREG_ENOMEM;
    request.base = base;
    slot->base = (struct tag){.z = base->z, .w = base->writer};
    slot->start_ns = clock_now_ns();
    tell_due(slot);
    const enum areg_error error = areg_submit(slot->client->handle, &request, 1, NULL);
    areg_value_free(request.value);
    return error;
}

void load_print_key(const struct load_options *options, uint64_t key_index, char key[LOAD_KEY_BYTES])
{
    char directory[24] = "";
    char tag[12] = "";
    if (options->tag_count > 0) {
        snprintf(tag, sizeof tag, "#%u", (unsigned)(key_index / options->keys.key_count + 1));
        key_index %= options->keys.key_count;
    }
    if (options->directory_count > 0)
        snprintf(directory, sizeof directory, "d%" PRIu64 "/", key_index % options->directory_count);
    snprintf(key, LOAD_KEY_BYTES, "%s%s%s%" PRIu64 "%s%s", options->prefix, directory, tag[0] ? "log" : "k", key_index,
             options->owns_cluster ? "" : LOAD_KEY_SUFFIX, tag);
}

/* Prepare an operation on a key in a free slot, as the batch's next request; false without memory. `due_ns` is 0 if it
 * is due when it begins. */
static bool prepare(struct load_client *client, unsigned batch_index, enum load_kind kind, uint64_t key_index,
                    uint64_t due_ns)
{
    CHECK(client->free_count > 0 && batch_index < client->shared->options.depth);
    struct load_slot *slot = &client->slots[client->free_slots[client->free_count - 1]];
    slot->kind = kind;
    slot->due_ns = due_ns;
    load_print_key(&client->shared->options, key_index, slot->key);
    if (!prepare_request(slot, kind == LOAD_WRITE ? AREG_PUT : AREG_GET, &client->requests[batch_index]))
        return false;
    client->free_count--;
    return true;
}

/* Record the start of an operation. In an open loop it may be late. Waiting for a free slot is caused by the cluster;
 * only the remaining delay counts as the generator's lateness. */
static void begin_operation(struct load_client *client, struct load_slot *slot, uint64_t now_ns)
{
    slot->start_ns = now_ns;
    if (slot->due_ns == 0) {
        slot->due_ns = now_ns;
        return;
    }
    const uint64_t possible_ns = slot->due_ns > client->free_since_ns ? slot->due_ns : client->free_since_ns;
    histogram_add(&client->window.lateness_ns, now_ns - possible_ns);
}

/* Sessions have only blocking calls. */
static void run_in_session(struct load_client *client, const struct areg_request *request)
{
    struct areg_result result = {0};
    if (request->op == AREG_GET)
        result.error = areg_session_get(client->session, request->key, request->key_bytes, NULL, &result.value, NULL);
    else
        result.error = areg_session_put(client->session, request->key, request->key_bytes,
                                        areg_value_data(request->value), areg_value_bytes(request->value), NULL, NULL);
    result.value_bytes = result.value ? areg_value_bytes(result.value) : 0;
    areg_value_free(request->value);
    load_slot_complete(&result, request->arg);
}

/* Submit a batch. If that fails, its operations complete at once with the error. */
static void submit(struct load_client *client, unsigned batch_count)
{
    if (batch_count == 0)
        return;
    const uint64_t now_ns = clock_now_ns();
    pthread_mutex_lock(&client->window_lock);
    for (unsigned i = 0; i < batch_count; i++)
        begin_operation(client, client->requests[i].arg, now_ns);
    pthread_mutex_unlock(&client->window_lock);
    tell_due(client->requests[0].arg); /* the earliest of the batch */
    if (client->session && !client->is_filling) {
        run_in_session(client, client->requests);
        return;
    }
    if (client->shared->options.has_objects) {
        for (unsigned i = 0; i < batch_count; i++)
            load_object_begin(client->requests[i].arg);
        return;
    }
    if (client->shared->options.tag_count > 0) {
        for (unsigned i = 0; i < batch_count; i++)
            load_log_begin(&client->requests[i]);
        return;
    }
    const enum areg_error error = areg_submit(client->handle, client->requests, batch_count, NULL);
    for (unsigned i = 0; i < batch_count; i++) {
        areg_value_free(client->requests[i].value);
        if (error)
            load_slot_complete(&(struct areg_result){.error = error, .detail = areg_detail(client->handle)},
                               client->requests[i].arg);
    }
}

/* Submit a large value as an application would: right after making it, while it is still in the CPU's cache. Returns
 * the number of requests that remain in the batch. */
static unsigned submit_if_large(struct load_client *client, unsigned batch_count)
{
    enum { LARGE_BYTES = 256 << 10 };
    const struct areg_value *value = client->requests[batch_count - 1].value;
    if (!value || areg_value_bytes(value) < LARGE_BYTES)
        return batch_count;
    submit(client, batch_count);
    return 0;
}

static void run_handle(struct load_client *client, uint32_t wait_ms)
{
    if (client->shared->options.has_objects)
        load_objects_run(client, wait_ms);
    else if (client->shared->options.tag_count > 0)
        load_logs_run(client, wait_ms);
    else if (client->shared->options.is_transacting && !client->is_filling)
        load_txn_run(client, wait_ms);
    else
        areg_run(client->handle, wait_ms);
}

void load_client_fill(struct load_client *client)
{
    const struct load_options *options = &client->shared->options;
    const uint64_t key_count = options->keys.key_count * u64_max(options->tag_count, 1);
    client->is_filling = true;
    uint64_t key_index = client->index;
    bool goes_on = true;
    while (goes_on || client->free_count < options->depth) {
        unsigned batch_count = 0;
        goes_on = key_index < key_count && !client->fill_error && !atomic_load(&client->shared->is_stopped);
        while (goes_on && client->free_count > 0 && key_index < key_count) {
            if (!prepare(client, batch_count, LOAD_WRITE, key_index, 0)) {
                client->fill_error = AREG_ENOMEM;
                snprintf(client->fill_detail, sizeof client->fill_detail, "out of memory");
                goes_on = false;
                break;
            }
            batch_count++;
            key_index += load_client_count(options);
        }
        submit(client, batch_count);
        if (client->free_count < options->depth)
            run_handle(client, STOP_POLL_MS);
    }
    client->is_filling = false;
}

static enum areg_change leave(const void *data, size_t data_bytes, struct areg_value **next, void *arg)
{
    (void)data;
    (void)data_bytes;
    (void)next;
    (void)arg;
    return AREG_LEAVE;
}

/* areg_update() succeeds only in a decided pool, and such a pool stays decided. */
void load_client_probe_pools(struct load_client *client)
{
    struct load_shared *shared = client->shared;
    const struct load_options *options = &shared->options;
    for (uint64_t i = client->index; i < options->keys.key_count; i += load_client_count(options)) {
        char key[LOAD_KEY_BYTES];
        load_print_key(options, i, key);
        if (!areg_update || client->fill_error || atomic_load(&shared->is_stopped) ||
            areg_update(client->handle, key, strlen(key), NULL, leave, NULL, NULL) != AREG_OK) {
            atomic_store(&shared->has_plain_keys, true);
            return;
        }
    }
}

static enum areg_error read_key(struct areg_txn *txn, void *key)
{
    struct areg_value *value = NULL;
    const enum areg_error error = areg_txn_get(txn, key, strlen(key), &value, NULL);
    areg_value_free(value);
    return error;
}

void load_client_probe_txn(struct load_client *client)
{
    char key[LOAD_KEY_BYTES];
    load_print_key(&client->shared->options, 0, key);
    client->refuses_txn = areg_transact(client->handle, NULL, read_key, key, NULL) == AREG_EINVAL;
    if (!client->refuses_txn)
        return;
    client->fill_error = AREG_EINVAL;
    snprintf(client->fill_detail, sizeof client->fill_detail, "%s", areg_detail(client->handle));
}

/* Take one operation from the budget `op_count_max`; false if it is used up. */
static bool take_turn(struct load_shared *shared)
{
    uint64_t left = atomic_load(&shared->ops_left);
    while (left > 0)
        if (left == UINT64_MAX || atomic_compare_exchange_weak(&shared->ops_left, &left, left - 1))
            return true;
    return false;
}

static enum load_kind choose_kind(struct load_client *client)
{
    const struct load_options *options = &client->shared->options;
    const struct load_shift *shift = shift_at(client, client->turn_ns);
    const bool is_mixed = client->index >= options->reader_count + options->writer_count;
    const unsigned read_percent = shift && is_mixed ? shift->read_percent : client->read_percent;
    const bool reads = random_below(&client->random, 100) < read_percent;
    if (client->shared->options.is_transacting)
        return reads ? LOAD_MULTI_READ : LOAD_TRANSFER;
    if (reads)
        return LOAD_READ;
    return client->shared->options.is_updating ? LOAD_UPDATE : LOAD_WRITE;
}

/* Under KEY_LATEST, the key that was written longest ago is the next one to be written. */
static uint64_t choose_key(struct load_client *client, enum load_kind kind)
{
    struct load_shared *shared = client->shared;
    const struct key_choice *keys = &shared->options.keys;
    if (keys->kind != KEY_LATEST)
        return key_choice_next(keys, atomic_fetch_add(&shared->turn, 1), &client->random);
    if (kind == LOAD_READ || kind == LOAD_MULTI_READ)
        return key_choice_next(keys, atomic_load(&shared->write_turn), &client->random);
    return atomic_fetch_add(&shared->write_turn, 1) % keys->key_count;
}

/* With logs, the index of a key includes a tag. All tags are equally likely. */
static uint64_t choose_key_and_tag(struct load_client *client, enum load_kind kind)
{
    const struct load_options *options = &client->shared->options;
    const uint64_t tag_index = options->tag_count > 0 ? random_below(&client->random, options->tag_count) : 0;
    return choose_key(client, kind) + tag_index * options->keys.key_count;
}

/* A key that is chosen twice is replaced by the next one. */
static void choose_keys(struct load_client *client, enum load_kind kind, uint64_t *key_indices, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        key_indices[i] = choose_key(client, kind);
        for (unsigned j = 0; j < i;) {
            const bool is_taken = key_indices[j] == key_indices[i];
            key_indices[i] = (key_indices[i] + is_taken) % client->shared->options.keys.key_count;
            j = is_taken ? 0 : j + 1;
        }
    }
}

/* Begin a transaction in a free slot. */
static void begin_txn(struct load_client *client, enum load_kind kind, uint64_t due_ns)
{
    const struct load_options *options = &client->shared->options;
    struct load_slot *slot = &client->slots[client->free_slots[--client->free_count]];
    const unsigned wanted_count = kind == LOAD_TRANSFER ? 2 : LOAD_TXN_KEYS_MAX;
    slot->kind = kind;
    slot->due_ns = due_ns;
    slot->txn.key_count = wanted_count < options->keys.key_count ? wanted_count : (unsigned)options->keys.key_count;
    uint64_t key_indices[LOAD_TXN_KEYS_MAX];
    choose_keys(client, kind, key_indices, slot->txn.key_count);
    for (unsigned i = 0; i < slot->txn.key_count; i++)
        load_print_key(options, key_indices[i], slot->txn.keys[i]);
    pthread_mutex_lock(&client->window_lock);
    begin_operation(client, slot, clock_now_ns());
    pthread_mutex_unlock(&client->window_lock);
    tell_due(slot);
    load_txn_begin(slot);
}

/* Wait for something to happen, or until it is time for the next operation. */
static void wait_and_run(struct load_client *client, uint64_t next_due_ns)
{
    const uint64_t now_ns = clock_now_ns();
    if (next_due_ns == UINT64_MAX || client->free_count == 0) {
        run_handle(client, STOP_POLL_MS);
        return;
    }
    /* The timeout of areg_run() is in milliseconds, which is too coarse for an open loop. */
    uint64_t wait_ns = next_due_ns > now_ns ? next_due_ns - now_ns : 0;
    if (wait_ns > STOP_POLL_MS * UINT64_C(1000000))
        wait_ns = STOP_POLL_MS * UINT64_C(1000000);
    const struct timespec wait = {.tv_nsec = (long)wait_ns};
    struct pollfd poll_fd = {.fd = areg_fd(client->handle), .events = POLLIN};
    if (wait_ns > 0)
        ppoll(&poll_fd, 1, &wait, NULL);
    run_handle(client, AREG_NO_WAIT);
}

/* In an open loop, the time from the operation that is due at `due_ns` to the client's next one. */
static uint64_t interval_after(const struct load_client *client, uint64_t due_ns)
{
    const struct load_options *options = &client->shared->options;
    const struct load_shift *shift = shift_at(client, due_ns);
    return load_client_count(options) * UINT64_C(1000000000) / (shift ? shift->rate_hz : options->rate_hz);
}

/* Count as failed the operations that were due in an open loop but never got a slot, with their latency up to the end.
 * Otherwise a cluster that stalls at the end would look better than one that does not. */
static void count_missed(struct load_client *client, uint64_t due_ns, uint64_t end_ns)
{
    pthread_mutex_lock(&client->window_lock);
    for (; due_ns < end_ns && take_turn(client->shared); due_ns += interval_after(client, due_ns)) {
        client->turn_ns = due_ns;
        struct load_tally *tally = &client->window.kinds[choose_kind(client)];
        histogram_add(&tally->latency_ns, end_ns - due_ns);
        tally->errors[AREG_EBUSY]++;
    }
    pthread_mutex_unlock(&client->window_lock);
}

static void run(struct load_client *client)
{
    struct load_shared *shared = client->shared;
    const struct load_options *options = &shared->options;
    const bool is_open = options->rate_hz > 0;
    const unsigned client_count = load_client_count(options);
    const uint64_t interval_ns = is_open ? client_count * UINT64_C(1000000000) / options->rate_hz : 0;
    /* Clients of an open loop begin one after the other, not all at once. */
    const uint64_t begin_ns = atomic_load(&shared->begin_ns);
    uint64_t due_ns = is_open ? begin_ns + interval_ns * client->index / client_count : UINT64_MAX;
    const uint64_t end_ns = atomic_load(&shared->end_ns);
    uint64_t now_ns;
    bool goes_on;
    do {
        now_ns = clock_now_ns();
        goes_on = now_ns < end_ns && !atomic_load(&shared->is_stopped) && atomic_load(&shared->ops_left) > 0;
        unsigned batch_count = 0;
        /* Operations due before the end still begin, even if this thread wakes up just after the end. */
        for (unsigned room = client->free_count;
             room > 0 && (is_open ? due_ns <= now_ns && due_ns < end_ns : goes_on) && take_turn(shared); room--) {
            client->turn_ns = is_open ? due_ns : now_ns;
            const enum load_kind kind = choose_kind(client);
            if (options->is_transacting)
                begin_txn(client, kind, is_open ? due_ns : 0);
            else if (prepare(client, batch_count, kind, choose_key_and_tag(client, kind), is_open ? due_ns : 0))
                batch_count = submit_if_large(client, batch_count + 1);
            else
                break;
            due_ns += is_open ? interval_after(client, due_ns) : 0;
        }
        submit(client, batch_count);
        if (goes_on && (is_open || !client->session))
            wait_and_run(client, due_ns);
    } while (goes_on);
    if (is_open)
        count_missed(client, due_ns, now_ns < end_ns ? now_ns : end_ns);
    while (client->free_count < options->depth)
        run_handle(client, STOP_POLL_MS);
}

static void run_functions(struct load_client *client)
{
    struct load_shared *shared = client->shared;
    while (clock_now_ns() < atomic_load(&shared->end_ns) && !atomic_load(&shared->is_stopped) && take_turn(shared)) {
        uint64_t key_indices[LOAD_CHAIN_OP_COUNT];
        if (shared->options.runs_chains) {
            for (unsigned i = 0; i < LOAD_CHAIN_OP_COUNT; i++)
                key_indices[i] = choose_key(client, LOAD_WRITE);
            load_chains_run(client, key_indices);
            continue;
        }
        choose_keys(client, LOAD_WRITE, key_indices, LOAD_REQUEST_KEY_COUNT);
        load_functions_run_request(client, key_indices);
    }
}

void load_client_run(struct load_client *client)
{
    prctl(PR_SET_TIMERSLACK, 1UL); /* the default slack would delay each arrival by 50 us */
    const uint64_t begin_ns = clock_now_ns();
    const uint64_t begin_cpu_ns = clock_thread_ns();
    if (client->shared->options.runs_functions)
        run_functions(client);
    else
        run(client);
    client->run_cpu_ns = clock_thread_ns() - begin_cpu_ns;
    client->run_ns = clock_now_ns() - begin_ns;
}
