/* Puts, receives and deletes events from one thread, checks that each arrives once in every queue, and prints the figures as JSON.
 *
 *   load aws|nats NAME=NUMBER...
 *
 * It pauses before and after the load, with its connections open: it prints a line, and waits for one.
 * If the variable SUBSCRIBERS names a file, each queue belongs to another account, which has a line "PORT TLS ACCOUNT KEY_ID SECRET" there.
 * With webhook_port, it is the subscribers' HTTPS server on 127.0.0.2, with the key and the certificate in the file WEBHOOK_CERTIFICATE.
 * With past, it puts all events before the first pause, and pauses once more when the clock has started, for the subscribers to begin.
 */
#define _GNU_SOURCE
#include "load.h"

#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

long port, batch = 10;
long pull;      /* events that a consumer asks for; by default a batch */
long retryable; /* 1: calls have the headers by which SDKs mark their attempts */
static long queues = 1, producers = 16, outstanding = 5000;
static long consumers = 32;                            /* with 0 and without webhooks, the events stay in the queues */
static long webhook_port;
static long events = 10000000, milliseconds = 3600000; /* producers stop at the first of these limits */
static long rate;                                      /* events a second; 0 for as many as possible */
static long backlog;                                   /* 1: consumers and the measurement start after the last put */
static long past;                                      /* 1: the same, and so do the subscribers */
static long one_in = 1;                                /* the subscribers get only the last of so many events */
static long tls;                                       /* 1: TLS, without verifying the server */
static long warmup;                                    /* how many of the events precede the first pause; the figures leave them out */
static long address = 1, addresses = 1;                /* calls go round-robin to this many hosts, from 127.0.0.ADDRESS on */

enum { STALL_SECONDS = 60 };

static const struct protocol *protocol;
static struct subscriber *subscribers;
static long created, accepted, arrived, deleted;
static long unmeasured; /* the events of the warm-up, once it is over */
static int listener;
static bool is_consuming;
static double start, now, progress, *put_times, *latencies;
static unsigned char *arrivals; /* a bit for each event and queue */

_Noreturn void fail(const char *what, const char *detail) {
    fprintf(stderr, "load: %s: %.600s\n%ld put, %ld accepted, %ld received, %ld deleted\n", what, detail, created, accepted, arrived, deleted);
    exit(1);
}

void transmit(struct connection *connection, const struct buffer *buffer) {
    connection->socket = connection->sockets[(connection->number + connection->calls++) % addresses];
    ssize_t count = connection->tls ? SSL_write(connection->tls, buffer->bytes, buffer->length)
                                    : send(connection->socket, buffer->bytes, buffer->length, MSG_NOSIGNAL);
    if (count != (ssize_t)buffer->length) fail("send", strerror(errno));
}

static bool is_wanted(long number) { return number % one_in == one_in - 1; }

bool is_next_selected(void) { return one_in > 1 && is_wanted(created); }

void append_event(struct buffer *buffer, bool escaped) {
    append_detail(buffer, created, escaped);
    /* At a fixed rate, latency counts from the time at which the batch was due. */
    put_times[created] = rate ? start + (double)(created - created % batch - unmeasured) / rate : now;
    created++;
}

const char *record_arrival(struct connection *connection, const char *text) {
    const char *found = text;
    long number = next_event_number(&found);
    if (number < 0 || number >= created) fail("an unknown event arrived", text);
    if (!is_wanted(number)) fail("an event has passed the filter by mistake", text);
    if (connection->queue < 0 || connection->queue >= queues) fail("an event arrived for an unknown subscriber", text);
    long copy = number * queues + connection->queue;
    if (arrivals[copy / 8] & 1 << copy % 8) fail("an event arrived twice", text);
    arrivals[copy / 8] |= 1 << copy % 8;
    latencies[arrived++] = now - put_times[number];
    connection->pending++;
    return found;
}

void confirm(struct connection *connection) {
    *(connection->queue < 0 ? &accepted : &deleted) += connection->pending;
    connection->pending = 0;
    progress = now;
    if (connection->queue >= 0) connection->protocol->receive(connection);
}

