#include "reconfig/cli/print/keyless_text.h"

static const struct {
    const char *name;
    const char *sentence;
} exposures[] = {
    [EXPOSURE_UNKNOWN] = {"unknown", "unknown, because no member has reported its state, or one runs an older release"},
    [EXPOSURE_NO_KEYS] = {"no_keys", "open to everybody: the hosts have no keys, and nothing is encrypted"},
    [EXPOSURE_PARTLY_KEYED] = {"partly_keyed", "open to everybody: some hosts have no key; see areg-reconfig secure"},
    [EXPOSURE_NOT_CLOSED] = {"not_closed",
                             "open to everybody: clients need no key until you run areg-reconfig secure --close"},
    [EXPOSURE_PARTLY_CLOSED] = {"partly_closed",
                                "open to everybody: only some hosts are closed; see areg-reconfig secure"},
    [EXPOSURE_CLOSED] = {"closed", "closed: only listed keys get in, and all traffic is encrypted"},
};

const char *exposure_sentence(enum exposure exposure)
{
    return exposures[exposure].sentence;
}

void exposure_print_json(struct json_writer *json, enum exposure exposure)
{
    json_string(json, "state", exposures[exposure].name);
    if (exposure == EXPOSURE_UNKNOWN)
        json_null(json, "open");
    else
        json_bool(json, "open", exposure != EXPOSURE_CLOSED);
}
