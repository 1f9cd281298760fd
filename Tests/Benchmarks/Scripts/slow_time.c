/* A library that bench_cost.py preloads into all nodes. Callgrind slows a node so much that every call would end a slice of work, and
 * timers would expire. This library slows time itself to match. It also counts the bytes that each thread copies. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <sys/timerfd.h>
#include <unistd.h>

enum { SECOND = 1000000000, CLOCKS = 8, STAGES = 2, FACTOR = 10, FSYNC_NANOSECONDS = 100000 };

/* The file SLOW_TIME. Each stage slows the time of the one before it by FACTOR. */
static volatile struct {
    int64_t stages;
    int64_t origins[STAGES][CLOCKS]; /* when each stage begins */
    int64_t copied[1 << 22]; /* by thread ID */
} *shared;

#define NEXT(name) ({ static typeof(name) *next; next ?: (next = dlsym(RTLD_NEXT, #name)); })

__attribute__((constructor)) static void map_file(void) {
    int file = open(getenv("SLOW_TIME"), O_RDWR);
    void *memory = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (memory == MAP_FAILED) abort();
    close(file);
    shared = memory;
}

static int stages(void) { return shared ? shared->stages : 0; }
static int64_t factor(void) { return (int64_t[]){1, FACTOR, FACTOR * FACTOR}[stages()]; }
static int64_t nanoseconds(const struct timespec *time) { return time->tv_sec * SECOND + time->tv_nsec; }
static struct timespec timespec(int64_t time) { return (struct timespec){time / SECOND, time % SECOND}; }

int clock_gettime(clockid_t clock, struct timespec *time) {
    int result = NEXT(clock_gettime)(clock, time);
    if (clock < 0 || clock >= CLOCKS || clock == CLOCK_PROCESS_CPUTIME_ID || clock == CLOCK_THREAD_CPUTIME_ID) return result;
    int64_t now = nanoseconds(time);
    for (int stage = 0; stage < stages(); stage++) {
        int64_t origin = shared->origins[stage][clock];
        if (now > origin) now = origin + (now - origin) / FACTOR;
    }
    *time = timespec(now);
    return result;
}

int gettimeofday(struct timeval *time, void *zone __attribute__((unused))) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    TIMESPEC_TO_TIMEVAL(time, &now);
    return 0;
}

/* The real length of a wait. No run lasts a day. */
static struct timespec stretch(const struct timespec *length) {
    return length->tv_sec > 86400 ? *length : timespec(nanoseconds(length) * factor());
}

/* The real time of a deadline. Its size tells the clock, because condition variables and timers do not. */
static struct timespec postpone(const struct timespec *deadline) {
    if (deadline->tv_sec > 4L * SECOND) return *deadline;
    int64_t time = nanoseconds(deadline);
    for (int stage = stages() - 1; stage >= 0; stage--) {
        int64_t origin = shared->origins[stage][deadline->tv_sec > SECOND ? CLOCK_REALTIME : CLOCK_MONOTONIC];
        if (time > origin && time - origin < 86400L * SECOND) time = origin + (time - origin) * FACTOR;
    }
    return timespec(time);
}

int timerfd_settime(int timer, int flags, const struct itimerspec *time, struct itimerspec *former) {
    struct itimerspec real = {stretch(&time->it_interval), (flags & TFD_TIMER_ABSTIME ? postpone : stretch)(&time->it_value)};
    return NEXT(timerfd_settime)(timer, flags, &real, former);
}

int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline) {
    struct timespec real = postpone(deadline);
    return NEXT(pthread_cond_timedwait)(condition, mutex, &real);
}

int sem_timedwait(sem_t *semaphore, const struct timespec *deadline) {
    struct timespec real = postpone(deadline);
    return NEXT(sem_timedwait)(semaphore, &real);
}

int nanosleep(const struct timespec *length, struct timespec *rest) {
    struct timespec real = stretch(length);
    int result = NEXT(nanosleep)(&real, rest);
    if (result && rest) *rest = timespec(nanoseconds(rest) / factor());
    return result;
}

int usleep(useconds_t length) {
    struct timespec time = timespec(length * 1000L);
    return nanosleep(&time, NULL);
}

/* A sleep is one system call too. Its fixed length keeps the disk from deciding how many events a commit has. */
int fsync(int file __attribute__((unused))) { return usleep(FSYNC_NANOSECONDS / 1000); }
int fdatasync(int file) { return fsync(file); }

static void count(size_t bytes) {
    static __thread __attribute__((tls_model("initial-exec"))) pid_t thread;
    if (shared) shared->copied[thread ?: (thread = gettid())] += bytes;
}

void *memcpy(void *to, const void *from, size_t bytes) {
    count(bytes);
    return NEXT(memcpy)(to, from, bytes);
}

void *memmove(void *to, const void *from, size_t bytes) {
    count(bytes);
    return NEXT(memmove)(to, from, bytes);
}
