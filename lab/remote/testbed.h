/* The group `testbed` of an experiment file: the machines that run its hosts and clients. See
 * docs/research/testbeds.md. */
#ifndef LAB_REMOTE_TESTBED_H
#define LAB_REMOTE_TESTBED_H

#include "core/cli/conf.h"
#include "core/text/json_writer.h"
#include "lab/experiment/trial.h"

enum {
    TESTBED_MACHINE_MAX = 64, /* for hosts, and as many for clients */
    TESTBED_OPTION_MAX = 16,
    TESTBED_TEXTS_BYTES = 32 << 10,
    TESTBED_PREFIX_BYTES_MAX = 64,
};

/** No text is NULL; "" stands for one that was not given. */
struct machine {
    const char *ssh;      /* the destination */
    const char *address;  /* where others reach its hosts */
    const char *dir;      /* there; it gets a directory for each trial */
    const char *programs; /* there; "": in PATH */
    const char *ssh_config;
    const char *ssh_options[TESTBED_OPTION_MAX + 1]; /* end with a NULL */
};

/** The texts point into the struct, so it cannot be copied. */
struct testbed {
    unsigned host_count;   /* 0: the cluster is running already */
    unsigned client_count; /* 0: clients run in this process */
    struct machine hosts[TESTBED_MACHINE_MAX];
    struct machine clients[TESTBED_MACHINE_MAX];
    uint32_t timeout_ms; /* a machine that is silent for so long is lost */
    /* Of a running cluster. */
    const char *seeds; /* as for areg_open() */
    const char *pool;
    const char *prefix;
    size_t texts_bytes;
    char texts[TESTBED_TEXTS_BYTES];
};

/** Read the group `testbed`. AREG_EINVAL: "FILE:LINE: sentence". */
enum areg_error testbed_load(const config_setting_t *group, struct testbed *testbed, char why[CONF_WHY_BYTES]) MUST_USE;
/** Read a file that has only this group. */
enum areg_error testbed_load_file(const char *path, struct testbed *testbed, char why[CONF_WHY_BYTES]) MUST_USE;
/** Whether trials use a cluster that is running already. `testbed` may be NULL. */
bool testbed_is_running(const struct testbed *testbed);
/** One JSON object with the machines, or `null` if `testbed` is NULL. */
void testbed_print_json(struct json_writer *json, const char *name, const struct testbed *testbed);

#endif
