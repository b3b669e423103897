#include "reconfig/cli/keys/setup.h"

#include "client/cli/s3_login.h"
#include "core/base/minmax.h"
#include "core/base/time_units.h"
#include "core/cli/cluster_file.h"
#include "core/cluster/address.h"
#include "core/text/units.h"
#include "reconfig/health/rebuild.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

#define SCHEME "tcp://"
#define HOST_PORT_DEFAULT "7600"
#define METRICS_HOST_DEFAULT "127.0.0.1"
#define METRICS_PORT_DEFAULT "9600"
#define NAME_RULE "use 1 to %d letters, digits, '-', '_' and '.', and begin with a letter or digit"

enum { HOST_WORD_BYTES_MAX = 2 * (HOST_ID_BYTES_MAX + 1) + ADDRESS_BYTES_MAX };
enum { S3_PORT_DEFAULT = 7680, API_PORT_DEFAULT = 7690 };

static_assert((int)CLUSTER_WHY_BYTES <= (int)WHY_TEXT_BYTES, "its messages must fit");

/* ---------------------------------------------------------------- hosts */

static const char *skip_scheme(const char *text)
{
    return strncmp(text, SCHEME, strlen(SCHEME)) == 0 ? text + strlen(SCHEME) : text;
}

static bool is_bare_ipv6(const char *host)
{
    return host[0] != '[' && strrchr(host, ':') != strchr(host, ':');
}

bool setup_has_port(const char *text)
{
    text = skip_scheme(text);
    const char *colon = strrchr(text, ':');
    return colon && !is_bare_ipv6(text) && !strchr(colon, ']');
}

const char *setup_complete_address(const char *text, char address[ADDRESS_BYTES_MAX + 1], const char *port)
{
    text = skip_scheme(text);
    if (strchr(text, '/'))
        return "write HOST, HOST:PORT or " SCHEME "HOST:PORT";
    if (text[0] == '-')
        return "a name begins with a letter or digit";
    const bool lacks_brackets = is_bare_ipv6(text);
    const bool has_port = setup_has_port(text);
    const int bytes = snprintf(address, ADDRESS_BYTES_MAX + 1, SCHEME "%s%s%s%s%s", lacks_brackets ? "[" : "", text,
                               lacks_brackets ? "]" : "", has_port ? "" : ":", has_port ? "" : port);
    return bytes > ADDRESS_BYTES_MAX ? "it is too long" : address_problem(address);
}

/* `word` is [RACK=][ID@]ADDRESS, and is changed. */
static enum areg_error add_host(struct cluster *cluster, char *word, char why[WHY_TEXT_BYTES])
{
    if (cluster->host_count == HOST_COUNT_MAX)
        return why_fail(why, AREG_EINVAL, "a cluster has at most %d hosts", HOST_COUNT_MAX);
    struct cluster_host *host = &cluster->hosts[cluster->host_count++];
    char *equals = strchr(word, '=');
    if (equals) {
        *equals = 0;
        if (!name_is_valid(word, HOST_ID_BYTES_MAX))
            return why_fail(why, AREG_EINVAL, "\"%s\" is not a valid rack: " NAME_RULE, word, HOST_ID_BYTES_MAX);
        memcpy(host->rack, word, strlen(word) + 1);
        word = equals + 1;
    }
    char *at = strchr(word, '@');
    const char *address = at ? at + 1 : word;
    if (at)
        *at = 0;
    else
        snprintf(host->id.text, sizeof host->id.text, "s%u", cluster->host_count);
    if (at && !host_id_parse(word, &host->id))
        return why_fail(why, AREG_EINVAL, "\"%s\" is not a valid host id: " NAME_RULE, word, HOST_ID_BYTES_MAX);
    if (strcmp(host->id.text, SETUP_ADMIN_NAME) == 0)
        return why_fail(why, AREG_EINVAL, "the name " SETUP_ADMIN_NAME " is the admin's; give the host another id");
    const char *problem = setup_complete_address(address, host->address, HOST_PORT_DEFAULT);
    if (problem)
        return why_fail(why, AREG_EINVAL, "\"%s\" is not a valid address: %s", address, problem);
    for (const struct cluster_host *other = cluster->hosts; other < host; other++) {
        if (strcasecmp(other->address, host->address) == 0)
            return why_fail(why, AREG_EINVAL, "%s is given twice; hosts on one machine need different ports",
                            host->address);
        if (host_id_equal(&other->id, &host->id))
            return why_fail(why, AREG_EINVAL, "%s and %s both have the id %s; give each its own, as ID@ADDRESS",
                            other->address, host->address, host->id.text);
    }
    return AREG_OK;
}

