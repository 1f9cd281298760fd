/* What MD5 and SHA-256 share. Each step of a digest needs the one before it, so vectors help only across messages: one in each lane. */
#ifndef BUSBAR_LANES_H
#define BUSBAR_LANES_H

#include "CChecksum.h"

#define UNROLLED _Pragma("clang loop unroll(full)")
/* Such a function takes the instruction set of its caller. */
#define INLINED static inline __attribute__((always_inline))

enum { BLOCK = 64 };
typedef uint32_t words4 __attribute__((vector_size(16)));
typedef uint32_t words8 __attribute__((vector_size(32)));

_Static_assert(__BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__, "words are copied in the byte order of the processor");

/* A message as blocks: its whole ones, then one or two with the rest and the padding. */
struct padded {
    const uint8_t *bytes;
    size_t whole, blocks;
    uint8_t tail[2 * BLOCK];
};

/* `bits` is the length of the message, in the byte order of the digest. */
static inline void pad(struct padded *padded, struct busbar_message message, uint64_t bits) {
    *padded = (struct padded){.bytes = message.bytes, .whole = message.count / BLOCK, .blocks = (message.count + 8) / BLOCK + 1};
    size_t rest = message.count % BLOCK;
    if (rest != 0) memcpy(padded->tail, message.bytes + padded->whole * BLOCK, rest);
    padded->tail[rest] = 0x80;
    memcpy(padded->tail + (padded->blocks - padded->whole) * BLOCK - sizeof bits, &bits, sizeof bits);
}

static inline const uint8_t *block_of(const struct padded *message, size_t index) {
    return index < message->whole ? message->bytes + index * BLOCK : message->tail + (index - message->whole) * BLOCK;
}

/* What a lane without a message hashes. Nothing reads the result. */
static const uint8_t idle_block[BLOCK];

/* Points to the block at `index` of each message that has one. */
static inline void find_blocks(const struct padded *messages, size_t count, size_t index, const uint8_t **blocks) {
    for (size_t lane = 0; lane < count; lane++) {
        if (index < messages[lane].blocks) blocks[lane] = block_of(&messages[lane], index);
    }
}

/* The number of blocks of the shortest message that has more than `index`, or SIZE_MAX. */
static inline size_t next_end(const struct padded *messages, size_t count, size_t index) {
    size_t end = SIZE_MAX;
    for (size_t lane = 0; lane < count; lane++) {
        if (messages[lane].blocks > index && messages[lane].blocks < end) end = messages[lane].blocks;
    }
    return end;
}

/* Puts word i of each of eight blocks into words[i * stride]. */
INLINED void transpose(const uint8_t *const blocks[8], words8 *words, size_t stride) {
    UNROLLED for (int i = 0; i < 16; i += 4) {
        words8 rows[4];
        UNROLLED for (int lane = 0; lane < 4; lane++) {
            words4 low, high;
            memcpy(&low, blocks[lane] + 4 * i, sizeof low);
            memcpy(&high, blocks[lane + 4] + 4 * i, sizeof high);
            rows[lane] = __builtin_shufflevector(low, high, 0, 1, 2, 3, 4, 5, 6, 7);
        }
        words8 a = __builtin_shufflevector(rows[0], rows[1], 0, 8, 1, 9, 4, 12, 5, 13);
        words8 b = __builtin_shufflevector(rows[2], rows[3], 0, 8, 1, 9, 4, 12, 5, 13);
        words8 c = __builtin_shufflevector(rows[0], rows[1], 2, 10, 3, 11, 6, 14, 7, 15);
        words8 d = __builtin_shufflevector(rows[2], rows[3], 2, 10, 3, 11, 6, 14, 7, 15);
        words[(i + 0) * stride] = __builtin_shufflevector(a, b, 0, 1, 8, 9, 4, 5, 12, 13);
        words[(i + 1) * stride] = __builtin_shufflevector(a, b, 2, 3, 10, 11, 6, 7, 14, 15);
        words[(i + 2) * stride] = __builtin_shufflevector(c, d, 0, 1, 8, 9, 4, 5, 12, 13);
        words[(i + 3) * stride] = __builtin_shufflevector(c, d, 2, 3, 10, 11, 6, 7, 14, 15);
    }
}

#endif
