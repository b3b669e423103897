/*
 * First all hosts list what they have, which takes a few bytes per configuration. Then each descriptor is read from one
 * host, and for a handover only if a member lacks it. So a change among hosts that have the history moves none of it.
 */
#include "reconfig/run/change/earlier_configs.h"

#include "core/cluster/compaction.h"

#include <stdlib.h>

/* ---------------------------------------------------------------- chains */

static struct slice describe(struct config config)
{
    uint8_t encoded[CONFIG_ENCODED_BYTES_MAX];
    return slice_copy(slice_borrow(encoded, config_encode(&config, encoded, sizeof encoded)));
}

static bool is_whole(const struct shard_chain *earlier)
{
    return earlier->trail.index == 0 || earlier->count == HISTORY_COUNT_MAX;
}

/* Append the entry if it is the one that comes next. Its descriptor must be counted. */
static bool extend(struct shard_chain *earlier, struct history_entry entry)
{
    if (is_whole(earlier) || !history_trail_follow(&earlier->trail, entry))
        return false;
    earlier->chain[earlier->count++] = slice_ref(entry.descriptor);
    return true;
}

static void extend_from_cache(struct shard_chain *earlier)
{
    for (bool has_grown = true; has_grown;) {
        has_grown = false;
        for (unsigned i = earlier->cached_count; i-- > 0;)
            has_grown |= extend(earlier, earlier->cached[i]);
    }
}

struct cache_visit {
    struct earlier_configs *earlier;
    bool has_memory;
};

static bool add_cached(const struct config *config, void *arg)
{
    struct cache_visit *visit = arg;
    const struct shards *shards = visit->earlier->shards;
    const struct shard *shard = shards_find(shards, config->shard);
    if (!shard || !shard->is_selected)
        return true;
    struct shard_chain *earlier = &visit->earlier->at[shard - shards->at];
    struct history_entry *more = realloc(earlier->cached, (earlier->cached_count + 1) * sizeof *more);
    if (more) {
        earlier->cached = more;
        more[earlier->cached_count] = (struct history_entry){config->index, describe(*config)};
    }
    visit->has_memory = more && more[earlier->cached_count++].descriptor.owner;
    return visit->has_memory;
}

bool earlier_configs_init(struct earlier_configs *earlier, const struct admin *admin, const struct shards *shards)
{
    *earlier = (struct earlier_configs){.shards = shards, .at = calloc(shards->count, sizeof *earlier->at)};
    struct cache_visit visit = {.earlier = earlier, .has_memory = earlier->at != NULL};
    if (visit.has_memory)
        admin->console->each_cached_config(admin, add_cached, &visit);
    for (unsigned i = 0; i < shards->count && visit.has_memory; i++) {
        const struct config *current = &shards->at[i].current;
        if (!shards->at[i].is_selected || !shards->at[i].has_current)
            continue;
        struct slice descriptor = describe(*current);
        visit.has_memory = descriptor.owner != NULL;
        earlier->at[i].trail = (struct history_trail){current->cluster, current->shard, current->index, current->id};
        extend(&earlier->at[i], (struct history_entry){current->index, descriptor});
        extend_from_cache(&earlier->at[i]);
        slice_unref(&descriptor);
    }
    if (!visit.has_memory)
        earlier_configs_fini(earlier);
    return visit.has_memory;
}

void earlier_configs_fini(struct earlier_configs *earlier)
{
    for (unsigned i = 0; earlier->at && i < earlier->shards->count; i++) {
        struct shard_chain *shard = &earlier->at[i];
        for (unsigned j = 0; j < shard->count; j++)
            slice_unref(&shard->chain[j]);
        for (unsigned j = 0; j < shard->cached_count; j++)
            slice_unref(&shard->cached[j].descriptor);
        free(shard->cached);
    }
    free(earlier->at);
    *earlier = (struct earlier_configs){0};
}

enum wanted_change { ANY_BY_ADMIN, OF_CODE };

static bool find_change(const struct earlier_configs *earlier, const struct admin *admin, const struct shard *shard,
                        enum wanted_change wanted, struct config *made, struct config *before)
{
    const struct shard_chain *known = &earlier->at[shards_position(earlier->shards, shard->shard)];
    *made = shard->current;
    for (unsigned age = 1; made->index > 0; age++) {
        const bool is_genesis = shard_is_genesis(shard->shard);
        if (is_genesis)
            cluster_genesis_config(admin->inquiry->cluster, shard->shard, before);
        if (!(is_genesis && config_id_equal(before->id, made->parent)) &&
            !(age < known->count && config_decode(known->chain[age], before) == AREG_OK))
            return false;
        if (wanted == OF_CODE ? !code_equal(made->code, before->code) : !config_is_compaction(made))
            return true;
        *made = *before;
    }
    return false;
}