static enum areg_error add_hosts(struct cluster *cluster, const char *list, char why[WHY_TEXT_BYTES])
{
    static const char separators[] = ", \t\r\n";
    enum areg_error error = AREG_OK;
    for (list += strspn(list, separators); *list && !error; list += strspn(list, separators)) {
        char word[HOST_WORD_BYTES_MAX + 1];
        const size_t bytes = strcspn(list, separators);
        if (bytes > HOST_WORD_BYTES_MAX)
            return why_fail(why, AREG_EINVAL, "\"%.40s...\" is too long for an address", list);
        snprintf(word, sizeof word, "%.*s", (int)bytes, list);
        error = add_host(cluster, word, why);
        list += bytes;
    }
    return error;
}

/* ---------------------------------------------------------------- disks */

/* For the unit, which has ProtectSystem=full. */
static bool is_read_only(const char *path)
{
    static const char *const tops[] = {"", "usr", "etc", "boot", "efi"};
    path += strspn(path, "/");
    const size_t bytes = strcspn(path, "/,");
    for (size_t i = 0; i < sizeof tops / sizeof tops[0]; i++)
        if (strlen(tops[i]) == bytes && strncmp(path, tops[i], bytes) == 0)
            return true;
    return false;
}

/* The unit takes the mount point from the settings with sed, which decodes no escapes. */
static bool is_plain(const char *path, size_t bytes)
{
    for (size_t i = 0; i < bytes; i++)
        if (path[i] < ' ' || path[i] > '~' || strchr("\"\\;", path[i]))
            return false;
    return true;
}

struct disks {
    unsigned count;
    struct slice at[HOST_COUNT_MAX];
};

static enum areg_error read_disks(const struct setup_wish *wish, struct disks *disks, char why[WHY_TEXT_BYTES])
{
    if (wish->disks && wish->data)
        return why_fail(why, AREG_EINVAL, "give either --data or disks; the data is in DISK/" SETUP_DISK_FOLDER);
    for (const char *at = wish->disks; at; at = strchr(at, ',') ? strchr(at, ',') + 1 : NULL) {
        size_t bytes = strcspn(at, ",");
        if (at[0] != '/' || bytes > PATH_MAX / 2 || is_read_only(at) || disks->count == HOST_COUNT_MAX)
            return why_fail(why, AREG_EINVAL,
                            "a disk is given by its mount point, outside /usr, /etc and /boot, like /srv/disk1; not "
                            "\"%.*s\"",
                            (int)u64_min(bytes, 160), at);
        if (!is_plain(at, bytes))
            return why_fail(why, AREG_EINVAL,
                            "a mount point may have only printable ASCII characters, and no quote, backslash or "
                            "semicolon; mount \"%.*s\" in a place like /srv/disk1",
                            (int)u64_min(bytes, 160), at);
        while (at[bytes - 1] == '/')
            bytes--;
        for (unsigned i = 0; i < disks->count; i++)
            if (slice_equal(disks->at[i], slice_borrow(at, bytes)))
                return why_fail(why, AREG_EINVAL, "the disk %.*s is given twice", (int)u64_min(bytes, 160), at);
        disks->at[disks->count++] = slice_borrow(at, bytes);
    }
    return AREG_OK;
}

