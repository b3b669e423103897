#include "server/daemon/readers.h"

#include "core/base/check.h"
#include "core/os/clock.h"

#include <pthread.h>
#include <semaphore.h>
#include <stdlib.h>
#include <sys/resource.h>

enum { THREAD_COUNT_MAX = 32, SIZE_COUNT = 2 };

struct read_list {
    struct parked_read *first;
    struct parked_read *last;
};

struct reader {
    struct reader_pool *pool;
    pthread_t thread;
    sem_t wake;               /* ends its idle time */
    struct parked_read *read; /* handed to it while it was idle */
    uint64_t begun_ns;        /* of its present read; 0: there is none */
    struct reader *next_idle;
};

/** The threads for one size. */
struct reader_pool {
    struct readers *readers;
    struct read_list waiting; /* for a thread */
    struct reader *idle;      /* a stack, so that few threads are used, and stay in the CPU's caches */
    unsigned thread_count;
    struct reader threads[THREAD_COUNT_MAX];
    unsigned read_count; /* the network thread's: submitted, and not taken back */
};

struct readers {
    struct readers_options options;
    pthread_mutex_t lock;
    bool is_stopping;
    struct read_list done;
    atomic_bool has_done; /* spares the network thread the lock */
    struct reader_pool pools[SIZE_COUNT];
};

static void append(struct read_list *list, struct parked_read *read)
{
    read->next = NULL;
    *(list->first ? &list->last->next : &list->first) = read;
    list->last = read;
}

static unsigned pool_index(enum park_queue queue)
{
    CHECK(queue != PARK_MEMORY);
    return queue == PARK_LARGE_READER;
}

uint64_t thread_fault_count(void)
{
    struct rusage usage;
    return getrusage(RUSAGE_THREAD, &usage) == 0 ? (uint64_t)usage.ru_majflt : 0;
}

/* ---------------------------------------------------------------- a reader's thread */

/* With the lock. The host counts as stalled if one read hangs. */
static void set_begun(struct reader *reader, uint64_t begun_ns)
{
    struct readers *readers = reader->pool->readers;
    uint64_t oldest_ns = 0;
    reader->begun_ns = begun_ns;
    for (const struct reader_pool *pool = readers->pools; pool < readers->pools + SIZE_COUNT; pool++)
        for (const struct reader *each = pool->threads; each < pool->threads + pool->thread_count; each++)
            if (each->begun_ns != 0 && (oldest_ns == 0 || each->begun_ns < oldest_ns))
                oldest_ns = each->begun_ns;
    atomic_store(&readers->options.host->read_begun_ns, oldest_ns);
}

/* With the lock. NULL: the readers stop. */
static struct parked_read *await_read(struct reader *reader)
{
    struct reader_pool *pool = reader->pool;
    struct parked_read *read = pool->waiting.first;
    if (pool->readers->is_stopping)
        return NULL;
    if (read) {
        pool->waiting.first = read->next;
        return read;
    }
    reader->next_idle = pool->idle;
    pool->idle = reader;
    pthread_mutex_unlock(&pool->readers->lock);
    while (sem_wait(&reader->wake) != 0)
        continue;
    pthread_mutex_lock(&pool->readers->lock);
    read = reader->read;
    reader->read = NULL;
    return read;
}

static void make_read(const struct host *host, struct parked_read *read)
{
    if (read->fetch.place != 0) {
        store_fragment_fetch(host->store, &read->fetch);
        return;
    }
    const uint64_t fault_count = thread_fault_count();
    replica_warm(host->replica, host->store, &read->request);
    read->has_faulted = thread_fault_count() > fault_count;
}

static void *run(void *arg)
{
    struct reader *reader = arg;
    struct readers *readers = reader->pool->readers;
    pthread_mutex_lock(&readers->lock);
    for (struct parked_read *read; (read = await_read(reader));) {
        set_begun(reader, clock_now_ns());
        pthread_mutex_unlock(&readers->lock);
        make_read(readers->options.host, read);
        pthread_mutex_lock(&readers->lock);
        set_begun(reader, 0);
        append(&readers->done, read);
        if (atomic_exchange(&readers->has_done, true))
            continue;
        pthread_mutex_unlock(&readers->lock);
        readers->options.notify(readers->options.arg);
        pthread_mutex_lock(&readers->lock);
    }
    pthread_mutex_unlock(&readers->lock);
    return NULL;
}

