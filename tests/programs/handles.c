/* Thousands of handles, while a timer interrupts everything every millisecond, and other threads are at work. */
#define _GNU_SOURCE
#include "busy.h"

#include <malloc.h>
#include <signal.h>
#include <sys/time.h>

static atomic_uint signal_count;

static void on_alarm(int signal_number)
{
    (void)signal_number;
    signal_count++;
}

struct use {
    unsigned thread_count;
    unsigned descriptor_count;
    size_t bytes;
};

static struct use measure(void)
{
    const struct mallinfo2 heap = mallinfo2();
    return (struct use){count_own("task"), count_own("fd"), heap.uordblks + heap.hblkhd};
}

static void use_handles(unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        struct areg_client *client = open_cluster();
        MUST(i % 10 == 0 ? works(client) : has_text(client, "program", "works"));
        areg_close(client);
    }
}

static void assert_nothing_is_left(const struct use *before)
{
    const struct use after = measure();
    MUST(after.thread_count == before->thread_count);
    MUST(after.descriptor_count == before->descriptor_count);
    MUST(after.bytes < before->bytes + (1 << 20));
}

int main(int argument_count, char **arguments)
{
    const unsigned handle_count = argument_count > 1 ? (unsigned)atoi(arguments[1]) : 10000;
    const struct itimerval often = {.it_interval.tv_usec = 1000, .it_value.tv_usec = 1000};
    const struct sigaction action = {.sa_handler = on_alarm}; /* without SA_RESTART */
    pthread_t others[2];
    sigaction(SIGALRM, &action, NULL);
    setitimer(ITIMER_REAL, &often, NULL);

    /* Without other handles, each one opens and closes all connections. */
    use_handles(100);
    struct use before = measure();
    use_handles(handle_count / 10);
    assert_nothing_is_left(&before);

    for (unsigned i = 0; i < 2; i++)
        MUST(pthread_create(&others[i], NULL, go_on, NULL) == 0);
    use_handles(100);
    before = measure();
    use_handles(handle_count);
    assert_nothing_is_left(&before);
    is_over = true;
    for (unsigned i = 0; i < 2; i++)
        pthread_join(others[i], NULL);
    MUST(signal_count > 0);
    return 0;
}
