#if !__has_include(<pcre2.h>)
#error "PCRE2 is missing: run deploy/setup"
#endif

#define PCRE2_CODE_UNIT_WIDTH 8
#include <pcre2.h>
