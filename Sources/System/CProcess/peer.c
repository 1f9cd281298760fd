#define _GNU_SOURCE
#include "cprocess.h"

#include <arpa/inet.h>
#include <linux/inet_diag.h>
#include <linux/netlink.h>
#include <linux/sock_diag.h>
#include <netinet/tcp.h>
#include <stdio.h>

static unsigned long ask_netlink(int link, struct inet_diag_sockid id, uid_t *user) {
    struct {
        struct nlmsghdr header;
        struct inet_diag_req_v2 body;
    } request = {
        {.nlmsg_len = sizeof request, .nlmsg_type = SOCK_DIAG_BY_FAMILY, .nlmsg_flags = NLM_F_REQUEST},
        {.sdiag_family = AF_INET, .sdiag_protocol = IPPROTO_TCP, .idiag_states = ~0U, .id = id},
    };
    struct {
        struct nlmsghdr header;
        struct inet_diag_msg body;
    } response;
    if (link < 0) return 0;
    int has_response = send(link, &request, sizeof request, 0) > 0 && recv(link, &response, sizeof response, MSG_DONTWAIT) == sizeof response;
    /* If the connection is gone, the kernel describes a listener at the same port. */
    if (!has_response || response.header.nlmsg_type != SOCK_DIAG_BY_FAMILY || response.body.idiag_state == TCP_LISTEN) return 0;
    *user = response.body.idiag_uid;
    return response.body.idiag_inode;
}

/* Slower, for services and containers that forbid netlink. `prefix` is what precedes an IPv4 address in the table. */
static unsigned long read_table(const char *process, const char *name, const char *prefix, struct inet_diag_sockid id, uid_t *user) {
    char path[64], format[160], line[256];
    snprintf(path, sizeof path, "%s/net/%s", process, name);
    snprintf(format, sizeof format, "%%*d: %s%08X:%04X %s%08X:%04X %%*x %%*s %%*s %%*s %%u %%*d %%lu", prefix, id.idiag_src[0],
             ntohs(id.idiag_sport), prefix, id.idiag_dst[0], ntohs(id.idiag_dport));
    unsigned long inode = 0;
    FILE *table = fopen(path, "re");
    if (table == NULL) return 0;
    while (inode == 0 && fgets(line, sizeof line, table) != NULL) sscanf(line, format, user, &inode);
    fclose(table);
    return inode;
}

unsigned long busbar_find_peer(int link, const char *process, const char *address, uint16_t port, uint16_t own_port, uid_t *user) {
    struct inet_diag_sockid id = {
        .idiag_sport = htons(port),
        .idiag_dport = htons(own_port),
        .idiag_dst = {htonl(INADDR_LOOPBACK)},
        .idiag_cookie = {INET_DIAG_NOCOOKIE, INET_DIAG_NOCOOKIE},
    };
    if (inet_pton(AF_INET, address, id.idiag_src) != 1) return 0;
    unsigned long inode = ask_netlink(link, id, user);
    if (inode == 0) inode = read_table(process, "tcp", "", id, user);
    /* Java and .NET reach IPv4 addresses through IPv6 sockets. */
    const char *mapped = htonl(1) == 1 ? "00000000000000000000FFFF" : "0000000000000000FFFF0000";
    return inode != 0 ? inode : read_table(process, "tcp6", mapped, id, user);
}
