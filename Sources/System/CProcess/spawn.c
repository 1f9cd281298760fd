#define _GNU_SOURCE
#include "cprocess.h"

#include <errno.h>
#include <fcntl.h>
#include <grp.h>
#include <linux/capability.h>
#include <sched.h>
#include <signal.h>
#include <string.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

/* The user comes first, because a user namespace maps only its owner. */
static int become(uid_t user, gid_t group, struct busbar_namespaces namespaces) {
    if (user != geteuid() && (setgroups(0, NULL) != 0 || setresgid(group, group, group) != 0 || setresuid(user, user, user) != 0)) {
        return -1;
    }
    if (namespaces.user >= 0 && setns(namespaces.user, CLONE_NEWUSER) != 0) return -1;
    return namespaces.network >= 0 ? setns(namespaces.network, CLONE_NEWNET) : 0;
}

/* Runs between fork and exec, so it makes only system calls. */
static int confine(const char *directory, uid_t user, gid_t group, struct busbar_namespaces namespaces, int kept_file, const int *output,
                   long file_limit) {
    for (int number = 1; number < NSIG; number++) signal(number, SIG_DFL);
    int input = open("/dev/null", O_RDONLY);
    if (input < 0 || dup2(input, STDIN_FILENO) < 0 || setsid() < 0) return -1;
    if (dup2(output[0], STDOUT_FILENO) < 0 || dup2(output[1], STDERR_FILENO) < 0) return -1;
    if (close_range(3, ~0U, CLOSE_RANGE_CLOEXEC) != 0) {
        /* Linux before 5.11. */
        for (int file = 3; file < file_limit; file++) fcntl(file, F_SETFD, FD_CLOEXEC);
    }
    if (kept_file >= 0 && fcntl(kept_file, F_SETFD, 0) != 0) return -1;
    if (become(user, group, namespaces) != 0) return -1;
    /* A service may have been given CAP_SETUID as an ambient capability, which would survive the exec. */
    if (prctl(PR_CAP_AMBIENT, PR_CAP_AMBIENT_CLEAR_ALL, 0, 0, 0) != 0 && errno != EINVAL) return -1;
    if (prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0) != 0 || chdir(directory) != 0) return -1;
    sigset_t none;
    sigemptyset(&none);
    return sigprocmask(SIG_SETMASK, &none, NULL);
}

pid_t busbar_spawn_confined(char *const *arguments, char *const *environment, const char *directory, uid_t user, gid_t group,
                            struct busbar_namespaces namespaces, int kept_file, const int *output) {
    /* The child reports a failure through this pipe. A successful exec closes it. */
    int report[2];
    if (pipe2(report, O_CLOEXEC) != 0) return -errno;
    long file_limit = sysconf(_SC_OPEN_MAX);
    sigset_t all, former;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &former);
    pid_t child = fork();
    int error = child < 0 ? errno : 0;
    if (child == 0) {
        if (confine(directory, user, group, namespaces, kept_file, output, file_limit) == 0) execve(arguments[0], arguments, environment);
        error = errno;
        _exit(write(report[1], &error, sizeof error) < 0 ? 126 : 127);
    }
    close(report[1]);
    if (child > 0 && read(report[0], &error, sizeof error) > 0) waitpid(child, NULL, 0);
    close(report[0]);
    pthread_sigmask(SIG_SETMASK, &former, NULL);
    return error == 0 ? child : -error;
}

int busbar_open_socket(uid_t user, gid_t group, struct busbar_namespaces namespaces, int family, int type, int protocol) {
    /* A process with threads cannot join a user namespace. A child does, and sends back the socket or its errno. */
    int ends[2], file = -1, error = 0;
    if (socketpair(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0, ends) != 0) return -errno;
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof file)] = {0};
    struct iovec data = {&error, sizeof error};
    struct msghdr message = {.msg_iov = &data, .msg_iovlen = 1, .msg_control = control, .msg_controllen = sizeof control};
    struct cmsghdr *rights = CMSG_FIRSTHDR(&message);
    sigset_t all, former;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &former);
    pid_t child = fork();
    if (child == 0) {
        if (become(user, group, namespaces) != 0 || (file = socket(family, type, protocol)) < 0) error = errno;
        *rights = (struct cmsghdr){.cmsg_len = CMSG_LEN(sizeof file), .cmsg_level = SOL_SOCKET, .cmsg_type = SCM_RIGHTS};
        memcpy(CMSG_DATA(rights), &file, sizeof file);
        if (file < 0) message.msg_controllen = 0;
        _exit(sendmsg(ends[1], &message, 0) < 0);
    }
    if (child < 0 || waitpid(child, NULL, 0) < 0 || recvmsg(ends[0], &message, MSG_DONTWAIT | MSG_CMSG_CLOEXEC) < 0) error = errno;
    if (error == 0 && message.msg_controllen == 0) error = EMFILE;
    if (error == 0) memcpy(&file, CMSG_DATA(rights), sizeof file);
    pthread_sigmask(SIG_SETMASK, &former, NULL);
    close(ends[0]);
    close(ends[1]);
    return error == 0 ? file : -error;
}

bool busbar_may_inspect_others(void) {
    return prctl(PR_CAPBSET_READ, CAP_SYS_PTRACE, 0, 0, 0) == 1;
}

int busbar_hide_memory(void) {
    return prctl(PR_SET_DUMPABLE, 0, 0, 0, 0);
}
