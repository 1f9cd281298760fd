// Shifts the clock of a process by CLOCK_SHIFT seconds, or by the number in the file CLOCK_FILE, which may change at any time.
// With CLOCK_PASSES, the monotonic clocks follow that file too, so that timers expire as if the time had passed.
// BUSBAR_CLOCK_AHEAD_DAYS is added to either. clock.py and deploy/test build this library and load it with LD_PRELOAD.

#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t *changing;
static time_t ahead;
static int passes;

__attribute__((constructor)) static void read_days(void) {
    const char *days = getenv("BUSBAR_CLOCK_AHEAD_DAYS");
    if (days) ahead = atoll(days) * 86400;
}

__attribute__((constructor)) static void map_file(void) {
    const char *path = getenv("CLOCK_FILE");
    if (!path) return;
    int file = syscall(SYS_openat, AT_FDCWD, path, O_RDONLY);
    void *page = mmap(NULL, sizeof *changing, PROT_READ, MAP_SHARED, file, 0);
    if (page == MAP_FAILED) abort();
    changing = page;
    passes = getenv("CLOCK_PASSES") != NULL;
    close(file);
}

static time_t shift(void) {
    if (changing) return ahead + *changing;
    const char *seconds = getenv("CLOCK_SHIFT");
    return ahead + (seconds ? atoll(seconds) : 0);
}

static time_t passed(void) { return passes ? *changing : 0; }

int clock_gettime(clockid_t clock, struct timespec *now) {
    int result = syscall(SYS_clock_gettime, clock, now);
    if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE)) now->tv_sec += shift();
    if (result == 0 && (clock == CLOCK_MONOTONIC || clock == CLOCK_BOOTTIME)) now->tv_sec += passed();
    return result;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
    struct timespec time;
    clock_gettime(CLOCK_REALTIME, &time);
    now->tv_sec = time.tv_sec;
    now->tv_usec = time.tv_nsec / 1000;
    return 0;
}

time_t time(time_t *now) {
    struct timespec time;
    clock_gettime(CLOCK_REALTIME, &time);
    if (now) *now = time.tv_sec;
    return time.tv_sec;
}

// The kernel does not know the shift. A deadline below 30 years belongs to the monotonic clock, which begins at boot.
int pthread_cond_timedwait(pthread_cond_t *condition, pthread_mutex_t *mutex, const struct timespec *deadline) {
    struct timespec end = *deadline;
    if (end.tv_sec < 1000000000) {
        end.tv_sec = end.tv_sec > passed() ? end.tv_sec - passed() : 0;
        return pthread_cond_clockwait(condition, mutex, CLOCK_MONOTONIC, &end);
    }
    end.tv_sec -= shift();
    return pthread_cond_clockwait(condition, mutex, CLOCK_REALTIME, &end);
}

int sem_timedwait(sem_t *restrict semaphore, const struct timespec *restrict deadline) {
    struct timespec end = *deadline;
    end.tv_sec -= shift();
    return sem_clockwait(semaphore, CLOCK_REALTIME, &end);
}

// The number of the machine's present start comes from the file CLOCK_BOOT. With another number, a node learns from the clock
// alone how much time has passed, as after a restart of the machine; otherwise it would see that the clock was set.
int open(const char *path, int flags, ...) {
    va_list arguments;
    va_start(arguments, flags);
    mode_t mode = flags & (O_CREAT | O_TMPFILE) ? va_arg(arguments, mode_t) : 0;
    va_end(arguments);
    const char *boot = getenv("CLOCK_BOOT");
    if (boot && strcmp(path, "/proc/sys/kernel/random/boot_id") == 0) path = boot;
    return syscall(SYS_openat, AT_FDCWD, path, flags, mode);
}
