#ifndef BUSBAR_CROCKSDB_SHIM_H
#define BUSBAR_CROCKSDB_SHIM_H

/* A system library target has no search paths of its own. See `rocksDB` in Package.swift. */
#if __has_include("../../../.build-tools/rocksdb/include/rocksdb/c.h")
#include "../../../.build-tools/rocksdb/include/rocksdb/c.h"
#elif __has_include(<rocksdb/c.h>)
#include <rocksdb/c.h>
#else
#error "RocksDB is missing: run deploy/setup"
#endif

#endif
