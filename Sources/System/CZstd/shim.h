#ifndef BUSBAR_CZSTD_SHIM_H
#define BUSBAR_CZSTD_SHIM_H

#include <zstd.h>

#endif
