/* An HTTP/1.1 server on the loopback that answers every request with status 200, as fast as one thread can. It prints its
 * port, and ends when its standard input does. Built by deploy/bench targets. */
#define _GNU_SOURCE
#include <arpa/inet.h>
#include <errno.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

enum { HEADER = 16 << 10, READ = 64 << 10, DESCRIPTORS = 1 << 16 };

/* What is known of the request that a connection is sending. */
struct connection {
    size_t body;   /* bytes of the body that are still to come */
    size_t length; /* bytes of the header so far */
    char header[HEADER + 1];
};

static struct connection *connections[DESCRIPTORS];
static const char answer[] = "HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n";

/* Takes bytes, and returns how many requests they complete; -1 if a header is too long. */
static int take(struct connection *c, const char *bytes, size_t count) {
    int complete = 0;
    while (count > 0) {
        if (c->body > 0) {
            size_t part = c->body < count ? c->body : count;
            c->body -= part, bytes += part, count -= part;
            complete += c->body == 0;
            continue;
        }
        size_t known = c->length, part = count < HEADER - known ? count : HEADER - known;
        if (part == 0) return -1;
        memcpy(c->header + known, bytes, part);
        c->length += part;
        char *end = memmem(c->header, c->length, "\r\n\r\n", 4);
        if (end == NULL) {
            bytes += part, count -= part;
            continue;
        }
        size_t used = (size_t)(end + 4 - c->header) - known;
        bytes += used, count -= used;
        *end = 0;
        const char *field = strcasestr(c->header, "\r\ncontent-length:");
        c->body = field ? strtoul(field + 17, NULL, 10) : 0;
        c->length = 0;
        complete += c->body == 0;
    }
    return complete;
}

/* Reads once and answers; returns 0 when the connection is over. */
static int serve(int socket, struct connection *c) {
    static char bytes[READ];
    ssize_t count = read(socket, bytes, READ);
    if (count < 0) return errno == EAGAIN || errno == EINTR;
    if (count == 0) return 0;
    int complete = take(c, bytes, (size_t)count);
    if (complete < 0) return 0;
    for (; complete > 0; complete--)
        if (write(socket, answer, sizeof answer - 1) != sizeof answer - 1) return 0;
    return 1;
}

static void accept_one(int poll, int listener) {
    int socket = accept4(listener, NULL, NULL, SOCK_NONBLOCK), on = 1;
    if (socket < 0) return;
    struct connection *c = socket < DESCRIPTORS ? malloc(sizeof *c) : NULL;
    struct epoll_event event = {.events = EPOLLIN, .data.fd = socket};
    if (c == NULL || epoll_ctl(poll, EPOLL_CTL_ADD, socket, &event) != 0) {
        free(c);
        close(socket);
        return;
    }
    c->body = c->length = 0;
    connections[socket] = c;
    setsockopt(socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

int main(void) {
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    socklen_t size = sizeof address;
    int listener = socket(AF_INET, SOCK_STREAM, 0), poll = epoll_create1(0);
    struct epoll_event event = {.events = EPOLLIN, .data.fd = listener}, input = {.events = EPOLLIN, .data.fd = 0};
    struct epoll_event ready[256];
    if (bind(listener, (struct sockaddr *)&address, size) != 0 || listen(listener, 4096) != 0 ||
        getsockname(listener, (struct sockaddr *)&address, &size) != 0 ||
        epoll_ctl(poll, EPOLL_CTL_ADD, listener, &event) != 0 || epoll_ctl(poll, EPOLL_CTL_ADD, 0, &input) != 0) {
        perror("http_sink");
        return 1;
    }
    printf("%d\n", ntohs(address.sin_port));
    fflush(stdout);
    for (;;) {
        int count = epoll_wait(poll, ready, 256, -1);
        for (int i = 0; i < count; i++) {
            int socket = ready[i].data.fd;
            if (socket == 0) return 0;
            if (socket == listener) {
                accept_one(poll, listener);
            } else if (!serve(socket, connections[socket])) {
                free(connections[socket]);
                connections[socket] = NULL;
                close(socket);
            }
        }
    }
}
