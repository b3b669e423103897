#include "reconfig/cli/keys/setup_steps.h"

#include "core/cli/environment.h"
#include "core/cluster/address.h"
#include "core/text/escape.h"
#include "reconfig/cli/keys/setup_files.h"

#include <stdlib.h>
#include <string.h>

void setup_print_path(const char *dir, const char *folder, const char *file)
{
    char word[WORD_BYTES];
    snprintf(word, sizeof word, "%s/%s%s%s", dir, folder, file ? "/" : "", file ? file : "");
    escape_print_shell_word(stdout, word);
}

void setup_print_target(const char *user, const char *address, const char *path)
{
    char machine[ADDRESS_BYTES_MAX + 1];
    char target[WORD_BYTES];
    address_split(address, machine);
    const bool is_ipv6 = strchr(machine, ':') != NULL;
    snprintf(target, sizeof target, "%s%s%s%s:%s", user, is_ipv6 ? "[" : "", machine, is_ipv6 ? "]" : "", path);
    escape_print_shell_word(stdout, target);
}

void setup_print_copy(const struct setup *setup, unsigned index, const char *dir)
{
    const struct cluster_host *host = &setup->cluster.hosts[index];
    const bool is_service = setup->hosts[index].is_service;
    const bool keeps_folder = !is_service || setup->hosts[index].disk.bytes > 0;
    fputs(keeps_folder ? "  scp -r " : "  scp ", stdout);
    setup_print_path(dir, host->id.text, NULL);
    fputs(keeps_folder ? " " : "/* ", stdout);
    setup_print_target(is_service ? "root@" : "", host->address, is_service ? "/etc/areg/" : "");
    putchar('\n');
}

/* The service may create directories only in its home. The path passes two shells, so it is quoted twice. */
static void print_data_preparation(const char *machine, const char *data)
{
    static const char home[] = "/var/lib/areg/";
    char quoted[4 * PATH_MAX] = "";
    FILE *to = data && strncmp(data, home, strlen(home)) != 0 ? fmemopen(quoted, sizeof quoted, "w") : NULL;
    if (!to)
        return;
    escape_print_shell_word(to, data);
    fclose(to);
    printf("  ssh -n root@%s install -d -o areg -g areg -m 700 ", machine);
    escape_print_shell_word(stdout, quoted);
    putchar('\n');
}

void setup_print_without(const char *const *variables)
{
    fputs("  ", stdout);
    for (const char *before = "env "; *variables; variables++)
        if (secure_getenv(*variables)) {
            printf("%s-u %s ", before, *variables);
            before = "";
        }
}

/* Without -n or -f, ssh would swallow the lines that are pasted after it. */
void setup_print_start(const struct setup *setup, unsigned index, const char *dir)
{
    const struct cluster_host *host = &setup->cluster.hosts[index];
    char machine[ADDRESS_BYTES_MAX + 1];
    address_split(host->address, machine);
    if (setup->hosts[index].is_service && setup->hosts[index].disk.bytes > 0) {
        printf("  ssh -n root@%s systemctl enable --now aregd@%s\n", machine, host->id.text);
    } else if (setup->hosts[index].is_service) {
        print_data_preparation(machine, setup->data);
        printf("  ssh -n root@%s systemctl enable --now aregd\n", machine);
    } else if (setup->hosts[index].is_local) {
        setup_print_without((const char *const[]){ENVIRONMENT_OF_ONE_HOST, NULL});
        fputs("aregd -c ", stdout);
        setup_print_path(dir, host->id.text, SETUP_HOST_SETTINGS);
        puts(" &");
    } else {
        printf("  ssh -f %s aregd -c %s/" SETUP_HOST_SETTINGS "\n", machine, host->id.text);
    }
}

void setup_print_later(const struct setup *setup, const char *dir)
{
    const unsigned first = setup->cluster.host_count - setup->later_count;
    for (unsigned i = first; i < setup->cluster.host_count; i++)
        if (!setup->hosts[i].is_local)
            setup_print_copy(setup, i, dir);
    for (unsigned i = first; i < setup->cluster.host_count; i++)
        setup_print_start(setup, i, dir);
}

const char *setup_service_file(const struct host_asked *host, const char *name, char path[WORD_BYTES])
{
    const bool has_disk = host->status.mount.text != NULL;
    snprintf(path, WORD_BYTES, "/etc/areg/%s%s%s", has_disk ? host->id.text : "", has_disk ? "/" : "", name);
    return path;
}
