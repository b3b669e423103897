/* The loads of a study: their clients begin operations in a closed or an open loop, and measure them. */
#include "sim/study/study_inside.h"

#include <math.h>
#include <stdlib.h>

/* Slots that match replies to a client's operations: all running ones, plus those that end within a round trip. */
enum { SLOT_MAX = STUDY_DEPTH_MAX + 16 };

/* A running operation, or an ended one that may still get replies. */
struct study_slot {
    uint32_t op_index; /* UINT32_MAX: none yet */
    bool is_open;
    bool has_read; /* an update whose write is about to begin */
    struct study_op op;
    struct config_id last_config; /* the configuration that it last asked for data */
};

struct study_client {
    struct study_load *load;
    struct random_source random;
    uint64_t turn;
    unsigned open_count;
    unsigned next_slot;
    struct study_slot slots[SLOT_MAX];
    /* Open loop: the due times of operations that are waiting to start. */
    uint64_t *dues_ns;
    size_t due_first;
    size_t due_end;
    size_t due_room;
};

/* The number of slots that one client uses; see SLOT_MAX. */
static unsigned slot_count(const struct study_client *client)
{
    return client->load->options->depth + SLOT_MAX - STUDY_DEPTH_MAX;
}

void study_loads_init(struct study *study)
{
    const uint64_t seed = study->options->seed;
    const uint64_t stride = UINT64_C(0x9E3779B97F4A7C15);
    struct random_source arrivals = {seed ^ UINT64_C(0x5DEECE66D)};
    struct random_source arrival_seeds = {~seed};
    for (unsigned i = 0; i < study->load_count; i++) {
        study->report[i] = (struct study_report){0};
        study->loads[i] = (struct study_load){.options = &study->options[i],
                                              .report = &study->report[i],
                                              .client_first = study->client_count,
                                              .key_first = study->key_count,
                                              .arrivals = arrivals};
        arrivals.state = random_next(&arrival_seeds);
        study->client_count += study_client_count(&study->options[i]);
        study->key_count += study->options[i].key_count;
    }
    CHECK(study->client_count > 0);
    study->clients = calloc(study->client_count, sizeof *study->clients);
    CHECK(study->clients != NULL);
    struct study_load *load = study->loads;
    for (uint32_t i = 0; i < study->client_count; i++) {
        struct random_source seeds = {seed + i * stride};
        load += i == load->client_first + study_client_count(load->options);
        study->clients[i].load = load;
        study->clients[i].random.state = random_next(&seeds);
        for (unsigned j = 0; j < SLOT_MAX; j++)
            study->clients[i].slots[j].op_index = UINT32_MAX;
    }
}

void study_loads_fini(struct study *study)
{
    for (uint32_t i = 0; i < study->client_count; i++)
        free(study->clients[i].dues_ns);
    free(study->clients);
}

/* ---------------------------------------------------------------- beginning operations */

/* An operation of this client, without its key and its times. */
static struct study_op choose_op(struct study *study, uint32_t client_index)
{
    struct study_client *client = &study->clients[client_index];
    const struct study_options *options = client->load->options;
    const unsigned place = client_index - client->load->client_first;
    const bool is_mixed = place >= options->reader_count + options->writer_count;
    const bool is_read =
        is_mixed ? random_below(&client->random, 100) < options->read_percent : place < options->reader_count;
    return (struct study_op){
        .kind = is_read ? CLIENT_GET : CLIENT_PUT, .is_update = !is_read && options->is_updating, .client = place};
}

/* Submit the operation in a free slot. An update without a `base` begins with its read. */
static void submit(struct study *study, uint32_t client_index, struct study_op op, const struct tag *base)
{
    struct study_client *client = &study->clients[client_index];
    const struct study_options *options = client->load->options;
    CHECK(client->open_count < options->depth);
    do
        client->next_slot = (client->next_slot + 1) % slot_count(client);
    while (client->slots[client->next_slot].is_open);
    client->slots[client->next_slot] = (struct study_slot){.op_index = study->sim->op_count, .is_open = true, .op = op};
    client->open_count++;
    struct op_request request = {.kind = op.is_update && !base ? CLIENT_GET : op.kind,
                                 .key_index = client->load->key_first + (uint32_t)op.key_index,
                                 .value_bytes = options->value_bytes,
                                 .timeout_ns = options->timeout_ns,
                                 .has_base = base != NULL,
                                 .base = base ? *base : (struct tag){0}};
    const uint64_t waited_ns = study_now_ns(study) - op.due_ns;
    if (study->phase != PHASE_FILLING && waited_ns < options->due_ns)
        request.due_ns = options->due_ns - waited_ns;
    const uint32_t op_index = workload_submit(study->sim, client_index, &request);
    CHECK(op_index == client->slots[client->next_slot].op_index);
}

