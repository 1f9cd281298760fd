/* The subscribers' webhooks. The path of a request is the number of its subscriber, and its body has any number of events.
 * A body can be larger than a buffer, so its events are recorded as they come. */
#define _GNU_SOURCE
#include "load.h"

#include <stdlib.h>
#include <string.h>

long webhook_requests;

static void answer(struct connection *connection) {
    static struct buffer response;
    if (!response.length) append_format(&response, "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n");
    webhook_requests++;
    transmit(connection, &response);
}

static size_t read_request(struct connection *connection) {
    const char *bytes = connection->input.bytes, *text = bytes, *limit = bytes + connection->input.length;
    if (!connection->unread) {
        if (!(text = find_body(&connection->input, &connection->unread))) return 0;
        connection->queue = atoi(bytes + strlen("POST /"));
    }
    const char *start = text;
    for (const char *mark; (mark = find_event(text)) && mark + EVENT_MARK_BYTES <= limit;) text = record_arrival(connection, mark);
    bool is_complete = limit - start >= connection->unread;
    /* The last bytes may be the beginning of a mark. */
    const char *end = is_complete ? limit : limit - text > EVENT_MARK_BYTES ? limit - EVENT_MARK_BYTES : text;
    connection->unread -= end - start;
    if (is_complete) confirm(connection);
    return end - bytes;
}

const struct protocol webhook_protocol = {.receive = answer, .read = read_request};
