#include "reconfig/cli/keys/setup_files.h"

#include "client/cli/s3_login.h"
#include "client/lib/value_keys.h"
#include "core/base/check.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cli/allow_file.h"
#include "core/cli/cluster_file.h"
#include "core/cli/file.h"
#include "core/cluster/address.h"
#include "core/cluster/grant_limits.h"
#include "core/os/replacement.h"
#include "net/crypto/key_file.h"
#include "net/crypto/secret_file.h"
#include "reconfig/cli/signals.h"

#include <dirent.h>
#include <errno.h>
#include <libgen.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>
#include <unistd.h>

#define GENESIS_NAME "genesis.conf"
#define ADMIN_KEY_NAME SETUP_ADMIN_NAME ".secret"
#define S3_KEY_NAME "s3-client.secret"
#define GATEWAY_KEY_NAME "gateway.secret"
#define SERVICE_DATA "/var/lib/areg/data"

/* What the draft's suffix, a folder and a file add to the directory's path. */
enum { INNER_PATH_BYTES = 128 };

/* The directory under its temporary name. The owners of its folders are the hosts, the admin, and perhaps the gateway.
 */
struct draft {
    const struct setup *setup;
    unsigned later; /* the position of the later host whose folder it is */
    char dir[PATH_MAX];
    struct seed seeds[HOST_COUNT_MAX];
    struct allow_record records[HOST_COUNT_MAX + 2];
    struct allow_list *allow;
};

/* ---------------------------------------------------------------- contents */

/* Print one file of an owner. False: out of memory. */
typedef bool print_fn(FILE *to, const struct draft *draft, unsigned owner);

static bool print_genesis(FILE *to, const struct draft *draft, unsigned owner)
{
    (void)owner;
    fputs("# The cluster file, the same on every host. Never edit it after the first start: use areg-reconfig.\n", to);
    cluster_file_print(to, &draft->setup->cluster);
    return true;
}

static bool print_allow(FILE *to, const struct draft *draft, unsigned owner)
{
    (void)owner;
    fputs("# The first keys of the cluster. Add and remove keys with areg-reconfig allow.\n", to);
    return allow_file_print(to, draft->allow);
}

static void print_join(FILE *to, const struct setup *setup, unsigned owner)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    fputs("join = [\n", to);
    for (const struct seed *seed = setup->join; seed < setup->join + setup->join_count; seed++)
        fprintf(to, "    \"%s%s%s\"%s\n", seed->address, seed->has_key ? "/" : "",
                seed->has_key ? public_key_print(&seed->key, key) : "",
                seed + 1 < setup->join + setup->join_count ? "," : "");
    fputs("];\nlisten = ", to);
    conf_print_text(to, setup->cluster.hosts[owner].address);
    fputs(";\n", to);
}

/* The hosts of a machine share the memory that one host would have, as far as that leaves each enough. */
static void print_disk(FILE *to, const struct setup_host *host)
{
    enum { MACHINE_MIB = 512, HOST_MIB_MIN = 128 };
    char point[PATH_MAX];
    snprintf(point, sizeof point, "%.*s", (int)host->disk.bytes, (const char *)host->disk.at);
    fputs("storage = { mount = ", to);
    conf_print_text(to, point);
    fprintf(to, "; };\nlimits = { memory = \"%u MiB\"; };\n",
            (unsigned)u64_max(MACHINE_MIB / (host->neighbour_count + 1), HOST_MIB_MIN));
}

