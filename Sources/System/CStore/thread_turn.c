#define _GNU_SOURCE
#include "CStore.h"

#include <errno.h>
#include <sys/syscall.h>
#include <unistd.h>

/* The first version of the kernel's `struct sched_attr`. The C library has it only since version 2.41. */
struct turn_attributes {
    uint32_t size;
    uint32_t policy;
    uint64_t flags;
    int32_t nice;
    uint32_t priority;
    uint64_t runtime;
    uint64_t deadline;
    uint64_t period;
};

/* SCHED_FLAG_RESET_ON_FORK, which the C library does not name. */
static const uint64_t reset_on_fork = 1;

int busbar_set_thread_turn(uint64_t nanoseconds) {
    struct turn_attributes attributes = {.size = sizeof attributes};
    if (syscall(SYS_sched_getattr, 0, &attributes, sizeof attributes, 0) != 0) return errno;
    /* The operator has chosen another scheduling policy for the process, which stays. */
    if (attributes.policy != 0) return 0;
    /* Without the flag, threads that this one starts would inherit its time slice. But the flag also resets a negative nice value in
       them, so a thread with such a value does without it. */
    if (nanoseconds != 0 && attributes.nice >= 0) attributes.flags |= reset_on_fork;
    attributes.runtime = nanoseconds;
    return syscall(SYS_sched_setattr, 0, &attributes, 0) == 0 ? 0 : errno;
}
