/*
 * store_list DIRECTORY: the newest fragment of each register in a data directory that no host uses, so that tests need
 * not believe what a host reports. Each line has the configuration's index, the key, the tag, and the fragment's digest
 * or "damaged".
 */
#include "core/base/check.h"
#include "core/base/digest.h"
#include "core/cluster/config.h"
#include "core/register/key.h"
#include "server/store/store.h"

#include <inttypes.h>
#include <stdio.h>

struct listing {
    struct store_txn *txn;
    uint32_t slot;
    struct config config;
};

static bool print_register(struct slice key, const struct stored_register *found, void *arg)
{
    const struct listing *listing = arg;
    char text[KEY_TEXT_BYTES];
    uint8_t digest[DIGEST_BYTES];
    struct slice fragment;
    if (!found || found->entry_count == 0)
        return true;
    const struct stored_entry *newest = &found->entries[found->entry_count - 1];
    printf("%" PRIu32 " %s %" PRIu64 ".%" PRIx64 " ", listing->config.index, key_print(key, text), newest->entry.tag.z,
           newest->entry.tag.w);
    if (store_fragment_get(listing->txn, newest, &fragment) != AREG_OK) {
        puts("damaged");
        return true;
    }
    digest_of(fragment, digest);
    slice_unref(&fragment);
    for (size_t i = 0; i < sizeof digest; i++)
        printf("%02x", digest[i]);
    putchar('\n');
    return true;
}

int main(int argc, char **argv)
{
    char why[STORE_WHY_BYTES] = "usage: store_list DIRECTORY";
    struct store *store;
    struct listing listing = {0};
    struct slice descriptor;
    if (argc != 2 || store_lmdb_open(&store, &(struct store_options){.path = argv[1]}, why) != AREG_OK) {
        fprintf(stderr, "%s\n", why);
        return 1;
    }
    CHECK(store_begin(store, STORE_READ, &listing.txn) == AREG_OK);
    for (listing.slot = 1; store_config_next(listing.txn, &listing.slot, &descriptor) == AREG_OK; listing.slot++) {
        const struct slice none = {0};
        CHECK(config_decode(descriptor, &listing.config) == AREG_OK);
        CHECK(store_register_scan(listing.txn, listing.slot, none, none, print_register, &listing) == AREG_OK);
    }
    store_abort(listing.txn);
    store_close(store);
    return 0;
}