static bool print_host_settings(FILE *to, const struct draft *draft, unsigned owner)
{
    const struct setup *setup = draft->setup;
    const struct setup_host *host = &setup->hosts[owner];
    const char *id = setup->cluster.hosts[owner].id.text;
    const char *base = host->is_service ? SERVICE_DATA : "data";
    const bool is_shared = setup->data && host->neighbour_count > 0;
    char data[PATH_MAX];
    snprintf(data, sizeof data, "%s%s%s", setup->data ? setup->data : base, is_shared ? "/" : "", is_shared ? id : "");
    if (host->disk.bytes > 0)
        setup_disk_data(host, data);
    fprintf(to,
            "# Host %s of the cluster %s. Relative paths start from the folder of this file.\n"
            "# To check it, and to see all settings: aregd --check -c FILE\n"
            "id = \"%s\";\n",
            id, setup->cluster.name, id);
    if (setup->join_count > 0)
        print_join(to, setup, owner);
    else
        fputs("genesis = \"" GENESIS_NAME "\";\n", to);
    fputs("data = ", to);
    conf_print_text(to, data);
    fputs(";\n", to);
    if (host->disk.bytes > 0)
        print_disk(to, host);
    if (setup->auto_rebuild) {
        fputs("first_map = { founder = \"hosts\"; auto_rebuild = ", to);
        conf_print_text(to, setup->auto_rebuild);
        fputs("; };\n", to);
    } else if (setup->founds_map) {
        fputs("first_map = { founder = \"hosts\"; };\n", to);
    }
    if (!setup->is_open)
        fprintf(to, "security = { secret = \"" SETUP_HOST_KEY "\"; %s};\n",
                setup->join_count > 0 ? "" : "allow = \"" SETUP_ALLOW_FILE "\"; ");
    if (host->metrics[0])
        fprintf(to, "metrics = { listen = \"%s\"; };\n", host->metrics);
    return true;
}

static bool print_admin_settings(FILE *to, const struct draft *draft, unsigned owner)
{
    (void)owner;
    const struct cluster *cluster = &draft->setup->cluster;
    fprintf(to, "# The admin of the cluster %s. Name this file in AREG_SEEDS, or with --config.\n", cluster->name);
    client_file_print(to, draft->seeds, cluster->host_count, ADMIN_KEY_NAME);
    return true;
}

static bool print_gateway_settings(FILE *to, const struct draft *draft, unsigned owner)
{
    (void)owner;
    const struct setup *setup = draft->setup;
    fprintf(to, "# The gateways of the cluster %s. Before the first one starts, the admin runs:\n",
            setup->cluster.name);
    if (setup->s3.is_wanted)
        fprintf(to, "#   %s\n", setup->s3.pool_command);
    if (setup->api.is_wanted)
        fprintf(to, "#   %s\n", setup->api.pool_command);
    client_file_print(to, draft->seeds, setup->cluster.host_count,
                      setup->api.is_wanted ? GATEWAY_KEY_NAME : S3_KEY_NAME);
    if (!setup->api.is_wanted)
        fputs("pool = \"" SETUP_GATEWAY_POOL "\";\n", to);
    return true;
}

struct public_file {
    const char *name;
    print_fn *print;
};

struct folder {
    const char *name; /* NULL: the host's id */
    enum role role;
    const char *pool; /* to which the key is limited; NULL: none */
    const char *key_name;
    struct public_file files[4];
};

static const struct folder host_folder = {
    .role = ROLE_HOST,
    .key_name = SETUP_HOST_KEY,
    .files = {{SETUP_HOST_SETTINGS, print_host_settings},
              {GENESIS_NAME, print_genesis},
              {SETUP_ALLOW_FILE, print_allow}},
};
static const struct folder admin_folder = {
    .name = SETUP_ADMIN_NAME,
    .role = ROLE_ADMIN,
    .key_name = ADMIN_KEY_NAME,
    .files = {{SETUP_ADMIN_SETTINGS, print_admin_settings}},
};
static const struct folder s3_folder = {
    .name = SETUP_GATEWAY_NAME,
    .role = ROLE_WRITE,
    .pool = SETUP_GATEWAY_POOL,
    .key_name = S3_KEY_NAME,
    .files = {{SETUP_S3_SETTINGS, print_gateway_settings}},
};
static const struct folder gateway_folder = {
    .name = SETUP_GATEWAY_NAME,
    .role = ROLE_WRITE,
    .key_name = GATEWAY_KEY_NAME,
    .files = {{SETUP_GATEWAY_SETTINGS, print_gateway_settings}},
};

static const struct folder *folder_of(const struct draft *draft, unsigned owner)
{
    const unsigned admin = draft->setup->cluster.host_count;
    if (owner > admin)
        return draft->setup->api.is_wanted ? &gateway_folder : &s3_folder;
    return owner < admin ? &host_folder : &admin_folder;
}

