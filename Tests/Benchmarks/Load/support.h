/* What the load generators share: buffers, options, the details of events, and signed calls. */
#pragma once
/* The low-level SHA-256 functions save EVP's lookup and allocation for each digest. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include <openssl/sha.h>
#include <stdbool.h>
#include <stddef.h>
#include <time.h>

/* Each generator defines it, and adds its counts to the message. */
_Noreturn void fail(const char *what, const char *detail);

double seconds(clockid_t);
/* Compares doubles for qsort. */
int ascending(const void *left, const void *right);

struct setting {
    const char *name; /* with its "=" */
    long *value;
};

/* Reads arguments of the form NAME=NUMBER. Both lists end with NULL. */
void read_settings(char **arguments, const struct setting *);

enum { BUFFER_BYTES = 256 << 10 }; /* a response with 100 messages fits */

/* Bytes that are followed by a NUL. */
struct buffer {
    size_t length;
    char bytes[BUFFER_BYTES];
};

void append(struct buffer *, const char *bytes, size_t length);
void append_format(struct buffer *, const char *format, ...) __attribute__((format(printf, 2, 3)));

/* An event has a detail of this size, and about 1.2 KB with its envelope. */
enum { DETAIL_BYTES = 1000 };
void make_details(void);
/* Appends the detail of the event with this number: as JSON, or escaped for a JSON string. */
void append_detail(struct buffer *, long number, bool escaped);
/* A detail has a mark of this size, which ends with the event's number. */
enum { EVENT_MARK_BYTES = 15 };
/* The first mark in `text`, or NULL. */
const char *find_event(const char *text);
/* The number of the first event in `*text`, which then points behind that number; -1 if there is no event. */
long next_event_number(const char **text);

struct service {
    const char *name, *version, *prefix;
};

extern const struct service events_service, retained_service, sqs_service;

/* One access key's calls to one service. */
struct signer {
    const struct service *service;
    const char *region;
    long port;
    bool marks_attempts; /* as SDKs do */
    char key_id[129], secret[129];
    const char *token; /* NULL without a session */
    char scope[100];
    SHA256_CTX inner, outer; /* HMAC with the signing key */
};

/* A signed HTTP/1.1 request, which is valid until the next call. */
const struct buffer *sign_call(struct signer *, const char *operation, const struct buffer *body);
/* Where the body of the HTTP/1.1 message in `input` begins, and its announced length; NULL until the head is complete. */
const char *find_body(const struct buffer *input, long *length);
/* The same body; NULL until it is complete. */
const char *complete_body(const struct buffer *input);
