/* The package manager needs a source file; the functions are in the header. */
#include "CChecksum.h"
