/*
 * When libareg is loaded, it binds itself and its libraries to their own functions.
 */
#include "secure/bindings.h"

#include <areg.h>

__attribute__((constructor)) static void bind_all(void)
{
    bindings_isolate((uintptr_t)areg_version);
}
