#include "reconfig/cli/program.h"

#include "core/base/time_units.h"
#include "core/text/units.h"
#include "reconfig/run/map/founding.h"

#include <pwd.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum exit_code admin_parse_hosts(const struct admin *admin, struct host_id ids[CHANGE_WORD_COUNT_MAX])
{
    for (unsigned i = 0; i < admin->call->word_count; i++)
        if (!host_id_parse(admin->call->words[i], &ids[i]))
            return call_fail_usage(admin->call, "\"%s\" is not a valid host id", admin->call->words[i]);
    return EXIT_CODE_OK;
}

enum areg_error rate_parse(const char *text, uint64_t *bytes_per_s)
{
    *bytes_per_s = 0;
    return strcmp(text, "none") == 0 ? AREG_OK : units_parse_rate(text, bytes_per_s);
}

enum exit_code admin_parse_rate(const struct admin *admin, const char *name, const char *text, uint64_t *bytes_per_s)
{
    if (!text || rate_parse(text, bytes_per_s) == AREG_OK)
        return EXIT_CODE_OK;
    return call_fail_usage(admin->call, "%s takes a rate like \"20 MiB/s\", or none, not \"%s\"", name, text);
}

void admin_name_author(char author[HOST_ID_BYTES_MAX + 1])
{
    const struct passwd *user = getpwuid(geteuid());
    const char *name = user ? user->pw_name : getenv("USER");
    char host[256] = "";
    if (gethostname(host, sizeof host - 1) != 0)
        host[0] = 0;
    if (snprintf(author, HOST_ID_BYTES_MAX + 1, "%s%s%s", name ? name : "?", host[0] ? "@" : "", host) < 0)
        author[0] = 0;
}

enum exit_code admin_survey_quickly(struct admin *admin, struct map **map, struct cluster_view *view)
{
    if (admin->call->flags.timeout_ms == TIMEOUT_MS_LONG)
        admin->call->flags.timeout_ms = TIMEOUT_MS_QUICK;
    return admin_survey_copies(admin, map, view);
}

uint64_t admin_patience_ns(const struct admin *admin)
{
    const struct common_flags *flags = &admin->call->flags;
    return (flags->is_timeout_given ? flags->timeout_ms : TIMEOUT_MS_ADMIN) * MS;
}
