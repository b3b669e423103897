#include "sim/subjects/access.h"

#include "codec/checksum.h"
#include "core/cluster/grant_limits.h"
#include "core/register/lineage.h"
#include "server/replica/guard.h"
#include "sim/inside.h"

#include <string.h>

/* Simulated clients have the number 0, so the bits of the number are free to mark a misled request. */
enum { MISLED_SHIFT = 48 };
#define OP_MASK ((UINT64_C(1) << MISLED_SHIFT) - 1)
#define FORGED_OP OP_MASK

/* Chances in 10,000, for each operation. */
enum { FORBIDDEN_PERMYRIAD = 500, FORGE_PERMYRIAD = 500, MISLEAD_PERMYRIAD = 100, REVOKE_PERMYRIAD = 30 };

/* ---------------------------------------------------------------- grants */

static struct grant draw_grant(struct sim *sim, uint32_t client_index)
{
    static const enum role roles[] = {ROLE_READ, ROLE_READ, ROLE_READ, ROLE_WRITE, ROLE_WRITE, ROLE_ADMIN};
    struct grant grant = {.role = roles[random_below(&sim->random, sizeof roles / sizeof roles[0])]};
    struct grant_limits limits = {0};
    if (grant.role == ROLE_ADMIN)
        return grant;
    if (random_below(&sim->random, 3) == 0)
        limits.prefix_count = (unsigned)draw_between(sim, 1, 3);
    for (unsigned i = 0; i < limits.prefix_count; i++)
        limits.prefixes[i] = sim->keys[random_below(&sim->random, sim->options.key_count)].text;
    if (sim_has_map(sim) && random_below(&sim->random, 2)) {
        limits.pools[limits.pool_count++] = pools_draw_name(sim);
        if (random_below(&sim->random, 2))
            limits.pools[limits.pool_count++] = sim->cluster.pools[0].name;
    }
    if (sim->options.objects && limits.prefix_count + limits.pool_count > 0)
        limits = (struct grant_limits){
            .prefix_count = limits.prefix_count > 0, .prefixes = {"a"}, .pool_count = 1, .pools = {OBJECT_POOL_NAME}};
    limits.has_no_holds = (sim->options.seed + client_index) % 4 == 0;
    CHECK(grant_set(&grant, &limits) == NULL);
    return grant;
}

void access_init(struct sim *sim)
{
    for (uint32_t i = 0; i < sim->process_count && sim->options.roles == SIM_ROLES_ON; i++) {
        struct grant *grant = &sim->clients[i].access.grant;
        if (process_role(sim, i) != ROLE_CLIENT)
            grant->role = process_role(sim, i) == ROLE_AGENT ? ROLE_HOST : ROLE_ADMIN;
        else
            *grant = i == 0 ? (struct grant){.role = ROLE_WRITE} : draw_grant(sim, i);
    }
}

bool access_is_limited(const struct sim *sim, uint32_t client_index)
{
    const struct grant_limits limits = grant_limits(&sim->clients[client_index].access.grant);
    return grant_limits_registers(&limits);
}

static bool allows_pool(const struct sim *sim, const struct grant_limits *limits, uint32_t shard)
{
    for (unsigned i = 0; i < limits->pool_count; i++)
        if (strcmp(limits->pools[i], pools_name(sim, shard)) == 0)
            return true;
    return limits->pool_count == 0 && (limits->prefix_count == 0 || shard_is_genesis(shard));
}

/* The simulator's own rule, to check the guard. */
bool access_allows(const struct sim *sim, uint32_t client_index, enum client_op_kind kind, uint32_t key_index)
{
    const struct grant *grant = &sim->clients[client_index].access.grant;
    const struct grant_limits limits = grant_limits(grant);
    const struct sim_key *key = &sim->keys[key_index];
    bool is_inside = limits.prefix_count == 0 || kind == CLIENT_LIST;
    for (unsigned i = 0; i < limits.prefix_count; i++)
        is_inside |= strncmp(key->text, limits.prefixes[i], strlen(limits.prefixes[i])) == 0;
    return is_inside && allows_pool(sim, &limits, key->sequence->shard) &&
           (grant->role != ROLE_READ || !op_is_write(kind));
}

