// Include this before RocksDB's headers, so that the first error of a build says what to do.
#ifndef BUSBAR_ROCKSDB_REQUIRED_H
#define BUSBAR_ROCKSDB_REQUIRED_H

#if !__has_include(<rocksdb/version.h>)
#error "RocksDB is missing: run deploy/setup"
#endif

#include <rocksdb/version.h>

// Versions before 8.7.3 drop read errors in iterators and flushes, so that corruption looks like missing rows. 9.10 is the tested one.
#if ROCKSDB_MAJOR * 100 + ROCKSDB_MINOR != 910
#error "Busbar needs RocksDB 9.10: run deploy/setup"
#endif

#endif