static void read_options(char **arguments) {
    const struct setting options[] = {
        {"port=", &port}, {"batch=", &batch}, {"queues=", &queues}, {"producers=", &producers}, {"consumers=", &consumers},
        {"outstanding=", &outstanding}, {"events=", &events}, {"milliseconds=", &milliseconds}, {"rate=", &rate},
        {"backlog=", &backlog}, {"retryable=", &retryable}, {"tls=", &tls}, {"warmup=", &warmup},
        {"address=", &address}, {"addresses=", &addresses}, {"pull=", &pull}, {"webhook_port=", &webhook_port},
        {"past=", &past}, {"one_in=", &one_in}, {NULL, NULL},
    };
    protocol = !*arguments ? NULL : !strcmp(*arguments, "aws") ? &aws_protocol : !strcmp(*arguments, "nats") ? &nats_protocol : NULL;
    if (!protocol) fail("usage", "load aws|nats NAME=NUMBER...");
    read_settings(arguments + 1, options);
    if (queues < 1 || (consumers && consumers < queues)) fail("usage", "at least one queue, and a consumer for each or for none");
    if (addresses < 1 || addresses > (tls || protocol != &aws_protocol ? 1 : MAXIMUM_ADDRESSES)) fail("usage", "1 address, or up to 16 for aws without TLS");
    if (warmup > events) fail("usage", "the events include those of the warm-up");
    if (batch < 1 || batch > 10 || events < batch) fail("usage", "at least one batch of 1 to 10 events");
    if (!pull) pull = batch;
    if (pull < 1 || pull > (consumers && protocol == &aws_protocol ? 100 : 999)) fail("usage", "pulls of 1 to 999 events, or to 100 from a queue");
    if (one_in < 1 || (one_in > 1 && !past)) fail("usage", "a filter keeps one in at least 1, and only of the past");
    if (past && (backlog || warmup || rate)) fail("usage", "the past has no backlog, warm-up or rate");
}

static void read_subscribers(const char *path) {
    FILE *file = fopen(path, "r");
    subscribers = calloc(queues, sizeof *subscribers);
    if (!file || !subscribers) fail(path, strerror(errno));
    for (struct subscriber *one = subscribers; one < subscribers + queues; one++)
        if (fscanf(file, "%ld %ld %12s %128s %128s", &one->port, &one->tls, one->account, one->signer.key_id, one->signer.secret) != 5)
            fail("a subscriber is missing", path);
    fclose(file);
}

static void start_tls(struct connection *connection) {
    static SSL_CTX *context;
    if (!context) context = SSL_CTX_new(TLS_client_method());
    connection->tls = SSL_new(context);
    /* Otherwise a read that finds only a session ticket would block. */
    SSL_clear_mode(connection->tls, SSL_MODE_AUTO_RETRY);
    /* NATS sends many small records. A system call for each would take much of the load generator's time. */
    if (protocol == &nats_protocol) {
        SSL_set_read_ahead(connection->tls, 1);
        SSL_set_default_read_buffer_len(connection->tls, BUFFER_BYTES);
    }
    SSL_set_fd(connection->tls, connection->socket);
    if (SSL_connect(connection->tls) != 1) fail("TLS", "the handshake failed");
}