/* ---------------------------------------------------------------- the draft */

static const char *path_of(const struct draft *draft, unsigned owner, const char *name, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%.*s/%s/%s", PATH_MAX - INNER_PATH_BYTES / 2, draft->dir,
             draft->setup->join_count > 0 ? "." : draft->records[owner].name, name);
    return path;
}

static enum areg_error write_key(struct draft *draft, unsigned owner, char why[WHY_TEXT_BYTES])
{
    const struct cluster *cluster = &draft->setup->cluster;
    const struct folder *folder = folder_of(draft, owner);
    const bool is_host = folder == &host_folder;
    struct allow_record *record = &draft->records[owner];
    char path[PATH_MAX];
    snprintf(record->name, sizeof record->name, "%s", is_host ? cluster->hosts[owner].id.text : folder->name);
    if (draft->setup->join_count == 0 && mkdir(path_of(draft, owner, "", path), S_IRWXU) != 0)
        return why_fail_io(why, "cannot create", path);
    struct key_pair pair;
    if (key_pair_generate(&pair, record->name) != AREG_OK)
        return why_fail(why, AREG_EIO, "the kernel supplies no random numbers for keys");
    record->key = pair.public;
    record->grant.role = folder->role;
    if (folder->pool) {
        const char *problem =
            grant_set(&record->grant, &(struct grant_limits){.pool_count = 1, .pools = {folder->pool}});
        CHECK(!problem);
    }
    if (is_host) {
        draft->seeds[owner] = (struct seed){.has_key = true, .key = pair.public};
        memcpy(draft->seeds[owner].address, cluster->hosts[owner].address, sizeof draft->seeds[owner].address);
    }
    path_of(draft, owner, folder->key_name, path);
    const enum areg_error error = key_file_write(path, &pair, why);
    key_pair_wipe(&pair);
    return error;
}

/* Only the folder hides these files, so that a copy of them is readable for a service. */
static enum areg_error write_public(const struct draft *draft, unsigned owner, const struct public_file *public,
                                    char why[WHY_TEXT_BYTES])
{
    char path[PATH_MAX];
    FILE *file = fopen(path_of(draft, owner, public->name, path), "wxe");
    if (!file)
        return why_fail_io(why, "cannot write", path);
    const bool is_written = public->print(file, draft, owner) && fflush(file) == 0 &&
                            fchmod(fileno(file), S_IRUSR | S_IWUSR | S_IRGRP | S_IROTH) == 0 &&
                            fsync(fileno(file)) == 0;
    const enum areg_error error = is_written ? AREG_OK : why_fail_io(why, "cannot write", path);
    return file_close(file) || error ? error : why_fail_io(why, "cannot write", path);
}

/* The gateway gets the file of users, and the admin the keys of its first user. */
static enum areg_error write_s3_user(const struct draft *draft, char why[WHY_TEXT_BYTES])
{
    const unsigned admin = draft->setup->cluster.host_count;
    char path[PATH_MAX];
    struct s3_keys keys;
    const enum areg_error error =
        s3_create_users(path_of(draft, admin + 1, S3_USERS_NAME, path), SETUP_ADMIN_NAME, &keys, why);
    if (error)
        return error;
    char text[2048] = "";
    FILE *to = fmemopen(text, sizeof text, "w");
    if (!to)
        return why_fail(why, AREG_ENOMEM, "out of memory");
    fputs("# The S3 user " SETUP_ADMIN_NAME
          ", for AWS clients and as the rclone remote \"areg\". In a shell, run: . FILE\n",
          to);
    const struct s3_variables variables =
        s3_variables((struct s3_login){draft->setup->s3.endpoint, keys.access, keys.secret});
    for (unsigned i = 0; i < S3_VARIABLE_COUNT; i++)
        variable_print(to, variables.at[i]);
    variable_print(to, (struct variable){OBJECT_POOL_VARIABLE, SETUP_GATEWAY_POOL});
    if (!file_close(to))
        return why_fail(why, AREG_ENOMEM, "out of memory");
    return secret_file_create(path_of(draft, admin, SETUP_ADMIN_VARIABLES, path), text, why);
}