/* The host for a further disk of the first one's machine. Without an `id`, it gets the next number. */
static enum areg_error add_disk_host(struct cluster *cluster, const struct cluster_host *first, const char *id,
                                     unsigned disk, char why[WHY_TEXT_BYTES])
{
    char word[HOST_WORD_BYTES_MAX + 32];
    char named[HOST_ID_BYTES_MAX + 16] = "";
    const char *port = strrchr(first->address, ':') + 1;
    if (id)
        snprintf(named, sizeof named, "%.*s-%u@", HOST_ID_BYTES_MAX, id, disk + 1);
    snprintf(word, sizeof word, "%s%s%s%.*s%lu", first->rack, first->rack[0] ? "=" : "", named,
             (int)(port - first->address), first->address, address_port(first->address) + disk);
    return add_host(cluster, word, why);
}

/* Replace each host by one for each disk, on consecutive ports. An id of the admin's gets the disk's number. */
static enum areg_error multiply_hosts(struct setup *setup, const struct disks *disks, char why[WHY_TEXT_BYTES])
{
    struct cluster *cluster = &setup->cluster;
    struct cluster_host machines[HOST_COUNT_MAX];
    const unsigned machine_count = cluster->host_count;
    memcpy(machines, cluster->hosts, sizeof machines);
    memset(cluster->hosts, 0, sizeof cluster->hosts);
    cluster->host_count = 0;
    for (unsigned i = 0; i < machine_count; i++) {
        char usual[HOST_ID_BYTES_MAX + 1];
        snprintf(usual, sizeof usual, "s%u", i + 1);
        const char *id = strcmp(machines[i].id.text, usual) == 0 ? NULL : machines[i].id.text;
        for (unsigned disk = 0; disk < disks->count; disk++) {
            if (add_disk_host(cluster, &machines[i], id, disk, why) != AREG_OK)
                return AREG_EINVAL;
            setup->hosts[cluster->host_count - 1].disk = disks->at[disk];
        }
    }
    return AREG_OK;
}

const char *setup_disk_data(const struct setup_host *host, char data[PATH_MAX])
{
    snprintf(data, PATH_MAX, "%.*s/" SETUP_DISK_FOLDER, (int)host->disk.bytes, (const char *)host->disk.at);
    return data;
}

/* ---------------------------------------------------------------- words */

/* "repl:5" must not become a host named repl. */
static bool looks_like_code(const char *word)
{
    for (unsigned i = 0; code_sample(i); i++)
        if (strncmp(word, code_sample(i), strcspn(code_sample(i), ":") + 1) == 0)
            return true;
    return false;
}

static enum areg_error read_words(struct cluster *cluster, const struct setup_wish *wish, const char **code,
                                  char why[WHY_TEXT_BYTES])
{
    *code = wish->code;
    for (unsigned i = 0; i < wish->word_count; i++) {
        const char *word = wish->words[i];
        if (looks_like_code(word) && *code)
            return why_fail(why, AREG_EINVAL, "give one code, not both %.40s and %.40s", *code, word);
        if (looks_like_code(word))
            *code = word;
        else if (add_hosts(cluster, word, why) != AREG_OK)
            return AREG_EINVAL;
    }
    return cluster->host_count ? AREG_OK : why_fail(why, AREG_EINVAL, "give the address of each host, like 10.0.0.1");
}

/* ---------------------------------------------------------------- pools */

/* The cheapest code that tolerates one failure from 3 hosts on, and two from 7 on. A wider one would slow down clients.
 */
static struct code default_code(unsigned host_count)
{
    const unsigned n = host_count < 9 ? host_count : 9;
    const unsigned tolerance = n < 7 ? 1 : 2;
    return code_plain(n, n > 2 * tolerance ? n - 2 * tolerance : 1);
}

/* With disks, the default code has one member on each machine, if there are enough machines to tolerate a loss. */
static enum areg_error choose_code(const char *text, unsigned host_count, unsigned disk_count, struct code *code,
                                   char why[WHY_TEXT_BYTES])
{
    char fitting[CODE_TEXT_BYTES];
    *code = default_code(disk_count > 0 && host_count >= 3 * disk_count ? host_count / disk_count : host_count);
    code_print(*code, fitting);
    if (text && code_parse(text, code) != AREG_OK)
        return why_fail(why, AREG_EINVAL, "a code is " CODE_FORMS " (with ec, K > M > 0), like %s, not \"%.40s\"",
                        fitting, text);
    if (code->n > host_count)
        return why_fail(why, AREG_EINVAL, "%s takes %u host%s, not %u: change the list of hosts, or use %s", text,
                        code->n, code->n == 1 ? "" : "s", host_count, fitting);
    return AREG_OK;
}

