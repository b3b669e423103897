/*
 * The closed-loop load generator for all stores. It measures one point, and prints it as a line of JSON. Each simulated
 * user has its own keys and one operation in progress. Exit code 1: operations failed; 2: nothing was measured.
 */
#include "backend.h"
#include "usage.h"

#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/param.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { ERROR_COUNT_MAX = 50, BACKEND_OPTION_COUNT_MAX = 16, VALUE_OFFSET_MAX = 4096, LATENCY_COUNT_MAX = 1 << 28 };
/* A slow store gets up to this long to complete enough operations for a median. */
enum { EXTENDED_RUN_S = 8 };

static struct {
    const char *op;          /* -o: put; get; fill, which writes each key once; scan, which reads each key once;
                                update, of one new counter;
                                append, push or increment, on one new log, long queue or counter;
                                transfer, between two of all keys, which a fill with -s 8 has written */
    bool times_writes_only;  /* -W: the latency of an update or transfer of areg begins after its last read */
    long value_bytes;        /* -s */
    long user_count;         /* -c */
    long depth;              /* -a: users per thread, if the backend has begin(); 0: blocking calls */
    bool has_processes;      /* -p: a process for each user, with blocking calls */
    const char *bulk_op;     /* -B: put or get: another thread repeats this with a large value meanwhile */
    long bulk_bytes;         /* -S: of that value */
    long key_count;          /* -k */
    const char *key_prefix;  /* -K */
    double warm_up_s;        /* -w */
    double run_s;            /* -t */
    long written_mib_max;    /* -b: stop early after writing this much, or reading 8 times as much */
    double quiet_wait_s;     /* -q: the longest wait for other processes to become idle */
    const char *server_pids; /* -P */
    const char *data_dir;    /* -d */
    const char *label;       /* -L: JSON members that begin the output, each followed by a comma */
    const char *for_backend[BACKEND_OPTION_COUNT_MAX]; /* -x NAME=VALUE */
    unsigned for_backend_count;
} options = {.op = "", .key_prefix = "k", .warm_up_s = 0.3, .server_pids = "", .data_dir = "", .label = ""};

struct user {
    struct operation operation; /* first, so that operation_end() finds the user */
    struct thread *thread;
    long index, begun_count;
    unsigned random;
    double begin_s;
    long done_count;
};

struct thread {
    pthread_t id;
    void *connection;
    uint8_t *space; /* for blocking gets */
    struct user *users;
    long user_count, active_count;
};

/* In memory that the users' processes share. */
static struct {
    _Atomic enum { WARMING_UP, MEASURING, STOPPING } phase;
    atomic_long done_count, error_count, connected_count;
    float latencies_ms[LATENCY_COUNT_MAX];
} *shared;

static pid_t processes[CONCURRENCY_MAX + 1];   /* ends with 0 */
static atomic_long conflict_count;             /* of the measured updates */
static atomic_long added_count, unknown_count; /* updates and additions in all phases */
static bool is_one_pass;                       /* a fill or a scan */
static bool is_get, is_update, is_transfer;
static enum addition addition;
static uint8_t *random_bytes; /* values are slices of it, so they differ and cannot be compressed */

/* ---------------------------------------------------------------- options */

const char *backend_option(const char *name, const char *fallback)
{
    const size_t name_bytes = strlen(name);
    for (unsigned i = 0; i < options.for_backend_count; i++)
        if (strncmp(options.for_backend[i], name, name_bytes) == 0 && options.for_backend[i][name_bytes] == '=')
            return options.for_backend[i] + name_bytes + 1;
    if (!fallback)
        errx(2, "-x %s=... is required", name);
    return fallback;
}

