/* areg-reconfig init: writes the folders of a new, closed cluster, and prints the commands that start it. */
#include "client/cli/s3_login.h"
#include "core/cli/cluster_file.h"
#include "core/cluster/address.h"
#include "core/text/escape.h"
#include "core/text/json_writer.h"
#include "net/crypto/secret_file.h"
#include "reconfig/cli/commands/commands.h"
#include "reconfig/cli/keys/setup_files.h"
#include "reconfig/cli/keys/setup_steps.h"
#include "reconfig/plan/advise.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#define DIR_DEFAULT "areg-setup"
#define SPREAD_FORMAT "areg-reconfig pool set %s --on all"

/* A cluster file puts each pool on exactly as many hosts as its code takes. */
static bool needs_spreading(const struct setup *setup)
{
    return !setup->founds_map && setup->cluster.host_count > setup->cluster.pools[0].code.n;
}

/* ---------------------------------------------------------------- text */

static void print_pool(const struct pool *pool)
{
    char code[CODE_TEXT_BYTES];
    const unsigned tolerance = code_tolerance(pool->code);
    printf("  pool %s (%s%s", pool->name, pool_kind_name(pool->kind),
           pool->prefix[0] ? ", for keys that begin with " : "");
    escape_print_bytes(stdout, pool->prefix, strlen(pool->prefix));
    printf("): %s tolerates the loss of %u host%s", code_print(pool->code, code), tolerance, tolerance == 1 ? "" : "s");
    printf(pool->shard_count > 1 ? "; %u shards\n" : "\n", pool->shard_count);
}

static void print_s3_steps(const struct setup_service *s3, const char *dir)
{
    printf("\nCreate the object pool, start an S3 gateway for this machine, and set the variables of S3 clients:\n"
           "  %s\n",
           s3->pool_command);
    setup_print_without((const char *const[]){"AREG_S3_METRICS", "AREG_S3_TLS_CERT", "AREG_S3_TLS_KEY", NULL});
    printf("areg-s3 serve --listen %s --config ", s3->listen);
    setup_print_path(dir, SETUP_GATEWAY_NAME, SETUP_S3_SETTINGS);
    fputs(" --users ", stdout);
    setup_print_path(dir, SETUP_GATEWAY_NAME, S3_USERS_NAME);
    fputs(" &\n  . ", stdout);
    setup_print_path(dir, SETUP_ADMIN_NAME, SETUP_ADMIN_VARIABLES);
    puts(
        "\n\nFor a service, copy the gateway's files to /etc/areg/ on any machine, and enable the unit areg-s3 there.\n"
        "To serve other machines, it needs a certificate: see areg-s3 serve --help.");
}

static void print_gateway_command(const struct setup *setup, const char *dir)
{
    setup_print_without(
        (const char *const[]){"AREG_GATEWAY_METRICS", "AREG_GATEWAY_TLS_CERT", "AREG_GATEWAY_TLS_KEY", NULL});
    fputs("areg-gateway serve --config ", stdout);
    setup_print_path(dir, SETUP_GATEWAY_NAME, SETUP_GATEWAY_SETTINGS);
    printf(" --api %s", setup->api.listen);
    if (setup->s3.is_wanted) {
        printf(" --s3 %s --pool " SETUP_GATEWAY_POOL " --users ", setup->s3.listen);
        setup_print_path(dir, SETUP_GATEWAY_NAME, S3_USERS_NAME);
    }
    puts(" &");
}

static void print_api_steps(const struct setup *setup, const char *dir)
{
    printf(
        "\nCreate the gateway's pool%s and first user, start it for this machine, and set the variables of clients:\n",
        setup->s3.is_wanted ? "s" : "");
    if (setup->s3.is_wanted)
        printf("  %s\n", setup->s3.pool_command);
    printf("  %s\n  export AREG_GATEWAY_USERS_KEY=", setup->api.pool_command);
    setup_print_path(dir, SETUP_GATEWAY_NAME, USERS_KEY_NAME);
    printf("\n  export AREG_URL=%s $(areg-gateway user add " API_USER_NAME " --admin | grep AREG_TOKEN=)\n",
           setup->api.endpoint);
    print_gateway_command(setup, dir);
    if (setup->s3.is_wanted) {
        fputs("  . ", stdout);
        setup_print_path(dir, SETUP_ADMIN_NAME, SETUP_ADMIN_VARIABLES);
        putchar('\n');
    }
    printf("\nThe console is then at %s; log in with $AREG_TOKEN.\n", setup->api.endpoint);
    puts("For a service, copy the gateway's files to /etc/areg/ on any machine, and enable the unit areg-gateway "
         "there.\n"
         "To serve other machines, it needs a certificate: see areg-gateway serve --help.");
}

