#if !__has_include(<expat.h>)
#error "Expat is missing: run deploy/setup"
#endif

#include <expat.h>
