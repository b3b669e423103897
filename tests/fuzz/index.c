/*
 * The file data.mdb of a store. Whatever it holds, the check ends, and names a problem if it refuses the file.
 */
#include "core/base/check.h"
#include "server/store/store_lmdb_index.h"
#include "tests/fuzz/fuzz.h"

#include <sys/mman.h>
#include <unistd.h>

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    struct pages pages;
    struct index_summary summary;
    const int file = memfd_create("data.mdb", MFD_CLOEXEC);
    CHECK(file >= 0);
    CHECK(write(file, at, bytes) == (ssize_t)bytes);
    enum areg_error error = pages_init(&pages, file);
    if (error == AREG_OK)
        error = index_check(&pages, &summary);
    CHECK((error == AREG_ECORRUPT) == (pages.problem[0] != 0));
    CHECK(error != AREG_OK || !pages_are_blank(file));
    pages_fini(&pages);
    close(file);
    return 0;
}
