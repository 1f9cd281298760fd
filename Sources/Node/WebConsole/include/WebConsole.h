#ifndef BUSBAR_CONSOLE_H
#define BUSBAR_CONSOLE_H

#include <stddef.h>

/// A file of the web console. Both strings are static UTF-8.
typedef struct {
    const char *path;
    const unsigned char *text;
} busbar_console_file;

size_t busbar_console_file_count(void);

/// `index` must be less than the count.
busbar_console_file busbar_console_file_at(size_t index);

#endif
