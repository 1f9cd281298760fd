#define _GNU_SOURCE
#include "cprocess.h"

#include <arpa/inet.h>
#include <errno.h>
#include <linux/rtnetlink.h>
#include <net/if.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/ioctl.h>

const int busbar_netlink_routes = NETLINK_ROUTE, busbar_netlink_sockets = NETLINK_SOCK_DIAG;

int busbar_add_local_route(int link, const char *interface, int family, const char *address, int prefix_length) {
    struct ifreq device = {0};
    snprintf(device.ifr_name, sizeof device.ifr_name, "%s", interface);
    if (ioctl(link, SIOCGIFINDEX, &device) != 0) return errno;
    struct request {
        struct nlmsghdr header;
        struct rtmsg route;
        struct rtattr index_header;
        uint32_t index;
        struct rtattr metric_header;
        uint32_t metric;
        struct rtattr address_header;
        unsigned char address[16];
    };
    size_t address_size = family == AF_INET ? 4 : 16;
    struct request request = {
        {offsetof(struct request, address) + address_size, RTM_NEWROUTE, NLM_F_REQUEST | NLM_F_ACK | NLM_F_CREATE},
        {.rtm_family = family, .rtm_dst_len = prefix_length, .rtm_table = RT_TABLE_LOCAL, .rtm_protocol = RTPROT_STATIC,
         .rtm_scope = RT_SCOPE_HOST, .rtm_type = RTN_LOCAL},
        {RTA_LENGTH(4), RTA_OIF}, device.ifr_ifindex,
        /* The loopback interface keeps the preferred route. */
        {RTA_LENGTH(4), RTA_PRIORITY}, 1024,
        {RTA_LENGTH(address_size), RTA_DST},
    };
    if (inet_pton(family, address, request.address) != 1) return EINVAL;
    struct {
        struct nlmsghdr header;
        struct nlmsgerr body;
    } response;
    if (send(link, &request, request.header.nlmsg_len, 0) < 0) return errno;
    ssize_t count = recv(link, &response, sizeof response, MSG_DONTWAIT);
    if (count < 0) return errno;
    return count == sizeof response && response.header.nlmsg_type == NLMSG_ERROR ? -response.body.error : EPROTO;
}