static void watch(struct connection *connection, int poller) {
    setsockopt(connection->socket, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
    epoll_ctl(poller, EPOLL_CTL_ADD, connection->socket, &(struct epoll_event){.events = EPOLLIN, .data.ptr = connection});
}

static void listen_for_webhooks(int poller) {
    struct sockaddr_in host = {.sin_family = AF_INET, .sin_port = htons(webhook_port), .sin_addr.s_addr = htonl(INADDR_LOOPBACK + 1)};
    listener = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    setsockopt(listener, SOL_SOCKET, SO_REUSEADDR, &(int){1}, sizeof(int));
    if (bind(listener, (struct sockaddr *)&host, sizeof host) || listen(listener, 4096)) fail("the webhooks' port", strerror(errno));
    epoll_ctl(poller, EPOLL_CTL_ADD, listener, &(struct epoll_event){.events = EPOLLIN, .data.ptr = NULL});
}

static SSL_CTX *webhook_context(void) {
    static SSL_CTX *context;
    if (context) return context;
    const char *file = getenv("WEBHOOK_CERTIFICATE");
    context = SSL_CTX_new(TLS_server_method());
    if (!file || SSL_CTX_use_certificate_chain_file(context, file) != 1 || SSL_CTX_use_PrivateKey_file(context, file, SSL_FILETYPE_PEM) != 1)
        fail("TLS", "WEBHOOK_CERTIFICATE names no key and certificate");
    SSL_CTX_set_num_tickets(context, 0);
    return context;
}

/* The first reads make the handshake. */
static void accept_webhooks(int poller) {
    for (int socket; (socket = accept4(listener, NULL, NULL, SOCK_NONBLOCK)) >= 0;) {
        struct connection *connection = calloc(1, sizeof *connection);
        if (!connection) fail("calloc", strerror(errno));
        connection->protocol = &webhook_protocol;
        connection->socket = connection->sockets[0] = socket;
        connection->tls = SSL_new(webhook_context());
        SSL_set_fd(connection->tls, socket);
        SSL_set_accept_state(connection->tls);
        watch(connection, poller);
    }
    if (errno != EAGAIN) fail("accept", strerror(errno));
}

static void close_webhook(struct connection *connection) {
    if (!SSL_is_init_finished(connection->tls)) fail("TLS", "a handshake with the webhooks failed");
    if (connection->unread) fail("read", "a request to a webhook has broken off");
    SSL_free(connection->tls);
    ERR_clear_error();
    close(connection->socket);
    free(connection);
}

static void open_connection(struct connection *connection, int number, int poller) {
    connection->protocol = protocol;
    connection->number = number;
    connection->queue = number < producers ? -1 : (number - producers) % queues;
    const struct subscriber *subscriber = connection->subscriber = subscribers && connection->queue >= 0 ? &subscribers[connection->queue] : NULL;
    in_port_t own_port = htons(subscriber ? subscriber->port : port);
    for (int index = 0; index < addresses; index++) {
        struct sockaddr_in host = {.sin_family = AF_INET, .sin_port = own_port, .sin_addr.s_addr = htonl(INADDR_LOOPBACK - 1 + address + index)};
        connection->socket = connection->sockets[index] = socket(AF_INET, SOCK_STREAM, 0);
        if (connect(connection->socket, (struct sockaddr *)&host, sizeof host)) fail("connect", strerror(errno));
        watch(connection, poller);
    }
    if (subscriber ? subscriber->tls : tls) start_tls(connection);
    protocol->open(connection);
}

/* Appends to `input`. Returns false if the connection is gone. */
static bool read_bytes(struct connection *connection) {
    struct buffer *input = &connection->input;
    size_t room = BUFFER_BYTES - 1 - input->length;
    ssize_t count = connection->tls ? SSL_read(connection->tls, input->bytes + input->length, room)
                                    : read(connection->socket, input->bytes + input->length, room);
    if (count > 0) input->length += count;
    input->bytes[input->length] = 0;
    if (count > 0 || (connection->tls && SSL_get_error(connection->tls, count) == SSL_ERROR_WANT_READ)) return true;
    if (connection->protocol != &webhook_protocol) fail("read", count ? strerror(errno) : "the connection has closed");
    close_webhook(connection);
    return false;
}

static void read_responses(struct connection *connection) {
    struct buffer *input = &connection->input;
    for (bool has_more = true; has_more;) {
        if (!read_bytes(connection)) return;
        has_more = connection->tls && SSL_get_read_ahead(connection->tls) && SSL_has_pending(connection->tls);
        if (has_more && input->length < BUFFER_BYTES - 1) continue;
        size_t used = connection->protocol->read(connection);
        memmove(input->bytes, input->bytes + used, input->length -= used);
    }
}

static bool is_producing(void) { return created + batch <= events && now < start + milliseconds / 1e3; }

/* Starts the puts that are due, and handles the next responses. */
static void step(struct connection *connections, int poller) {
    double wait = 0.5;
    for (struct connection *producer = connections; producer < connections + producers && is_producing(); producer++) {
        if (producer->pending || (is_consuming && created + batch - deleted / queues > outstanding)) continue;
        double until_due = rate ? start + (double)(created - unmeasured) / rate - now : 0;
        if (until_due > 0) {
            wait = until_due < wait ? until_due : wait;
            break;
        }
        producer->pending = batch;
        protocol->put(producer);
    }
    struct epoll_event ready[64];
    int count = epoll_pwait2(poller, ready, 64, &(struct timespec){.tv_nsec = wait * 1e9}, NULL);
    if (count < 0 && errno != EINTR) fail("epoll", strerror(errno));
    now = seconds(CLOCK_MONOTONIC);
    for (int index = 0; index < count; index++) {
        if (ready[index].data.ptr) read_responses(ready[index].data.ptr);
        else accept_webhooks(poller);
    }
    if (now > progress + STALL_SECONDS) fail("events are missing", "no progress for a minute");
}

/* Runs until `limit` events in all have been accepted, and deleted if the consumers have started, or the time is over. */
static void run(struct connection *connections, int poller, long limit) {
    events = limit;
    while (is_producing() || accepted < created || (is_consuming && deleted < created / one_in * queues)) step(connections, poller);
}

static void open_consumers(struct connection *connections, int poller) {
    for (int number = producers; number < producers + consumers; number++) open_connection(&connections[number], number, poller);
    if (webhook_port) listen_for_webhooks(poller);
}

static void start_consumers(struct connection *connections) {
    for (int number = producers; number < producers + consumers; number++) protocol->receive(&connections[number]);
    is_consuming = consumers || webhook_port;
}

static void wait_for_line(void) {
    puts("paused");
    fflush(stdout);
    getchar();
}

int main(int count __attribute__((unused)), char **arguments) {
    read_options(arguments + 1);
    if (getenv("SUBSCRIBERS")) read_subscribers(getenv("SUBSCRIBERS"));
    make_details();
    struct connection *connections = calloc(producers + consumers, sizeof *connections);
    put_times = calloc(events, sizeof(double));
    latencies = calloc(events * queues, sizeof(double));
    arrivals = calloc(events * queues / 8 + 1, 1);
    if (!connections || !put_times || !latencies || !arrivals) fail("calloc", strerror(errno));
    int poller = epoll_create1(0);
    for (int number = 0; number < producers; number++) open_connection(&connections[number], number, poller);
    if (!backlog && !past) {
        open_consumers(connections, poller);
        start_consumers(connections);
    }
    long total = events;
    start = progress = now = seconds(CLOCK_MONOTONIC);
    run(connections, poller, past ? total : warmup);
    if (past) open_consumers(connections, poller);
    else unmeasured = created;
    arrived = webhook_requests = 0;
    wait_for_line();
    double cpu = seconds(CLOCK_PROCESS_CPUTIME_ID);
    start = progress = now = seconds(CLOCK_MONOTONIC);
    if (past) wait_for_line();
    if (backlog) run(connections, poller, total);
    double measured_since = now;
    if (backlog) open_consumers(connections, poller);
    if (backlog || past) start_consumers(connections);
    run(connections, poller, total);
    cpu = seconds(CLOCK_PROCESS_CPUTIME_ID) - cpu;
    wait_for_line();
    qsort(latencies, arrived, sizeof(double), ascending);
    long measured = created - unmeasured;
    printf("{\"events\":%ld,\"events_per_second\":%f,\"p50_ms\":%f,\"p99_ms\":%f,\"client_us\":%f", measured,
           measured / (now - measured_since), latencies[arrived / 2] * 1e3, latencies[arrived * 99 / 100] * 1e3, cpu * 1e6 / measured);
    if (webhook_port) printf(",\"events_per_request\":%f", (double)arrived / webhook_requests);
    puts("}");
}