static void set_option(int flag, const char *text)
{
    switch (flag) {
    case 'o':
        options.op = text;
        break;
    case 'W':
        options.times_writes_only = true;
        break;
    case 's':
        options.value_bytes = atol(text);
        break;
    case 'c':
        options.user_count = atol(text);
        break;
    case 'a':
        options.depth = backend.begin ? atol(text) : 0;
        break;
    case 'p':
        options.has_processes = true;
        break;
    case 'B':
        options.bulk_op = text;
        break;
    case 'S':
        options.bulk_bytes = atol(text);
        break;
    case 'k':
        options.key_count = atol(text);
        break;
    case 'K':
        options.key_prefix = text;
        break;
    case 'w':
        options.warm_up_s = atof(text);
        break;
    case 't':
        options.run_s = atof(text);
        break;
    case 'b':
        options.written_mib_max = atol(text);
        break;
    case 'q':
        options.quiet_wait_s = atof(text);
        break;
    case 'P':
        options.server_pids = text;
        break;
    case 'd':
        options.data_dir = text;
        break;
    case 'L':
        options.label = text;
        break;
    case 'x':
        if (options.for_backend_count == BACKEND_OPTION_COUNT_MAX)
            errx(2, "too many -x options");
        options.for_backend[options.for_backend_count++] = text;
        break;
    default:
        exit(2);
    }
}

static enum addition addition_of(const char *op)
{
    static const char *const names[] = {
        [ADDITION_APPEND] = "append", [ADDITION_PUSH] = "push", [ADDITION_INCREMENT] = "increment"};
    for (enum addition each = ADDITION_APPEND; each <= ADDITION_INCREMENT; each++)
        if (strcmp(op, names[each]) == 0)
            return each;
    return ADDITION_NONE;
}

static void parse_options(int argument_count, char **arguments)
{
    for (int flag; (flag = getopt(argument_count, arguments, "o:Ws:c:a:pB:S:k:K:w:t:b:q:P:d:L:x:")) != -1;)
        set_option(flag, optarg);
    const bool is_scan = strcmp(options.op, "scan") == 0;
    is_one_pass = is_scan || strcmp(options.op, "fill") == 0;
    is_get = is_scan || strcmp(options.op, "get") == 0;
    is_update = strcmp(options.op, "update") == 0;
    is_transfer = strcmp(options.op, "transfer") == 0;
    addition = addition_of(options.op);
    if (addition && (!backend.count_additions || !options.depth || options.key_count != 1))
        errx(2, "%s needs areg, calls that do not block (-a), and one key (-k 1)", options.op);
    if (is_transfer && (!backend.transfer || options.depth || options.key_count < 2))
        errx(2, "transfer needs a store with transactions, blocking calls, and at least two keys (-k)");
    if (is_update && (!backend.update || options.depth || options.key_count != 1))
        errx(2, "update needs a store with compare-and-set, blocking calls, and one key (-k 1)");
    if (!is_one_pass && !is_get && !is_update && !is_transfer && !addition && strcmp(options.op, "put") != 0)
        errx(2, "the operation (-o) must be put, get, fill, scan, update, transfer, append, push or increment");
    if (options.has_processes && (is_one_pass || is_update || is_transfer || options.depth))
        errx(2, "processes (-p) make only puts and gets, with blocking calls (-a 0)");
    if (options.bulk_op && (options.bulk_bytes < 1 || is_one_pass || options.has_processes ||
                            (strcmp(options.bulk_op, "put") != 0 && strcmp(options.bulk_op, "get") != 0)))
        errx(2, "-B is put or get, needs a size (-S), and does not go with a fill, a scan or processes");
    if (options.value_bytes < 1 || options.key_count < 1 || options.written_mib_max < 1)
        errx(2, "the value size (-s), the number of keys (-k) and the limit in MiB (-b) must be at least 1");
    if (options.user_count < 1 || options.user_count > CONCURRENCY_MAX)
        errx(2, "the concurrency (-c) must be 1 to %d", CONCURRENCY_MAX);
}

/* ---------------------------------------------------------------- users */

static void format_key(char key[KEY_BYTES_MAX], long index)
{
    snprintf(key, KEY_BYTES_MAX, "%s%ld-%ld", options.key_prefix, options.value_bytes, index % options.key_count);
}

/* Choose the user's next operation; false if the run is over. Users share keys only if there are fewer keys than users.
 */
static bool prepare(struct user *user)
{
    const long own_key_count = MAX(1, options.key_count / options.user_count);
    const long own_index = is_one_pass ? user->begun_count++ : rand_r(&user->random) % own_key_count;
    const long key_index = user->index + own_index * options.user_count;
    if (shared->phase == STOPPING || shared->error_count > ERROR_COUNT_MAX ||
        (is_one_pass && key_index >= options.key_count))
        return false;
    format_key(user->operation.key, key_index);
    if (!is_get)
        user->operation.value = random_bytes + rand_r(&user->random) % VALUE_OFFSET_MAX;
    user->begin_s = usage_now_s();
    return true;
}