/* It gets the cluster file and the allow-list from the other hosts. */
static enum areg_error write_later_host(struct draft *draft, char why[WHY_TEXT_BYTES])
{
    const unsigned owner = draft->later;
    const enum areg_error error = draft->setup->is_open ? AREG_OK : write_key(draft, owner, why);
    return error ? error : write_public(draft, owner, &host_folder.files[0], why);
}

static enum areg_error write_draft(struct draft *draft, char why[WHY_TEXT_BYTES])
{
    const struct setup *setup = draft->setup;
    const unsigned owner_count = setup->cluster.host_count + 1U + (setup->s3.is_wanted || setup->api.is_wanted);
    char path[PATH_MAX];
    enum areg_error error = AREG_OK;
    for (unsigned owner = 0; owner < owner_count && !error; owner++)
        error = write_key(draft, owner, why);
    if (!error && setup->s3.is_wanted)
        error = write_s3_user(draft, why);
    if (!error && setup->api.is_wanted)
        error = value_keys_add(path_of(draft, owner_count - 1, USERS_KEY_NAME, path), why);
    if (!error && allow_create(&draft->allow, draft->records, owner_count, (struct allow_closing){.is_closed = true}))
        return why_fail(why, AREG_ENOMEM, "out of memory");
    for (unsigned owner = 0; owner < owner_count && !error; owner++) {
        for (const struct public_file *file = folder_of(draft, owner)->files; file->name && !error; file++)
            error = write_public(draft, owner, file, why);
        secret_file_flush_name(path_of(draft, owner, "", path));
    }
    allow_unref(draft->allow);
    return error;
}

/* ---------------------------------------------------------------- the directory */

static enum areg_error refuse_occupied(const char *dir, char why[WHY_TEXT_BYTES])
{
    return why_fail(
        why, AREG_EIO,
        "%.300s exists and may hold keys, so it is left as it is; move it away, or name a new one with -o DIR", dir);
}

static bool is_empty_directory(const char *path)
{
    DIR *dir = opendir(path);
    if (!dir)
        return false;
    const struct dirent *entry;
    do
        entry = readdir(dir); /* NOLINT(concurrency-mt-unsafe): the stream is this thread's */
    while (entry && (strcmp(entry->d_name, ".") == 0 || strcmp(entry->d_name, "..") == 0));
    const bool is_empty = !entry;
    closedir(dir);
    return is_empty;
}

static void add_prepared(struct setup *setup, const config_t *conf)
{
    struct cluster *cluster = &setup->cluster;
    struct cluster_host host = {0};
    const char *id;
    const char *address;
    const char *metrics = "";
    if (!config_lookup_string(conf, "id", &id) || !host_id_parse(id, &host.id))
        return;
    config_lookup_string(conf, "metrics.listen", &metrics);
    int index = cluster_host_index(cluster, &host.id);
    if (index < 0 && cluster->host_count < HOST_COUNT_MAX - 1 && config_lookup_string(conf, "listen", &address) &&
        address_is_valid(address)) {
        snprintf(host.address, sizeof host.address, "%s", address);
        index = cluster->host_count++;
        cluster->hosts[index] = host;
    }
    if (index >= 0 && !setup->hosts[index].metrics[0])
        snprintf(setup->hosts[index].metrics, sizeof setup->hosts[index].metrics, "%s", metrics);
}

/* Whether the settings join one of the cluster's first `host_count` hosts. */
static bool joins_cluster(const config_t *conf, const struct cluster *cluster, unsigned host_count)
{
    const config_setting_t *join = config_lookup(conf, "join");
    for (int i = 0; join && i < config_setting_length(join); i++) {
        const char *text = config_setting_get_string_elem(join, i);
        struct seed seed;
        if (!text || !seed_parse(text, strlen(text), &seed))
            continue;
        for (const struct cluster_host *host = cluster->hosts; host < cluster->hosts + host_count; host++)
            if (strcmp(host->address, seed.address) == 0)
                return true;
    }
    return false;
}

