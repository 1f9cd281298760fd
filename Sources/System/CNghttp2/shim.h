#ifndef BUSBAR_CNGHTTP2_SHIM_H
#define BUSBAR_CNGHTTP2_SHIM_H

#if !__has_include(<nghttp2/nghttp2.h>)
#error "nghttp2 is missing: run deploy/setup"
#endif

#include <dlfcn.h>
#include <stdint.h>
#include <sys/types.h>
#include <nghttp2/nghttp2.h>

// Lets nghttp2 accept any number of unusual frames. Only version 1.67 and later have this limit and its option, so the option
// is looked up in the library that the process has loaded.
static inline void busbar_nghttp2_disable_glitch_limit(nghttp2_option *option) {
    typedef void (*setter)(nghttp2_option *, uint64_t, uint64_t);
    // The handle NULL stands for everything that is loaded.
    setter set = (setter)dlsym((void *)0, "nghttp2_option_set_glitch_rate_limit");
    if (set) set(option, (uint64_t)1 << 40, (uint64_t)1 << 40);
}

#endif
