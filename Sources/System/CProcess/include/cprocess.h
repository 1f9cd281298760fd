#ifndef BUSBAR_CPROCESS_H
#define BUSBAR_CPROCESS_H

#include <sys/types.h>

/* Starts the program at arguments[0] in a new session and in `directory`, which posix_spawn cannot do for another user. It gets
   empty input, no other open file than the output, and no way to gain privileges. Returns its ID, or a negated errno. */
pid_t busbar_spawn_confined(char *const *arguments, char *const *environment, const char *directory, uid_t user, gid_t group);

/* Keeps unprivileged processes of the same user from reading the memory and the environment of this one. Returns 0 or -1. */
int busbar_hide_memory(void);

#endif