static void print_steps(const struct setup *setup, const char *dir)
{
    const struct cluster *cluster = &setup->cluster;
    printf("cluster %s: %u host%s, closed to everybody without a listed key\n", cluster->name, cluster->host_count,
           cluster->host_count == 1 ? "" : "s");
    for (unsigned i = 0; i < cluster->pool_count; i++)
        print_pool(&cluster->pools[i]);
    if (setup->s3.is_wanted)
        print_pool(&setup->s3.pool);
    if (setup->api.is_wanted)
        print_pool(&setup->api.pool);
    char hint[ADVICE_HINT_BYTES];
    if (advise_more_tolerance(cluster->pools[0].code, hint))
        printf("  %s: see init --code\n", hint);
    if (cluster->pools[0].kind == POOL_PLAIN)
        puts("  pool " PLAIN_POOL_NAME " refuses compare-and-set, locks, queues, logs, TTLs, leases and transactions: "
             "see init --transactional");
    if (setup->founds_map)
        printf("  when all hosts have started, they spread the pools; automatic rebuild: %s%s\n",
               setup->auto_rebuild ? "after " : "off, see init --auto-rebuild",
               setup->auto_rebuild ? setup->auto_rebuild : "");
    if (setup->hosts[0].metrics[0])
        printf("  metrics: on %s%s\n", setup->hosts[0].metrics,
               setup->hosts[0].neighbour_count > 0 ? " and the following ports" : " of each machine");
    const char *heading = "\nCopy each folder to its machine, where areg is installed:\n";
    for (unsigned i = 0; i < cluster->host_count; i++)
        if (!setup->hosts[i].is_local) {
            fputs(heading, stdout);
            heading = "";
            setup_print_copy(setup, i, dir);
        }
    puts("\nStart the hosts:");
    for (unsigned i = 0; i < cluster->host_count; i++)
        setup_print_start(setup, i, dir);
    fputs("\nUse the cluster, and keep the admin's folder private:\n  export AREG_SEEDS=", stdout);
    setup_print_path(dir, SETUP_ADMIN_NAME, SETUP_ADMIN_SETTINGS);
    puts("\n  areg-reconfig status");
    if (needs_spreading(setup))
        puts(cluster->pool_count > 1 ? "\nThe pools begin on some of the hosts. Spread them over all:"
                                     : "\nThe pool begins on some of the hosts. Spread it over all:");
    for (unsigned i = 0; i < cluster->pool_count && needs_spreading(setup); i++)
        printf("  " SPREAD_FORMAT "\n", cluster->pools[i].name);
    if (setup->api.is_wanted)
        print_api_steps(setup, dir);
    else if (setup->s3.is_wanted)
        print_s3_steps(&setup->s3, dir);
}

/* Whether a shard can have its n members with no more in one rack than the code tolerates. */
static bool tolerates_racks(const struct cluster *cluster, struct code code)
{
    unsigned usable_count = 0;
    for (const struct cluster_host *host = cluster->hosts; host < cluster->hosts + cluster->host_count; host++) {
        unsigned mate_count = 0;
        for (const struct cluster_host *other = cluster->hosts; other < host; other++)
            mate_count += host->rack[0] && strcmp(other->rack, host->rack) == 0;
        usable_count += mate_count < code_tolerance(code);
    }
    return usable_count >= code.n;
}

/* The members of the first pool on the host's machine. They are spread as evenly as they can be. */
static unsigned count_members_beside(const struct cluster *cluster, const struct cluster_host *host)
{
    const struct pool *pool = &cluster->pools[0];
    char machines[2][ADDRESS_BYTES_MAX + 1];
    unsigned count = 0;
    address_machine(host->address, machines[0]);
    for (unsigned i = 0; machines[0][0] && i < pool->code.n; i++)
        count += strcmp(machines[0], address_machine(cluster->hosts[pool->member_hosts[i]].address, machines[1])) == 0;
    return count;
}

