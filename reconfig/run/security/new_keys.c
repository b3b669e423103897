#include "reconfig/run/security/new_keys.h"

#include "core/base/time_units.h"
#include "core/text/append.h"
#include "reconfig/run/security/allow_place.h"

#include <stdlib.h>
#include <string.h>

#define POLL_PAUSE_NS (200 * MS)

enum { MISSING_TEXT_BYTES = CHANGE_HOST_COUNT_MAX * (HOST_ID_BYTES_MAX + 32) };

const struct keyed_host *new_keys_find(const struct keyed_hosts *hosts, const char *name)
{
    for (const struct keyed_host *host = hosts->at; host < hosts->at + hosts->count; host++)
        if (strcmp(host->member.id.text, name) == 0)
            return host;
    return NULL;
}

/* ---------------------------------------------------------------- listing */

static enum exit_code put_new(struct allow_place *place, const struct keyed_hosts *hosts, struct allow_record *records)
{
    for (unsigned i = 0; i < hosts->count; i++) {
        const struct keyed_host *host = &hosts->at[i];
        const struct allow_record *known = allow_find(place->view.list, &host->key);
        if (known && known->is_removed)
            return admin_fail_with(place->admin, EXIT_CODE_CONFLICT,
                                   "another command has removed the new key of %s; nothing was changed. To begin anew, "
                                   "move the files with that key away",
                                   host->member.id.text);
        records[i] = (struct allow_record){.key = host->key, .grant.role = ROLE_HOST};
        memcpy(records[i].name, host->member.id.text, sizeof records[i].name);
    }
    return allow_place_put(place, records, hosts->count);
}

enum exit_code new_keys_list(struct admin *admin, const struct keyed_hosts *hosts)
{
    struct allow_place place = {.admin = admin};
    struct allow_record *records = calloc(hosts->count, sizeof *records);
    if (!records)
        return admin_fail(admin, AREG_ENOMEM);
    inquiry_renew(admin->inquiry);
    enum exit_code code = allow_place_read(&place);
    if (!code)
        code = put_new(&place, hosts, records);
    allow_place_fini(&place);
    free(records);
    return code;
}

/* Whether a host that runs has this key, and keeps it, or one of `hosts` gets it. */
static bool stays_in_use(const struct cluster_view *view, const struct keyed_hosts *hosts, const struct public_key *key)
{
    for (const struct keyed_host *host = hosts->at; host < hosts->at + hosts->count; host++)
        if (public_key_equal(&host->key, key))
            return true;
    for (const struct host_asked *host = view->hosts; host < view->hosts + view->host_count; host++) {
        struct public_key used;
        if (!new_keys_find(hosts, host->id.text) && host_is_proved(host) && host_key(host, &used) &&
            public_key_equal(&used, key))
            return true;
    }
    return false;
}

enum exit_code new_keys_check_seeds(const struct admin *admin, const struct cluster_view *view,
                                    const struct keyed_hosts *hosts, const struct public_key *seed_keys,
                                    unsigned seed_count)
{
    char key[PUBLIC_KEY_TEXT_BYTES];
    for (unsigned i = 0; i < seed_count; i++)
        if (stays_in_use(view, hosts, &seed_keys[i]))
            return EXIT_CODE_OK;
    return admin_fail_with(admin, EXIT_CODE_REFUSED,
                           "your seeds have the key of no other host that runs, so you would be locked out; add the "
                           "seed %s/%s, and repeat the command",
                           hosts->at[0].member.address, public_key_print(&hosts->at[0].key, key));
}

/* ---------------------------------------------------------------- waiting */

/* Why the host is still awaited, as words after its id; NULL: it is not. */
static const char *find_delay(const struct admin *admin, const struct keyed_host *host, const struct host_asked *asked)
{
    struct public_key used;
    if (asked->denial)
        return " (access is denied)";
    if (!host_is_there(asked))
        return asked->is_up ? " (another host answers)" : "";
    if (!admin->inquiry->port->is_secure)
        return NULL;
    if (!host_key(asked, &used))
        return "";
    return public_key_equal(&used, &host->key) ? NULL : " (has its old key)";
}

