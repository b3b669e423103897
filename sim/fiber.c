#include "sim/fiber.h"

#include "core/base/check.h"

#include <stdlib.h>
#include <sys/mman.h>
#include <ucontext.h>

#if defined(__SANITIZE_ADDRESS__)
#define HAS_ASAN 1
#elif defined(__has_feature)
#define HAS_ASAN __has_feature(address_sanitizer)
#else
#define HAS_ASAN 0
#endif

#if HAS_ASAN
#include <sanitizer/asan_interface.h>
#endif

/* As large as that of a thread. Only the pages that are used take memory. */
enum { STACK_BYTES = 8 << 20, GUARD_BYTES = 1 << 20 };

struct stack {
    const void *bottom;
    size_t bytes;
};

struct fiber {
    ucontext_t own;
    ucontext_t caller;
    struct stack caller_stack;
    char *memory; /* the guard, then the stack */
    void (*run)(void *arg);
    void *arg;
    bool has_returned;
};

/* makecontext() passes no pointers. */
static struct fiber *resumed;

/* AddressSanitizer must be told of each change of the stack. `fake` is NULL if the present one ends. */
static void begin_switch(void **fake, struct stack to)
{
#if HAS_ASAN
    __sanitizer_start_switch_fiber(fake, to.bottom, to.bytes);
#else
    (void)fake;
    (void)to;
#endif
}

/* Returns the former stack. */
static struct stack end_switch(void *fake)
{
    struct stack from = {0};
#if HAS_ASAN
    __sanitizer_finish_switch_fiber(fake, &from.bottom, &from.bytes);
#else
    (void)fake;
#endif
    return from;
}

/* AddressSanitizer would print a warning at swapcontext(). */
static struct stack switch_to(ucontext_t *from, const ucontext_t *to, struct stack stack)
{
    void *fake = NULL;
    volatile bool has_left = false;
    CHECK(getcontext(from) == 0);
    if (!has_left) {
        has_left = true;
        begin_switch(&fake, stack);
        setcontext(to);
    }
    return end_switch(fake);
}

static void enter(void)
{
    struct fiber *fiber = resumed;
    fiber->caller_stack = end_switch(NULL);
    fiber->run(fiber->arg);
    fiber->has_returned = true;
    begin_switch(NULL, fiber->caller_stack);
    setcontext(&fiber->caller);
}

static void prepare(struct fiber *fiber)
{
    CHECK(getcontext(&fiber->own) == 0);
    fiber->own.uc_stack = (stack_t){.ss_sp = fiber->memory + GUARD_BYTES, .ss_size = STACK_BYTES};
    makecontext(&fiber->own, enter, 0);
}

struct fiber *fiber_create(void (*run)(void *arg), void *arg)
{
    struct fiber *fiber = malloc(sizeof *fiber);
    char *memory = mmap(NULL, GUARD_BYTES + STACK_BYTES, PROT_NONE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
    CHECK(fiber && memory != MAP_FAILED && mprotect(memory + GUARD_BYTES, STACK_BYTES, PROT_READ | PROT_WRITE) == 0);
    *fiber = (struct fiber){.memory = memory, .run = run, .arg = arg};
    prepare(fiber);
    return fiber;
}

void fiber_destroy(struct fiber *fiber)
{
    CHECK(fiber->has_returned);
#if HAS_ASAN
    __asan_unpoison_memory_region(fiber->memory + GUARD_BYTES, STACK_BYTES);
#endif
    munmap(fiber->memory, GUARD_BYTES + STACK_BYTES);
    free(fiber);
}

bool fiber_resume(struct fiber *fiber)
{
    CHECK(!fiber->has_returned);
    resumed = fiber;
    switch_to(&fiber->caller, &fiber->own, (struct stack){fiber->memory + GUARD_BYTES, STACK_BYTES});
    return !fiber->has_returned;
}

void fiber_yield(struct fiber *fiber)
{
    fiber->caller_stack = switch_to(&fiber->own, &fiber->caller, fiber->caller_stack);
}