static void warn_of_risks(const struct call *call, const struct setup *setup)
{
    const struct cluster *cluster = &setup->cluster;
    const unsigned tolerance = code_tolerance(cluster->pools[0].code);
    char code[CODE_TEXT_BYTES];
    if (tolerance == 0) {
        call_say(call, "warning: %s tolerates no failure; the default code does, from 3 hosts on",
                 code_print(cluster->pools[0].code, code));
        return;
    }
    if (!tolerates_racks(cluster, cluster->pools[0].code))
        call_say(call, "warning: with so few racks, %s does not tolerate the loss of a rack",
                 code_print(cluster->pools[0].code, code));
    for (unsigned i = 0; i < cluster->pools[0].code.n; i++) {
        const unsigned index = cluster->pools[0].member_hosts[i];
        if (count_members_beside(cluster, &cluster->hosts[index]) > tolerance) {
            call_say(call, "warning: the machine of %s has %u hosts, so with %s the cluster does not tolerate its loss",
                     cluster->hosts[index].id.text, setup->hosts[index].neighbour_count + 1,
                     code_print(cluster->pools[0].code, code));
            return;
        }
    }
}

/* ---------------------------------------------------------------- JSON */

static void print_host_json(struct json_writer *json, const struct setup *setup, unsigned index)
{
    const struct cluster_host *host = &setup->cluster.hosts[index];
    json_begin_object(json, NULL);
    json_string(json, "id", host->id.text);
    json_string(json, "address", host->address);
    if (host->rack[0])
        json_string(json, "rack", host->rack);
    if (setup->hosts[index].metrics[0])
        json_string(json, "metrics", setup->hosts[index].metrics);
    json_end_object(json);
}

static void print_pool_json(struct json_writer *json, const struct pool *pool)
{
    char code[CODE_TEXT_BYTES];
    json_begin_object(json, NULL);
    json_string(json, "name", pool->name);
    json_text(json, "prefix", pool->prefix);
    json_string(json, "code", code_print(pool->code, code));
    json_bool(json, "decided", pool->kind >= POOL_DECIDED);
    json_bool(json, "transactional", pool->kind >= POOL_TRANSACTIONAL);
    json_uint(json, "shards", pool->shard_count);
    json_uint(json, "tolerance", code_tolerance(pool->code));
    json_end_object(json);
}

static void print_path_json(struct json_writer *json, const char *name, const char *dir, const char *inner)
{
    char path[WORD_BYTES];
    snprintf(path, sizeof path, "%s/%s", dir, inner);
    json_text(json, name, path);
}

static void print_s3_json(struct json_writer *json, const struct setup *setup, const char *dir)
{
    json_begin_object(json, "s3");
    json_string(json, "pool", setup->s3.pool.name);
    json_string(json, "endpoint", setup->s3.endpoint);
    print_path_json(json, "settings", dir,
                    setup->api.is_wanted ? SETUP_GATEWAY_NAME "/" SETUP_GATEWAY_SETTINGS
                                         : SETUP_GATEWAY_NAME "/" SETUP_S3_SETTINGS);
    print_path_json(json, "users", dir, SETUP_GATEWAY_NAME "/" S3_USERS_NAME);
    print_path_json(json, "variables", dir, SETUP_ADMIN_NAME "/" SETUP_ADMIN_VARIABLES);
    json_end_object(json);
}

static void print_api_json(struct json_writer *json, const struct setup_service *api, const char *dir)
{
    json_begin_object(json, "api");
    json_string(json, "users_pool", api->pool.name);
    json_string(json, "url", api->endpoint);
    print_path_json(json, "settings", dir, SETUP_GATEWAY_NAME "/" SETUP_GATEWAY_SETTINGS);
    print_path_json(json, "users_key", dir, SETUP_GATEWAY_NAME "/" USERS_KEY_NAME);
    json_end_object(json);
}

