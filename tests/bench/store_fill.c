/*
 * store_fill DIRECTORY PREFIX COUNT: in a data directory that no host uses, copy the register PREFIX0 of the first
 * configuration to PREFIX1 and so on, until there are COUNT. This is much faster than puts.
 */
#include "core/base/check.h"
#include "server/store/store.h"

#include <stdio.h>
#include <stdlib.h>

enum { FIRST_SLOT = 1, NAME_BYTES_MAX = 64, REGISTERS_PER_COMMIT = 4096 };

static struct slice key_of(char text[NAME_BYTES_MAX], const char *prefix, long number)
{
    const int bytes = snprintf(text, NAME_BYTES_MAX, "%s%ld", prefix, number);
    CHECK(bytes > 0 && bytes < NAME_BYTES_MAX);
    return slice_borrow(text, (size_t)bytes);
}

/** Its newest entry, ready to be stored again. Only for plain pools: a lineage is lent by the transaction. */
static void model_read(struct store *store, const char *prefix, struct stored_register *model)
{
    char text[NAME_BYTES_MAX];
    struct store_txn *txn;
    struct slice fragment;
    CHECK(store_begin(store, STORE_READ, &txn) == AREG_OK);
    CHECK(store_register_get(txn, FIRST_SLOT, key_of(text, prefix, 0), model) == AREG_OK && model->entry_count > 0);
    const struct stored_entry newest = model->entries[model->entry_count - 1];
    CHECK(newest.entry.lineage.bytes == 0 && store_fragment_get(txn, &newest, &fragment) == AREG_OK);
    model->entries[0] = (struct stored_entry){newest.entry, newest.fragment_bytes, .payload = fragment};
    model->entry_count = 1;
    store_abort(txn);
}

int main(int argc, char **argv)
{
    char why[STORE_WHY_BYTES] = "usage: store_fill DIRECTORY PREFIX COUNT";
    struct store *store;
    if (argc != 4 || store_lmdb_open(&store, &(struct store_options){.path = argv[1], .sync = true}, why) != AREG_OK) {
        fprintf(stderr, "%s\n", why);
        return 1;
    }
    const long count = strtol(argv[3], NULL, 10);
    struct stored_register model;
    model_read(store, argv[2], &model);
    for (long number = 1; number < count;) {
        char text[NAME_BYTES_MAX];
        struct store_txn *txn;
        CHECK(store_begin(store, STORE_WRITE, &txn) == AREG_OK);
        do
            CHECK(store_register_put(txn, FIRST_SLOT, key_of(text, argv[2], number), &model) == AREG_OK);
        while (++number < count && number % REGISTERS_PER_COMMIT != 0);
        CHECK(store_commit(txn) == AREG_OK);
    }
    slice_unref(&model.entries[0].payload);
    store_close(store);
    return 0;
}
