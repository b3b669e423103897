/*
 * The load of HydroCache (Wu and others, SIGMOD 2020). A request is a chain of three functions. Each runs on its own
 * handle, so it has its own cache, and reads or writes two keys.
 *
 * Anomalies are found in values and tags alone, by the same code for every kind of cache. A chain keeps the newest tag
 * of each key that it has read or written, or that a value it has read depends on. Every value carries these tags of
 * its writer. To read a key with a lower tag is an anomaly.
 */
#include "core/os/clock.h"
#include "lab/load/load_client.h"

#include <string.h>

static const struct tag MAGIC = {.z = UINT64_C(0x736e69616863)}; /* starts a value; those of the fill have none */
static_assert(sizeof(struct tag) == LOAD_CHAIN_BYTES_PER_KEY, "a value has a tag for each key");

struct chain {
    struct load_client *client;
    struct areg_client *handle;   /* of the running function */
    struct areg_session *session; /* or NULL */
    unsigned read_count;
    bool has_anomaly;
    struct tag causes[LOAD_CHAIN_KEY_MAX];
};

static void depend_on(struct chain *chain, uint64_t key_index, struct tag tag)
{
    chain->causes[key_index] = tag_max(chain->causes[key_index], tag);
}

static enum areg_error read_key(struct chain *chain, uint64_t key_index, const char *key)
{
    const struct load_options *options = &chain->client->shared->options;
    struct areg_value *value = NULL;
    struct areg_tag found;
    chain->read_count++;
    const enum areg_error error = chain->session
                                      ? areg_session_get(chain->session, key, strlen(key), NULL, &value, &found)
                                      : areg_get(chain->handle, key, strlen(key), NULL, &value, &found);
    if (error)
        return error == AREG_ENOTFOUND ? AREG_ECORRUPT : error; /* all keys were filled */
    struct tag tag = {.z = found.z, .w = found.writer};
    chain->has_anomaly |= tag_compare(tag, chain->causes[key_index]) < 0;
    depend_on(chain, key_index, tag);
    const uint8_t *data = areg_value_data(value);
    if (data && areg_value_bytes(value) == options->value_bytes_min && memcmp(data, &MAGIC, sizeof MAGIC) == 0)
        for (uint64_t i = 0; i < options->keys.key_count; i++) {
            memcpy(&tag, data + (i + 1) * sizeof tag, sizeof tag);
            depend_on(chain, i, tag);
        }
    areg_value_free(value);
    return data ? AREG_OK : AREG_ENOMEM;
}

static enum areg_error write_key(struct chain *chain, uint64_t key_index, const char *key)
{
    struct areg_value *value = load_client_make_value(chain->client);
    if (!value)
        return AREG_ENOMEM;
    uint8_t *data = areg_value_data_mutable(value);
    struct areg_tag tag;
    memcpy(data, &MAGIC, sizeof MAGIC);
    memcpy(data + sizeof MAGIC, chain->causes, chain->client->shared->options.keys.key_count * sizeof(struct tag));
    const enum areg_error error =
        chain->session ? areg_session_put(chain->session, key, strlen(key), data, areg_value_bytes(value), NULL, &tag)
                       : areg_put_value(chain->handle, key, strlen(key), value, NULL, &tag);
    areg_value_free(value);
    if (!error)
        depend_on(chain, key_index, (struct tag){.z = tag.z, .w = tag.writer});
    return error;
}

/* Begin the session that the next operation needs. A new function gets nothing but the token. */
static enum areg_error renew_session(struct chain *chain, struct areg_client *handle)
{
    const struct load_options *options = &chain->client->shared->options;
    const bool is_same_function = handle == chain->handle;
    char text[AREG_SESSION_TEXT_BYTES];
    chain->handle = handle;
    if (options->sessions == LOAD_NO_SESSIONS || (options->sessions == LOAD_SESSIONS && is_same_function))
        return AREG_OK;
    const bool has_token = chain->session && options->sessions == LOAD_SESSIONS;
    const char *token = has_token ? areg_session_token(chain->session, text) : NULL;
    areg_session_free(chain->session);
    return areg_session_begin(handle, token, options->max_age_ms, &chain->session);
}

void load_chains_run(struct load_client *client, const uint64_t keys[LOAD_CHAIN_OP_COUNT])
{
    struct chain chain = {.client = client};
    enum areg_error error = AREG_OK;
    const uint64_t begin_ns = clock_now_ns();
    for (unsigned i = 0; !error && i < LOAD_CHAIN_OP_COUNT; i++) {
        const unsigned function = i * LOAD_CHAIN_FUNCTION_COUNT / LOAD_CHAIN_OP_COUNT;
        const bool reads = random_below(&client->random, 100) < client->read_percent;
        char key[LOAD_KEY_BYTES];
        load_print_key(&client->shared->options, keys[i], key);
        error = renew_session(&chain, function == 0 ? client->handle : client->later_handles[function - 1]);
        if (!error)
            error = reads ? read_key(&chain, keys[i], key) : write_key(&chain, keys[i], key);
    }
    if (chain.session)
        areg_session_free(chain.session);
    const uint64_t end_ns = clock_now_ns();
    pthread_mutex_lock(&client->window_lock);
    struct load_tally *tally = &client->window.kinds[LOAD_WRITE];
    histogram_add(&tally->latency_ns, end_ns - begin_ns);
    tally->errors[error]++;
    tally->anomaly_count += chain.has_anomaly;
    load_client_count_reads(client, chain.read_count, tally);
    pthread_mutex_unlock(&client->window_lock);
}
