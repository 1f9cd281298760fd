#ifndef BUSBAR_CZLIB_SHIM_H
#define BUSBAR_CZLIB_SHIM_H

#if !__has_include(<zlib.h>)
#error "zlib is missing: run deploy/setup"
#endif

#include <zlib.h>

#endif