/* For a pool that needs compare-and-set, beside one with any code. It tolerates at least as many failures. */
static struct code deciding_code(struct code code)
{
    if (code_can_decide(code))
        return code;
    const struct code usual = default_code(code.n);
    const unsigned tolerance = code_tolerance(code);
    return code_tolerance(usual) >= tolerance ? usual : code_plain(code.n, code.n - 2 * tolerance);
}

/* Those in its rack count more than all on its machine. */
static unsigned count_mates(const struct cluster *cluster, const struct host_set *chosen,
                            const struct cluster_host *host)
{
    char machines[2][ADDRESS_BYTES_MAX + 1];
    unsigned count = 0;
    address_machine(host->address, machines[0]);
    for (unsigned i = 0; i < cluster->host_count; i++) {
        if (!host_set_has(chosen, i))
            continue;
        const struct cluster_host *other = &cluster->hosts[i];
        const bool is_on_machine =
            machines[0][0] && strcmp(machines[0], address_machine(other->address, machines[1])) == 0;
        const bool is_in_rack = host->rack[0] ? strcmp(host->rack, other->rack) == 0 : is_on_machine;
        count += is_in_rack * MEMBER_COUNT_MAX + is_on_machine;
    }
    return count;
}

/* Its members are the first hosts that spread evenly over racks and machines. */
static void add_pool(struct cluster *cluster, const struct pool *pool)
{
    struct host_set chosen = {0};
    for (unsigned count = 0; count < pool->code.n; count++) {
        unsigned best = 0;
        unsigned best_count = UINT_MAX;
        for (unsigned i = 0; i < cluster->host_count; i++) {
            const unsigned mate_count = count_mates(cluster, &chosen, &cluster->hosts[i]);
            if (!host_set_has(&chosen, i) && mate_count < best_count) {
                best = i;
                best_count = mate_count;
            }
        }
        host_set_add(&chosen, best);
    }
    cluster_add_pool(cluster, pool);
    uint8_t *member = cluster->pools[cluster->pool_count - 1].member_hosts;
    for (unsigned i = 0; i < cluster->host_count; i++)
        if (host_set_has(&chosen, i))
            *member++ = (uint8_t)i;
}

static enum areg_error add_meta_pool(struct cluster *cluster, const char *prefix, struct code code,
                                     char why[WHY_TEXT_BYTES])
{
    if (!prefix[0] || strlen(prefix) > POOL_PREFIX_BYTES_MAX)
        return why_fail(why, AREG_EINVAL,
                        "--meta-prefix must have 1 to %d bytes; for all keys, give --transactional instead",
                        POOL_PREFIX_BYTES_MAX);
    struct pool meta = {.name = META_POOL_NAME,
                        .code = deciding_code(code),
                        .delta = DELTA_DEFAULT,
                        .kind = POOL_TRANSACTIONAL,
                        .shard_count = 1};
    snprintf(meta.prefix, sizeof meta.prefix, "%s", prefix);
    add_pool(cluster, &meta);
    return AREG_OK;
}

static enum areg_error add_pools(struct cluster *cluster, const struct setup_wish *wish, struct code code,
                                 char why[WHY_TEXT_BYTES])
{
    char text[CODE_TEXT_BYTES];
    if (wish->is_transactional && wish->meta_prefix)
        return why_fail(why, AREG_EINVAL,
                        "give --transactional or --meta-prefix: the first is for all keys, the second only for some");
    if (wish->is_transactional && !code_can_decide(code))
        return why_fail(why, AREG_EINVAL, "--transactional needs a repl, rs or ec code, not %s",
                        code_print(code, text));
    const unsigned shard_count =
        wish->shard_count ? wish->shard_count : cluster_advised_shard_count(cluster->host_count, code);
    const struct pool all = {.name = PLAIN_POOL_NAME,
                             .code = code,
                             .delta = DELTA_DEFAULT,
                             .kind = wish->is_transactional ? POOL_TRANSACTIONAL : POOL_PLAIN,
                             .shard_count = (uint16_t)shard_count};
    add_pool(cluster, &all);
    if (wish->is_transactional)
        return AREG_OK;
    return add_meta_pool(cluster, wish->meta_prefix ? wish->meta_prefix : META_POOL_PREFIX, code, why);
}

