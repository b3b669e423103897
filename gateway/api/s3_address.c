#include "gateway/api/s3_address.h"

#include "core/text/units.h"
#include "gateway/s3/protocol/encoding.h"

#include <ctype.h>

static size_t measure_name(const char *host)
{
    size_t bytes = 0;
    if (host[0] == '[') {
        bytes = 1 + strspn(host + 1, "0123456789abcdefABCDEF:.");
        return bytes > 1 && host[bytes] == ']' ? bytes + 1 : 0;
    }
    while (isalnum((unsigned char)host[bytes]) || (host[bytes] && strchr("-._", host[bytes])))
        bytes++;
    return bytes;
}

bool origin_parse_host(const char *host, bool has_tls, struct origin *origin)
{
    *origin = (struct origin){.has_tls = has_tls};
    const size_t bytes = host ? measure_name(host) : 0;
    if (bytes == 0 || !text_copy(origin->name, sizeof origin->name, slice_borrow(host, bytes)))
        return false;
    for (char *at = origin->name; *at; at++)
        *at = (char)tolower((unsigned char)*at);
    if (!host[bytes])
        return true;
    uint64_t port;
    if (host[bytes] != ':' || units_parse_count(host + bytes + 1, &port) != AREG_OK || port == 0 || port > UINT16_MAX)
        return false;
    if (port != (has_tls ? 443 : 80))
        snprintf(origin->port, sizeof origin->port, ":%u", (unsigned)(uint16_t)port);
    return true;
}

bool origin_parse(const char *url, struct origin *origin)
{
    const bool has_tls = text_begins(url, "https://");
    if (!has_tls && !text_begins(url, "http://"))
        return false;
    const char *rest = strchr(url, ':') + strlen("://");
    const size_t bytes = strcspn(rest, "/");
    char host[sizeof *origin];
    return (!rest[bytes] || !rest[bytes + 1]) && text_copy(host, sizeof host, slice_borrow(rest, bytes)) &&
           origin_parse_host(host, has_tls, origin);
}

struct origin_text origin_print(const struct origin *origin)
{
    struct origin_text url;
    snprintf(url.text, sizeof url.text, "http%s://%s%s", origin->has_tls ? "s" : "", origin->name, origin->port);
    return url;
}

/* A name that reaches the API also reaches S3, unless that listens on another address of the machine. */
struct s3_address s3_address_beside(const char *s3_url, const char *api_url)
{
    struct s3_address address = {0};
    struct origin api;
    address.is_known = origin_parse(s3_url, &address.origin) && origin_parse(api_url, &api);
    char *name = address.origin.name;
    if (address.is_known && (text_is(name, api.name) || text_is(name, "0.0.0.0") || text_is(name, "[::]")))
        name[0] = 0;
    return address;
}

bool s3_address_resolve(const struct s3_address *address, const char *host, struct origin *origin)
{
    *origin = address->origin;
    if (!address->is_known || origin->name[0])
        return address->is_known;
    const bool has_name = origin_parse_host(host, address->origin.has_tls, origin);
    memcpy(origin->port, address->origin.port, sizeof origin->port);
    return has_name;
}
