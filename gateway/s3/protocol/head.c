#include "gateway/s3/protocol/head.h"

#include <ctype.h>
#include <stdlib.h>

static enum s3_error parse_query(struct head *head, char *query)
{
    for (char *plus = query; (plus = strchr(plus, '+'));)
        *plus = ' ';
    for (char *value; (value = strsep(&query, "&"));) {
        if (!*value)
            continue;
        char *name = strsep(&value, "=");
        if (!uri_decode(name) || (value && !uri_decode(value)) || head_parameter(head, name) ||
            head->parameter_count == PARAMETER_COUNT_MAX)
            return S3_BAD_URI;
        head->parameters[head->parameter_count++] = (struct field){name, value ? value : ""};
    }
    return S3_OK;
}

/* A client that takes the gateway for its proxy sends "http://HOST/PATH" (RFC 9112, 3.2.2). Returns the rest. */
static const char *skip_authority(const char *uri, struct slice *authority)
{
    if (!text_begins(uri, "http://") && !text_begins(uri, "https://"))
        return uri;
    const char *host = strchr(uri, '/') + strlen("//");
    *authority = slice_borrow(host, strcspn(host, "/?"));
    return host + authority->bytes;
}

/* A copy that lasts until head_fini(); NULL without memory. */
static char *keep_text(struct head *head, struct slice text)
{
    char *copy = strndup((const char *)text.at, text.bytes);
    if (copy)
        head->copies[head->copy_count++] = copy;
    return copy;
}

enum s3_error head_init(struct head *head, const char *uri)
{
    head->path = head->key = "";
    if (strlen(uri) > URI_BYTES_MAX)
        return S3_HEAD_TOO_LARGE;
    struct slice authority = {0};
    uri = skip_authority(uri, &authority);
    if (authority.bytes > 0 && !(head->authority = keep_text(head, authority)))
        return S3_NO_MEMORY;
    const size_t path_bytes = strcspn(uri, "?");
    const struct slice sent = head->authority && path_bytes == 0 ? slice_of_text("/") : slice_borrow(uri, path_bytes);
    head->raw_path = keep_text(head, sent);
    char *path = keep_text(head, sent);
    char *query = keep_text(head, slice_of_text(uri + path_bytes + (uri[path_bytes] == '?')));
    if (!head->raw_path || !path || !query)
        return S3_NO_MEMORY;
    if (path[0] != '/' || !uri_decode(path))
        return S3_BAD_URI;
    head->path = path;
    return parse_query(head, query);
}

static enum s3_error append_header(struct head *head, struct field header)
{
    head->header_bytes += strlen(header.name) + strlen(header.value);
    if (head->header_count == HEADER_COUNT_MAX || head->header_bytes > HEADERS_BYTES_MAX)
        return S3_HEAD_TOO_LARGE;
    head->headers[head->header_count++] = header;
    return S3_OK;
}

enum s3_error head_add(struct head *head, struct field header)
{
    struct slice value = slice_of_text(header.value + strspn(header.value, " \t"));
    const enum s3_error error = append_header(head, (struct field){header.name, (const char *)value.at});
    while (value.bytes > 0 && isblank(value.at[value.bytes - 1]))
        value.bytes--;
    if (error || !value.at[value.bytes])
        return error;
    const char *trimmed = keep_text(head, value);
    if (trimmed)
        head->headers[head->header_count - 1].value = trimmed;
    return trimmed ? S3_OK : S3_NO_MEMORY;
}

static enum s3_error take_bucket(struct slice name, char bucket[BUCKET_NAME_BYTES_MAX + 1])
{
    return bucket_name_is_valid(name) && text_copy(bucket, BUCKET_NAME_BYTES_MAX + 1, name) ? S3_OK
                                                                                            : S3_BAD_BUCKET_NAME;
}

enum s3_error path_split(const char *path, char bucket[BUCKET_NAME_BYTES_MAX + 1], const char **key)
{
    const size_t bytes = strcspn(path, "/");
    *key = path + bytes + (path[bytes] == '/');
    return take_bucket(slice_borrow(path, bytes), bucket);
}

/* The part before ".DOMAIN"; empty if the host is not below the domain. */
static struct slice subdomain_of(const char *host, const char *domain)
{
    const size_t host_bytes = strcspn(host, ":");
    if (host_bytes <= strlen(domain))
        return (struct slice){0};
    const size_t bytes = host_bytes - strlen(domain) - 1;
    return slice_borrow(host, host[bytes] == '.' && text_begins(host + bytes + 1, domain) ? bytes : 0);
}

/* It ignores the ports, since either may leave out a default one. */
static bool is_same_host(const char *a, const char *b)
{
    const size_t bytes = strcspn(a, ":");
    return bytes == strcspn(b, ":") && strncasecmp(a, b, bytes) == 0;
}

enum s3_error head_finish(struct head *head, const char *domain)
{
    head->sent_count = head->header_count;
    for (const struct field *field = head->parameters; field < head->parameters + head->parameter_count; field++)
        if (text_begins(field->name, "x-amz-") && !head_header(head, field->name) && append_header(head, *field))
            return S3_HEAD_TOO_LARGE;
    /* Only the header is signed, so the target must not name another bucket. */
    const char *host = head_header(head, "host");
    if (head->authority && !(host && is_same_host(host, head->authority)))
        return S3_BAD_URI;
    const struct slice subdomain = host && domain ? subdomain_of(host, domain) : (struct slice){0};
    head->is_virtual = subdomain.bytes > 0;
    head->key = head->path + 1;
    if (head->is_virtual)
        return take_bucket(subdomain, head->bucket);
    return head->key[0] ? path_split(head->key, head->bucket, &head->key) : S3_OK;
}

void head_fini(struct head *head)
{
    for (unsigned i = 0; i < head->copy_count; i++)
        free(head->copies[i]);
}

const char *head_header(const struct head *head, const char *name)
{
    for (unsigned i = 0; i < head->header_count; i++)
        if (strcasecmp(head->headers[i].name, name) == 0)
            return head->headers[i].value;
    return NULL;
}

const char *head_parameter(const struct head *head, const char *name)
{
    for (unsigned i = 0; i < head->parameter_count; i++)
        if (strcmp(head->parameters[i].name, name) == 0)
            return head->parameters[i].value;
    return NULL;
}

bool field_is_printable(struct field field)
{
    for (const char *at = field.name; *at; at++)
        if (!isalnum((unsigned char)*at) && !strchr("!#$%&'*+-.^_`|~", *at))
            return false;
    for (const char *at = field.value; *at; at++)
        if (iscntrl((unsigned char)*at) && *at != '\t')
            return false;
    return true;
}