static void record(struct user *user, bool has_succeeded)
{
    const double latency_s = usage_now_s() - user->begin_s;
    if (!has_succeeded && shared->error_count++ == 0)
        warnx("%s of %s failed", options.op, user->operation.key);
    if (!has_succeeded || shared->phase != MEASURING)
        return;
    shared->latencies_ms[shared->done_count++ % LATENCY_COUNT_MAX] = latency_s * 1e3;
    user->done_count++;
}

static void begin_next(struct user *user)
{
    if (!prepare(user))
        return;
    if (backend.begin(user->thread->connection, &user->operation))
        user->thread->active_count++;
    else
        record(user, false);
}

void operation_end(struct operation *operation, bool has_succeeded)
{
    struct user *user = (struct user *)operation;
    user->thread->active_count--;
    if (addition)
        added_count += has_succeeded;
    record(user, has_succeeded);
    begin_next(user);
}

static void *run_many_users(void *arg)
{
    struct thread *thread = arg;
    for (long i = 0; i < thread->user_count; i++)
        begin_next(&thread->users[i]);
    while (thread->active_count > 0)
        backend.poll(thread->connection);
    return NULL;
}

/* Amounts are random, so that two lost writes do not cancel each other out in the sum. */
static bool transfer_at_random(struct user *user, struct update *update)
{
    const long from = rand_r(&user->random) % options.key_count;
    const uint64_t amount = rand_r(&user->random);
    char to[KEY_BYTES_MAX];
    format_key(user->operation.key, from);
    format_key(to, from + 1 + rand_r(&user->random) % (options.key_count - 1));
    const struct transfer transfer = {.keys = {user->operation.key, to}, .amounts = {-amount, amount}};
    return backend.transfer(user->thread->connection, &transfer, update);
}

static void update_once(struct user *user)
{
    struct update update = {0};
    const bool has_succeeded = is_transfer ? transfer_at_random(user, &update)
                                           : backend.update(user->thread->connection, user->operation.key, &update);
    if (options.times_writes_only)
        user->begin_s = MAX(user->begin_s, update.read_end_s);
    added_count += has_succeeded;
    unknown_count += update.is_unknown;
    if (has_succeeded && shared->phase == MEASURING)
        conflict_count += update.try_count - 1;
    if (!update.is_unknown)
        record(user, has_succeeded);
}

/* Figures count only if no update was lost, or applied twice. */
static void check_counter(const struct user *user)
{
    struct update last = {0};
    if (!backend.update(user->thread->connection, user->operation.key, &last))
        errx(1, "the counter cannot be checked");
    const long sum = last.sum - 1;
    if (sum < added_count || sum > added_count + unknown_count)
        errx(1, "the counter is %ld after %ld updates, and %ld of unknown outcome", sum, (long)added_count,
             (long)unknown_count);
}

static void check_additions(const struct user *user)
{
    const long count = backend.count_additions(user->thread->connection, &user->operation);
    if (count < added_count || count > added_count + shared->error_count)
        errx(1, "%s shows %ld writes after %ld successes", user->operation.key, count, (long)added_count);
}

static uint64_t sum_accounts(void *connection)
{
    uint64_t sum = 0;
    for (long i = 0; i < options.key_count; i++) {
        char key[KEY_BYTES_MAX];
        uint64_t balance;
        format_key(key, i);
        if (!backend.get_balance(connection, key, &balance))
            errx(1, "the account %s cannot be read; -o fill -s 8 creates the accounts", key);
        sum += balance;
    }
    return sum;
}

static void *run_one_user(void *arg)
{
    struct thread *thread = arg;
    struct user *user = thread->users;
    user->operation.value = thread->space;
    while (prepare(user))
        if (is_update || is_transfer)
            update_once(user);
        else
            record(user, (is_get ? backend.get : backend.put)(thread->connection, &user->operation));
    return NULL;
}

/* ---------------------------------------------------------------- large values beside the users */

static struct {
    pthread_t id;
    void *connection;
    struct operation operation;
    double mb_per_s;
} bulk;

