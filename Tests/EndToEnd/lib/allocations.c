/* A preloaded library that counts the calls of malloc and their bytes, as two 64-bit numbers in the file ALLOCATION_COUNTS. */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

static _Atomic uint64_t *counts;

__attribute__((constructor)) static void map_counts(void) {
    int file = open(getenv("ALLOCATION_COUNTS"), O_RDWR);
    void *memory = mmap(NULL, 2 * sizeof *counts, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (memory == MAP_FAILED) abort();
    close(file);
    counts = memory;
}

void *malloc(size_t size) {
    static void *(*next)(size_t);
    if (!next) next = dlsym(RTLD_NEXT, "malloc");
    if (counts) {
        counts[0] += 1;
        counts[1] += size;
    }
    return next(size);
}
