#include "net/link/host_release.h"

#include "core/cluster/figures.h"
#include "core/level.h"

#include <stdio.h>
#include <string.h>

/* Release 0.0.1 reports no version. No other text of a status has these bytes, because JSON escapes its quotes. */
static enum host_release release_in(struct slice status)
{
    static const char name[] = "\"" FIGURE_VERSION "\":\"";
    char version[32];
    const char *found = status.bytes > 0 ? memmem(status.at, status.bytes, name, strlen(name)) : NULL;
    if (!found)
        return HOST_RELEASE_TOO_OLD;
    const char *text = found + strlen(name);
    snprintf(version, sizeof version, "%.*s", (int)((const char *)status.at + status.bytes - text), text);
    version[strcspn(version, "\"")] = '\0';
    return strverscmp(version, LEVEL_FIRST_RELEASE) < 0 ? HOST_RELEASE_TOO_OLD : HOST_RELEASE_SUPPORTED;
}

/* Returns whether any reply is OK. */
static bool learn(enum host_release *release, const struct packet *packet)
{
    struct packet_reader reader;
    struct reply reply;
    uint32_t version;
    bool has_vote = false;
    if (packet_open(&reader, packet, &version) != AREG_OK)
        return false;
    while (*release == HOST_RELEASE_UNKNOWN && packet_next_reply(&reader, &reply) == AREG_OK) {
        if (reply.status != REPLY_OK)
            continue;
        has_vote = true;
        if (reply.kind == MESSAGE_HELLO && reply.hello.level > 0)
            *release = HOST_RELEASE_SUPPORTED;
        else if (host_release_is_answer(&reply))
            *release = release_in(reply.payload);
    }
    return has_vote;
}

enum areg_error host_release_screen(enum host_release *release, const struct packet *packet)
{
    const bool has_vote = *release == HOST_RELEASE_UNKNOWN && learn(release, packet);
    if (*release == HOST_RELEASE_TOO_OLD)
        return AREG_EVERSION;
    return *release == HOST_RELEASE_UNKNOWN && has_vote ? AREG_ENOTFOUND : AREG_OK;
}
