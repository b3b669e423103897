/*
 * When libareg is loaded, it binds itself and its libraries to their own functions.
 */
#include "net/crypto/bindings.h"

#include <areg.h>

__attribute__((constructor)) static void bind_all(void)
{
    bindings_isolate((uintptr_t)areg_version);
}
