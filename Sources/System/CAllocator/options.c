#include "CAllocator.h"

#if !__has_include(<jemalloc/jemalloc.h>)
#error "jemalloc is missing: run deploy/setup"
#endif

#include <jemalloc/jemalloc.h>

/* jemalloc reads this variable when the program starts. The environment variable MALLOC_CONF overrides single options.

   background_thread: gives freed memory back to the system after ten seconds, also while the other threads do nothing.
   lg_tcache_max: each thread keeps freed blocks of up to 256 KB at hand, because bodies of calls are often that large. */
const char *malloc_conf = "background_thread:true,lg_tcache_max:18";
