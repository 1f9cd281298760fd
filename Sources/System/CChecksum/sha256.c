/* SHA-256 (FIPS 180-4) of several messages at once. */
#include "lanes.h"

#if defined(__x86_64__)
#include <cpuid.h>
#endif

enum { LANES = BUSBAR_SHA256_LANES };

/* The first 32 bits of the fractions of the cube roots, and of the square roots, of the first primes. */
static const uint32_t constants[64] = {
    0x428A2F98, 0x71374491, 0xB5C0FBCF, 0xE9B5DBA5, 0x3956C25B, 0x59F111F1, 0x923F82A4, 0xAB1C5ED5,
    0xD807AA98, 0x12835B01, 0x243185BE, 0x550C7DC3, 0x72BE5D74, 0x80DEB1FE, 0x9BDC06A7, 0xC19BF174,
    0xE49B69C1, 0xEFBE4786, 0x0FC19DC6, 0x240CA1CC, 0x2DE92C6F, 0x4A7484AA, 0x5CB0A9DC, 0x76F988DA,
    0x983E5152, 0xA831C66D, 0xB00327C8, 0xBF597FC7, 0xC6E00BF3, 0xD5A79147, 0x06CA6351, 0x14292967,
    0x27B70A85, 0x2E1B2138, 0x4D2C6DFC, 0x53380D13, 0x650A7354, 0x766A0ABB, 0x81C2C92E, 0x92722C85,
    0xA2BFE8A1, 0xA81A664B, 0xC24B8B70, 0xC76C51A3, 0xD192E819, 0xD6990624, 0xF40E3585, 0x106AA070,
    0x19A4C116, 0x1E376C08, 0x2748774C, 0x34B0BCB5, 0x391C0CB3, 0x4ED8AA4A, 0x5B9CCA4F, 0x682E6FF3,
    0x748F82EE, 0x78A5636F, 0x84C87814, 0x8CC70208, 0x90BEFFFA, 0xA4506CEB, 0xBEF9A3F7, 0xC67178F2,
};
static const uint32_t initial[8] = {0x6A09E667, 0xBB67AE85, 0x3C6EF372, 0xA54FF53A, 0x510E527F, 0x9B05688C, 0x1F83D9AB, 0x5BE0CD19};

#define ROTATE(x, n) ((x) >> (n) | (x) << (32 - (n)))

INLINED void absorb(words8 state[8], const uint8_t *const blocks[LANES]) {
    words8 words[64];
    transpose(blocks, words, 1);
    UNROLLED for (int t = 0; t < 16; t++) {
        words8 x = words[t];
        words[t] = x << 24 | (x & 0xFF00) << 8 | (x >> 8 & 0xFF00) | x >> 24;
    }
    _Pragma("clang loop unroll_count(8)") for (int t = 16; t < 64; t++) {
        words8 x = words[t - 15], y = words[t - 2];
        words[t] = (ROTATE(y, 17) ^ ROTATE(y, 19) ^ y >> 10) + words[t - 7] + (ROTATE(x, 7) ^ ROTATE(x, 18) ^ x >> 3) + words[t - 16];
    }
    words8 a = state[0], b = state[1], c = state[2], d = state[3], e = state[4], f = state[5], g = state[6], h = state[7];
    _Pragma("clang loop unroll_count(8)") for (int t = 0; t < 64; t++) {
        words8 first = h + (ROTATE(e, 6) ^ ROTATE(e, 11) ^ ROTATE(e, 25)) + (g ^ (e & (f ^ g))) + constants[t] + words[t];
        words8 second = (ROTATE(a, 2) ^ ROTATE(a, 13) ^ ROTATE(a, 22)) + (b ^ ((a ^ b) & (b ^ c)));
        h = g, g = f, f = e, e = d + first, d = c, c = b, b = a, a = first + second;
    }
    state[0] += a, state[1] += b, state[2] += c, state[3] += d, state[4] += e, state[5] += f, state[6] += g, state[7] += h;
}

static void absorb_portable(words8 state[8], const uint8_t *const blocks[LANES]) { absorb(state, blocks); }
#if defined(__x86_64__)
__attribute__((target("avx2"))) static void absorb_avx2(words8 state[8], const uint8_t *const blocks[LANES]) { absorb(state, blocks); }
#endif

static void (*const kernels[])(words8[8], const uint8_t *const[LANES]) = {
    absorb_portable,
#if defined(__x86_64__)
    absorb_avx2,
#endif
};

int busbar_sha256_kernel_count(void) {
#if defined(__x86_64__)
    __builtin_cpu_init();
    if (__builtin_cpu_supports("avx2")) return 2;
#endif
    return 1;
}

int busbar_sha256_is_faster(void) {
#if defined(__x86_64__)
    unsigned a, b, c, d;
    return busbar_sha256_kernel_count() == 2 && __get_cpuid_count(7, 0, &a, &b, &c, &d) && (b & bit_SHA) == 0;
#else
    return 0;
#endif
}

void busbar_sha256(int kernel, const struct busbar_message *messages, size_t count, uint8_t *digests) {
    const uint8_t *blocks[LANES];
    struct padded padded[LANES];
    words8 state[8];
    for (int i = 0; i < 8; i++) state[i] = (words8){0} + initial[i];
    for (size_t lane = 0; lane < LANES; lane++) blocks[lane] = idle_block;
    for (size_t lane = 0; lane < count; lane++) pad(&padded[lane], messages[lane], __builtin_bswap64((uint64_t)messages[lane].count * 8));
    for (size_t index = 0, stop; (stop = next_end(padded, count, index)) != SIZE_MAX;) {
        for (; index < stop; index++) {
            find_blocks(padded, count, index, blocks);
            kernels[kernel](state, blocks);
        }
        for (size_t lane = 0; lane < count; lane++) {
            if (index != padded[lane].blocks) continue;
            for (int i = 0; i < 8; i++) memcpy(digests + 32 * lane + 4 * i, &(uint32_t){__builtin_bswap32(state[i][lane])}, 4);
        }
    }
}