bool earlier_configs_last_change(const struct earlier_configs *earlier, const struct admin *admin,
                                 const struct shard *shard, struct config *made, struct config *before)
{
    return find_change(earlier, admin, shard, ANY_BY_ADMIN, made, before);
}

bool earlier_configs_last_recode(const struct earlier_configs *earlier, const struct admin *admin,
                                 const struct shard *shard, struct config *made)
{
    struct config before;
    return find_change(earlier, admin, shard, OF_CODE, made, &before);
}

/* ---------------------------------------------------------------- asking hosts what they have */

/* What one host has of one shard's history. The age of a configuration is its position in the chain. */
struct holding {
    unsigned host;
    bool is_heir;   /* a member of the next configuration */
    bool is_silent; /* it has not listed its entries, or has stopped answering */
    bool has[HISTORY_COUNT_MAX];
};

struct holdings {
    unsigned count;
    struct holding *at; /* room for the members of two configurations */
};

struct search {
    struct earlier_configs *earlier;
    bool is_handover;
    struct direct direct;                             /* the context of each request is its holding */
    const struct host_asked *hosts[DEALER_COUNT_MAX]; /* as numbered by `direct` */
    struct holdings *holdings;                        /* for each shard */
};

/* A fenced or waiting host would refuse the request. */
static bool keeps_history(const struct host_asked *host, struct config_id cluster)
{
    return host->text && host_is_there(host) && !host_is_foreign(host, cluster) && !host->status.is_fenced &&
           !host->status.is_waiting;
}

/* Choose the hosts that keep history. Call search_close() in any case. */
static enum areg_error search_open(struct search *search, const struct admin *admin, const struct host_asked *hosts,
                                   unsigned host_count)
{
    for (unsigned i = 0, count = 0; i < host_count; i++)
        if (keeps_history(&hosts[i], admin->inquiry->cluster->digest)) {
            direct_add_host(&search->direct, hosts[i].address, DIRECT_BULK);
            search->hosts[count++] = &hosts[i];
        }
    search->holdings = calloc(search->earlier->shards->count, sizeof *search->holdings);
    return search->holdings ? AREG_OK : AREG_ENOMEM;
}

static void search_close(struct search *search)
{
    for (unsigned i = 0; search->holdings && i < search->earlier->shards->count; i++)
        free(search->holdings[i].at);
    free(search->holdings);
    direct_fini(&search->direct);
}

/* Queue a request for their lists to the members of the shard's current configuration, and of `next` unless NULL. */
static enum areg_error ask_members(struct search *search, const struct shard *shard, const struct config *next)
{
    struct holdings *holdings = &search->holdings[shard - search->earlier->shards->at];
    const struct request request = {.kind = MESSAGE_READ_HISTORY, .shard = shard->shard};
    holdings->at = calloc((size_t)shard->current.member_count + (next ? next->member_count : 0), sizeof *holdings->at);
    if (!holdings->at)
        return AREG_ENOMEM;
    for (unsigned i = 0; i < search->direct.host_count; i++) {
        const bool is_heir = next && config_member_index(next, &search->hosts[i]->id) >= 0;
        if (!is_heir && config_member_index(&shard->current, &search->hosts[i]->id) < 0)
            continue;
        holdings->at[holdings->count] = (struct holding){.host = i, .is_heir = is_heir};
        direct_add(&search->direct, i, &request, &holdings->at[holdings->count++]);
    }
    return AREG_OK;
}

static bool is_granted(const struct direct_request *query)
{
    return !query->error && query->reply.status == REPLY_OK;
}

static void hear_list(struct search *search, const struct direct_request *query, const struct history_page *page)
{
    const uint32_t current_index = shards_find(search->earlier->shards, query->request.shard)->current.index;
    struct holding *holding = query->context;
    for (unsigned i = 0; i < page->count; i++) {
        const uint32_t index = page->entries[i].index;
        if (index <= current_index && current_index - index < HISTORY_COUNT_MAX)
            holding->has[current_index - index] = true;
    }
}

/* ---------------------------------------------------------------- reading descriptors */

/* The first host that can send the configuration of this age; NULL: none. */
static struct holding *find_source(const struct holdings *holdings, unsigned age)
{
    for (unsigned i = 0; i < holdings->count; i++)
        if (holdings->at[i].has[age] && !holdings->at[i].is_silent)
            return &holdings->at[i];
    return NULL;
}

