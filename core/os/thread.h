/* Small tools for the library's threads. */
#ifndef CORE_OS_THREAD_H
#define CORE_OS_THREAD_H

#include <pthread.h>
#include <signal.h>

/** As pthread_create(), but the new thread blocks all signals, so that they go to the application's threads. */
static inline int thread_start(pthread_t *thread, const pthread_attr_t *attributes, void *(*run)(void *arg), void *arg)
{
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    const int rc = pthread_create(thread, attributes, run, arg);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return rc;
}

/** For a loop that waits for another core. */
static inline void thread_pause(void)
{
#if defined(__x86_64__) || defined(__i386__)
    __builtin_ia32_pause();
#elif defined(__aarch64__)
    __asm__ volatile("isb");
#endif
}

#endif