/* ---------------------------------------------------------------- machines */

static bool are_neighbours(const struct cluster_host *a, const struct cluster_host *b)
{
    char names[2][ADDRESS_BYTES_MAX + 1];
    address_split(a->address, names[0]);
    address_split(b->address, names[1]);
    return strcasecmp(names[0], names[1]) == 0 ||
           (address_scope(a->address) == ADDRESS_LOOPBACK && address_scope(b->address) == ADDRESS_LOOPBACK);
}

/* Whether a host on the machine of `host` listens on this port. */
static bool is_port_taken(const struct cluster *cluster, const struct cluster_host *host, unsigned long port)
{
    for (const struct cluster_host *other = cluster->hosts; other < cluster->hosts + cluster->host_count; other++)
        if (are_neighbours(host, other) && address_port(other->address) == port)
            return true;
    return false;
}

static bool is_metrics_port_taken(const struct setup *setup, unsigned index, unsigned long port)
{
    for (unsigned i = 0; i < index; i++) {
        const char *colon = strrchr(setup->hosts[i].metrics, ':');
        if (colon && strtoul(colon + 1, NULL, 10) == port &&
            are_neighbours(&setup->cluster.hosts[i], &setup->cluster.hosts[index]))
            return true;
    }
    return false;
}

/* Hosts on one machine take consecutive ports. `rank` counts those before this one. */
static enum areg_error choose_metrics(struct setup *setup, unsigned index, const char *text, unsigned rank,
                                      char why[WHY_TEXT_BYTES])
{
    const struct cluster *cluster = &setup->cluster;
    struct setup_host *host = &setup->hosts[index];
    if (strcmp(text, "none") == 0)
        return AREG_OK;
    char typed[HOST_WORD_BYTES_MAX + 1];
    char address[ADDRESS_BYTES_MAX + 1];
    const char *port_text = text + (text[0] == ':');
    const bool is_port = !port_text[strspn(port_text, "0123456789")];
    snprintf(typed, sizeof typed, "%s%s", is_port ? METRICS_HOST_DEFAULT ":" : "", is_port ? port_text : text);
    const char *problem = setup_complete_address(typed, address, METRICS_PORT_DEFAULT);
    if (problem)
        return why_fail(why, AREG_EINVAL, "--metrics takes HOST:PORT or none, not \"%.160s\": %s", text, problem);
    if (address_scope(address) == ADDRESS_ANYWHERE && host->neighbour_count + 1 < cluster->host_count)
        return why_fail(why, AREG_EINVAL,
                        "--metrics is for every host, but %.160s is on one machine; to let other machines scrape, use "
                        "0.0.0.0:" METRICS_PORT_DEFAULT,
                        text);
    char *colon = strrchr(address, ':');
    unsigned long port = strtoul(colon + 1, NULL, 10) + rank;
    while (is_metrics_port_taken(setup, index, port))
        port++;
    if (port > UINT16_MAX)
        return why_fail(why, AREG_EINVAL, "hosts on one machine take consecutive ports: give --metrics a lower one");
    if (is_port_taken(cluster, &cluster->hosts[index], port))
        return why_fail(why, AREG_EINVAL, "%s would serve metrics on port %lu, where a host listens: change --metrics",
                        cluster->hosts[index].id.text, port);
    *colon = 0;
    snprintf(host->metrics, sizeof host->metrics, "%s:%lu", address + strlen(SCHEME), port);
    return AREG_OK;
}

