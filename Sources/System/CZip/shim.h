#if !__has_include(<zip.h>)
#error "libzip is missing: run deploy/setup"
#endif

#include <zip.h>