struct slice access_prefix(const struct sim *sim, uint32_t client_index)
{
    const struct grant_limits limits = grant_limits(&sim->clients[client_index].access.grant);
    const char *prefix = limits.prefix_count > 0 ? limits.prefixes[0] : "";
    return slice_borrow(prefix, strlen(prefix));
}

/* ---------------------------------------------------------------- faults */

static void forge(struct sim *sim, uint32_t client_index, uint32_t host_index, enum message_kind kind,
                  const struct sequence *sequence)
{
    static uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    const struct config *current = &sim->configs[sequence_base(sequence)]->config;
    struct config forged = *current;
    forged.index++;
    forged.parent = current->id;
    snprintf(forged.reason, sizeof forged.reason, "forged");
    const struct slice descriptor = slice_borrow(encoded, config_encode(&forged, encoded, sizeof encoded));
    const struct tag tag = {.z = TAG_Z_MAX / 2, .w = 1};
    struct request request = {.kind = kind, .op = FORGED_OP, .shard = sequence->shard, .config = current->id};
    if (kind == MESSAGE_WRITE_CONFIG || kind == MESSAGE_ACCEPT || kind == MESSAGE_JOIN || kind == MESSAGE_FINALIZE)
        request.descriptor = descriptor;
    if (kind == MESSAGE_JOIN || kind == MESSAGE_FINALIZE)
        request.config = forged.id;
    if (kind == MESSAGE_PREPARE)
        request.prepare.ballot.round = UINT64_MAX;
    else if (kind == MESSAGE_ACCEPT)
        request.accept.ballot.round = UINT64_MAX;
    else if (kind == MESSAGE_CONFIRM)
        request.confirm.tag = tag;
    else if (kind == MESSAGE_PUT_DATA)
        request.put_data.entry = (struct entry){.tag = tag, .flags = ENTRY_TOMBSTONE};
    else if (kind == MESSAGE_SETTLE)
        request.settle = (struct settle){(enum settle_goal)random_below(&sim->random, SETTLE_VALUE + 1),
                                         (uint32_t)random_below(&sim->random, forged.index + 1), tag, .value_bytes = 0};
    if (request_has_key(&request))
        request.key = slice_borrow(sim->keys[0].text, sim->keys[0].text_bytes);
    struct lineage lineage;
    if (sequence->shard == MAP_SHARD) { /* a put that would delete the map */
        lineage_init_child(&lineage, (struct slice){0}, tag);
        request.put_data.entry.lineage = lineage_slice(&lineage);
        request.put_data.entry.value_digest = checksum_value((struct slice){0});
        request.key = slice_borrow(MAP_KEY, strlen(MAP_KEY));
    }
    if (!link_of(sim, client_index, host_index)->is_connected)
        return;
    sim->report->roles.forged++;
    connection_ask(sim, client_index, host_index, &request);
    process_drain(sim, client_index);
}

void access_forge(struct sim *sim, uint32_t client_index, uint32_t host_index, enum message_kind kind)
{
    forge(sim, client_index, host_index, kind, sim->sequence);
}

void access_forge_map(struct sim *sim, uint32_t client_index, uint32_t host_index)
{
    forge(sim, client_index, host_index, MESSAGE_PUT_DATA, sequence_find_shard(sim, MAP_SHARD));
}

/* A writer may destroy its registers, so only readers forge the last two kinds, except in the map's shard. */
static void strike_forge(struct sim *sim, uint32_t client_index, enum role role)
{
    static const enum message_kind kinds[] = {MESSAGE_WRITE_CONFIG, MESSAGE_WRITE_CONFIG, MESSAGE_PREPARE,
                                              MESSAGE_ACCEPT,       MESSAGE_JOIN,         MESSAGE_FINALIZE,
                                              MESSAGE_SETTLE,       MESSAGE_PUT_DATA,     MESSAGE_CONFIRM};
    if (sim->maps.latest && random_below(&sim->random, 2)) {
        access_forge_map(sim, client_index, (uint32_t)random_below(&sim->random, sim->host_count));
        return;
    }
    const uint64_t which = random_below(&sim->random, sizeof kinds / sizeof kinds[0] - (role == ROLE_READ ? 0 : 2));
    access_forge(sim, client_index, (uint32_t)random_below(&sim->random, sim->host_count), kinds[which]);
}

