#ifndef BUSBAR_CPROCESS_H
#define BUSBAR_CPROCESS_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/types.h>

/* The open files of a user namespace and of a network namespace that a process joins, or -1 for each that it keeps. */
struct busbar_namespaces {
    int user, network;
};

/* NETLINK_ROUTE and NETLINK_SOCK_DIAG, whose header Swift's Glibc lacks. */
extern const int busbar_netlink_routes, busbar_netlink_sockets;

/* Starts the program at arguments[0] in a new session and in `directory`, which posix_spawn cannot do for another user. It gets
   empty input, the two files in `output` as standard output and error, no other open file than `kept_file` (-1 for none), and no
   way to gain privileges. Returns its ID, or a negated errno. */
pid_t busbar_spawn_confined(char *const *arguments, char *const *environment, const char *directory, uid_t user, gid_t group,
                            struct busbar_namespaces namespaces, int kept_file, const int *output);

/* Opens a socket in namespaces that a user may join. Returns it, or a negated errno. */
int busbar_open_socket(uid_t user, gid_t group, struct busbar_namespaces namespaces, int family, int type, int protocol);

/* Makes a range of addresses local also for sockets that are bound to an interface. `link` is a netlink socket for routes. Returns 0 or
   an errno. */
int busbar_add_local_route(int link, const char *interface, int family, const char *address, int prefix_length);

/* Whether this process, which runs as root, may see the open files of other users' processes. */
bool busbar_may_inspect_others(void);

/* Keeps unprivileged processes of the same user from reading the memory and the environment of this one. Returns 0 or -1. */
int busbar_hide_memory(void);

/* Makes the kernel refuse every new connection and every datagram of all threads of this process, and of the programs that it runs.
   Connections that it accepts still work. Returns 0 or an errno. */
int busbar_isolate(void);

/* Finds the socket at address:port that is connected to 127.0.0.1:own_port. Returns its inode, or 0 if no process has it open.
   `link` is a netlink socket for sockets, or -1, and `process` is the folder in /proc of a process of the same network namespace. */
unsigned long busbar_find_peer(int link, const char *process, const char *address, uint16_t port, uint16_t own_port, uid_t *user);

/* Returns a file without a name that contains the bytes, or -1. */
int busbar_memory_file(const void *bytes, size_t count);

/* Lets one user besides the owner read a folder, with an ACL. Returns 0 or -1. */
int busbar_share_folder(int folder, uid_t user);

/* Removes a folder. It follows no link, even if another user's process swaps entries meanwhile. */
void busbar_remove_tree(const char *path);

#endif
