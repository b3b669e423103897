/* A program in which only the n-th allocation fails, for every n, with deadlines too short for a retry. */
#include "program.h"

#include <errno.h>

void *__libc_malloc(size_t bytes);
void *__libc_calloc(size_t count, size_t bytes);
void *__libc_realloc(void *memory, size_t bytes);
void *__libc_memalign(size_t alignment, size_t bytes);

static unsigned countdown; /* to the allocation that fails; 0: none will */

static bool fails(void)
{
    if (countdown == 0 || --countdown > 0)
        return false;
    errno = ENOMEM;
    return true;
}

void *malloc(size_t bytes)
{
    return fails() ? NULL : __libc_malloc(bytes);
}

void *calloc(size_t count, size_t bytes)
{
    return fails() ? NULL : __libc_calloc(count, bytes);
}

void *realloc(void *memory, size_t bytes)
{
    return fails() ? NULL : __libc_realloc(memory, bytes);
}

void *aligned_alloc(size_t alignment, size_t bytes)
{
    return fails() ? NULL : __libc_memalign(alignment, bytes);
}

static const struct areg_op_options soon = {.timeout_ms = 100};

/* Returns false if the calls succeed with fewer than n allocations. */
static bool fail_allocation(unsigned n)
{
    const char *one_seed = strrchr(getenv("AREG_SEEDS"), ',') + 1; /* so that no other seed hides a lost message */
    struct areg_client *client = NULL;
    struct areg_value *value = NULL;
    countdown = n;
    enum areg_error error = areg_open(&client, one_seed, NULL);
    if (!error)
        error = areg_put(client, "k", 1, "v", 1, &soon, NULL);
    if (!error)
        error = areg_get(client, "k", 1, &soon, &value, NULL);
    const bool has_failed = countdown == 0;
    countdown = 0;
    if (error)
        fprintf(stderr, "allocation %u: %s\n", n, areg_error_name(error));
    MUST(!has_failed || error == AREG_OK || error == AREG_ENOMEM || error == AREG_EMAYBE);
    MUST(!client || works(client));
    areg_value_free(value);
    areg_close(client);
    return has_failed || error != AREG_OK;
}

static void silent_hosts_are_still_unavailable(void)
{
    struct areg_client *client = open_nothing();
    MUST(areg_put(client, "k", 1, "v", 1, &soon, NULL) == AREG_EUNAVAIL);
    areg_close(client);
}

int main(void)
{
    unsigned n = 1;
    while (fail_allocation(n))
        n++;
    MUST(n > 20);
    silent_hosts_are_still_unavailable();
    return 0;
}
