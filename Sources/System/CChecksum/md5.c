/* MD5 (RFC 1321) of several messages at once. */
#include "lanes.h"

enum { LANES = BUSBAR_MD5_LANES };
typedef uint32_t vector __attribute__((vector_size(4 * LANES)));

/* floor(2^32 * abs(sin(i + 1))) */
static const uint32_t constants[64] = {
    0xD76AA478, 0xE8C7B756, 0x242070DB, 0xC1BDCEEE, 0xF57C0FAF, 0x4787C62A, 0xA8304613, 0xFD469501,
    0x698098D8, 0x8B44F7AF, 0xFFFF5BB1, 0x895CD7BE, 0x6B901122, 0xFD987193, 0xA679438E, 0x49B40821,
    0xF61E2562, 0xC040B340, 0x265E5A51, 0xE9B6C7AA, 0xD62F105D, 0x02441453, 0xD8A1E681, 0xE7D3FBC8,
    0x21E1CDE6, 0xC33707D6, 0xF4D50D87, 0x455A14ED, 0xA9E3E905, 0xFCEFA3F8, 0x676F02D9, 0x8D2A4C8A,
    0xFFFA3942, 0x8771F681, 0x6D9D6122, 0xFDE5380C, 0xA4BEEA44, 0x4BDECFA9, 0xF6BB4B60, 0xBEBFBC70,
    0x289B7EC6, 0xEAA127FA, 0xD4EF3085, 0x04881D05, 0xD9D4D039, 0xE6DB99E5, 0x1FA27CF8, 0xC4AC5665,
    0xF4292244, 0x432AFF97, 0xAB9423A7, 0xFC93A039, 0x655B59C3, 0x8F0CCC92, 0xFFEFF47D, 0x85845DD1,
    0x6FA87E4F, 0xFE2CE6E0, 0xA3014314, 0x4E0811A1, 0xF7537E82, 0xBD3AF235, 0x2AD7D2BB, 0xEB86D391,
};
static const int shifts[4][4] = {{7, 12, 17, 22}, {5, 9, 14, 20}, {4, 11, 16, 23}, {6, 10, 15, 21}};
static const uint32_t initial[4] = {0x67452301, 0xEFCDAB89, 0x98BADCFE, 0x10325476};

/* The compiler does not find the scalar instruction by itself. */
#define ROTATE_uint32_t(x, n) __builtin_rotateleft32(x, n)
#define ROTATE_vector(x, n) ((x) << (n) | (x) >> (32 - (n)))

#define ROUND(type, words, round, mix, word)                                    \
    UNROLLED for (int i = 0; i < 16; i++) {                                     \
        type sum = a + constants[16 * round + i] + words[(word) % 16] + (mix);  \
        a = d, d = c, c = b;                                                    \
        b += ROTATE_##type(sum, shifts[round][i % 4]);                          \
    }

/* Adds a block to a state, for scalars and vectors alike. */
#define ABSORB(type, state, words)                                   \
    type a = state[0], b = state[1], c = state[2], d = state[3];     \
    ROUND(type, words, 0, d ^ (b & (c ^ d)), i)                      \
    ROUND(type, words, 1, (d & b) | (~d & c), 5 * i + 1)             \
    ROUND(type, words, 2, b ^ c ^ d, 3 * i + 5)                      \
    ROUND(type, words, 3, c ^ (b | ~d), 7 * i)                       \
    state[0] += a, state[1] += b, state[2] += c, state[3] += d;

static void absorb_scalar(uint32_t state[4], const uint8_t *block) {
    uint32_t words[16];
    memcpy(words, block, BLOCK);
    ABSORB(uint32_t, state, words)
}

INLINED void absorb(vector state[4], const uint8_t *const blocks[LANES]) {
    union { vector all[16]; words8 halves[32]; } words;
    transpose(blocks, words.halves, 2);
    transpose(blocks + 8, words.halves + 1, 2);
    ABSORB(vector, state, words.all)
}

/* The compiler splits a vector into the registers of the target: four with SSE2 or NEON. */
static void absorb_portable(vector state[4], const uint8_t *const blocks[LANES]) { absorb(state, blocks); }
#if defined(__x86_64__)
__attribute__((target("avx2"))) static void absorb_avx2(vector state[4], const uint8_t *const blocks[LANES]) { absorb(state, blocks); }
__attribute__((target("avx512f"))) static void absorb_avx512(vector state[4], const uint8_t *const blocks[LANES]) { absorb(state, blocks); }
#endif

static const struct {
    void (*absorb)(vector[4], const uint8_t *const[LANES]);
    size_t least_lanes; /* with fewer messages, scalar code is faster */
} kernels[] = {
    {NULL, LANES + 1},
    {absorb_portable, 4},
#if defined(__x86_64__)
    {absorb_avx2, 3},
    {absorb_avx512, 2},
#endif
};

int busbar_md5_kernel_count(void) {
#if defined(__x86_64__)
    __builtin_cpu_init();
    if (__builtin_cpu_supports("avx2")) return __builtin_cpu_supports("avx512f") ? 4 : 3;
#endif
    return 2;
}

/* Absorbs the blocks that enough messages have, and returns their number. */
static size_t absorb_together(int kernel, const struct padded *messages, size_t count, uint32_t states[][4]) {
    const uint8_t *blocks[LANES];
    vector state[4];
    for (int i = 0; i < 4; i++) state[i] = (vector){0} + initial[i];
    for (size_t lane = 0; lane < LANES; lane++) blocks[lane] = idle_block;
    size_t index = 0;
    for (size_t active = count; active >= kernels[kernel].least_lanes;) {
        size_t stop = next_end(messages, count, index);
        for (; index < stop; index++) {
            find_blocks(messages, count, index, blocks);
            kernels[kernel].absorb(state, blocks);
        }
        for (size_t lane = 0; lane < count; lane++) {
            if (index > messages[lane].blocks) continue;
            for (int i = 0; i < 4; i++) states[lane][i] = state[i][lane];
            active -= index == messages[lane].blocks;
        }
    }
    return index;
}

void busbar_md5(int kernel, const struct busbar_message *messages, size_t count, uint8_t *digests) {
    struct padded padded[LANES];
    uint32_t states[LANES][4];
    for (size_t lane = 0; lane < count; lane++) pad(&padded[lane], messages[lane], (uint64_t)messages[lane].count * 8);
    for (size_t lane = 0; lane < count; lane++) memcpy(states[lane], initial, sizeof initial);
    size_t done = absorb_together(kernel, padded, count, states);
    for (size_t lane = 0; lane < count; lane++) {
        for (size_t index = done; index < padded[lane].blocks; index++) absorb_scalar(states[lane], block_of(&padded[lane], index));
    }
    memcpy(digests, states, count * sizeof states[0]);
}
