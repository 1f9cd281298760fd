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

/* Functions that run on RocksDB's threads. */
typedef struct {
    void *context;
    /* Runs before RocksDB keeps the disk busy. `is_log` tells whether a write of rows may need that work. */
    void (*before_disk_work)(void *context, bool is_log);
    /* Runs after each fsync of a MANIFEST. */
    void (*manifest_synced)(void *context, uint64_t number, uint64_t byte_count);
    /* Whether an error names a corrupt table. A compaction that fails with such an error leaves the database writable. */
    bool (*is_corrupt_table)(const char *error);
    /* Runs after such a compaction. */
    void (*compaction_failed)(void *context, const char *family, const char *error);
} busbar_rocksdb_callbacks;

/* The system's files for RocksDB, with a listener. Destroy them after the databases that use them are closed. */
typedef struct busbar_rocksdb_files busbar_rocksdb_files;
struct rocksdb_options_t;

busbar_rocksdb_files *busbar_rocksdb_files_create(busbar_rocksdb_callbacks callbacks);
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

/* Gives RocksDB's flush thread and its compaction thread a tenth of the CPU share of the main thread. RocksDB's own function sets
   nice 19, at which they starve on a busy host, and writes stall. */
void busbar_rocksdb_lower_background_priority(void);

/* Runs before each read of `count` bytes. Returns false to cancel. */
typedef bool (*busbar_read_pacer)(void *context, size_t count);

/* Verifies the checksum of every block of a table file. Returns null, or an error text that the caller frees. */
char *busbar_table_verify(const char *path, busbar_read_pacer pacer, void *context);

/* One table file, read without its database. Opening returns null if its metadata is unreadable. Destroy iterators before closing. */
typedef struct busbar_table busbar_table;
struct rocksdb_iterator_t;
struct rocksdb_readoptions_t;
busbar_table *busbar_table_open(const char *path);
void busbar_table_close(busbar_table *table);
const char *busbar_table_family(busbar_table *table);
struct rocksdb_iterator_t *busbar_table_iterator(busbar_table *table, struct rocksdb_readoptions_t *options);

/* Whether a block of a table, with its compression type as the last byte, has this checksum. */
bool busbar_table_block_matches(const void *bytes, size_t count, uint32_t checksum);

/* Makes iterators ignore the rows of these tables. */
void busbar_rocksdb_skip_tables(struct rocksdb_readoptions_t *options, const uint64_t *numbers, size_t count);

/* Merges consecutive tables of level 0 into one of that level. Returns null, or an error text that the caller frees. */
char *busbar_rocksdb_merge_tables(
    struct rocksdb_t *database, struct rocksdb_column_family_handle_t *family, const uint64_t *numbers, size_t count
);

#ifdef __cplusplus
}
#endif

#endif