static void disconnect_after(struct sim *sim, uint32_t client_index, uint32_t host_index, uint64_t after_ns)
{
    sim_push(sim, sim->now_ns + after_ns, (struct event){.kind = EVENT_CONNECTION, .a = client_index, .b = host_index});
}

void access_mislead(struct sim *sim, uint32_t client_index, uint32_t host_index, uint32_t other_index)
{
    struct sim_access *access = &sim->clients[client_index].access;
    process_connection(sim, client_index, host_index, false);
    access->is_misled[host_index] = true;
    access->misled_to[host_index] = (uint8_t)other_index;
    sim->report->roles.misled++;
    process_connection(sim, client_index, host_index, true);
    access->is_misled[host_index] = link_of(sim, client_index, host_index)->is_connected;
}

/* A process that runs now. An agent stands for its host. PROCESS_NONE: the chosen one does not run. */
static uint32_t draw_process(struct sim *sim)
{
    const uint32_t whom = (uint32_t)random_below(&sim->random, sim->process_count);
    return sim->clients[whom].engine && process_paused_until(sim, whom) <= sim->now_ns ? whom : PROCESS_NONE;
}

static void strike_mislead(struct sim *sim)
{
    const uint32_t whom = draw_process(sim);
    const uint32_t other_index = (uint32_t)random_below(&sim->random, sim->host_count);
    const uint64_t hosts = random_next(&sim->random);
    for (uint32_t i = 0; i < sim->host_count && whom != PROCESS_NONE; i++) {
        if (!(hosts >> i % 64 & 1) || i == other_index || !link_of(sim, whom, i)->is_connected)
            continue;
        access_mislead(sim, whom, i, other_index);
        disconnect_after(sim, whom, i, draw_scale(sim, 1 * MS, 200 * MS));
    }
}

/* A key is removed, and listed again later. The checks of changes and calls know no AREG_EACCES, so these are spared.
 */
static void strike_revoke(struct sim *sim)
{
    const uint32_t whom = draw_process(sim);
    if (whom == PROCESS_NONE || process_role(sim, whom) == ROLE_RECONFIGURER || sim->calls)
        return;
    sim->clients[whom].access.refused_until_ns = sim->now_ns + draw_scale(sim, 1 * MS, 2 * SECOND);
    for (uint32_t i = 0; i < sim->host_count; i++)
        disconnect_after(sim, whom, i, draw_scale(sim, 10 * US, 100 * MS));
}

void access_shape(struct sim *sim, uint32_t client_index, struct op_request *request)
{
    const enum role role = sim->clients[client_index].access.grant.role;
    if (role == ROLE_OPEN)
        return;
    if (role_is_limited(role) && draw_chance(sim, FORGE_PERMYRIAD))
        strike_forge(sim, client_index, role);
    if (fault_is_on(sim, FAULT_PARTITION) && draw_chance(sim, MISLEAD_PERMYRIAD))
        strike_mislead(sim);
    if (fault_is_on(sim, FAULT_CLIENT) && draw_chance(sim, REVOKE_PERMYRIAD))
        strike_revoke(sim);
    if (draw_chance(sim, FORBIDDEN_PERMYRIAD))
        return;
    for (uint32_t i = 0;
         i < sim->options.key_count && !access_allows(sim, client_index, CLIENT_GET, request->key_index); i++)
        request->key_index = (request->key_index + 1) % sim->options.key_count;
    if (!access_allows(sim, client_index, request->kind, request->key_index))
        request->kind = CLIENT_GET;
}

/* ---------------------------------------------------------------- a process's connections */