static enum areg_error place_hosts(struct setup *setup, unsigned first, const char *metrics, char why[WHY_TEXT_BYTES])
{
    const struct cluster *cluster = &setup->cluster;
    for (unsigned i = first; i < cluster->host_count; i++) {
        struct setup_host *host = &setup->hosts[i];
        unsigned rank = 0;
        for (unsigned j = 0; j < cluster->host_count; j++)
            if (j != i && are_neighbours(&cluster->hosts[i], &cluster->hosts[j])) {
                host->neighbour_count++;
                /* So the host of a disk gets the port of its predecessor. */
                rank += host->disk.bytes > 0
                            ? address_port(cluster->hosts[j].address) < address_port(cluster->hosts[i].address)
                            : j < i;
            }
        host->is_local = address_scope(cluster->hosts[i].address) == ADDRESS_LOOPBACK;
        host->is_service = !host->is_local && (host->neighbour_count == 0 || host->disk.bytes > 0);
        if (host->is_service && setup->data && is_read_only(setup->data))
            return why_fail(why, AREG_EINVAL, "the service cannot write in %.200s; give --data a place like /srv/areg",
                            setup->data);
        if (choose_metrics(setup, i, metrics, rank, why) != AREG_OK)
            return AREG_EINVAL;
    }
    return AREG_OK;
}

/* ---------------------------------------------------------------- the gateway */

/* Whether a host on the admin's machine listens on this port, or serves its metrics there. */
static bool is_local_port_taken(const struct setup *setup, unsigned long port)
{
    for (unsigned i = 0; i < setup->cluster.host_count; i++) {
        const struct setup_host *host = &setup->hosts[i];
        const char *colon = strrchr(host->metrics, ':');
        if (host->is_local && (is_port_taken(&setup->cluster, &setup->cluster.hosts[i], port) ||
                               (colon && strtoul(colon + 1, NULL, 10) == port)))
            return true;
    }
    return false;
}

/* `service->pool` has its name, kind and number of shards. Returns the port: the first free one from `port` on. */
static uint16_t add_service(const struct setup *setup, struct setup_service *service, uint16_t port)
{
    while (is_local_port_taken(setup, port))
        port++;
    service->is_wanted = true;
    snprintf(service->listen, sizeof service->listen, "127.0.0.1:%u", port);
    snprintf(service->endpoint, sizeof service->endpoint, "http://127.0.0.1:%u", port);
    struct pool *pool = &service->pool;
    pool->code = deciding_code(setup->cluster.pools[0].code);
    /* As in the cluster file, the code may tolerate no failure. */
    char code[CODE_TEXT_BYTES];
    snprintf(service->pool_command, sizeof service->pool_command,
             "areg-reconfig pool create %.8s --%s --code %s --shards %u%s", pool->name, pool_kind_name(pool->kind),
             code_print(pool->code, code), pool->shard_count, code_tolerance(pool->code) == 0 ? " --force" : "");
    return port;
}

static enum areg_error add_gateway(struct setup *setup, const struct setup_wish *wish, char why[WHY_TEXT_BYTES])
{
    const struct cluster *cluster = &setup->cluster;
    for (unsigned i = 0; i < cluster->host_count; i++)
        if (strcmp(cluster->hosts[i].id.text, SETUP_GATEWAY_NAME) == 0)
            return why_fail(why, AREG_EINVAL,
                            "with --%s, the name " SETUP_GATEWAY_NAME " is taken; give the host another id",
                            wish->has_s3 ? "s3" : "api");
    setup->s3.pool =
        (struct pool){.name = SETUP_GATEWAY_POOL, .kind = POOL_OBJECTS, .shard_count = cluster->pools[0].shard_count};
    setup->api.pool = (struct pool){.name = USERS_POOL_NAME, .kind = POOL_TRANSACTIONAL, .shard_count = 1};
    const uint16_t s3_port = wish->has_s3 ? add_service(setup, &setup->s3, S3_PORT_DEFAULT) : 0;
    if (wish->has_api)
        add_service(setup, &setup->api, s3_port < API_PORT_DEFAULT ? API_PORT_DEFAULT : (uint16_t)(s3_port + 1));
    return AREG_OK;
}

/* ---------------------------------------------------------------- the whole */

