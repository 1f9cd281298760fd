#ifndef BUSBAR_CSTORE_H
#define BUSBAR_CSTORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#ifdef __cplusplus
extern "C" {
#endif

/* The flag for reads and writes that bypass the page cache. The headers define it only for GNU sources. */
int busbar_direct_flag(void);

/* Writes the changed bytes among the first `count` of a file to the disk, a piece at a time, so that other files' writes need not wait
   for all of them. Returns zero, or an error number. The file is on disk only after fdatasync. */
int busbar_write_back(int file, size_t count);

/* Sets the time slice of the calling thread; zero for the usual one. A thread with a shorter slice than the others runs as soon as it
   has something to do. Threads that it starts have the usual slice. Returns zero, or an error number. */
int busbar_set_thread_turn(uint64_t nanoseconds);

/* Runs before RocksDB keeps the disk busy, on the thread that does so. `is_log` tells whether a write of rows may need that work. */
typedef void (*busbar_disk_listener)(void *context, bool is_log);

/* The system's files for RocksDB, with a listener. Destroy them after the databases that use them are closed. */
typedef struct busbar_rocksdb_files busbar_rocksdb_files;
struct rocksdb_options_t;

busbar_rocksdb_files *busbar_rocksdb_files_create(busbar_disk_listener listener, void *context);
void busbar_rocksdb_files_use(busbar_rocksdb_files *files, struct rocksdb_options_t *options);
void busbar_rocksdb_files_destroy(busbar_rocksdb_files *files);

struct rocksdb_t;
struct rocksdb_column_family_handle_t;

/* Writes the rows that some families have in memory to files, and waits for it. With `atomic_flush`, all of the files count or none.
   An urgent flush does not wait for compactions that are behind. Returns null, or an error text that the caller frees. */
char *busbar_rocksdb_flush(
    struct rocksdb_t *database, struct rocksdb_column_family_handle_t *const *families, size_t count, bool is_urgent
);

/* Keeps RocksDB from flushing rows that are in no log when it closes. That flush waits for compactions, and tells no error. */
void busbar_rocksdb_avoid_flush_at_close(struct rocksdb_options_t *options);

/* Gives RocksDB's one thread for flushes a tenth of the processor time of a usual thread. RocksDB's own function gives it a seventieth. */
void busbar_rocksdb_lower_flush_priority(void);

#ifdef __cplusplus
}
#endif

#endif