static void refuse(struct sim *sim, uint32_t client_index, uint32_t host_index, unsigned peer_index)
{
    struct sim_client *client = &sim->clients[client_index];
    client->access.was_refused = true;
    sim->report->roles.refused++;
    for (uint32_t i = 0; i < sim->op_count; i++)
        sim->ops[i].is_refused |= sim->ops[i].client_index == client_index && !sim->ops[i].has_ended;
    sim_push(sim, sim->now_ns + draw_between(sim, 10 * MS, SECOND),
             (struct event){.kind = EVENT_CONNECTION, .a = client_index, .b = host_index, .c = 1});
    client_peer_refused(client->engine, process_now(sim, client_index), peer_index, DENIAL_REMOVED);
    process_drain(sim, client_index);
}

bool access_connect(struct sim *sim, uint32_t client_index, uint32_t host_index, unsigned peer_index)
{
    const struct sim_client *client = &sim->clients[client_index];
    const struct sim_access *access = &client->access;
    if (access->grant.role == ROLE_OPEN)
        return true;
    if (sim->now_ns < access->refused_until_ns && !sim->nemesis.is_over) {
        refuse(sim, client_index, host_index, peer_index);
        return false;
    }
    const uint32_t reached = access->is_misled[host_index] ? access->misled_to[host_index] : host_index;
    client_peer_proved(client->engine, peer_index, &sim->hosts[reached].id, access->grant.role);
    return true;
}

void access_ask(struct sim *sim, uint32_t client_index, uint32_t host_index, struct request *request)
{
    const struct sim_access *access = &sim->clients[client_index].access;
    if (!access->is_misled[host_index]) {
        connection_ask(sim, client_index, host_index, request);
    } else if (link_of(sim, client_index, access->misled_to[host_index])->is_connected) {
        request->op |= (uint64_t)(host_index + 1) << MISLED_SHIFT;
        connection_ask(sim, client_index, access->misled_to[host_index], request);
    }
}

uint32_t access_sender(const struct sim *sim, uint32_t client_index, uint32_t host_index, struct reply *reply)
{
    const struct sim_access *access = &sim->clients[client_index].access;
    if (reply->op <= OP_MASK)
        return access->is_misled[host_index] ? UINT32_MAX : host_index;
    const uint32_t asked = (uint32_t)(reply->op >> MISLED_SHIFT) - 1;
    reply->op &= OP_MASK;
    return access->is_misled[asked] && access->misled_to[asked] == host_index ? asked : UINT32_MAX;
}

/* ---------------------------------------------------------------- a host */

/* Only forged requests, and those of operations outside the grant, may be denied. */
static void watch_denial(struct sim *sim, const struct sim_caller *from, const struct request *request)
{
    char name[PROCESS_NAME_BYTES];
    const uint64_t id = request->op & OP_MASK;
    if (id == FORGED_OP)
        return;
    for (uint32_t i = sim->op_count; i-- > 0;) {
        const struct sim_op *op = &sim->ops[i];
        if (op->client_index == from->client_index && op->client_life == from->client_life && op->engine_id == id &&
            !access_allows(sim, op->client_index, op->kind, op->key_index))
            return;
    }
    broken(sim, "access", "host %s denied a %s of %s, which stayed within its grant",
           sim->hosts[from->host_index].id.text, trace_message_name(request->kind),
           process_name(sim, from->client_index, name));
}

enum { TOKEN_FIELD_BITS = 24, TOKEN_FIELD_MASK = (1 << TOKEN_FIELD_BITS) - 1 };

/* As in aregd, the reply to a ping waits for the task. The token holds the caller, and the turn of its link. */
static enum areg_error pass_to_tasks(struct sim *sim, const struct sim_caller *from, const struct request *request)
{
    const uint32_t agent = agent_of_host(sim, from->host_index);
    CHECK(from->client_life <= TOKEN_FIELD_MASK && from->connection <= TOKEN_FIELD_MASK);
    const unsigned turn = connection_begin_work(sim, from, 1);
    CHECK(turn <= 1);
    const uint64_t process = (uint64_t)from->client_index << TOKEN_FIELD_BITS | from->client_life;
    const uint64_t token = (process << TOKEN_FIELD_BITS | from->connection) << 1 | turn;
    /* As in aregd, the task runs after the network thread. */
    sim_push(sim, sim->now_ns, (struct event){.kind = EVENT_CLIENT_WAKE, .a = agent, .b = sim->clients[agent].life});
    const struct request limited = guard_for_tasks(&sim->clients[from->client_index].access.grant, request);
    const enum areg_error error =
        tasks_request(sim->hosts[from->host_index].tasks, process_now(sim, agent), token, &limited);
    if (error != AREG_OK)
        connection_end_work(sim, from, turn, 1);
    return error;
}