/* A host would take a relative path from /etc/areg, which the admin does not mean. */
static enum areg_error take_data(struct setup *setup, const char *data, char why[WHY_TEXT_BYTES])
{
    setup->data = data;
    if (data && (data[0] != '/' || strlen(data) > PATH_MAX / 2))
        return why_fail(why, AREG_EINVAL, "--data must be an absolute path of up to %d bytes, like /srv/areg",
                        PATH_MAX / 2);
    return AREG_OK;
}

static enum areg_error take_founding(struct setup *setup, const struct setup_wish *wish, char why[WHY_TEXT_BYTES])
{
    uint64_t after_ns;
    setup->founds_map = wish->disks || wish->auto_rebuild;
    setup->auto_rebuild = wish->auto_rebuild;
    if (wish->auto_rebuild && (units_parse_duration(wish->auto_rebuild, &after_ns) != AREG_OK ||
                               after_ns < REBUILD_AFTER_S_MIN * SECOND || after_ns > REBUILD_AFTER_S_MAX * SECOND))
        return why_fail(why, AREG_EINVAL, "--auto-rebuild takes a time from 10s to 720h, like 30m; not \"%.40s\"",
                        wish->auto_rebuild);
    return AREG_OK;
}

enum areg_error setup_make(struct setup *setup, const struct setup_wish *wish, char why[WHY_TEXT_BYTES])
{
    struct cluster *cluster = &setup->cluster;
    if (!name_is_valid(wish->name, CLUSTER_NAME_BYTES_MAX))
        return why_fail(why, AREG_EINVAL,
                        "--name must have 1 to %d letters, digits, '-', '_' and '.', and begin with a letter or digit",
                        CLUSTER_NAME_BYTES_MAX);
    if (take_data(setup, wish->data, why) || take_founding(setup, wish, why))
        return AREG_EINVAL;
    snprintf(cluster->name, sizeof cluster->name, "%s", wish->name);
    const char *code_text;
    struct code code;
    struct disks disks = {0};
    if (read_disks(wish, &disks, why) || read_words(cluster, wish, &code_text, why) ||
        (disks.count > 0 && multiply_hosts(setup, &disks, why)) ||
        choose_code(code_text, cluster->host_count, disks.count, &code, why) || add_pools(cluster, wish, code, why) ||
        place_hosts(setup, 0, wish->metrics ? wish->metrics : METRICS_PORT_DEFAULT, why) ||
        ((wish->has_s3 || wish->has_api) && add_gateway(setup, wish, why)))
        return AREG_EINVAL;
    const enum areg_error error = cluster_settle(cluster, why);
    if (error == AREG_ENOMEM)
        return why_fail(why, error, "out of memory");
    return error ? error : cluster_validate_addresses(cluster, why);
}

/* ---------------------------------------------------------------- later hosts */

static void drop_predecessors(struct setup *setup, const struct member *heir)
{
    struct cluster *cluster = &setup->cluster;
    uint16_t count = 0;
    for (unsigned i = 0; i < cluster->host_count; i++) {
        const struct cluster_host host = cluster->hosts[i];
        const struct setup_host place = setup->hosts[i];
        setup->hosts[i] = (struct setup_host){0};
        if (host_id_equal(&host.id, &heir->id) || strcasecmp(host.address, heir->address) == 0)
            continue;
        cluster->hosts[count] = host;
        setup->hosts[count++] = place;
    }
    cluster->host_count = count;
}

enum areg_error setup_add_later(struct setup *setup, const struct setup_wish *wish, const struct member *hosts,
                                unsigned host_count, char why[WHY_TEXT_BYTES])
{
    struct cluster *cluster = &setup->cluster;
    struct disks disks = {0};
    if (take_data(setup, wish->data, why) || read_disks(wish, &disks, why))
        return AREG_EINVAL;
    if (disks.count > 0 && disks.count != host_count)
        return why_fail(why, AREG_EINVAL, "give --disks one mount point for each host: %u, not %u", host_count,
                        disks.count);
    for (unsigned i = 0; i < host_count; i++)
        drop_predecessors(setup, &hosts[i]);
    for (unsigned i = 0; i < host_count; i++) {
        char word[HOST_WORD_BYTES_MAX + 1];
        snprintf(word, sizeof word, "%s@%s", hosts[i].id.text, hosts[i].address);
        if (add_host(cluster, word, why) != AREG_OK)
            return AREG_EINVAL;
        setup->hosts[cluster->host_count - 1].disk = disks.at[i];
    }
    setup->later_count = host_count;
    return place_hosts(setup, cluster->host_count - host_count, wish->metrics ? wish->metrics : METRICS_PORT_DEFAULT,
                       why);
}

