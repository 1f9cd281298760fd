#ifndef BUSBAR_CZSTD_SHIM_H
#define BUSBAR_CZSTD_SHIM_H

#if !__has_include(<zstd.h>)
#error "zstd is missing: run deploy/setup"
#endif

#include <zstd.h>

#endif
