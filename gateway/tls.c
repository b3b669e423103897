#include "gateway/tls.h"

#include "core/cli/file.h"
#include "core/os/shown_path.h"

#include <stdatomic.h>
#include <stdlib.h>

enum { CHAIN_COUNT_MAX = 16, PEM_BYTES_MAX = 1 << 20 };

struct certificate {
    gnutls_pcert_st chain[CHAIN_COUNT_MAX];
    unsigned count;
    gnutls_privkey_t key;
    struct certificate *former; /* is never freed: connections use it without a reference count */
};

/* The callback has no argument for it. */
static struct certificate *_Atomic current;

/* Returns an error of GnuTLS. Only the import into credentials checks that the key belongs to the certificate. */
static int import(struct certificate *made, const gnutls_datum_t *chain, const gnutls_datum_t *key)
{
    gnutls_certificate_credentials_t trial;
    int result = gnutls_certificate_allocate_credentials(&trial);
    if (result < 0)
        return result;
    result = gnutls_certificate_set_x509_key_mem(trial, chain, key, GNUTLS_X509_FMT_PEM);
    gnutls_certificate_free_credentials(trial);
    made->count = CHAIN_COUNT_MAX;
    if (result >= 0)
        result = gnutls_privkey_init(&made->key);
    if (result >= 0)
        result = gnutls_privkey_import_x509_raw(made->key, key, GNUTLS_X509_FMT_PEM, NULL, 0);
    if (result >= 0)
        result = gnutls_pcert_list_import_x509_raw(made->chain, &made->count, chain, GNUTLS_X509_FMT_PEM, 0);
    if (result < 0)
        gnutls_privkey_deinit(made->key);
    return result;
}

static bool read_pem(const char *path, gnutls_datum_t *pem, char why[WHY_TEXT_BYTES])
{
    size_t bytes = 0;
    pem->data = (unsigned char *)file_read(path, PEM_BYTES_MAX, &bytes);
    pem->size = (unsigned)bytes;
    if (!pem->data)
        why_fail_io(why, "cannot read", shown_path(path));
    return pem->data != NULL;
}

enum areg_error tls_load(struct tls_files files, char why[WHY_TEXT_BYTES])
{
    gnutls_datum_t chain = {0};
    gnutls_datum_t key = {0};
    struct certificate *made = calloc(1, sizeof *made);
    if (!made)
        return why_fail(why, AREG_ENOMEM, "out of memory");
    const bool is_read = read_pem(files.certificate, &chain, why) && read_pem(files.key, &key, why);
    const int result = is_read ? import(made, &chain, &key) : 0;
    free(chain.data);
    free(key.data);
    if (result < 0)
        why_fail(why, AREG_EINVAL, "%s and %s must be a certificate and its key, in PEM and without a password: %s",
                 files.certificate, files.key, gnutls_strerror(result));
    if (!is_read || result < 0) {
        free(made);
        return AREG_EINVAL;
    }
    made->former = current;
    current = made;
    return AREG_OK;
}

int tls_retrieve(gnutls_session_t session, const gnutls_datum_t *issuers, int issuer_count,
                 const gnutls_pk_algorithm_t *algorithms, int algorithm_count, gnutls_pcert_st **chain, unsigned *count,
                 gnutls_privkey_t *key)
{
    (void)session, (void)issuers, (void)issuer_count, (void)algorithms, (void)algorithm_count;
    struct certificate *certificate = current;
    *chain = certificate->chain;
    *count = certificate->count;
    *key = certificate->key;
    return 0;
}