/* With the lock. */
static bool add_thread(struct reader_pool *pool)
{
    struct reader *reader = &pool->threads[pool->thread_count];
    *reader = (struct reader){.pool = pool};
    sem_init(&reader->wake, 0, 0);
    if (pthread_create(&reader->thread, NULL, run, reader) != 0)
        return false;
    pthread_setname_np(reader->thread, "aregd reader");
    pool->thread_count++;
    return true;
}

/* ---------------------------------------------------------------- the network thread */

bool readers_have_room(const struct readers *readers, enum park_queue queue)
{
    return readers->pools[pool_index(queue)].read_count < 2 * readers->options.thread_count_max;
}

void readers_submit(struct readers *readers, struct parked_read *read)
{
    struct reader_pool *pool = &readers->pools[pool_index(read->queue)];
    pool->read_count++;
    pthread_mutex_lock(&readers->lock);
    struct reader *idle = pool->idle;
    if (idle) {
        pool->idle = idle->next_idle;
        idle->read = read;
    } else {
        append(&pool->waiting, read);
    }
    if (!idle && pool->thread_count < readers->options.thread_count_max && !readers->is_stopping)
        (void)add_thread(pool); /* or else the read waits for one of the others */
    pthread_mutex_unlock(&readers->lock);
    if (idle)
        sem_post(&idle->wake);
}

struct parked_read *readers_take_done(struct readers *readers)
{
    if (!atomic_load(&readers->has_done))
        return NULL;
    pthread_mutex_lock(&readers->lock);
    struct parked_read *first = readers->done.first;
    readers->done.first = NULL;
    atomic_store(&readers->has_done, false);
    pthread_mutex_unlock(&readers->lock);
    for (const struct parked_read *read = first; read; read = read->next)
        readers->pools[pool_index(read->queue)].read_count--;
    return first;
}

/* ---------------------------------------------------------------- start, stop */

enum areg_error readers_start(struct readers **readers, const struct readers_options *options)
{
    CHECK(options->thread_count_max >= 1 && options->thread_count_max <= THREAD_COUNT_MAX);
    struct readers *made = calloc(1, sizeof *made);
    if (!made)
        return AREG_ENOMEM;
    made->options = *options;
    pthread_mutex_init(&made->lock, NULL);
    bool has_threads = true;
    pthread_mutex_lock(&made->lock);
    for (struct reader_pool *pool = made->pools; pool < made->pools + SIZE_COUNT && has_threads; pool++) {
        pool->readers = made;
        has_threads = add_thread(pool);
    }
    pthread_mutex_unlock(&made->lock);
    if (!has_threads) {
        readers_stop(made);
        return AREG_ENOMEM;
    }
    *readers = made;
    return AREG_OK;
}

static void destroy_all(struct read_list *list)
{
    for (struct parked_read *read; (read = list->first);) {
        list->first = read->next;
        parked_read_destroy(read);
    }
}

void readers_stop(struct readers *readers)
{
    if (!readers)
        return;
    pthread_mutex_lock(&readers->lock);
    readers->is_stopping = true;
    pthread_mutex_unlock(&readers->lock);
    for (struct reader_pool *pool = readers->pools; pool < readers->pools + SIZE_COUNT; pool++) {
        for (struct reader *reader = pool->threads; reader < pool->threads + pool->thread_count; reader++) {
            sem_post(&reader->wake);
            CHECK(pthread_join(reader->thread, NULL) == 0);
            sem_destroy(&reader->wake);
        }
        destroy_all(&pool->waiting);
    }
    destroy_all(&readers->done);
    pthread_mutex_destroy(&readers->lock);
    free(readers);
}