static void begin_chosen(struct study *study, uint32_t client_index, uint64_t due_ns)
{
    struct study_client *client = &study->clients[client_index];
    const struct study_options *options = client->load->options;
    struct study_op op = choose_op(study, client_index);
    const uint64_t turn = client->turn++;
    op.key_index = options->choose_key ? options->choose_key(turn, &client->random, options->choose_key_arg)
                                       : random_below(&client->random, options->key_count);
    CHECK(op.key_index < options->key_count);
    op.due_ns = due_ns;
    op.start_ns = study_now_ns(study);
    submit(study, client_index, op, NULL);
}

/* Begin the write of an update that has read, if there is one. The read's slot stays for its late replies. */
static bool continue_update(struct study *study, uint32_t client_index)
{
    struct study_client *client = &study->clients[client_index];
    for (struct study_slot *slot = client->slots; slot < client->slots + slot_count(client); slot++) {
        if (!slot->has_read)
            continue;
        const struct tag base = study->sim->ops[slot->op_index].tag;
        slot->has_read = slot->is_open = false;
        client->open_count--;
        submit(study, client_index, slot->op, &base);
        return true;
    }
    return false;
}

void study_submit(struct study *study, uint32_t client_index)
{
    struct study_client *client = &study->clients[client_index];
    struct study_load *load = client->load;
    const struct study_options *options = load->options;
    if ((options->is_updating && continue_update(study, client_index)) || client->open_count == options->depth)
        return;
    if (study->phase == PHASE_FILLING && load->filled_count < options->key_count) {
        load->open_count++;
        submit(study, client_index, (struct study_op){.kind = CLIENT_PUT, .key_index = load->filled_count++}, NULL);
    } else if (study->phase == PHASE_LOAD && options->rate_hz > 0) {
        if (client->due_first < client->due_end)
            begin_chosen(study, client_index, client->dues_ns[client->due_first++]);
    } else if (study->phase == PHASE_LOAD && load->begun_count < options->op_count_max) {
        load->begun_count++;
        load->open_count++;
        begin_chosen(study, client_index, study_now_ns(study));
    }
}

void study_loads_begin(struct study *study)
{
    for (uint32_t i = 0; i < study->load_count; i++) {
        const struct study_load *load = &study->loads[i];
        const struct study_options *options = load->options;
        if (study->phase == PHASE_LOAD && options->rate_hz > 0)
            study_push(study, study->sim->now_ns, STEP_ARRIVE, i);
        else if (study->phase == PHASE_FILLING || study->options->duration_ns > 0)
            for (uint32_t j = 0; j < study_client_count(options) * options->depth; j++)
                study_push(study, study->sim->now_ns, STEP_SUBMIT, load->client_first + j / options->depth);
    }
}

bool study_loads_are_over(const struct study *study)
{
    for (const struct study_load *load = study->loads; load < study->loads + study->load_count; load++) {
        const bool has_begun_all = study->phase == PHASE_FILLING ? load->filled_count == load->options->key_count
                                                                 : study->phase == PHASE_ENDING ||
                                                                       load->begun_count >= load->options->op_count_max;
        if (!has_begun_all || load->open_count > 0)
            return false;
    }
    return true;
}

/* ---------------------------------------------------------------- open loop */

static uint64_t interval_ns(struct study_load *load)
{
    const uint64_t mean_ns = SECOND / load->options->rate_hz;
    if (load->options->arrivals == STUDY_FIXED)
        return mean_ns;
    const double fraction = (double)((random_next(&load->arrivals) >> 11) + 1) / (double)(UINT64_C(1) << 53);
    return (uint64_t)((double)mean_ns * -log(fraction));
}

static void add_due(struct study_client *client, uint64_t due_ns)
{
    if (client->due_first == client->due_end)
        client->due_first = client->due_end = 0;
    CHECK(array_grow((void **)&client->dues_ns, client->due_end, &client->due_room, sizeof *client->dues_ns));
    client->dues_ns[client->due_end++] = due_ns;
}

/* Round robin for fixed arrivals. Random for Poisson arrivals, so that each client's arrivals are Poisson, too. */
static uint32_t choose_client(struct study_load *load)
{
    const unsigned count = study_client_count(load->options);
    if (load->options->arrivals == STUDY_POISSON)
        return load->client_first + (uint32_t)random_below(&load->arrivals, count);
    return load->client_first + (uint32_t)(load->begun_count % count);
}

void study_arrive(struct study *study, uint32_t load_index)
{
    struct study_load *load = &study->loads[load_index];
    const uint32_t client_index = choose_client(load);
    if (study->phase != PHASE_LOAD || load->begun_count >= load->options->op_count_max ||
        load->due_ns >= study->options->duration_ns)
        return;
    load->begun_count++;
    load->open_count++;
    add_due(&study->clients[client_index], load->due_ns);
    study_submit(study, client_index);
    load->due_ns += interval_ns(load);
    study_push(study, study->begin_ns + load->due_ns, STEP_ARRIVE, load_index);
}

