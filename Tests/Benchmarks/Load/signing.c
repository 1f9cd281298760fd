/* Calls with Signature Version 4 over HTTP/1.1. */
#define _GNU_SOURCE
#include "support.h"

#include <openssl/hmac.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

const struct service events_service = {.name = "events", .version = "1.1", .prefix = "AWSEvents"};
const struct service retained_service = {.name = "events", .version = "1.1", .prefix = "AWSEventsV2"};
const struct service sqs_service = {.name = "sqs", .version = "1.0", .prefix = "AmazonSQS"};

static void start_hmac(SHA256_CTX *state, const unsigned char *key, unsigned char padding) {
    unsigned char block[64];
    for (int index = 0; index < 64; index++) block[index] = (index < 32 ? key[index] : 0) ^ padding;
    SHA256_Init(state);
    SHA256_Update(state, block, sizeof block);
}

static void derive_key(struct signer *signer, const char *date) {
    char day[9];
    unsigned char key[200];
    snprintf(day, sizeof day, "%.8s", date);
    snprintf(signer->scope, sizeof signer->scope, "%s/%s/%s/aws4_request", day, signer->region, signer->service->name);
    unsigned length = snprintf((char *)key, sizeof key, "AWS4%.128s", signer->secret);
    const char *parts[] = {day, signer->region, signer->service->name, "aws4_request"};
    for (int index = 0; index < 4; index++)
        HMAC(EVP_sha256(), key, length, (const unsigned char *)parts[index], strlen(parts[index]), key, &length);
    start_hmac(&signer->inner, key, 0x36);
    start_hmac(&signer->outer, key, 0x5c);
}

static const char *current_date(void) {
    static char date[17];
    static time_t dated;
    if (time(NULL) != dated) {
        time(&dated);
        strftime(date, sizeof date, "%Y%m%dT%H%M%SZ", gmtime(&dated));
    }
    return date;
}

/* The buffer's SHA-256, or its HMAC if there is a signer. The result is valid until the next call. */
static const char *hex_digest(const struct buffer *buffer, const struct signer *signer) {
    static char hex[65];
    unsigned char digest[32];
    SHA256_CTX state;
    SHA256_Init(&state);
    if (signer) state = signer->inner;
    SHA256_Update(&state, buffer->bytes, buffer->length);
    SHA256_Final(digest, &state);
    if (signer) {
        state = signer->outer;
        SHA256_Update(&state, digest, sizeof digest);
        SHA256_Final(digest, &state);
    }
    for (int index = 0; index < 64; index++) hex[index] = "0123456789abcdef"[digest[index / 2] >> (index % 2 ? 0 : 4) & 15];
    return hex;
}

const struct buffer *sign_call(struct signer *signer, const char *operation, const struct buffer *body) {
    static struct buffer text;
    const struct service *service = signer->service;
    const char *date = current_date();
    const char *names = signer->token ? "content-type;host;x-amz-date;x-amz-security-token;x-amz-target" : "content-type;host;x-amz-date;x-amz-target";
    if (strncmp(signer->scope, date, 8)) derive_key(signer, date);
    text.length = 0;
    append_format(&text, "POST\n/\n\ncontent-type:application/x-amz-json-%s\nhost:127.0.0.1:%ld\nx-amz-date:%s\n", service->version, signer->port, date);
    if (signer->token) append_format(&text, "x-amz-security-token:%s\n", signer->token);
    append_format(&text, "x-amz-target:%s.%s\n\n%s\n%s", service->prefix, operation, names, hex_digest(body, NULL));
    const char *digest = hex_digest(&text, NULL);
    text.length = 0;
    append_format(&text, "AWS4-HMAC-SHA256\n%s\n%s\n%s", date, signer->scope, digest);
    const char *signature = hex_digest(&text, signer);
    text.length = 0;
    append_format(&text,
                  "POST / HTTP/1.1\r\nContent-Type: application/x-amz-json-%s\r\nHost: 127.0.0.1:%ld\r\nX-Amz-Date: %s\r\nX-Amz-Target: %s.%s\r\n"
                  "Authorization: AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s\r\nContent-Length: %zu\r\n",
                  service->version, signer->port, date, service->prefix, operation, signer->key_id, signer->scope, names, signature, body->length);
    if (signer->token) append_format(&text, "X-Amz-Security-Token: %s\r\n", signer->token);
    static unsigned long calls;
    if (signer->marks_attempts)
        append_format(&text, "amz-sdk-invocation-id: %08x-0000-4000-8000-%012lx\r\namz-sdk-request: attempt=1\r\n", getpid(), ++calls);
    append_format(&text, "\r\n");
    append(&text, body->bytes, body->length);
    return &text;
}

const char *find_body(const struct buffer *input, long *length) {
    static const char field[] = "content-length:";
    const char *end = strstr(input->bytes, "\r\n\r\n"), *found = strcasestr(input->bytes, field);
    if (!end || !found) return NULL;
    *length = atol(found + strlen(field));
    return end + 4;
}

const char *complete_body(const struct buffer *input) {
    long length;
    const char *body = find_body(input, &length);
    return body && body + length <= input->bytes + input->length ? body : NULL;
}