static void print_document(const struct setup *setup, const char *dir, const char *settings)
{
    const struct cluster *cluster = &setup->cluster;
    struct json_writer json = json_begin_document(stdout);
    json_string(&json, "cluster", cluster->name);
    json_text(&json, "dir", dir);
    json_text(&json, "settings", settings);
    json_begin_array(&json, "hosts");
    for (unsigned i = 0; i < cluster->host_count; i++)
        print_host_json(&json, setup, i);
    json_end_array(&json);
    json_begin_array(&json, "pools");
    for (unsigned i = 0; i < cluster->pool_count; i++)
        print_pool_json(&json, &cluster->pools[i]);
    json_end_array(&json);
    json_begin_array(&json, "after_start");
    for (unsigned i = 0; i < cluster->pool_count && needs_spreading(setup); i++) {
        char command[sizeof SPREAD_FORMAT + POOL_NAME_BYTES_MAX];
        snprintf(command, sizeof command, SPREAD_FORMAT, cluster->pools[i].name);
        json_string(&json, NULL, command);
    }
    if (setup->s3.is_wanted)
        json_string(&json, NULL, setup->s3.pool_command);
    if (setup->api.is_wanted)
        json_string(&json, NULL, setup->api.pool_command);
    json_end_array(&json);
    if (setup->s3.is_wanted)
        print_s3_json(&json, setup, dir);
    if (setup->api.is_wanted)
        print_api_json(&json, &setup->api, dir);
    json_end_document(&json);
}

/* ---------------------------------------------------------------- the command */

static enum exit_code create(const struct call *call, struct setup *setup, const struct setup_wish *wish,
                             const char *output)
{
    char why[WHY_TEXT_BYTES];
    char warning[WHY_TEXT_BYTES];
    char dir[PATH_MAX];
    enum areg_error error = setup_make(setup, wish, warning);
    if (error)
        return call_fail_error(call, error, "%s", warning);
    error = setup_write(setup, output, dir, why);
    if (error)
        return call_fail(call, EXIT_CODE_ERROR, "%s; nothing was written", why);
    if (warning[0])
        call_warn(call, "warning: %s", warning);
    warn_of_risks(call, setup);
    char settings[WORD_BYTES];
    snprintf(settings, sizeof settings, "%s/" SETUP_ADMIN_NAME "/" SETUP_ADMIN_SETTINGS, dir);
    if (call->flags.json)
        print_document(setup, dir, settings);
    else if (call->flags.quiet)
        puts(settings);
    else
        print_steps(setup, dir);
    return EXIT_CODE_OK;
}

static enum exit_code run_init(struct call *call)
{
    struct setup_wish wish = {0};
    const char *output = DIR_DEFAULT;
    uint64_t shard_count = 0;
    const struct flag flags[] = {
        {"transactional", 0, FLAG_SWITCH, &wish.is_transactional, NULL, "one transactional pool for all keys", 0, 0},
        {"s3", 0, FLAG_SWITCH, &wish.has_s3, NULL, "also prepare an S3 gateway, with its key and first user", 0, 0},
        {"api", 0, FLAG_SWITCH, &wish.has_api, NULL, "also prepare a gateway with the HTTP API", 0, 0},
        {"code", 0, FLAG_TEXT, &wish.code, "CODE",
         "the code, for at most as many hosts as are given (default: see above)", 0, 0},
        {"output", 'o', FLAG_TEXT, &output, "DIR", "the directory to create (default: ./" DIR_DEFAULT ")", 0, 0},
        {"name", 0, FLAG_TEXT, &wish.name, "NAME", "the cluster's name (default: areg- and a random number)", 0, 0},
        {"shards", 0, FLAG_COUNT, &shard_count, "N",
         "shards of each pool except meta (default: 64, or more for many hosts)", 1, SHARD_COUNT_MAX - 1},
        {"meta-prefix", 0, FLAG_TEXT, &wish.meta_prefix, "PREFIX",
         "the keys of the pool meta (default: " META_POOL_PREFIX ")", 0, 0},
        {"data", 0, FLAG_TEXT, &wish.data, "DIR", "the hosts' data directory (default: /var/lib/areg/data)", 0, 0},
        {"disks", 0, FLAG_TEXT, &wish.disks, "LIST", "one host for each of these mount points, on each machine", 0, 0},
        {"auto-rebuild", 0, FLAG_TEXT, &wish.auto_rebuild, "TIME",
         "rebuild a failed host after TIME, like 30m (default: off)", 0, 0},
        {"metrics", 0, FLAG_TEXT, &wish.metrics, "ADDRESS",
         "where hosts serve metrics: 0.0.0.0:9600 for other machines, or none (default: 127.0.0.1:9600)", 0, 0},
        {0}};
    enum exit_code code;
    if (!call_parse(call, flags, &code))
        return code;
    if (((const struct admin *)call->own)->pool_name)
        return call_fail_usage(call, "--pool does not apply; for other pools, start the cluster, and run: "
                                     "areg-reconfig pool create NAME --code CODE");
    wish.words = call->words;
    wish.word_count = call->word_count;
    wish.shard_count = (unsigned)shard_count;
    /* With a name of its own, a cluster refuses the data that an earlier one has left at the same addresses. */
    char name[CLUSTER_NAME_BYTES_MAX + 1];
    uint32_t number;
    if (!secret_generate(&number, sizeof number))
        return call_fail(call, EXIT_CODE_ERROR, "the kernel supplies no random numbers; nothing was written");
    snprintf(name, sizeof name, "areg-%08" PRIx32, number);
    if (!wish.name)
        wish.name = name;
    struct setup *setup = calloc(1, sizeof *setup);
    code = setup ? create(call, setup, &wish, output) : admin_fail(call->own, AREG_ENOMEM);
    free(setup);
    return code;
}