void setup_note_id(struct setup *setup, const char *id)
{
    const size_t digit_count = id[0] == 's' ? strspn(id + 1, "0123456789") : 0;
    if (digit_count > 0 && digit_count < 9 && !id[1 + digit_count])
        setup->next_number = (unsigned)u64_max(setup->next_number, strtoul(id + 1, NULL, 10) + 1);
}

/* The first of `count` consecutive ports, from that of `first` on, on which no host of its machine listens. */
static unsigned long find_free_ports(const struct cluster *cluster, const struct cluster_host *first, unsigned count)
{
    unsigned long port = address_port(first->address);
    for (unsigned long next = port; next < port + count; next++)
        if (is_port_taken(cluster, first, next))
            port = next + 1;
    return port;
}

/* Without a `name`, the host gets the next number. */
static enum areg_error name_later_host(const struct setup *setup, struct slice name, unsigned index, unsigned count,
                                       struct host_id *id, char why[WHY_TEXT_BYTES])
{
    char text[2 * HOST_ID_BYTES_MAX];
    const int bytes = (int)u64_min(name.bytes, HOST_ID_BYTES_MAX + 1);
    if (!name.at)
        snprintf(text, sizeof text, "s%u", setup->next_number + index);
    else if (count > 1)
        snprintf(text, sizeof text, "%.*s-%u", bytes, (const char *)name.at, index + 1);
    else
        snprintf(text, sizeof text, "%.*s", bytes, (const char *)name.at);
    if (!host_id_parse(text, id))
        return why_fail(why, AREG_EINVAL, "\"%s\" is not a valid host id: " NAME_RULE, text, HOST_ID_BYTES_MAX);
    return AREG_OK;
}

enum areg_error setup_make_later(struct setup *setup, const struct setup_wish *wish, char why[WHY_TEXT_BYTES])
{
    const char *word = wish->words[0];
    const char *at = strchr(word, '@');
    const char *typed = at ? at + 1 : word;
    if ((!at && !wish->disks) || strpbrk(word, ",= \t\r\n"))
        return why_fail(why, AREG_EINVAL,
                        "give one host as ID@ADDRESS, like s6@10.0.0.6, or one machine with --disks; not \"%.160s\"",
                        word);
    struct disks disks = {0};
    if (read_disks(wish, &disks, why))
        return AREG_EINVAL;
    if (disks.count > CHANGE_HOST_COUNT_MAX)
        return why_fail(why, AREG_EINVAL, "give at most %d disks at a time", CHANGE_HOST_COUNT_MAX);
    struct cluster_host first = {0};
    const char *problem = setup_complete_address(typed, first.address, HOST_PORT_DEFAULT);
    if (problem)
        return why_fail(why, AREG_EINVAL, "\"%.160s\" is not a valid address: %s", typed, problem);
    const unsigned long port =
        setup_has_port(typed) ? address_port(first.address) : find_free_ports(&setup->cluster, &first, disks.count);
    const struct slice name = at ? slice_borrow(word, (size_t)(at - word)) : (struct slice){0};
    const unsigned count = disks.count > 0 ? disks.count : 1;
    struct member hosts[CHANGE_HOST_COUNT_MAX] = {0};
    *strrchr(first.address, ':') = 0;
    for (unsigned i = 0; i < count; i++) {
        if (name_later_host(setup, name, i, count, &hosts[i].id, why))
            return AREG_EINVAL;
        if (snprintf(hosts[i].address, sizeof hosts[i].address, "%s:%lu", first.address, port + i) > ADDRESS_BYTES_MAX)
            return why_fail(why, AREG_EINVAL, "\"%.40s...\" is too long for an address", typed);
    }
    return setup_add_later(setup, wish, hosts, count, why);
}
