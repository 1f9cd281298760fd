#define _GNU_SOURCE
#include "CStore.h"

#include <errno.h>
#include <fcntl.h>

int busbar_write_back(int file, size_t count) {
    const off_t piece = 1 << 20;
    const unsigned flags = SYNC_FILE_RANGE_WAIT_BEFORE | SYNC_FILE_RANGE_WRITE | SYNC_FILE_RANGE_WAIT_AFTER;
    for (off_t offset = 0; offset < (off_t)count; offset += piece) {
        while (sync_file_range(file, offset, piece, flags) != 0) {
            if (errno == EINTR) continue;
            /* The system reports a failed write once. Any other error means that it does not have this call for the file. */
            return errno == EIO || errno == ENOSPC || errno == EDQUOT ? errno : 0;
        }
    }
    return 0;
}
