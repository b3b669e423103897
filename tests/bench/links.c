/*
 * areg-links: links of a given bandwidth and delay between clients and the hosts on this machine.
 *
 * It prints the ports to connect to as one line, "8001,8002", and runs until it is killed.
 */
#include "core/cli/command_line.h"
#include "lab/cluster/relay.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static unsigned parse_routes(const char *ports, struct relay_route routes[RELAY_ROUTE_COUNT_MAX])
{
    unsigned count = 0;
    while (ports && count < RELAY_ROUTE_COUNT_MAX) {
        routes[count++] = (struct relay_route){.to_port = (uint16_t)strtoul(ports, NULL, 10)};
        ports = strchr(ports, ',') ? strchr(ports, ',') + 1 : NULL;
    }
    return count;
}

static int run(const struct relay_options *options)
{
    char why[RELAY_WHY_BYTES];
    struct relay *relay;
    if (relay_create(&relay, options, why) != AREG_OK) {
        fprintf(stderr, "areg-links: %s\n", why);
        return 1;
    }
    for (unsigned i = 0; i < options->route_count; i++)
        printf("%s%u", i > 0 ? "," : "", relay_port(relay, i));
    printf("\n");
    fflush(stdout);
    for (;;)
        pause();
}

int main(int argc, char **argv)
{
    uint64_t bytes_per_s = 0;
    uint64_t delay_ns = 0;
    const char *to = NULL;
    bool has_help = false;
    const struct flag flags[] = {
        {"to", 0, FLAG_TEXT, &to, "PORTS", "of 127.0.0.1 that hosts listen at, or will: 7001,7002", 0, 0},
        {"bandwidth", 0, FLAG_BYTES, &bytes_per_s, "BYTES", "a second, of each host, each way (default: no limit)",
         1000, 0},
        {"delay", 0, FLAG_DURATION, &delay_ns, "TIME", "of each byte, each way (default: none)", 0, 0},
        {"help", 'h', FLAG_SWITCH, &has_help, NULL, "show this help and exit", 0, 0},
        {0},
    };
    char why[COMMAND_LINE_WHY_BYTES];
    struct command_line line;
    const enum areg_error error = command_line_parse(flags, argc - 1, argv + 1, &line, why);
    if (has_help) {
        printf("usage: areg-links --to PORTS [FLAG...]\n\nPut slow links in front of hosts.\n\n");
        command_line_print_flags(flags, stdout);
        return 0;
    }
    if (error || line.word_count > 0 || !to) {
        fprintf(stderr, "areg-links: %s\n", error ? why : "it takes no words, and needs --to");
        return 2;
    }
    struct relay_route routes[RELAY_ROUTE_COUNT_MAX];
    const struct relay_options options = {
        .routes = routes,
        .route_count = parse_routes(to, routes),
        .delay_min_ns = delay_ns,
        .delay_max_ns = delay_ns,
        .bytes_per_s = bytes_per_s,
    };
    return run(&options);
}
