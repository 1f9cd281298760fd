// Stops the first event loop of a process while the file BLOCKED_LOOP exists.
// service_manager.py builds this library and loads it with LD_PRELOAD.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

int epoll_wait(int epoll, struct epoll_event *events, int most, int timeout) {
    static int (*own)(int, struct epoll_event *, int, int);
    if (!own) own = (int (*)(int, struct epoll_event *, int, int))dlsym(RTLD_NEXT, "epoll_wait");
    int result = own(epoll, events, most, timeout);
    char name[16] = "";
    pthread_getname_np(pthread_self(), name, sizeof name);
    const char *path = getenv("BLOCKED_LOOP");
    while (path && strcmp(name, "busbar-shard") == 0 && access(path, F_OK) == 0) {
        nanosleep(&(struct timespec){.tv_nsec = 10000000}, NULL);
    }
    return result;
}
