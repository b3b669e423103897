#include "net/socket/keyring.h"

#include "core/base/counted.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

struct keyring {
    atomic_uint reference_count;
    atomic_uint_least64_t generation;
    atomic_bool allows_open;
    pthread_mutex_t lock; /* for the next two fields */
    struct key_pair own;
    struct allow_list *learned; /* NULL: nothing yet */
    unsigned seed_count;
    struct public_key seeds[];
};

struct keyring *keyring_create(const struct key_pair *own, const struct public_key *hosts, unsigned host_count)
{
    struct keyring *keyring = calloc(1, sizeof *keyring + host_count * sizeof *hosts);
    if (!keyring)
        return NULL;
    atomic_init(&keyring->reference_count, 1);
    pthread_mutex_init(&keyring->lock, NULL);
    keyring->own = *own;
    for (unsigned i = 0; i < host_count; i++)
        keyring->seeds[keyring->seed_count++] = hosts[i];
    return keyring;
}

struct keyring *keyring_ref(struct keyring *keyring)
{
    if (keyring)
        atomic_fetch_add(&keyring->reference_count, 1);
    return keyring;
}

void keyring_unref(struct keyring *keyring)
{
    if (!keyring)
        return;
    counted_release(keyring);
    if (atomic_fetch_sub(&keyring->reference_count, 1) > 1)
        return;
    counted_acquire(keyring);
    key_pair_wipe(&keyring->own);
    allow_unref(keyring->learned);
    pthread_mutex_destroy(&keyring->lock);
    free(keyring);
}

static struct public_key public_of(struct keyring *keyring)
{
    pthread_mutex_lock(&keyring->lock);
    const struct public_key key = keyring->own.public;
    pthread_mutex_unlock(&keyring->lock);
    return key;
}

bool keyring_is_like(struct keyring *a, struct keyring *b)
{
    const struct public_key keys[] = {public_of(a), public_of(b)};
    return public_key_equal(&keys[0], &keys[1]) && a->seed_count == b->seed_count &&
           memcmp(a->seeds, b->seeds, a->seed_count * sizeof a->seeds[0]) == 0;
}

void keyring_own(struct keyring *keyring, struct key_pair *own)
{
    pthread_mutex_lock(&keyring->lock);
    *own = keyring->own;
    pthread_mutex_unlock(&keyring->lock);
}

void keyring_set_own(struct keyring *keyring, const struct key_pair *own)
{
    pthread_mutex_lock(&keyring->lock);
    keyring->own = *own;
    pthread_mutex_unlock(&keyring->lock);
}

/* With the lock. */
static enum areg_error learn_hosts(struct keyring *keyring, struct allow_list *hosts)
{
    if (keyring->learned && allow_covers(keyring->learned, hosts))
        return AREG_OK;
    struct allow_list *merged = keyring->learned ? NULL : allow_ref(hosts);
    const enum areg_error error = merged ? AREG_OK : allow_merge(&merged, keyring->learned, hosts);
    if (error)
        return error;
    allow_unref(keyring->learned);
    keyring->learned = merged;
    atomic_fetch_add(&keyring->generation, 1);
    return AREG_OK;
}

enum areg_error keyring_learn(struct keyring *keyring, const struct allow_list *list)
{
    struct allow_list *hosts;
    enum areg_error error = allow_select_hosts(&hosts, list);
    if (error)
        return error;
    pthread_mutex_lock(&keyring->lock);
    error = learn_hosts(keyring, hosts);
    pthread_mutex_unlock(&keyring->lock);
    allow_unref(hosts);
    return error;
}

struct allow_list *keyring_list(struct keyring *keyring)
{
    pthread_mutex_lock(&keyring->lock);
    struct allow_list *list = keyring->learned ? allow_ref(keyring->learned) : NULL;
    pthread_mutex_unlock(&keyring->lock);
    return list;
}

bool keyring_trusts(struct keyring *keyring, const struct public_key *key, const struct host_id *host)
{
    pthread_mutex_lock(&keyring->lock);
    const struct allow_record *record = keyring->learned ? allow_find(keyring->learned, key) : NULL;
    bool is_trusted = record && !record->is_removed && strcmp(record->name, host->text) == 0;
    for (unsigned i = 0; !record && i < keyring->seed_count; i++)
        is_trusted |= public_key_equal(&keyring->seeds[i], key);
    pthread_mutex_unlock(&keyring->lock);
    return is_trusted;
}

void keyring_allow_open(struct keyring *keyring, bool is_allowed)
{
    if (atomic_exchange(&keyring->allows_open, is_allowed) != is_allowed)
        atomic_fetch_add(&keyring->generation, 1);
}

bool keyring_allows_open(struct keyring *keyring)
{
    return atomic_load(&keyring->allows_open);
}

uint64_t keyring_generation(const struct keyring *keyring)
{
    return atomic_load(&keyring->generation);
}
