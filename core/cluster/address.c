#include "core/cluster/address.h"

#include "core/base/check.h"
#include "core/cluster/config.h"

#include <ctype.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

static enum address_scope scope_of_ipv4(uint32_t address)
{
    if (address == 0)
        return ADDRESS_UNSPECIFIED;
    return address >> 24 == 127 ? ADDRESS_LOOPBACK : ADDRESS_ANYWHERE;
}

/*
 * Parse as inet_aton(3) does, since connecting programs use it: one to four decimal, octal or hexadecimal numbers, the
 * last of which fills the remaining bytes. "0", "0.0" and "0x0.0" are all 0.0.0.0, and "127.1" is 127.0.0.1.
 */
static bool parse_ipv4(const char *text, uint32_t *address)
{
    uint64_t parsed = 0;
    for (unsigned part = 1; part <= 4; part++) {
        char *end;
        if (!isdigit((unsigned char)*text))
            return false;
        const uint64_t number = strtoull(text, &end, 0);
        if (*end == 0) {
            const unsigned left_bits = 8 * (5 - part);
            *address = (uint32_t)(parsed << left_bits | number);
            return number >> left_bits == 0;
        }
        if (*end != '.' || number > 255)
            return false;
        parsed = parsed << 8 | number;
        text = end + 1;
    }
    return false;
}

/*
 * Parse up to `room` groups of 16 bits, until the end or "::"; the last two may be written as an IPv4 address. Advances
 * `*text` and returns their count, or -1 for a syntax error.
 */
static int parse_groups(const char **text, uint16_t *groups, int room)
{
    int count = 0;
    while (**text && strncmp(*text, "::", 2) != 0) {
        uint32_t ipv4;
        char *end;
        if (count > 0 && *(*text)++ != ':')
            return -1;
        if (strchr(*text, '.') && !strchr(*text, ':')) {
            if (count + 2 > room || !parse_ipv4(*text, &ipv4))
                return -1;
            groups[count] = (uint16_t)(ipv4 >> 16);
            groups[count + 1] = (uint16_t)ipv4;
            *text += strlen(*text);
            return count + 2;
        }
        const unsigned long number = strtoul(*text, &end, 16);
        if (count == room || end == *text || number > UINT16_MAX)
            return -1;
        groups[count++] = (uint16_t)number;
        *text = end;
    }
    return count;
}

static bool parse_ipv6(const char *text, uint16_t groups[8])
{
    uint16_t last[8];
    const int first_count = parse_groups(&text, groups, 8);
    if (first_count < 0 || *text == 0)
        return first_count == 8;
    text += strlen("::");
    const int last_count = parse_groups(&text, last, 8 - first_count);
    if (last_count < 0 || *text)
        return false;
    memset(groups + first_count, 0, (size_t)(8 - first_count) * sizeof groups[0]);
    memcpy(groups + 8 - last_count, last, (size_t)last_count * sizeof groups[0]);
    return true;
}

static enum address_scope scope_of_ipv6(const uint16_t groups[8])
{
    static const uint16_t zeroes[5];
    const uint32_t low = (uint32_t)groups[6] << 16 | groups[7];
    if (memcmp(groups, zeroes, sizeof zeroes) != 0)
        return ADDRESS_ANYWHERE;
    if (groups[5] == UINT16_MAX)
        return scope_of_ipv4(low); /* ::ffff:127.0.0.1 */
    if (groups[5] != 0 || low > 1)
        return ADDRESS_ANYWHERE;
    return low == 0 ? ADDRESS_UNSPECIFIED : ADDRESS_LOOPBACK;
}

/* Neither the case of a name nor a dot at its end counts. Returns its length. */
static size_t fold_name(char *name)
{
    size_t bytes = strlen(name);
    if (bytes > 0 && name[bytes - 1] == '.')
        name[--bytes] = 0;
    for (size_t i = 0; i < bytes; i++)
        name[i] = (char)tolower((unsigned char)name[i]);
    return bytes;
}