static void count_op(struct study_load *load, const struct study_op *op)
{
    load->report->op_count++;
    if (load->options->on_op)
        load->options->on_op(op, load->options->on_op_arg);
}

void study_loads_miss(struct study *study)
{
    for (uint32_t i = 0; i < study->client_count; i++) {
        struct study_client *client = &study->clients[i];
        for (; client->due_first < client->due_end; client->due_first++) {
            struct study_op op = choose_op(study, i);
            op.due_ns = client->dues_ns[client->due_first];
            op.start_ns = op.end_ns = study_now_ns(study);
            op.error = AREG_EBUSY;
            client->load->open_count--;
            count_op(client->load, &op);
        }
    }
}

/* ---------------------------------------------------------------- measuring */

/* NULL also for a process that is no client. */
static struct study_slot *slot_of(struct study *study, uint32_t client_index, uint64_t engine_id)
{
    if (client_index >= study->client_count)
        return NULL;
    struct study_client *client = &study->clients[client_index];
    for (struct study_slot *slot = client->slots; slot < client->slots + slot_count(client); slot++)
        if (slot->op_index < study->sim->op_count && study->sim->ops[slot->op_index].engine_id == engine_id)
            return slot;
    return NULL;
}

void study_note_request(uint32_t client_index, const struct request *request, void *arg)
{
    struct study_slot *slot = slot_of(arg, client_index, request->op);
    if (!slot)
        return;
    slot->op.payload_bytes_sent += request->payload.bytes;
    const bool is_about_data =
        request->kind == MESSAGE_GET_TAG || request->kind == MESSAGE_GET_DATA || message_is_put(request->kind);
    if (!is_about_data || config_id_equal(request->config, slot->last_config))
        return;
    const struct config_id none = {{0}};
    slot->op.lambda += !config_id_equal(slot->last_config, none);
    slot->last_config = request->config;
}

void study_note_reply(uint32_t client_index, const struct reply *reply, void *arg)
{
    struct study *study = arg;
    struct study_slot *slot = slot_of(study, client_index, reply->op);
    if (!slot)
        return;
    uint64_t *late_bytes = study->clients[client_index].load->report->late_payload_bytes;
    if (slot->is_open)
        slot->op.payload_bytes_received += reply->payload.bytes;
    else if (study->phase != PHASE_FILLING)
        late_bytes[(slot->op.kind == CLIENT_PUT) + slot->op.is_update] += reply->payload.bytes;
}

void study_note_end(uint32_t op_index, const struct client_done *done, void *arg)
{
    struct study *study = arg;
    const struct sim_op *ended = &study->sim->ops[op_index];
    const uint32_t client_index = ended->client_index;
    struct study_client *client = &study->clients[client_index];
    unsigned i = 0;
    while (client->slots[i].op_index != op_index)
        CHECK(++i < slot_count(client));
    struct study_slot *slot = &client->slots[i];
    CHECK(slot->is_open);
    slot->op.rounds += done->rounds;
    slot->op.wrote_back |= done->wrote_back;
    slot->has_read = slot->op.is_update && ended->kind == CLIENT_GET && done->error == AREG_OK;
    if (!slot->has_read) {
        slot->is_open = false;
        client->open_count--;
        client->load->open_count--;
    }
    if (!slot->has_read && study->phase != PHASE_FILLING) {
        slot->op.error = done->error;
        client->load->report->load_ns = slot->op.end_ns = study_now_ns(study);
        count_op(client->load, &slot->op);
    }
    /* Start the next operation from an event, to avoid re-entering the engine. */
    study_push(study, study->sim->now_ns, STEP_SUBMIT, client_index);
}

static void add_overdue(struct study_overdue *overdue, uint64_t count, uint64_t age_ns)
{
    overdue->count += count;
    overdue->age_max_ns = u64_max(overdue->age_max_ns, age_ns);
}

struct study_overdue study_overdue(const struct study *study, unsigned load_index, uint64_t limit_ns)
{
    const struct study_load *load = &study->loads[load_index];
    const uint64_t now_ns = study_now_ns(study);
    struct study_overdue overdue = {0};
    for (uint32_t i = 0; i < study_client_count(load->options); i++) {
        const struct study_client *client = &study->clients[load->client_first + i];
        for (const struct study_slot *slot = client->slots; slot < client->slots + slot_count(client); slot++)
            if (slot->is_open && now_ns - slot->op.due_ns > limit_ns)
                add_overdue(&overdue, 1, now_ns - slot->op.due_ns);
        /* Search from the end, so that a long backlog costs no time. */
        size_t end = client->due_end;
        while (end > client->due_first && now_ns - client->dues_ns[end - 1] <= limit_ns)
            end--;
        if (end > client->due_first)
            add_overdue(&overdue, end - client->due_first, now_ns - client->dues_ns[client->due_first]);
    }
    return overdue;
}