static bool is_cached(const struct shard_chain *earlier, uint32_t index)
{
    for (unsigned i = 0; i < earlier->cached_count; i++)
        if (earlier->cached[i].index == index)
            return true;
    return false;
}

static bool is_lacked(const struct holding *holding, unsigned age)
{
    return holding->is_heir && !holding->is_silent && !holding->has[age];
}

/* Whether the chain can be continued to a configuration that an heir lacks. */
static bool leads_to_lacked(const struct shard_chain *earlier, const struct holdings *holdings)
{
    uint32_t index = earlier->trail.index;
    for (unsigned age = earlier->count; age < HISTORY_COUNT_MAX && index > 0; age++, index--) {
        if (!find_source(holdings, age) && !is_cached(earlier, index))
            return false;
        for (unsigned i = 0; i < holdings->count; i++)
            if (is_lacked(&holdings->at[i], age))
                return true;
    }
    return false;
}

/* Queue a request for the next part of the shard's chain, if that is needed, and a host has it. */
static void ask_for_more(struct search *search, unsigned position)
{
    const uint32_t shard = search->earlier->shards->at[position].shard;
    const struct shard_chain *earlier = &search->earlier->at[position];
    const struct holdings *holdings = &search->holdings[position];
    struct holding *source = is_whole(earlier) ? NULL : find_source(holdings, earlier->count);
    if (!source || (search->is_handover && !leads_to_lacked(earlier, holdings)))
        return;
    const struct request request = {
        .kind = MESSAGE_READ_HISTORY, .shard = shard, .read_history.index_max = earlier->trail.index};
    direct_add(&search->direct, source->host, &request, source);
}

static void hear_descriptors(struct search *search, const struct direct_request *query, const struct history_page *page)
{
    struct shard_chain *earlier = &search->earlier->at[shards_position(search->earlier->shards, query->request.shard)];
    struct holding *holding = query->context;
    const unsigned age = earlier->count;
    for (unsigned i = 0; i < page->count; i++) {
        struct history_entry entry = page->entries[i];
        entry.descriptor.owner = query->reply.payload.owner;
        extend(earlier, entry);
    }
    if (earlier->count == age)
        holding->has[age] = false; /* It has sent something else than it listed. */
    extend_from_cache(earlier);
}

/* Run the queued requests for lists, then read descriptors. Each round extends a chain or rules out a source. */
static enum areg_error read_chains(struct search *search)
{
    struct direct *direct = &search->direct;
    enum areg_error error;
    while ((error = direct_run(direct, UINT64_MAX)) == AREG_OK && direct->request_count > 0) {
        for (unsigned i = 0; i < direct->request_count; i++) {
            const struct direct_request *query = &direct->requests[i];
            struct holding *holding = query->context;
            struct history_page page;
            if (!is_granted(query) || history_page_decode(query->reply.payload, &page) != AREG_OK)
                holding->is_silent = true;
            else if (query->request.read_history.index_max == 0)
                hear_list(search, query, &page);
            else
                hear_descriptors(search, query, &page);
        }
        direct_clear(direct);
        for (unsigned i = 0; i < search->earlier->shards->count; i++)
            ask_for_more(search, i);
    }
    return error;
}

static enum areg_error gather(struct earlier_configs *earlier, const struct admin *admin)
{
    struct host_asked *hosts;
    unsigned host_count;
    bool is_needed = false;
    for (unsigned i = 0; i < earlier->shards->count; i++)
        is_needed |= !is_whole(&earlier->at[i]);
    if (!is_needed)
        return AREG_OK;
    if (!shards_list_hosts(earlier->shards, &hosts, &host_count))
        return AREG_ENOMEM;
    for (unsigned i = 0; i < host_count; i++) {
        hosts[i].probe_count = 0;
        hosts[i].wait = DIRECT_USUAL;
    }
    struct search search = {.earlier = earlier, .direct.port = admin->inquiry->port};
    enum areg_error error = hosts_ask(admin->inquiry, hosts, host_count, inquiry_answer_ns(admin->inquiry));
    if (!error)
        error = search_open(&search, admin, hosts, host_count);
    const struct shards *shards = earlier->shards;
    for (const struct shard *shard = shards->at; !error && shard < shards->at + shards->count; shard++)
        if (!is_whole(&earlier->at[shard - shards->at]))
            error = ask_members(&search, shard, shard->has_pending ? &shard->pending : NULL);
    if (!error)
        error = read_chains(&search);
    search_close(&search);
    hosts_free(hosts, host_count);
    return error;
}

