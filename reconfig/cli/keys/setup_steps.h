/* Prints the shell commands that install and start hosts, on stdout. `dir` has the hosts' folders. */
#ifndef RECONFIG_CLI_KEYS_SETUP_STEPS_H
#define RECONFIG_CLI_KEYS_SETUP_STEPS_H

#include "reconfig/cli/keys/setup.h"
#include "reconfig/health/hosts.h"

enum { WORD_BYTES = PATH_MAX + 2 * ADDRESS_BYTES_MAX };

/** A path inside the directory, as one word of a command. `file` may be NULL. */
void setup_print_path(const char *dir, const char *folder, const char *file);
/** A path on the machine of this address, as one word for scp. `user` is "", or ends with "@". */
void setup_print_target(const char *user, const char *address, const char *path);
/** Begin a command for this shell. Its variables, such as those of the image, would override the folder's settings. */
void setup_print_without(const char *const *variables);

/** The line that copies the folder of the host at this position of the cluster, and the lines that start the host. */
void setup_print_copy(const struct setup *setup, unsigned index, const char *dir);
void setup_print_start(const struct setup *setup, unsigned index, const char *dir);
/** Both, for all later hosts. */
void setup_print_later(const struct setup *setup, const char *dir);

/** Where the package's unit has this file of a running host: aregd@ID runs the host of a disk. Returns `path`. */
const char *setup_service_file(const struct host_asked *host, const char *name, char path[WORD_BYTES]);

#endif
