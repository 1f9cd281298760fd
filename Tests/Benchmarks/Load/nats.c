/* The same load for the JetStream stream `bench`, with the pull consumers q0, q1 and so on. An event is a message. A batch is
 * one write. The server confirms each publication. As usual with NATS, consumers do not wait for it to confirm acknowledgements. */
#define _GNU_SOURCE
#include "load.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

/* What Busbar adds to a detail, so that both servers store as many bytes. */
static const char envelope[] =
    "{\"version\":\"0\",\"id\":\"00000000-0000-4000-8000-000000000000\",\"detail-type\":\"measured\",\"source\":\"bench\","
    "\"account\":\"111111111111\",\"time\":\"2000-01-01T00:00:00Z\",\"region\":\"us-east-1\",\"resources\":[],\"detail\":";

enum { CONNECTIONS = 1024 };
static int process;
/* The responses that each connection still expects for its batch. */
static int expected[CONNECTIONS];
static struct buffer output;

static void flush(struct connection *connection) {
    if (output.length) transmit(connection, &output);
    output.length = 0;
}

static void open_nats(struct connection *connection) {
    if (connection->number >= CONNECTIONS) fail("usage", "too many connections");
    process = getpid();
    const struct signer *user = connection->subscriber ? &connection->subscriber->signer : NULL;
    append_format(&output, "CONNECT {\"verbose\":false");
    if (user) append_format(&output, ",\"user\":\"%s\",\"pass\":\"%s\"", user->key_id, user->secret);
    append_format(&output, "}\r\nSUB inbox.%d.%d 1\r\n", process, connection->number);
    flush(connection);
}

static void put(struct connection *connection) {
    for (int index = 0; index < batch; index++) {
        const char *subject = is_next_selected() ? "bench.selected" : "bench";
        append_format(&output, "PUB %s inbox.%d.%d %zu\r\n%s", subject, process, connection->number, strlen(envelope) + DETAIL_BYTES + 1, envelope);
        append_event(&output, false);
        append(&output, "}\r\n", 3);
    }
    expected[connection->number] = batch;
    flush(connection);
}

/* A pull request stays open until its whole batch has arrived. */
static void receive(struct connection *connection) {
    if (expected[connection->number]) return;
    append_format(&output, "PUB $JS.API.CONSUMER.MSG.NEXT.bench.q%d inbox.%d.%d 13\r\n{\"batch\":%3ld}\r\n", connection->queue, process,
                  connection->number, pull);
    expected[connection->number] = pull;
    flush(connection);
}

static size_t read_nats(struct connection *connection) {
    char *line = connection->input.bytes, *limit = line + connection->input.length;
    for (char *end; (end = strchr(line, '\n')); line = end + 1) {
        if (!strncmp(line, "PING", 4)) append(&output, "PONG\r\n", 6);
        if (!strncmp(line, "-ERR", 4)) fail("NATS", line);
        if (strncmp(line, "MSG ", 4)) continue;
        char *size = memrchr(line, ' ', end - line), *payload = end + 1;
        if ((end = payload + atol(size) + 1) >= limit) break;
        *end = 0;
        expected[connection->number]--;
        if (connection->queue >= 0) {
            char *reply = memrchr(line, ' ', size - line);
            record_arrival(connection, payload);
            append_format(&output, "PUB%.*s 0\r\n\r\n", (int)(size - reply), reply);
        } else if (strstr(payload, "\"error\"") || !strstr(payload, "\"seq\"")) {
            fail("a publication failed", payload);
        }
    }
    if (connection->pending && (connection->queue >= 0 || !expected[connection->number])) confirm(connection);
    flush(connection);
    return line - connection->input.bytes;
}

const struct protocol nats_protocol = {open_nats, put, receive, read_nats};