enum exit_code earlier_configs_gather(struct earlier_configs *earlier, const struct admin *admin,
                                      const struct shards *shards)
{
    const enum areg_error error = earlier_configs_init(earlier, admin, shards) ? gather(earlier, admin) : AREG_ENOMEM;
    return error ? admin_fail_with(admin, exit_code_of(error), "cannot read the history: %s", error_sentence(error))
                 : EXIT_CODE_OK;
}

/* ---------------------------------------------------------------- handing over */

/* Encode the chain from `*age` on, as far as it fits a page, and advance `*age`. No payload: out of memory. */
static struct request make_page(const struct shard_chain *earlier, const struct config *current, unsigned *age)
{
    struct request request = {.kind = MESSAGE_WRITE_HISTORY, .shard = current->shard};
    const unsigned first = *age;
    size_t page_bytes = 0;
    digest_of(earlier->chain[first], request.config.bytes);
    while (*age < earlier->count &&
           page_bytes + HISTORY_ENTRY_HEAD_BYTES + earlier->chain[*age].bytes <= HISTORY_PAGE_BYTES_MAX)
        page_bytes += HISTORY_ENTRY_HEAD_BYTES + earlier->chain[(*age)++].bytes;
    struct buffer *room = buffer_create(page_bytes);
    if (!room)
        return request;
    struct bytes_writer writer = bytes_writer_on(buffer_at(room), page_bytes);
    for (unsigned i = first; i < *age; i++)
        history_entry_put(&writer, (struct history_entry){current->index - i, earlier->chain[i]});
    request.payload = slice_of(room, 0, page_bytes);
    return request;
}

static bool lacks_any(const struct holding *holding, unsigned age, unsigned end)
{
    while (age < end && !is_lacked(holding, age))
        age++;
    return age < end;
}

/* Queue each page of the shard's chain for the heirs that lack a part of it. */
static enum areg_error offer_pages(struct search *search, unsigned position)
{
    const struct shard_chain *earlier = &search->earlier->at[position];
    const struct holdings *holdings = &search->holdings[position];
    bool has_memory = true;
    for (unsigned age = 0; age < earlier->count && has_memory;) {
        const unsigned first = age;
        struct request request = make_page(earlier, &search->earlier->shards->at[position].current, &age);
        has_memory = request.payload.owner != NULL;
        for (unsigned i = 0; i < holdings->count && has_memory; i++)
            if (lacks_any(&holdings->at[i], first, age))
                direct_add(&search->direct, holdings->at[i].host, &request, &holdings->at[i]);
        slice_unref(&request.payload);
    }
    return has_memory ? AREG_OK : AREG_ENOMEM;
}

static void mention_failures(const struct search *search, const struct admin *admin)
{
    bool has_failed[DEALER_COUNT_MAX] = {0};
    for (unsigned i = 0; i < search->earlier->shards->count; i++)
        for (unsigned j = 0; j < search->holdings[i].count; j++) {
            const struct holding *holding = &search->holdings[i].at[j];
            has_failed[holding->host] |= holding->is_heir && holding->is_silent;
        }
    for (unsigned i = 0; i < search->direct.request_count; i++)
        has_failed[search->direct.requests[i].host] |= !is_granted(&search->direct.requests[i]);
    for (unsigned i = 0; i < search->direct.host_count; i++)
        if (has_failed[i])
            admin_say(admin,
                      "%s did not store the list of earlier configurations: it is full, or did not answer. No data is "
                      "affected, and the next change tries again",
                      search->hosts[i]->id.text);
}

void earlier_configs_hand_over(const struct admin *admin, const struct shards *shards, const struct config *const *next,
                               unsigned next_count, const struct host_asked *hosts, unsigned host_count)
{
    struct earlier_configs earlier;
    struct search search = {.earlier = &earlier, .is_handover = true, .direct.port = admin->inquiry->port};
    enum areg_error error =
        earlier_configs_init(&earlier, admin, shards) ? search_open(&search, admin, hosts, host_count) : AREG_ENOMEM;
    for (unsigned i = 0; i < next_count && !error; i++)
        if (earlier.at[shards_position(shards, next[i]->shard)].count > 0)
            error = ask_members(&search, shards_find(shards, next[i]->shard), next[i]);
    if (!error)
        error = read_chains(&search);
    for (unsigned i = 0; i < next_count && !error; i++)
        error = offer_pages(&search, shards_position(shards, next[i]->shard));
    if (!error)
        error = direct_run(&search.direct, UINT64_MAX);
    if (error)
        admin_say(admin, "the new members do not get the list of earlier configurations: %s. No data is affected",
                  error_sentence(error));
    else
        mention_failures(&search, admin);
    search_close(&search);
    earlier_configs_fini(&earlier);
}
