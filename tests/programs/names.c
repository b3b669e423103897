/*
 * A program with large thread-local variables, which forks and unloads the library while a name is looked up. It has
 * its own getaddrinfo(), with a lock like that of glibc's resolver, and asks no name server.
 */
#define _GNU_SOURCE /* NOLINT(cert-dcl51-cpp) */
#include "program.h"

#include <dlfcn.h>
#include <netdb.h>
#include <pthread.h>
#include <semaphore.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/wait.h>
#include <unistd.h>

#ifndef THREAD_LOCAL_BYTES
#define THREAD_LOCAL_BYTES 1
#endif

_Thread_local char variables[THREAD_LOCAL_BYTES];

static pthread_mutex_t resolver_lock = PTHREAD_MUTEX_INITIALIZER;
static sem_t asked;
static sem_t answered;
static atomic_bool is_forking;

/* NOLINTNEXTLINE(readability-inconsistent-declaration-parameter-name) */
int getaddrinfo(const char *name, const char *port, const struct addrinfo *hints, struct addrinfo **found)
{
    (void)port, (void)hints, (void)found;
    volatile char stack[200 << 10];
    for (size_t i = sizeof stack; i > 0; i -= 1024)
        stack[i - 1] = variables[0];
    sigset_t blocked;
    pthread_sigmask(SIG_SETMASK, NULL, &blocked);
    MUST(sigismember(&blocked, SIGINT));
    if (strcmp(name, "slow.invalid") == 0) {
        sem_post(&asked);
        sem_wait(&answered);
        return EAI_AGAIN;
    }
    pthread_mutex_lock(&resolver_lock);
    sem_post(&asked);
    while (!is_forking)
        usleep(100);
    usleep(20000);
    pthread_mutex_unlock(&resolver_lock);
    return EAI_NONAME;
}

static void note_fork(void)
{
    is_forking = true;
}

static void *library;

/* Returns when the look-up has begun. */
static struct areg_client *open_name(const char *seed)
{
    __typeof__(areg_open_with_keys) *open_with_keys = dlsym(library, "areg_open_with_keys");
    struct areg_client *client;
    MUST(open_with_keys(&client, seed, NULL, &(struct areg_keys){"", ""}) == AREG_OK);
    sem_wait(&asked);
    return client;
}

static void close_handle(struct areg_client *client)
{
    ((__typeof__(areg_close) *)dlsym(library, "areg_close"))(client);
}

static void await(pid_t child)
{
    int status;
    MUST(waitpid(child, &status, 0) == child && status == 0);
}

static void a_child_inherits_no_lock_of_the_resolver(void)
{
    const double begin_s = now_s();
    struct areg_client *client = open_name("tcp://locked.invalid:1");
    const pid_t child = fork();
    if (child == 0) /* fork() waits for only a second, which an overloaded machine may exceed */
        _exit(pthread_mutex_trylock(&resolver_lock) != 0 && now_s() - begin_s < 1);
    await(child);
    close_handle(client);
}

static void a_silent_name_server_blocks_no_fork_and_survives_dlclose(void)
{
    while (count_own("task") > 1)
        usleep(1000);
    const unsigned fd_count = count_own("fd");
    struct areg_client *client = open_name("tcp://slow.invalid:1");
    const pid_t child = fork();
    if (child == 0)
        _exit(count_own("fd") != fd_count);
    await(child);
    close_handle(client);
    MUST(dlclose(library) == 0);
    sem_post(&answered);
    while (count_own("task") > 1)
        usleep(1000);
    MUST(count_own("fd") == fd_count);
}

int main(int argc, char **argv)
{
    alarm(60);
    sem_init(&asked, 0, 0);
    sem_init(&answered, 0, 0);
    MUST(argc == 2 && (library = dlopen(argv[1], RTLD_NOW)) != NULL);
    pthread_atfork(note_fork, NULL, NULL);
    a_child_inherits_no_lock_of_the_resolver();
    a_silent_name_server_blocks_no_fork_and_survives_dlclose();
    return 0;
}