const struct command command_init = {
    .name = "init",
    .synopsis = "init [FLAG...] [CODE] HOST...",
    .summary = "write the settings and keys of a new cluster",
    .text =
        "Write one folder for each host (settings, cluster file, key and allow-list) and one for the admin, and\n"
        "print the commands that copy them and start the cluster. With -q, print only the path of the admin's\n"
        "settings. Only these keys are admitted. No machine is contacted, and no file is overwritten.\n\n"
        "A HOST is [RACK=][ID@]ADDRESS[:PORT]. The ids default to s1, s2, ..., and the port to 7600. The default\n"
        "code is the cheapest rs code that tolerates the loss of one host; from 7 hosts on, of two; from 9 on, it is\n"
        "rs:9,5. With more hosts than the code takes, further commands spread the pools over all hosts and racks.\n\n"
        "Compare-and-set, locks, queues, logs, TTLs, leases and transactions need a transactional pool. With\n"
        "--transactional, one such pool, \"default\", holds all keys. Without it, that pool is plain, and only the\n"
        "keys that begin with meta/ are in a transactional one, \"meta\".\n\n"
        "With --s3, the folder \"gateway\" has the settings of an S3 gateway, its key for the object pool \"s3\",\n"
        "and its first user, \"admin\". The last commands create that pool, start a gateway on this machine, and\n"
        "read admin/s3.sh. That sets the pool's name in AREG_OBJECT_POOL, and the variables of AWS clients and of\n"
        "the rclone remote \"areg\". Older AWS clients contact Amazon unless you give the endpoint:\n"
        "aws --endpoint-url $AWS_ENDPOINT_URL.\n\n"
        "With --api, that folder is for areg-gateway, which serves the HTTP API, and with --s3 also S3. Its key may\n"
        "write in all pools, and users.secret seals its users. The last commands create their pool \"users\" and\n"
        "the admin \"root\", and set AREG_URL and AREG_TOKEN.\n\n"
        "With --disks, each HOST is a machine, whose hosts take consecutive ports, and the ids ID-1, ID-2, ... if\n"
        "an ID is given. The service aregd@ID runs each, with its data in DISK/areg. DISK must be mounted.\n"
        "From three machines on, the default code counts machines instead of hosts. With --disks or --auto-rebuild,\n"
        "the hosts found the map and spread the pools by themselves, once all of them have started.\n\n"
        "Other hosts on a shared machine, and those on a loopback address, have no service. They keep their data in\n"
        "their folders, or in DIR/ID if they share --data DIR, and serve metrics on consecutive ports.",
    .examples = "  areg-reconfig init --code ec:3+2 --transactional --s3 --api 10.0.0.{1..5}\n"
                "  areg-reconfig init r1=10.0.1.{1..7} r2=10.0.2.{1..7} r3=10.0.3.{1..7}\n"
                "  areg-reconfig init --code ec:4+2 --transactional --disks /srv/d1,/srv/d2 10.0.0.{1..3}\n"
                "  areg-reconfig init --name photos --code repl:3 a@db1 b@db2:7700 c@fd00::3\n"
                "  areg-reconfig init -o /tmp/trial localhost:7601 localhost:7602 localhost:7603\n",
    .word_count_min = 1,
    .word_count_max = UINT_MAX,
    .run = run_init,
};
