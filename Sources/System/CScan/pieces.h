/* Pieces of 32 bytes in portable vectors, which become SSE2, AVX2 or NEON. */
#ifndef CSCAN_PIECES_H
#define CSCAN_PIECES_H

#include <stdint.h>
#include <string.h>

enum { PIECE = 32 };
typedef uint8_t piece __attribute__((vector_size(PIECE), aligned(1), may_alias));
typedef int8_t signed_piece __attribute__((vector_size(PIECE), aligned(1), may_alias));
typedef _Bool piece_bits __attribute__((ext_vector_type(PIECE)));

#define PIECE_AT(p) (*(const piece *)(p))
#define COPY_PIECE(to, from) (*(piece *)(to) = PIECE_AT(from))

/* A bit for each byte of a comparison's result, the first byte lowest. */
#if __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
#define MASK(comparison) __builtin_bit_cast(uint32_t, __builtin_convertvector(comparison, piece_bits))
#else
#define MASK(comparison) __builtin_bitreverse32(__builtin_bit_cast(uint32_t, __builtin_convertvector(comparison, piece_bits)))
#endif

/* Such a function takes the instruction set of its caller. */
#define INLINED static inline __attribute__((always_inline))

/* Defines cscan_NAME from the inlined function NAME, with AVX2 where the processor has it. */
#if defined(__x86_64__)
#define EXPORT(result, name, parameters, arguments)                                                               \
    __attribute__((target("avx2,bmi,popcnt"))) static result name##_avx2 parameters { return name arguments; }    \
    __attribute__((noinline)) static result name##_sse2 parameters { return name arguments; }                     \
    result cscan_##name parameters {                                                                              \
        if (__builtin_cpu_supports("avx2") && __builtin_cpu_supports("bmi") && __builtin_cpu_supports("popcnt")) { \
            return name##_avx2 arguments;                                                                         \
        }                                                                                                         \
        return name##_sse2 arguments;                                                                             \
    }
#else
#define EXPORT(result, name, parameters, arguments) \
    result cscan_##name parameters { return name arguments; }
#endif

#endif
