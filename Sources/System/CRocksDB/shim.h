#ifndef BUSBAR_CROCKSDB_SHIM_H
#define BUSBAR_CROCKSDB_SHIM_H

/* A system library target has no search paths of its own. See `rocksDB` in Package.swift. */
#if __has_include("../../../.build-tools/rocksdb/include/rocksdb/c.h")
#include "../../../.build-tools/rocksdb/include/rocksdb/c.h"
#else
#include <rocksdb/c.h>
#endif

#endif