static void *run_bulk(void *arg)
{
    const double begin_s = usage_now_s();
    long count = 0;
    do {
        if (!(bulk.operation.is_put ? backend.put : backend.get)(bulk.connection, &bulk.operation))
            errx(1, "%s of the large value failed", options.bulk_op);
        count++;
    } while (shared->phase != STOPPING);
    bulk.mb_per_s = count / (usage_now_s() - begin_s) * options.bulk_bytes / 1e6;
    return arg;
}

static void start_bulk(long thread_index)
{
    bulk.connection = backend.open(thread_index);
    bulk.operation = (struct operation){.is_put = true, .key = "bulk", .value_bytes = options.bulk_bytes};
    bulk.operation.value = allocated(malloc(options.bulk_bytes + SPARE_BYTES));
    memset(bulk.operation.value, 'b', options.bulk_bytes);
    if (!backend.put(bulk.connection, &bulk.operation))
        errx(1, "the large value cannot be written");
    bulk.operation.is_put = strcmp(options.bulk_op, "put") == 0;
    if (pthread_create(&bulk.id, NULL, run_bulk, NULL) != 0)
        errx(2, "cannot start a thread");
}

static void end_bulk(void)
{
    pthread_join(bulk.id, NULL);
    backend.close(bulk.connection);
    free(bulk.operation.value);
}

/* ---------------------------------------------------------------- the measurement */

static struct usage measure(void)
{
    return usage_read(options.server_pids, processes, options.data_dir);
}

static void await_quiet_machine(void)
{
    const double busy_cores_max = 0.15;
    for (const double end_s = usage_now_s() + options.quiet_wait_s; usage_now_s() < end_s;) {
        const struct usage before = measure();
        usleep(250000);
        const struct usage after = measure();
        if (after.foreign_s - before.foreign_s < busy_cores_max * (after.at_s - before.at_s))
            return;
    }
}

static bool is_over(double elapsed_s)
{
    const long count_min = MAX(30, 3 * options.user_count);
    const long count_max = (options.written_mib_max << 20) * (is_get ? 8 : 1) / options.value_bytes;
    if (shared->error_count > ERROR_COUNT_MAX || elapsed_s >= MAX(options.run_s, EXTENDED_RUN_S))
        return true;
    return shared->done_count >= count_min && (elapsed_s >= options.run_s || shared->done_count >= count_max);
}

static void start_user_process(struct thread *thread, long index)
{
    const pid_t pid = fork();
    if (pid < 0)
        err(2, "cannot start a process");
    if (pid > 0) {
        processes[index] = pid;
        return;
    }
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    thread->connection = backend.open(index);
    shared->connected_count++;
    run_one_user(thread);
    pause(); /* Its CPU time can be read only while it lives. */
    _exit(0);
}

static void start_users(struct thread *threads, long thread_count)
{
    for (long i = 0; i < thread_count; i++)
        if (options.has_processes)
            start_user_process(&threads[i], i);
        else if (pthread_create(&threads[i].id, NULL, options.depth ? run_many_users : run_one_user, &threads[i]) != 0)
            errx(2, "cannot start a thread");
    for (; options.has_processes && shared->connected_count < thread_count; usleep(5000))
        if (waitpid(-1, NULL, WNOHANG) > 0)
            errx(2, "a user's process has ended");
}

static void run(struct thread *threads, long thread_count, struct usage *before, struct usage *after)
{
    shared->phase = is_one_pass ? MEASURING : WARMING_UP;
    *before = measure();
    start_users(threads, thread_count);
    if (!is_one_pass) {
        usleep(options.warm_up_s * 1e6);
        shared->phase = MEASURING;
        *before = measure();
        while (!is_over(usage_now_s() - before->at_s))
            usleep(5000);
        shared->phase = STOPPING;
        *after = measure();
    }
    for (long i = 0; i < thread_count; i++)
        if (!options.has_processes)
            pthread_join(threads[i].id, NULL);
        else if (kill(processes[i], SIGKILL) == 0)
            waitpid(processes[i], NULL, 0);
    if (is_one_pass)
        *after = measure();
}

static int compare_floats(const void *left, const void *right)
{
    const float a = *(const float *)left, b = *(const float *)right;
    return (a > b) - (a < b);
}

