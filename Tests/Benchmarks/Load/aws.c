/* Signed PutEvents, ReceiveMessage and DeleteMessageBatch over HTTP/1.1, for the queues q0, q1 and so on.
 * The variables PRODUCER and CONSUMER have an access key ID, its secret, and optionally a session token, separated by spaces. */
#define _GNU_SOURCE
/* The low-level SHA-256 functions save EVP's lookup and allocation for each digest. */
#define OPENSSL_SUPPRESS_DEPRECATED
#include "load.h"

#include <openssl/hmac.h>
#include <openssl/sha.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <time.h>
#include <unistd.h>

static struct service {
    const char *name, *version, *prefix;
    char key_id[129], secret[129], token[4096];
    char date[17], scope[100];
    time_t dated;
    SHA256_CTX inner, outer; /* HMAC with the signing key */
} events = {.name = "events", .version = "1.1", .prefix = "AWSEvents"}, sqs = {.name = "sqs", .version = "1.0", .prefix = "AmazonSQS"};

static const char *account, *region, *bus;
static struct buffer body, text;

static const char *variable(const char *name) {
    if (!getenv(name)) fail("a variable is not set", name);
    return getenv(name);
}

static void open_aws(struct connection *connection __attribute__((unused))) {
    account = variable("AWS_ACCOUNT_ID");
    region = variable("AWS_REGION");
    bus = getenv("EVENT_BUS");
    sscanf(variable("PRODUCER"), "%128s %128s %4095s", events.key_id, events.secret, events.token);
    sscanf(variable("CONSUMER"), "%128s %128s %4095s", sqs.key_id, sqs.secret, sqs.token);
}

static void start_hmac(SHA256_CTX *state, const unsigned char *key, unsigned char padding) {
    unsigned char block[64];
    for (int index = 0; index < 64; index++) block[index] = (index < 32 ? key[index] : 0) ^ padding;
    SHA256_Init(state);
    SHA256_Update(state, block, sizeof block);
}

static void derive_key(struct service *service) {
    char day[9];
    unsigned char key[200];
    time(&service->dated);
    strftime(service->date, sizeof service->date, "%Y%m%dT%H%M%SZ", gmtime(&service->dated));
    snprintf(day, sizeof day, "%.8s", service->date);
    snprintf(service->scope, sizeof service->scope, "%s/%s/%s/aws4_request", day, region, service->name);
    unsigned length = snprintf((char *)key, sizeof key, "AWS4%.128s", service->secret);
    const char *parts[] = {day, region, service->name, "aws4_request"};
    for (int index = 0; index < 4; index++)
        HMAC(EVP_sha256(), key, length, (const unsigned char *)parts[index], strlen(parts[index]), key, &length);
    start_hmac(&service->inner, key, 0x36);
    start_hmac(&service->outer, key, 0x5c);
}

/* The buffer's SHA-256, or its HMAC if there is a signer. The result is valid until the next call. */
static const char *hex_digest(const struct buffer *buffer, const struct service *signer) {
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

/* Signs and sends `body`. */
static void call(struct connection *connection, struct service *service, const char *operation) {
    const char *names = *service->token ? "content-type;host;x-amz-date;x-amz-security-token;x-amz-target" : "content-type;host;x-amz-date;x-amz-target";
    if (time(NULL) != service->dated) derive_key(service);
    text.length = 0;
    append_format(&text, "POST\n/\n\ncontent-type:application/x-amz-json-%s\nhost:127.0.0.1:%ld\nx-amz-date:%s\n", service->version, port, service->date);
    if (*service->token) append_format(&text, "x-amz-security-token:%s\n", service->token);
    append_format(&text, "x-amz-target:%s.%s\n\n%s\n%s", service->prefix, operation, names, hex_digest(&body, NULL));
    const char *digest = hex_digest(&text, NULL);
    text.length = 0;
    append_format(&text, "AWS4-HMAC-SHA256\n%s\n%s\n%s", service->date, service->scope, digest);
    const char *signature = hex_digest(&text, service);
    text.length = 0;
    append_format(&text,
                  "POST / HTTP/1.1\r\nContent-Type: application/x-amz-json-%s\r\nHost: 127.0.0.1:%ld\r\nX-Amz-Date: %s\r\nX-Amz-Target: %s.%s\r\n"
                  "Authorization: AWS4-HMAC-SHA256 Credential=%s/%s, SignedHeaders=%s, Signature=%s\r\nContent-Length: %zu\r\n",
                  service->version, port, service->date, service->prefix, operation, service->key_id, service->scope, names, signature, body.length);
    if (*service->token) append_format(&text, "X-Amz-Security-Token: %s\r\n", service->token);
    static unsigned long calls;
    if (retryable) append_format(&text, "amz-sdk-invocation-id: %08x-0000-4000-8000-%012lx\r\namz-sdk-request: attempt=1\r\n", getpid(), ++calls);
    append_format(&text, "\r\n");
    append(&text, body.bytes, body.length);
    transmit(connection, &text);
}

static void put(struct connection *connection) {
    body.length = 0;
    for (int index = 0; index < batch; index++) {
        append_format(&body, "%s{", index ? "\"}," : "{\"Entries\":[");
        if (bus) append_format(&body, "\"EventBusName\":\"%s\",", bus);
        append_format(&body, "\"Source\":\"bench\",\"DetailType\":\"measured\",\"Detail\":\"");
        append_event(&body, true);
    }
    append_format(&body, "\"}]}");
    call(connection, &events, "PutEvents");
}

static void start_queue_call(const struct connection *connection) {
    body.length = 0;
    append_format(&body, "{\"QueueUrl\":\"http://127.0.0.1:%ld/%s/q%d\",", port, account, connection->queue);
}

static void receive(struct connection *connection) {
    start_queue_call(connection);
    append_format(&body, "\"MaxNumberOfMessages\":%ld,\"WaitTimeSeconds\":20}", batch);
    call(connection, &sqs, "ReceiveMessage");
}

static void delete_messages(struct connection *connection, const char *response) {
    static const char field[] = "\"ReceiptHandle\":\"";
    start_queue_call(connection);
    for (const char *handle = response, *event = response; (handle = strstr(handle, field)); event = record_arrival(connection, event)) {
        handle += strlen(field);
        append_format(&body, "%s{\"Id\":\"%d\",%s", connection->pending ? "\"}," : "\"Entries\":[", connection->pending, field);
        append(&body, handle, strchr(handle, '"') - handle);
    }
    append_format(&body, "\"}]}");
    if (connection->pending) call(connection, &sqs, "DeleteMessageBatch");
    else receive(connection);
}

static size_t read_aws(struct connection *connection) {
    static const char field[] = "content-length:";
    const char *head = connection->input.bytes, *response = strstr(head, "\r\n\r\n"), *length = strcasestr(head, field);
    if (!response || !length || response + 4 + atol(length + strlen(field)) > head + connection->input.length) return 0;
    if (strncmp(head, "HTTP/1.1 200", 12) || (connection->pending && strstr(response, "Code\":"))) fail("a call failed", response);
    if (connection->pending) confirm(connection);
    else delete_messages(connection, response);
    return connection->input.length;
}

const struct protocol aws_protocol = {open_aws, put, receive, read_aws};
