/*
 * Handles the requests "req/0" to "req/99" in the transactional pool at $AREG_SEEDS, and prints their replies. Each
 * request counts itself in two keys, and pushes a job. test_transactions.py runs several copies at once.
 */
#include "program.h"

static long number_of(struct areg_value *value)
{
    char text[24] = "0";
    if (value)
        snprintf(text, sizeof text, "%.*s", (int)areg_value_bytes(value), (const char *)areg_value_data(value));
    areg_value_free(value);
    return strtol(text, NULL, 10);
}

static enum areg_error count(struct areg_txn *txn, void *arg)
{
    (void)arg;
    struct areg_value *first;
    struct areg_value *second;
    enum areg_error error = areg_txn_get(txn, "count/a", 7, &first, NULL);
    if (error && error != AREG_ENOTFOUND)
        return error;
    const long number = number_of(first);
    error = areg_txn_get(txn, "count/b", 7, &second, NULL);
    if (error && error != AREG_ENOTFOUND)
        return error;
    MUST(number_of(second) == number);
    char text[24];
    const size_t text_bytes = (size_t)snprintf(text, sizeof text, "%ld", number + 1);
    error = areg_txn_put(txn, "count/a", 7, text, text_bytes, 0);
    error = error ? error : areg_txn_put(txn, "count/b", 7, text, text_bytes, 0);
    MUST(error || areg_txn_push(txn, "count/jobs", 10, text, text_bytes, 0, AREG_PUSH_LONG << 1) == AREG_EINVAL);
    error = error ? error : areg_txn_push(txn, "count/jobs", 10, text, text_bytes, 0, 0);
    return error ? error : areg_txn_reply(txn, text, text_bytes);
}

int main(void)
{
    struct areg_client *client = open_cluster();
    for (int i = 0; i < 100; i++) {
        char key[16];
        const size_t key_bytes = (size_t)snprintf(key, sizeof key, "req/%d", i);
        const struct areg_txn_options options = {.request = key, .request_bytes = key_bytes, .timeout_ms = 30000};
        struct areg_value *reply;
        MUST(areg_transact(client, &options, count, NULL, &reply) == AREG_OK);
        printf("%ld\n", number_of(reply));
    }
    areg_close(client);
    return 0;
}
