/* Ceph, through librados: whole objects, with one handle for all threads. Options: -x conf=FILE -x pool=NAME */
#include "backend.h"

#include <rados/librados.h>

static rados_t cluster;
static rados_ioctx_t shared_pool;
static unsigned open_count;

static void *open_pool(unsigned thread_index)
{
    (void)thread_index;
    if (open_count++ > 0)
        return shared_pool;
    if (rados_create(&cluster, "admin") || rados_conf_read_file(cluster, backend_option("conf", NULL)) ||
        rados_connect(cluster) || rados_ioctx_create(cluster, backend_option("pool", NULL), &shared_pool))
        errx(2, "cannot open the Ceph pool");
    return shared_pool;
}

static void close_pool(void *pool)
{
    if (--open_count > 0)
        return;
    rados_ioctx_destroy(pool);
    rados_shutdown(cluster);
}

static bool put(void *pool, const struct operation *operation)
{
    return rados_write_full(pool, operation->key, (const char *)operation->value, operation->value_bytes) == 0;
}

static bool get(void *pool, const struct operation *operation)
{
    const size_t bytes = operation->value_bytes;
    return rados_read(pool, operation->key, (char *)operation->value, bytes + SPARE_BYTES, 0) == (int)bytes;
}

const struct backend backend = {.open = open_pool, .close = close_pool, .put = put, .get = get};