/* `missing` gets the hosts that are still awaited. */
static enum areg_error ask(const struct admin *admin, const struct keyed_hosts *hosts, char missing[MISSING_TEXT_BYTES])
{
    struct host_asked *asked = calloc(hosts->count, sizeof *asked);
    if (!asked)
        return AREG_ENOMEM;
    for (unsigned i = 0; i < hosts->count; i++)
        asked[i] = host_query(&hosts->at[i].member.id, hosts->at[i].member.address, DIRECT_AWAITED);
    inquiry_renew(admin->inquiry);
    const enum areg_error error = hosts_ask(admin->inquiry, asked, hosts->count, inquiry_answer_ns(admin->inquiry));
    missing[0] = 0;
    for (unsigned i = 0; i < hosts->count; i++) {
        const char *delay = find_delay(admin, &hosts->at[i], &asked[i]);
        if (delay)
            text_append(missing, MISSING_TEXT_BYTES, " %s%s", asked[i].id.text, delay);
    }
    hosts_free(asked, hosts->count);
    inquiry_renew(admin->inquiry);
    return error;
}

bool new_keys_are_used(const struct admin *admin, const struct keyed_hosts *hosts)
{
    char missing[MISSING_TEXT_BYTES];
    return ask(admin, hosts, missing) == AREG_OK && !missing[0];
}

enum exit_code new_keys_await(const struct admin *admin, const struct keyed_hosts *hosts, uint64_t patience_ns)
{
    char told[MISSING_TEXT_BYTES] = "";
    char missing[MISSING_TEXT_BYTES];
    uint64_t changed_ns = 0;
    for (;;) {
        const enum areg_error error = ask(admin, hosts, missing);
        if (error || !missing[0])
            return admin_fail(admin, error);
        const uint64_t now_ns = port_now_ns(admin->inquiry->port);
        if (strcmp(missing, told) != 0) {
            admin_say(admin, "waiting for%s%s", missing,
                      told[0] ? "" : "; take these steps in another terminal, or press Ctrl-C and repeat this command");
            changed_ns = now_ns;
        }
        if (now_ns - changed_ns >= patience_ns)
            return admin_fail_with(admin, EXIT_CODE_UNKNOWN_OUTCOME,
                                   "gave up waiting for%s; when these steps are done, repeat the command", missing);
        memcpy(told, missing, sizeof told);
        inquiry_pause(admin->inquiry, POLL_PAUSE_NS);
    }
}

/* ---------------------------------------------------------------- removing */

/* Keys that were removed earlier are stored again, since that change may have reached no majority. */
static enum exit_code put_removals(struct allow_place *place, const struct keyed_hosts *hosts,
                                   struct allow_record *records)
{
    const struct allow_list *list = place->view.list;
    unsigned count = 0;
    for (const struct allow_record *record = list->records; record < list->records + list->record_count; record++) {
        const struct keyed_host *host = new_keys_find(hosts, record->name);
        const struct allow_record *kept = host ? allow_find(list, &host->key) : NULL;
        if (host && (!kept || kept->is_removed))
            return admin_fail_with(place->admin, EXIT_CODE_CONFLICT,
                                   "another command has removed the new key of %s, so its old key stays; see: "
                                   "areg-reconfig allow list",
                                   record->name);
        if (!host || record == kept || (record->grant.role == ROLE_HOST) != (kept->grant.role == ROLE_HOST))
            continue;
        records[count] = *record;
        records[count++].is_removed = true;
    }
    const enum exit_code code = count > 0 ? allow_place_put(place, records, count) : EXIT_CODE_OK;
    for (unsigned i = 0; i < count && !code; i++) {
        char key[PUBLIC_KEY_TEXT_BYTES];
        if (!allow_find(list, &records[i].key)->is_removed)
            admin_show(place->admin, "removed: the old key of %s, %s", records[i].name,
                       public_key_print(&records[i].key, key));
    }
    return code;
}

enum exit_code new_keys_remove_old(struct admin *admin, const struct keyed_hosts *hosts)
{
    struct allow_place place = {.admin = admin};
    struct allow_record *records = NULL;
    inquiry_renew(admin->inquiry);
    enum exit_code code = allow_place_open(&place, VIEW_ALL_LIST);
    if (!code)
        code = allow_place_check(&place);
    if (!code) {
        records = calloc(place.view.list->record_count, sizeof *records);
        code = records ? put_removals(&place, hosts, records) : admin_fail(admin, AREG_ENOMEM);
    }
    allow_place_fini(&place);
    free(records);
    return code;
}
