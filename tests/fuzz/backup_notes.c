/*
 * What `areg backup` reads back of its own notes: the index of its folder, and its metrics.
 */
#include "client/cli/backup_folder.h"
#include "client/cli/backup_metrics.h"
#include "core/base/check.h"
#include "core/cli/file.h"
#include "tests/fuzz/fuzz.h"

#include <stdlib.h>
#include <string.h>

int LLVMFuzzerTestOneInput(const uint8_t *at, size_t bytes)
{
    char folder[] = "/tmp/areg-fuzz-XXXXXX";
    char path[PATH_MAX];
    char why[WHY_TEXT_BYTES];
    CHECK(mkdtemp(folder) != NULL);
    snprintf(path, sizeof path, "%s/.index", folder);
    FILE *file = fopen(path, "we");
    CHECK(file && (bytes == 0 || fwrite(at, bytes, 1, file) == 1) && file_close(file));

    struct backup_metrics metrics = {0};
    struct pool_peaks peaks = {0};
    struct pool_peaks again = {0};
    backup_metrics_read(&metrics, path);
    CHECK(backup_index_read(folder, &peaks));
    CHECK(backup_index_write(folder, &(struct backup_files){0}, &peaks, why) == AREG_OK);
    CHECK(backup_index_read(folder, &again) && again.count == peaks.count);
    for (size_t i = 0; i < peaks.count; i++)
        CHECK(strcmp(again.pools[i].name, peaks.pools[i].name) == 0 &&
              again.pools[i].value_bytes == peaks.pools[i].value_bytes);
    file_remove_tree(folder);
    return 0;
}
