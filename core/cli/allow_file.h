/*
 * The allow-list as a file, which hosts read at their start and admins write:
 *
 *     closed = true;    # optional
 *     peers = ( { name = "web"; key = "64 hexadecimal digits"; role = "write"; prefix = "app/"; },
 *               { name = "s1";  key = "64 hexadecimal digits"; role = "host"; } );
 *
 * `prefix` and `pool` are texts or arrays of texts. A file holds no versions and no removed keys.
 */
#ifndef CORE_CLI_ALLOW_FILE_H
#define CORE_CLI_ALLOW_FILE_H

#include "core/cli/conf.h"
#include "core/cluster/allow.h"

#include <stdio.h>

/**
 * Read a list, for allow_unref(). All its versions are 0.
 * AREG_EINVAL, AREG_ENOMEM: `why` names the file and, if possible, the line.
 */
enum areg_error allow_file_read(const char *path, struct allow_list **list, char why[CONF_WHY_BYTES]) MUST_USE;

/** Print a list in the format of the file, sorted by name. False: out of memory; nothing was printed. */
bool allow_file_print(FILE *to, const struct allow_list *list) MUST_USE;

/** All records, also of removed keys, by name and then by key. Ends with a NULL; for free(). NULL: out of memory. */
const struct allow_record **allow_sort_by_name(const struct allow_list *list);
/** Print prefixes or pools as in the file: quoted, escaped, and separated by ", ". */
void allow_print_texts(FILE *to, const char *const *texts, unsigned count);

#endif