/* Behind NAT, a host listens on all addresses, and its settings do not show the one that others must use. */
static void add_recent(struct prepared_hosts *recent, const config_t *conf)
{
    struct member host = {0};
    const char *id;
    const char *address;
    if (recent->count == HOST_COUNT_MAX || !config_lookup_string(conf, "id", &id) || !host_id_parse(id, &host.id) ||
        !config_lookup_string(conf, "listen", &address) || !address_is_valid(address) ||
        address_scope(address) == ADDRESS_UNSPECIFIED)
        return;
    snprintf(host.address, sizeof host.address, "%s", address);
    recent->at[recent->count++] = host;
}

/* 0: unknown. The key is the better sign, because admins edit the settings. */
static uint64_t folder_made_ns(const struct setup *setup, const char *parent, const char *name)
{
    char path[PATH_MAX];
    struct stat file;
    snprintf(path, sizeof path, "%s/%s/%s", parent, name, setup->is_open ? SETUP_HOST_SETTINGS : SETUP_HOST_KEY);
    return stat(path, &file) == 0 ? (uint64_t)file.st_mtim.tv_sec * SECOND + (uint64_t)file.st_mtim.tv_nsec : 0;
}

void setup_add_prepared(struct setup *setup, const char *parent, uint64_t since_ns, struct prepared_hosts *recent)
{
    struct dirent **entries = NULL;
    const int count = scandir(parent, &entries, NULL, versionsort);
    const unsigned listed_count = setup->cluster.host_count;
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;
        char path[PATH_MAX];
        char why[CONF_WHY_BYTES];
        config_t conf;
        setup_note_id(setup, name);
        snprintf(path, sizeof path, "%s/%s/" SETUP_HOST_SETTINGS, parent, name);
        if (name[0] != '.' && conf_open(&conf, path, why) == AREG_OK) {
            add_prepared(setup, &conf);
            if (folder_made_ns(setup, parent, name) > since_ns && joins_cluster(&conf, &setup->cluster, listed_count))
                add_recent(recent, &conf);
            config_destroy(&conf);
        }
        free(entries[i]);
    }
    free(entries);
}

/* The settings of a first host do not have its address. */
static bool is_for_disk(const config_t *conf, const struct setup *setup, unsigned index, struct host_id *id)
{
    const struct cluster *cluster = &setup->cluster;
    char names[2][ADDRESS_BYTES_MAX + 1];
    const char *text;
    const char *mount;
    if (!config_lookup_string(conf, "id", &text) || !host_id_parse(text, id) ||
        !config_lookup_string(conf, "storage.mount", &mount) ||
        !slice_equal(setup->hosts[index].disk, slice_borrow(mount, strlen(mount))))
        return false;
    const int known = cluster_host_index(cluster, id);
    const char *address = known >= 0 ? cluster->hosts[known].address : "";
    if (known < 0)
        config_lookup_string(conf, "listen", &address);
    if (known == (int)index || !address_is_valid(address))
        return false;
    address_split(address, names[0]);
    address_split(cluster->hosts[index].address, names[1]);
    return strcasecmp(names[0], names[1]) == 0;
}

bool setup_find_folder_of_disk(const struct setup *setup, unsigned index, const char *parent, struct host_id *owner)
{
    struct dirent **entries = NULL;
    const int count = setup->hosts[index].disk.bytes > 0 ? scandir(parent, &entries, NULL, versionsort) : 0;
    bool is_found = false;
    for (int i = 0; i < count; i++) {
        char path[PATH_MAX];
        char why[CONF_WHY_BYTES];
        config_t conf;
        snprintf(path, sizeof path, "%s/%s/" SETUP_HOST_SETTINGS, parent, entries[i]->d_name);
        if (!is_found && conf_open(&conf, path, why) == AREG_OK) {
            is_found = is_for_disk(&conf, setup, index, owner) && strcmp(owner->text, entries[i]->d_name) == 0;
            config_destroy(&conf);
        }
        free(entries[i]);
    }
    free(entries);
    return is_found;
}

