/* Gives each new log a salt with which checkpoints begin at their usual size, so that cases can count on that. */
#include <sys/types.h>

/* NOLINTBEGIN(*-reserved-identifier,cert-dcl*,*-naming) */
ssize_t __real_getrandom(void *to, size_t bytes, unsigned flags);
ssize_t __wrap_getrandom(void *to, size_t bytes, unsigned flags);

ssize_t __wrap_getrandom(void *to, size_t bytes, unsigned flags)
{
    const ssize_t result = __real_getrandom(to, bytes, flags);
    if (result > 0)
        *(char *)to = 0;
    return result;
}
/* NOLINTEND(*-reserved-identifier,cert-dcl*,*-naming) */