static void print_latencies(void)
{
    float *all_ms = shared->latencies_ms;
    const long count = MIN(shared->done_count, LATENCY_COUNT_MAX);
    double sum_ms = 0;
    for (long i = 0; i < count; i++)
        sum_ms += all_ms[i];
    qsort(all_ms, count, sizeof *all_ms, compare_floats);
    const long last = MAX(count - 1, 0);
    printf("\"mean_ms\":%.4f,\"p50_ms\":%.4f,\"p90_ms\":%.4f,\"p99_ms\":%.4f,\"max_ms\":%.3f,", sum_ms / (last + 1),
           all_ms[last / 2], all_ms[last * 9 / 10], all_ms[last * 99 / 100], all_ms[last]);
}

/* Fairness is Jain's index of the users' numbers of updates. */
static void print_contention(const struct user *users)
{
    const double count = MAX(shared->done_count, 1);
    double squares = 0;
    for (long i = 0; i < options.user_count; i++)
        squares += (double)users[i].done_count * users[i].done_count;
    printf("\"conflicts_per_op\":%.3f,\"unknown\":%ld,\"fairness\":%.3f,", conflict_count / count, (long)unknown_count,
           count * count / options.user_count / MAX(squares, 1));
}

static void print_point(const struct user *users, const struct usage *before, const struct usage *after)
{
    const long count = shared->done_count;
    const double elapsed_s = after->at_s - before->at_s;
    printf("{%s\"op\":\"%s\",\"size\":%ld,\"conc\":%ld,", options.label, options.op, options.value_bytes,
           options.user_count);
    printf("\"ops\":%ld,\"secs\":%.3f,\"ops_s\":%.2f,\"mb_s\":%.3f,", count, elapsed_s, count / elapsed_s,
           count / elapsed_s * options.value_bytes / 1e6);
    print_latencies();
    if (is_update || is_transfer)
        print_contention(users);
    if (options.bulk_op)
        printf("\"bulk_mb_s\":%.3f,", bulk.mb_per_s);
    usage_print(before, after, MAX(count, 1));
    printf("\"errors\":%ld}\n", (long)shared->error_count);
}

/* A scan has no warm-up, and must not count these page faults. */
static uint8_t *map_space(void)
{
    const int flags = MAP_PRIVATE | MAP_ANONYMOUS | (is_one_pass && is_get ? MAP_POPULATE : 0);
    void *space = mmap(NULL, options.value_bytes + SPARE_BYTES, PROT_READ | PROT_WRITE, flags, -1, 0);
    return allocated(space == MAP_FAILED ? NULL : space);
}

int main(int argument_count, char **arguments)
{
    static struct user users[CONCURRENCY_MAX];
    static struct thread threads[CONCURRENCY_MAX];
    signal(SIGPIPE, SIG_IGN);
    parse_options(argument_count, arguments);
    shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    if (shared == MAP_FAILED)
        err(2, "cannot map memory");

    unsigned seed = getpid();
    const size_t pool_bytes = VALUE_OFFSET_MAX + options.value_bytes + SPARE_BYTES;
    random_bytes = allocated(malloc(pool_bytes));
    for (size_t i = 0; i < pool_bytes; i++)
        random_bytes[i] = rand_r(&seed);

    long thread_count = 0;
    for (long i = 0; i < options.user_count; i++) {
        if (i % MAX(options.depth, 1) == 0) {
            void *connection = options.has_processes ? NULL : backend.open(thread_count);
            threads[thread_count++] =
                (struct thread){.connection = connection, .space = map_space(), .users = &users[i]};
        }
        users[i] = (struct user){.thread = &threads[thread_count - 1], .index = i, .random = rand_r(&seed)};
        users[i].operation =
            (struct operation){.is_put = !is_get, .addition = addition, .value_bytes = options.value_bytes};
        users[i].thread->user_count++;
    }

    struct usage before, after;
    const uint64_t sum = is_transfer ? sum_accounts(threads[0].connection) : 0;
    await_quiet_machine();
    if (options.bulk_op)
        start_bulk(thread_count);
    run(threads, thread_count, &before, &after);
    if (options.bulk_op)
        end_bulk();
    if (is_update)
        check_counter(&users[0]);
    if (addition)
        check_additions(&users[0]);
    if (is_transfer && sum_accounts(threads[0].connection) != sum)
        errx(1, "the sum of the accounts has changed");
    for (long i = 0; i < thread_count && !options.has_processes; i++)
        backend.close(threads[i].connection);
    print_point(users, &before, &after);
    return shared->error_count > 0;
}
