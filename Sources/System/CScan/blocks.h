/* Bit masks of blocks of 64 bytes: one bit for each byte, the first byte lowest. */
#ifndef CSCAN_BLOCKS_H
#define CSCAN_BLOCKS_H

#include <stdint.h>

#if defined(__x86_64__)
#include <immintrin.h>

static inline uint64_t mask4(__m128i a, __m128i b, __m128i c, __m128i d) {
    uint64_t low = (uint32_t)_mm_movemask_epi8(a) | (uint32_t)_mm_movemask_epi8(b) << 16;
    uint64_t high = (uint32_t)_mm_movemask_epi8(c) | (uint32_t)_mm_movemask_epi8(d) << 16;
    return low | high << 32;
}

static inline uint64_t equal4(const __m128i *bytes, char value) {
    __m128i wanted = _mm_set1_epi8(value);
    return mask4(_mm_cmpeq_epi8(bytes[0], wanted), _mm_cmpeq_epi8(bytes[1], wanted), _mm_cmpeq_epi8(bytes[2], wanted),
                 _mm_cmpeq_epi8(bytes[3], wanted));
}
#elif defined(__aarch64__)
#include <arm_neon.h>

/* Each of the 64 bytes must be 0 or 255. */
static inline uint64_t mask_neon(uint8x16_t a, uint8x16_t b, uint8x16_t c, uint8x16_t d) {
    static const uint8_t weights[16] = {1, 2, 4, 8, 16, 32, 64, 128, 1, 2, 4, 8, 16, 32, 64, 128};
    const uint8x16_t weight = vld1q_u8(weights);
    uint8x16_t first = vpaddq_u8(vandq_u8(a, weight), vandq_u8(b, weight));
    uint8x16_t second = vpaddq_u8(vandq_u8(c, weight), vandq_u8(d, weight));
    first = vpaddq_u8(first, second);
    first = vpaddq_u8(first, first);
    return vgetq_lane_u64(vreinterpretq_u64_u8(first), 0);
}

static inline uint64_t equal_neon(const uint8x16_t *bytes, uint8_t value) {
    const uint8x16_t wanted = vdupq_n_u8(value);
    return mask_neon(vceqq_u8(bytes[0], wanted), vceqq_u8(bytes[1], wanted), vceqq_u8(bytes[2], wanted),
                     vceqq_u8(bytes[3], wanted));
}
#endif

#endif
