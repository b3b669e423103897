/*
 * Classifies an address by its text alone. Every machine that reads the cluster map or a configuration connects to the
 * addresses in it, so some addresses that are valid for listening are unusable there.
 */
#ifndef CORE_CLUSTER_ADDRESS_H
#define CORE_CLUSTER_ADDRESS_H

#include "core/limits.h"

enum address_scope {
    ADDRESS_ANYWHERE,    /* any other IP address or name; names are not resolved here */
    ADDRESS_LOOPBACK,    /* reaches only the local machine */
    ADDRESS_UNSPECIFIED, /* 0.0.0.0 or [::], in any spelling: for listening only */
};

/**
 * The problem with a typed address, as a static sentence; NULL if the address is valid. This is stricter than
 * address_is_valid(), the rule for addresses that are already stored.
 */
const char *address_problem(const char *text);

/* All addresses below are valid (core/cluster/config.h): "tcp://HOST:PORT". */

/** Copy the host part, without the brackets of an IPv6 address. Returns a pointer to the port. */
const char *address_split(const char *address, char host[ADDRESS_BYTES_MAX + 1]);
unsigned long address_port(const char *address);

enum address_scope address_scope(const char *address);

/**
 * The machine of a host: the name in its address, in lower case. Returns `machine`. It is "" for a loopback address, or
 * an empty one; such a host counts as a machine of its own.
 */
const char *address_machine(const char *address, char machine[ADDRESS_BYTES_MAX + 1]);
/** Whether two names of machines, or two addresses, differ at most in their case. */
bool address_names_equal(const char *a, const char *b);

#endif