bool access_intercept(struct sim *sim, const struct sim_caller *from, const struct request *request)
{
    const struct grant *grant = &sim->clients[from->client_index].access.grant;
    const struct map *map = sim->hosts[from->host_index].snapshot->map;
    enum denial denial = guard_judge(grant, map, request);
    if (denial == DENIAL_NONE && request->kind != MESSAGE_SETTLE)
        return false;
    const bool has_worker = agent_of_host(sim, from->host_index) != PROCESS_NONE;
    if (denial == DENIAL_NONE && has_worker && pass_to_tasks(sim, from, request) == AREG_OK)
        return true;
    if (denial == DENIAL_NONE && !has_worker) {
        const struct reply nothing = {.kind = request->kind, .op = request->op, .phase = request->phase};
        connection_answer(sim, from, &nothing);
        return true;
    }
    if (denial == DENIAL_PREFIX && guard_awaits_map(grant, map, request))
        denial = DENIAL_NONE; /* The host cannot judge the request yet, and replies BUSY. */
    if (denial != DENIAL_NONE) {
        sim->report->roles.denied++;
        watch_denial(sim, from, request);
    }
    struct reply reply = reply_for(request, denial == DENIAL_NONE ? REPLY_BUSY : REPLY_DENIED);
    reply.denial = denial;
    if (request->kind != MESSAGE_CONFIRM)
        connection_answer(sim, from, &reply);
    return true;
}

void access_send_settled(struct sim *sim, uint32_t host_index, uint64_t token, const struct reply *reply)
{
    const unsigned turn = token & 1;
    token >>= 1;
    const struct sim_caller to = {.client_index = (uint32_t)(token >> 2 * TOKEN_FIELD_BITS),
                                  .client_life = token >> TOKEN_FIELD_BITS & TOKEN_FIELD_MASK,
                                  .host_index = host_index,
                                  .connection = token & TOKEN_FIELD_MASK};
    if ((reply->op & OP_MASK) != FORGED_OP)
        sim->report->roles.settled[reply->settle.result]++;
    connection_answer(sim, &to, reply);
    connection_end_work(sim, &to, turn, 1);
    connection_send_replies(sim, &to);
}

/* ---------------------------------------------------------------- outcomes */

void access_watch_read(struct sim *sim, const struct client_done *done)
{
    if ((done->kind != CLIENT_GET && done->kind != CLIENT_STAT) ||
        (done->error != AREG_OK && done->error != AREG_ENOTFOUND))
        return;
    struct sim_op op = {.kind = done->kind,
                        .error = done->error,
                        .tag = done->tag,
                        .value_digest = checksum_value_pieces(done->pieces, done->piece_count),
                        .value_bytes = done->value_bytes};
    /* The outcome does not name its register, but no tag is used in two. Registers of logs are not found. */
    while (op.key_index < sim->key_count && !names_find(&sim->names, op.key_index, op.tag))
        op.key_index++;
    if (op.key_index == sim->key_count || sim->keys[op.key_index].has_intents)
        return;
    decisions_ended(sim, &op);
    watch_end(sim, &op);
}

void access_watch_outcome(struct sim *sim, const struct sim_op *op)
{
    const bool is_allowed = access_allows(sim, op->client_index, op->kind, op->key_index);
    const bool is_excused = op->is_refused || (op->is_limited && sim->clients[op->client_index].access.was_refused);
    if (is_allowed && op->error == AREG_EACCES && !is_excused)
        broken(sim, "access", "an operation within its client's grant ended with AREG_EACCES");
    if (!is_allowed && op->error != AREG_EACCES && op->error != AREG_EUNAVAIL && op->error != AREG_ECANCELED &&
        !(op->error == AREG_EINVAL && sim->keys[op->key_index].sequence->is_dropped))
        broken(sim, "access", "an operation outside its client's grant ended with %s", error_name(op->error));
}
