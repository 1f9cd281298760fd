#include "CStore.h"

#include <rocksdb/db.h>
#include <rocksdb/env.h>
#include <sys/resource.h>

#include <cstring>
#include <vector>

// RocksDB's C interface lacks these functions. The first member of each of its structs is the object of the C++ interface, or points to it.

using namespace rocksdb;

char *busbar_rocksdb_flush(
    struct rocksdb_t *database, struct rocksdb_column_family_handle_t *const *families, size_t count, bool is_urgent
) {
    std::vector<ColumnFamilyHandle *> handles;
    for (size_t index = 0; index < count; index++) handles.push_back(*reinterpret_cast<ColumnFamilyHandle **>(families[index]));
    FlushOptions options;
    options.allow_write_stall = is_urgent;
    Status status = (*reinterpret_cast<DB **>(database))->Flush(options, handles);
    return status.ok() ? nullptr : strdup(status.ToString().c_str());
}

void busbar_rocksdb_avoid_flush_at_close(struct rocksdb_options_t *options) {
    reinterpret_cast<Options *>(options)->avoid_flush_during_shutdown = true;
}

// On Linux, each thread has a nice value of its own, and zero names the calling thread.
static void lowerOwnPriority(void *) {
    const int nice = 10;
    if (getpriority(PRIO_PROCESS, 0) < nice) setpriority(PRIO_PROCESS, 0, nice);
}

void busbar_rocksdb_lower_flush_priority(void) {
    Env *environment = Env::Default();
    environment->IncBackgroundThreadsIfNeeded(1, Env::HIGH);
    environment->Schedule(lowerOwnPriority, nullptr, Env::HIGH);
}
