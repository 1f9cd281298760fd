#define _GNU_SOURCE
#include "cprocess.h"

#include <errno.h>
#include <linux/audit.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

#if defined(__x86_64__)
#define OWN_ARCHITECTURE AUDIT_ARCH_X86_64
#elif defined(__aarch64__)
#define OWN_ARCHITECTURE AUDIT_ARCH_AARCH64
#endif

#define LOAD(offset) BPF_STMT(BPF_LD | BPF_W | BPF_ABS, offset)
#define REFUSE BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ERRNO | ENETUNREACH)
#define ALLOW BPF_STMT(BPF_RET | BPF_K, SECCOMP_RET_ALLOW)
#define REFUSE_IF(value) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 0, 1), REFUSE
#define REFUSE_UNLESS(value) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 1, 0), REFUSE
#define ALLOW_UNLESS(value) BPF_JUMP(BPF_JMP | BPF_JEQ | BPF_K, value, 1, 0), ALLOW

int busbar_isolate(void) {
#ifdef OWN_ARCHITECTURE
    struct sock_filter rules[] = {
        LOAD(offsetof(struct seccomp_data, arch)),
        REFUSE_UNLESS(OWN_ARCHITECTURE),
        LOAD(offsetof(struct seccomp_data, nr)),
        REFUSE_IF(SYS_connect),
        REFUSE_IF(SYS_sendmsg),
        REFUSE_IF(SYS_sendmmsg),
        REFUSE_IF(SYS_io_uring_setup),
        ALLOW_UNLESS(SYS_sendto),
        /* send(2) is sendto(2) without an address. */
        LOAD(offsetof(struct seccomp_data, args[4])),
        REFUSE_UNLESS(0),
        LOAD(offsetof(struct seccomp_data, args[4]) + 4),
        REFUSE_UNLESS(0),
        ALLOW,
    };
    struct sock_fprog program = {.len = sizeof rules / sizeof rules[0], .filter = rules};
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0) return errno;
    long result = syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, SECCOMP_FILTER_FLAG_TSYNC, &program);
    /* A positive result names a thread that cannot take the filter. */
    return result == 0 ? 0 : result < 0 ? errno : EBUSY;
#else
    return ENOSYS;
#endif
}
