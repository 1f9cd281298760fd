#include "CStore.h"
#include "rocksdb_required.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <sys/resource.h>
#include <unistd.h>

#include <algorithm>
#include <cstring>
#include <vector>

// RocksDB's C interface lacks these functions. The first member of each of its structs is the object of the C++ interface, or points to it.

using namespace rocksdb;

// Whether tables have all changes up to `sequence`, after a flush has switched the memtables that contain them. Atomic flushes end in
// order, so one table with that change or a later one proves it.
static bool isFlushed(DB *database, SequenceNumber sequence) {
    uint64_t waiting = 0;
    if (database->GetAggregatedIntProperty("rocksdb.num-immutable-mem-table", &waiting) && waiting == 0) return true;
    std::vector<LiveFileMetaData> tables;
    database->GetLiveFilesMetaData(&tables);
    return std::any_of(tables.begin(), tables.end(), [&](const auto &table) { return table.largest_seqno >= sequence; });
}

char *busbar_rocksdb_flush(
    struct rocksdb_t *database, struct rocksdb_column_family_handle_t *const *families, size_t count, bool is_urgent
) {
    std::vector<ColumnFamilyHandle *> handles;
    for (size_t index = 0; index < count; index++) handles.push_back(*reinterpret_cast<ColumnFamilyHandle **>(families[index]));
    FlushOptions options;
    options.allow_write_stall = is_urgent;
    DB *opened = *reinterpret_cast<DB **>(database);
    SequenceNumber sequence = opened->GetLatestSequenceNumber();
    // RocksDB 9.10 waits for an atomic flush with the memtable ids of the wrong families (`AtomicFlushMemTables`). So it may return as
    // soon as an earlier flush has ended.
    Status status;
    do status = opened->Flush(options, handles);
    while (status.ok() && !isFlushed(opened, sequence));
    return status.ok() ? nullptr : strdup(status.ToString().c_str());
}

void busbar_rocksdb_avoid_flush_at_close(struct rocksdb_options_t *options) {
    reinterpret_cast<Options *>(options)->avoid_flush_during_shutdown = true;
}

// On Linux, each thread has a nice value of its own. Zero names the calling thread, and the process id the main thread.
static void lowerOwnPriority(void *) {
    setpriority(PRIO_PROCESS, 0, getpriority(PRIO_PROCESS, getpid()) + 10);
}

void busbar_rocksdb_lower_background_priority(void) {
    Env *environment = Env::Default();
    for (Env::Priority pool : {Env::HIGH, Env::LOW}) {
        environment->IncBackgroundThreadsIfNeeded(1, pool);
        environment->Schedule(lowerOwnPriority, nullptr, pool);
    }
}
