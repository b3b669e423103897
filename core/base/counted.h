/*
 * Thread sanitizer annotations for reference counts. If an application is built with the sanitizer and libareg is not,
 * the sanitizer cannot see the library's atomics and would report false data races. In all other programs these
 * functions do nothing.
 */
#ifndef CORE_BASE_COUNTED_H
#define CORE_BASE_COUNTED_H

extern void __tsan_acquire(void *at) __attribute__((weak));
extern void __tsan_release(void *at) __attribute__((weak));

/** Before a reference to `at` is dropped. */
static inline void counted_release(void *at)
{
    if (__tsan_release)
        __tsan_release(at);
}

/** After the last reference was dropped. */
static inline void counted_acquire(void *at)
{
    if (__tsan_acquire)
        __tsan_acquire(at);
}

#endif
