#include "core/cluster/access.h"

#include "core/base/digest.h"
#include "core/cluster/config.h"

#include <string.h>

bool public_key_equal(const struct public_key *a, const struct public_key *b)
{
    return memcmp(a->bytes, b->bytes, sizeof a->bytes) == 0;
}

const char *public_key_print(const struct public_key *key, char text[PUBLIC_KEY_TEXT_BYTES])
{
    return hex_print(key->bytes, sizeof key->bytes, text);
}

bool public_key_parse(const char *text, struct public_key *key)
{
    return hex_parse(text, key->bytes, sizeof key->bytes);
}

bool seed_parse(const char *text, size_t text_bytes, struct seed *seed)
{
    /* A long host name can put the second slash of "tcp://" where the slash before a key would be. */
    *seed = (struct seed){.has_key = text_bytes >= strlen("tcp://") + PUBLIC_KEY_TEXT_BYTES &&
                                     text[text_bytes - PUBLIC_KEY_TEXT_BYTES] == '/'};
    if (seed->has_key) {
        char digits[PUBLIC_KEY_TEXT_BYTES] = "";
        text_bytes -= PUBLIC_KEY_TEXT_BYTES;
        memcpy(digits, text + text_bytes + 1, sizeof digits - 1);
        if (!public_key_parse(digits, &seed->key))
            return false;
    }
    if (text_bytes > ADDRESS_BYTES_MAX)
        return false;
    memcpy(seed->address, text, text_bytes);
    return address_is_valid(seed->address);
}

const char *role_name(enum role role)
{
    static const char names[][6] = {"open", "read", "write", "admin", "host"};
    return names[role];
}

bool role_parse(const char *text, enum role *role)
{
    for (enum role one = ROLE_READ; one <= ROLE_HOST; one++) {
        const char *name = role_name(one);
        size_t i = 0;
        while (name[i] && (text[i] | 0x20) == name[i])
            i++;
        if (!name[i] && !text[i]) {
            *role = one;
            return true;
        }
    }
    return false;
}

bool grant_equal(const struct grant *a, const struct grant *b)
{
    bool is_equal = a->role == b->role && a->prefix_count == b->prefix_count;
    for (unsigned i = 0; is_equal && i < a->prefix_count; i++)
        is_equal = strcmp(a->prefixes[i], b->prefixes[i]) == 0;
    return is_equal;
}

const char *denial_sentence(enum denial denial)
{
    switch (denial) {
    case DENIAL_ROLE:
        return "the role of this client's key does not allow the request; an admin sees it in areg-reconfig allow list";
    case DENIAL_PREFIX:
        return "this client's key is limited to other prefixes or pools; an admin sees them in areg-reconfig allow "
               "list";
    case DENIAL_UNLISTED:
        return "this client's key is not on the allow-list; an admin adds it with areg-reconfig allow add";
    case DENIAL_REMOVED:
        return "this client's key was removed from the allow-list; use a listed key";
    case DENIAL_NO_KEY:
        return "the cluster is closed to clients without a key; set security.secret or AREG_SECURITY_SECRET";
    case DENIAL_HOST_UNTRUSTED:
        return "the host's key is unknown or was removed; an admin can compare the seeds with areg-reconfig allow list";
    case DENIAL_HOST_OPEN:
        return "the host has no key, so the connection would not be encrypted; set security.secret on the host";
    case DENIAL_NONE:
        break;
    }
    return "access is denied";
}
