/*
 * Where the clients of the API reach S3. Unless the admin says so, a gateway knows only its own port, and takes the
 * name of the machine from each request.
 */
#ifndef GATEWAY_API_S3_ADDRESS_H
#define GATEWAY_API_S3_ADDRESS_H

/** In the spelling of browsers, which a signature must match: in small letters, and without a default port. */
struct origin {
    bool has_tls;
    char name[256];
    char port[sizeof ":65535"]; /* with its colon, or empty */
};

struct origin_text {
    char text[sizeof "https://" + sizeof(struct origin)];
};

/** Zeroed: there is no S3. */
struct s3_address {
    bool is_known;
    struct origin origin; /* without a name: that of the request */
};

/** A URL without a path, like "https://s3.example.com". */
bool origin_parse(const char *url, struct origin *origin);
/** The same for a header Host, which may be NULL. */
bool origin_parse_host(const char *host, bool has_tls, struct origin *origin);
struct origin_text origin_print(const struct origin *origin);

/** For a gateway that serves both. The URLs are those of its sockets. */
struct s3_address s3_address_beside(const char *s3_url, const char *api_url);
/** For a request with this header Host. False: there is no S3, or the header is needed and has no name. */
bool s3_address_resolve(const struct s3_address *address, const char *host, struct origin *origin);

#endif
