#ifndef BUSBAR_CALLOCATOR_H
#define BUSBAR_CALLOCATOR_H

/* A program that links this module uses jemalloc instead of the C library's allocator. Its code calls malloc and free as usual. */

#endif
