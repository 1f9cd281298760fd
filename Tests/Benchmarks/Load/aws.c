/* Signed PutEvents, ReceiveMessage and DeleteMessageBatch over HTTP/1.1, for the queues q0, q1 and so on.
 * The variables PRODUCER and CONSUMER have an access key ID, its secret, and optionally a session token, separated by spaces.
 * RETAINED_BUS has the ARN of a retained bus, or EVENT_BUS the name of a classic one. */
#define _GNU_SOURCE
#include "load.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static struct signer events = {.service = &events_service}, sqs = {.service = &sqs_service};
static const char *account, *bus, *retained_bus;
static struct buffer body;

static const char *variable(const char *name) {
    if (!getenv(name)) fail("a variable is not set", name);
    return getenv(name);
}

static void read_key(struct signer *signer, const char *name) {
    char token[4096];
    if (signer->region) return;
    signer->region = variable("AWS_REGION");
    signer->port = port;
    signer->marks_attempts = retryable;
    if (sscanf(variable(name), "%128s %128s %4095s", signer->key_id, signer->secret, token) == 3) signer->token = strdup(token);
}

static void open_aws(struct connection *connection) {
    account = variable("AWS_ACCOUNT_ID");
    bus = getenv("EVENT_BUS");
    if ((retained_bus = getenv("RETAINED_BUS"))) events.service = &retained_service;
    read_key(&events, "PRODUCER");
    if (connection->subscriber) {
        struct signer *signer = &connection->subscriber->signer;
        signer->service = &sqs_service;
        signer->region = events.region;
        signer->port = connection->subscriber->port;
    } else if (connection->queue >= 0) {
        read_key(&sqs, "CONSUMER");
    }
}

static struct signer *queue_signer(const struct connection *connection) { return connection->subscriber ? &connection->subscriber->signer : &sqs; }

/* Signs and sends `body`. */
static void call(struct connection *connection, struct signer *signer, const char *operation) {
    transmit(connection, sign_call(signer, operation, &body));
}

static void put(struct connection *connection) {
    body.length = 0;
    append_format(&body, "{");
    if (retained_bus) append_format(&body, "\"EventBusArn\":\"%s\",", retained_bus);
    for (int index = 0; index < batch; index++) {
        append_format(&body, "%s{", index ? "\"}," : "\"Entries\":[");
        if (bus) append_format(&body, "\"EventBusName\":\"%s\",", bus);
        append_format(&body, "\"Source\":\"bench\",\"DetailType\":\"%s\",\"Detail\":\"", is_next_selected() ? "selected" : "measured");
        append_event(&body, true);
    }
    append_format(&body, "\"}]}");
    call(connection, &events, "PutEvents");
}

static void start_queue_call(const struct connection *connection) {
    const char *owner = connection->subscriber ? connection->subscriber->account : account;
    body.length = 0;
    append_format(&body, "{\"QueueUrl\":\"http://127.0.0.1:%ld/%s/q%d\",", queue_signer(connection)->port, owner, connection->queue);
}

static void receive(struct connection *connection) {
    start_queue_call(connection);
    append_format(&body, "\"MaxNumberOfMessages\":%ld,\"WaitTimeSeconds\":20}", pull);
    call(connection, queue_signer(connection), "ReceiveMessage");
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
    if (connection->pending) call(connection, queue_signer(connection), "DeleteMessageBatch");
    else receive(connection);
}

static size_t read_aws(struct connection *connection) {
    const char *head = connection->input.bytes, *response = complete_body(&connection->input);
    if (!response) return 0;
    if (strncmp(head, "HTTP/1.1 200", 12) || (connection->pending && (strstr(response, "\"ErrorCode\":") || strstr(response, "\"Code\":")))) fail("a call failed", response);
    if (connection->pending) confirm(connection);
    else delete_messages(connection, response);
    return connection->input.length;
}

const struct protocol aws_protocol = {open_aws, put, receive, read_aws};
