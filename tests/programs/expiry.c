/*
 * The blocking functions for keys that expire, in the transactional pool at $AREG_SEEDS. Run by test_expiry.py.
 */
#undef NDEBUG
#include <areg.h>
#include <assert.h>
#include <stdlib.h>

int main(void)
{
    struct areg_client *client = NULL;
    struct areg_tag first;
    struct areg_tag second;
    uint64_t ttl_ms = 0;
    const struct areg_lease_options waiting = {.lease_ms = 60000, .wait_ms = 20000};
    const struct areg_lease_options longer = {.lease_ms = 600000};
    /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
    assert(areg_open(&client, getenv("AREG_SEEDS"), NULL) == AREG_OK);
    assert(areg_put_expiring(client, "c", 1, "x", 1, 0, NULL, NULL) == AREG_EINVAL);
    assert(areg_put_expiring(client, "c", 1, "x", 1, AREG_FOREVER, NULL, NULL) == AREG_EINVAL);
    assert(areg_create_expiring(client, "c", 1, "x", 1, 100, NULL, &first) == AREG_OK);

    assert(areg_lease_acquire(client, "c", 1, NULL, 0, &waiting, &second) == AREG_OK && second.z > first.z);
    assert(areg_renew(client, "c", 1, first, &longer) == AREG_ESTALE);
    assert(areg_lease_acquire(client, "c", 1, "y", 1, NULL, &first) == AREG_EBUSY && first.z == 0);
    assert(areg_renew(client, "c", 1, second, &longer) == AREG_OK && areg_lease_left_ms(client) > 60000);
    assert(areg_ttl(client, "c", 1, NULL, &first, NULL, &ttl_ms) == AREG_OK && ttl_ms > 60000 && first.z == second.z);
    assert(areg_del(client, "c", 1, &(struct areg_op_options){.base = &second}, NULL) == AREG_OK);
    assert(areg_ttl(client, "c", 1, NULL, NULL, NULL, &ttl_ms) == AREG_ENOTFOUND && ttl_ms == 0);
    areg_close(client);
    return 0;
}