/* The absolute path of a directory that is missing or empty. */
static enum areg_error find_place(const char *dir, char path[PATH_MAX], char why[WHY_TEXT_BYTES])
{
    char text[PATH_MAX];
    if (realpath(dir, path)) {
        if (!is_empty_directory(path))
            return refuse_occupied(dir, why);
        /* Replacing it would leave the admin's shell in a deleted directory. */
        if (getcwd(text, sizeof text) && strcmp(text, path) == 0)
            return why_fail(why, AREG_EIO, "cannot replace the current directory; name a new one with -o DIR");
    } else {
        struct file_target target;
        const bool is_found = replacement_find(dir, &target);
        snprintf(text, sizeof text, "%s", is_found ? target.path : "");
        /* NOLINTNEXTLINE(concurrency-mt-unsafe): there is one thread */
        if (!is_found || !realpath(dirname(text), path))
            return why_fail_io(why, "cannot create the directory", dir[0] ? dir : "\"\"");
        snprintf(text, sizeof text, "%s", target.path);
        const size_t bytes = strlen(path);
        snprintf(path + bytes, PATH_MAX - bytes, "%s%s", bytes > 1 ? "/" : "", basename(text));
    }
    errno = ENAMETOOLONG;
    return strlen(path) < PATH_MAX - INNER_PATH_BYTES ? AREG_OK : why_fail_io(why, "cannot create the directory", dir);
}

/* rename() refuses to replace anything but an empty directory, so that of two runs at once only one succeeds. */
static enum areg_error publish(const struct draft *draft, const char *path, char why[WHY_TEXT_BYTES])
{
    char folder[PATH_MAX + sizeof "/"];
    snprintf(folder, sizeof folder, "%s/", draft->dir);
    struct stat old;
    /* The mode stays private, because of the keys. Only root can give a directory away. */
    if (stat(path, &old) == 0 && chown(draft->dir, old.st_uid, old.st_gid) != 0 && errno != EPERM && errno != EINVAL)
        return why_fail_io(why, "cannot keep the owner of", path);
    secret_file_flush_name(folder);
    if (rename(draft->dir, path) != 0)
        return errno == ENOTEMPTY || errno == EEXIST || errno == ENOTDIR || errno == EBUSY
                   ? refuse_occupied(path, why)
                   : why_fail_io(why, "cannot create the directory", path);
    secret_file_flush_name(path);
    return AREG_OK;
}

static enum areg_error write_and_publish(struct draft *draft, const char *path, int signal_fd, char why[WHY_TEXT_BYTES])
{
    snprintf(draft->dir, sizeof draft->dir, "%.*s.unfinished-XXXXXX", PATH_MAX - INNER_PATH_BYTES, path);
    if (!mkdtemp(draft->dir))
        return why_fail_io(why, "cannot create the directory", path);
    enum areg_error error = (draft->setup->join_count > 0 ? write_later_host : write_draft)(draft, why);
    if (!error && signals_take(signal_fd))
        error = why_fail(why, AREG_ECANCELED, "interrupted");
    if (!error)
        error = publish(draft, path, why);
    if (error)
        file_remove_tree(draft->dir);
    return error;
}

/* `key` is NULL for a new cluster. */
static enum areg_error write_directory(const struct setup *setup, unsigned later, const char *dir, char path[PATH_MAX],
                                       struct public_key *key, char why[WHY_TEXT_BYTES])
{
    enum areg_error error = find_place(dir, path, why);
    if (error)
        return error;
    struct draft *draft = calloc(1, sizeof *draft);
    if (!draft)
        return why_fail(why, AREG_ENOMEM, "out of memory");
    draft->setup = setup;
    draft->later = later;
    /* The usual signals cancel the run. All others, like SIGQUIT, wait for its end. */
    sigset_t all;
    sigset_t before;
    sigfillset(&all);
    pthread_sigmask(SIG_BLOCK, &all, &before);
    const int signal_fd = signals_open();
    error = write_and_publish(draft, path, signal_fd, why);
    signals_close(signal_fd);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (key)
        *key = draft->records[later].key;
    free(draft);
    return error;
}

enum areg_error setup_write(const struct setup *setup, const char *dir, char path[PATH_MAX], char why[WHY_TEXT_BYTES])
{
    return write_directory(setup, 0, dir, path, NULL, why);
}

enum areg_error setup_write_later(const struct setup *setup, unsigned index, const char *dir, char path[PATH_MAX],
                                  struct public_key *key, char why[WHY_TEXT_BYTES])
{
    return write_directory(setup, index, dir, path, key, why);
}