/* RFC 6761: these names, and all below "localhost", are the machine itself. */
static bool is_localhost(char *name)
{
    static const char *const names[] = {"localhost", "localhost.localdomain", "ip6-localhost", "ip6-loopback"};
    const size_t bytes = fold_name(name);
    for (size_t i = 0; i < sizeof names / sizeof names[0]; i++)
        if (strcmp(name, names[i]) == 0)
            return true;
    static const char below[] = ".localhost";
    return bytes >= strlen(below) && strcmp(name + bytes - strlen(below), below) == 0;
}

const char *address_split(const char *address, char host[ADDRESS_BYTES_MAX + 1])
{
    const char *from = address + strlen("tcp://");
    const char *colon = strrchr(address, ':');
    CHECK(strlen(address) <= ADDRESS_BYTES_MAX && colon && colon >= from);
    const bool has_brackets = *from == '[';
    const size_t host_bytes = (size_t)(colon - from) - 2 * has_brackets;
    memcpy(host, from + has_brackets, host_bytes);
    host[host_bytes] = 0;
    return colon + 1;
}

unsigned long address_port(const char *address)
{
    return strtoul(strrchr(address, ':') + 1, NULL, 10);
}

enum address_scope address_scope(const char *address)
{
    char host[ADDRESS_BYTES_MAX + 1];
    uint32_t ipv4;
    uint16_t ipv6[8];
    address_split(address, host);
    host[strcspn(host, "%")] = 0; /* an IPv6 address may name an interface */
    if (parse_ipv4(host, &ipv4))
        return scope_of_ipv4(ipv4);
    if (strchr(host, ':') && parse_ipv6(host, ipv6))
        return scope_of_ipv6(ipv6);
    return is_localhost(host) ? ADDRESS_LOOPBACK : ADDRESS_ANYWHERE;
}

const char *address_machine(const char *address, char machine[ADDRESS_BYTES_MAX + 1])
{
    machine[0] = 0;
    if (address[0] && address_scope(address) == ADDRESS_ANYWHERE) {
        address_split(address, machine);
        fold_name(machine);
    }
    return machine;
}

bool address_names_equal(const char *a, const char *b)
{
    size_t i = 0;
    while (a[i] && tolower((unsigned char)a[i]) == tolower((unsigned char)b[i]))
        i++;
    return a[i] == b[i];
}

static const char *ipv4_problem(const char *host)
{
    uint32_t ipv4;
    unsigned part_count = 0;
    for (const char *part = host; part; part = strchr(part, '.')) {
        part += *part == '.';
        part_count++;
        if (strtoull(part, NULL, 0) != strtoull(part, NULL, 10))
            return "a number with a leading zero would be read as octal: remove the zero";
    }
    /* "127.1" and "0" are customary, but "192.168.1" would be 192.168.0.1. */
    if (!parse_ipv4(host, &ipv4) || (part_count < 4 && scope_of_ipv4(ipv4) == ADDRESS_ANYWHERE))
        return "an IPv4 address has four numbers from 0 to 255, like 10.0.0.1";
    return ipv4 >> 28 == 0xE || ipv4 == UINT32_MAX ? "TCP cannot use a multicast or broadcast address" : NULL;
}

const char *address_problem(const char *text)
{
    char host[ADDRESS_BYTES_MAX + 1];
    uint16_t ipv6[8];
    if (strpbrk(text, " \t"))
        return "an address has no spaces";
    if (strncmp(text, "tcp://", strlen("tcp://")) != 0)
        return "an address begins with tcp://";
    const char *port = strrchr(text, ':') + 1;
    if (port[0] < '1' || port[strspn(port, "0123456789")] || strtoull(port, NULL, 10) > UINT16_MAX)
        return "an address ends with a port from 1 to 65535, like :7600";
    if (!address_is_valid(text))
        return "the host is a name, an IPv4 address, or an IPv6 address in brackets, like [fd00::1]";
    address_split(text, host);
    host[strcspn(host, "%")] = 0;
    if (strchr(host, ':'))
        return parse_ipv6(host, ipv6) ? NULL : "the brackets must hold an IPv6 address, like [fd00::1]";
    if (host[0] == '.' || strstr(host, ".."))
        return "the host begins with a dot, or has two dots in a row";
    return host[strspn(host, "0123456789.")] ? NULL : ipv4_problem(host);
}
