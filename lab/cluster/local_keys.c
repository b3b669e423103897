#include "lab/cluster/local_keys.h"

#include "core/cli/allow_file.h"
#include "core/cli/cluster_file.h"
#include "core/cli/file.h"
#include "net/crypto/key_file.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static_assert((int)WHY_TEXT_BYTES >= (int)KEY_FILE_WHY_BYTES, "its messages must fit");

static const char notice[] = "# Written by areg-lab whenever it starts hosts; changes to this file are lost.\n";

const char *local_key_path(const struct local_cluster *cluster, const char *name, char path[LOCAL_PATH_BYTES])
{
    snprintf(path, LOCAL_PATH_BYTES, "%s/%s.secret", cluster->dir, name);
    return path;
}

/* The owners of keys are the hosts, followed by the admin. */
static const char *owner_name(const struct local_cluster *cluster, unsigned index)
{
    return index < cluster->host_count ? cluster->hosts[index].id.text : LOCAL_ADMIN_NAME;
}

static unsigned owners_end(const struct local_cluster *cluster, unsigned first)
{
    return cluster->host_count + (first == 0);
}

static void remove_keys(const struct local_cluster *cluster, unsigned first, unsigned end)
{
    char path[LOCAL_PATH_BYTES];
    for (unsigned i = first; i < end; i++)
        unlink(local_key_path(cluster, owner_name(cluster, i), path));
}

static enum areg_error create_key(const struct local_cluster *cluster, const char *name, char why[LOCAL_WHY_BYTES])
{
    char path[LOCAL_PATH_BYTES];
    struct key_pair pair;
    enum areg_error error = key_pair_generate(&pair, name);
    if (error)
        snprintf(why, LOCAL_WHY_BYTES, "cannot make a key for %s: the kernel gives no random numbers", name);
    else
        error = key_file_write(local_key_path(cluster, name, path), &pair, why);
    key_pair_wipe(&pair);
    return error == AREG_EBUSY ? AREG_EINVAL : error;
}

enum areg_error local_keys_create(const struct local_cluster *cluster, unsigned first, char why[LOCAL_WHY_BYTES])
{
    if (!cluster->is_secure)
        return AREG_OK;
    if (first == 0 && (local_file_is_in_the_way(cluster, LOCAL_ALLOW_NAME, why) ||
                       local_file_is_in_the_way(cluster, LOCAL_CLIENT_NAME, why)))
        return AREG_EINVAL;
    for (unsigned i = first; i < owners_end(cluster, first); i++) {
        const enum areg_error error = create_key(cluster, owner_name(cluster, i), why);
        if (error) {
            remove_keys(cluster, first, i);
            return error;
        }
    }
    return AREG_OK;
}

void local_keys_remove(const struct local_cluster *cluster, unsigned first)
{
    char path[LOCAL_PATH_BYTES];
    if (!cluster->is_secure)
        return;
    remove_keys(cluster, first, owners_end(cluster, first));
    if (first > 0)
        return;
    unlink(local_file_path(cluster, LOCAL_ALLOW_NAME, path));
    unlink(local_file_path(cluster, LOCAL_CLIENT_NAME, path));
}

/* Fill in a record for each owner, and the hosts' keys. */
static enum areg_error read_keys(struct local_cluster *cluster, struct allow_record *records, char why[LOCAL_WHY_BYTES])
{
    for (unsigned i = 0; i < owners_end(cluster, 0); i++) {
        char path[LOCAL_PATH_BYTES];
        struct key_pair pair;
        const enum areg_error error = key_file_read(local_key_path(cluster, owner_name(cluster, i), path), &pair, why);
        if (error)
            return error;
        const bool is_host = i < cluster->host_count;
        records[i] = (struct allow_record){.key = pair.public, .grant.role = is_host ? ROLE_HOST : ROLE_ADMIN};
        snprintf(records[i].name, sizeof records[i].name, "%s", owner_name(cluster, i));
        if (is_host)
            cluster->hosts[i].key = pair.public;
        key_pair_wipe(&pair);
    }
    return AREG_OK;
}

static enum areg_error write_allow(const struct local_cluster *cluster, const struct allow_list *list,
                                   char why[LOCAL_WHY_BYTES])
{
    char path[LOCAL_PATH_BYTES];
    FILE *file = file_replace_begin(local_file_path(cluster, LOCAL_ALLOW_NAME, path));
    if (file) {
        fputs(notice, file);
        if (!allow_file_print(file, list)) {
            fclose(file);
            return AREG_ENOMEM;
        }
    }
    return file_replace_end(file, path, why);
}

static enum areg_error write_client(const struct local_cluster *cluster, char why[LOCAL_WHY_BYTES])
{
    struct seed seeds[HOST_COUNT_MAX];
    for (unsigned i = 0; i < cluster->host_count; i++) {
        seeds[i] = (struct seed){.has_key = true, .key = cluster->hosts[i].key};
        memcpy(seeds[i].address, cluster->hosts[i].address, sizeof seeds[i].address);
    }
    char path[LOCAL_PATH_BYTES];
    FILE *file = file_replace_begin(local_file_path(cluster, LOCAL_CLIENT_NAME, path));
    if (file) {
        fputs(notice, file);
        client_file_print(file, seeds, cluster->host_count, LOCAL_ADMIN_NAME ".secret");
    }
    return file_replace_end(file, path, why);
}

enum areg_error local_keys_publish(struct local_cluster *cluster, char why[LOCAL_WHY_BYTES])
{
    if (!cluster->is_secure)
        return AREG_OK;
    const unsigned count = owners_end(cluster, 0);
    struct allow_list *list = NULL;
    struct allow_record *records = calloc(count, sizeof *records);
    enum areg_error error = records ? read_keys(cluster, records, why) : AREG_ENOMEM;
    if (!error)
        error = allow_create(&list, records, count, (struct allow_closing){.is_closed = true});
    if (!error)
        error = write_allow(cluster, list, why);
    if (!error)
        error = write_client(cluster, why);
    if (error == AREG_ENOMEM)
        snprintf(why, LOCAL_WHY_BYTES, "out of memory");
    allow_unref(list);
    free(records);
    return error;
}
