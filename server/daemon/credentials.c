#include "server/daemon/credentials.h"

#include "core/cli/allow_file.h"
#include "net/crypto/cipher.h"

static_assert((int)CONF_WHY_BYTES >= (int)KEY_FILE_WHY_BYTES && (int)CONF_WHY_BYTES >= (int)CIPHER_WHY_BYTES,
              "their messages must fit");

static enum areg_error read_list(const char *path, struct allow_list **list, char why[CONF_WHY_BYTES])
{
    if (path)
        return allow_file_read(path, list, why);
    snprintf(why, CONF_WHY_BYTES, "out of memory");
    return allow_create(list, NULL, 0, (struct allow_closing){0});
}

enum areg_error credentials_load(struct credentials *credentials, const struct settings *settings,
                                 char why[CONF_WHY_BYTES])
{
    *credentials = (struct credentials){0};
    enum areg_error error = key_file_read(settings->secret, &credentials->own, why);
    if (error == AREG_OK)
        error = read_list(settings->allow, &credentials->file, why);
    if (error == AREG_OK)
        error = cipher_load(why);
    if (error != AREG_OK)
        credentials_fini(credentials);
    return error == AREG_EACCES ? AREG_EINVAL : error;
}

void credentials_fini(struct credentials *credentials)
{
    key_pair_wipe(&credentials->own);
    allow_unref(credentials->file);
    credentials->file = NULL;
}
