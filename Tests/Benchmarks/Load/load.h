/* What the load generator shares with its protocols. */
#pragma once
#include "support.h"

enum { MAXIMUM_ADDRESSES = 16 };

/* An account whose only queue gets every event. For NATS, the key is a user and its password. */
struct subscriber {
    long port, tls;
    char account[13];
    struct signer signer;
};

/* A producer, a consumer, or the server's connection to the webhooks. It has one batch in flight at a time. */
struct connection {
    const struct protocol *protocol;
    int socket, number;
    int sockets[MAXIMUM_ADDRESSES], calls; /* `socket` is the one that has the latest call */
    struct ssl_st *tls;
    int queue;   /* that a consumer reads; -1 for a producer */
    int pending; /* events whose put or delete is unconfirmed */
    long unread; /* bytes of the body of a webhook's request */
    struct subscriber *subscriber; /* that has the queue; NULL if the producers' account has it */
    struct buffer input;
};

struct protocol {
    void (*open)(struct connection *);
    /* Puts a batch from append_event. */
    void (*put)(struct connection *);
    /* Asks for a batch, as a webhook does by answering. `read` deletes what arrives. */
    void (*receive)(struct connection *);
    /* Handles the complete responses in `input`, and returns their length. */
    size_t (*read)(struct connection *);
};

extern const struct protocol aws_protocol, nats_protocol, webhook_protocol;
extern long port, batch, pull, retryable, webhook_requests;

void transmit(struct connection *, const struct buffer *);

/* Whether the next event is among the few that the subscribers' filters keep. Its detail type or subject must then say so. */
bool is_next_selected(void);
/* Appends the detail of the next event: as JSON, or escaped for a JSON string. */
void append_event(struct buffer *, bool escaped);
/* Records the arrival of the first event in `text`, and returns a position in that event behind its number. */
const char *record_arrival(struct connection *, const char *text);
/* The server has confirmed all pending events of the connection. */
void confirm(struct connection *);
