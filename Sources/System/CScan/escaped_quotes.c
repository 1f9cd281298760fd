#include "cscan.h"

#include <string.h>

#include "blocks.h"

#if defined(__x86_64__) || defined(__aarch64__)
/* What ends plain text in a block of 64 bytes, one bit for each byte. */
struct marks {
    uint64_t quotes;
    uint64_t backslashes;
    uint64_t others; /* control characters, and bytes that are not ASCII */
};

#if defined(__x86_64__)
static inline uint64_t find_backslashes(const uint8_t *p) {
    __m128i bytes[4];
    for (int i = 0; i < 4; i++) bytes[i] = _mm_loadu_si128((const __m128i *)(p + 16 * i));
    return equal4(bytes, '\\');
}

static inline struct marks classify(const uint8_t *p) {
    __m128i bytes[4];
    __m128i others[4];
    for (int i = 0; i < 4; i++) {
        bytes[i] = _mm_loadu_si128((const __m128i *)(p + 16 * i));
        /* As signed numbers, bytes that are not ASCII are below a space, too. */
        others[i] = _mm_cmplt_epi8(bytes[i], _mm_set1_epi8(0x20));
    }
    struct marks marks = {equal4(bytes, '"'), equal4(bytes, '\\'), mask4(others[0], others[1], others[2], others[3])};
    return marks;
}
#else
static inline uint64_t find_backslashes(const uint8_t *p) {
    uint8x16_t bytes[4];
    for (int i = 0; i < 4; i++) bytes[i] = vld1q_u8(p + 16 * i);
    return equal_neon(bytes, '\\');
}

static inline struct marks classify(const uint8_t *p) {
    uint8x16_t bytes[4];
    uint8x16_t others[4];
    for (int i = 0; i < 4; i++) {
        bytes[i] = vld1q_u8(p + 16 * i);
        others[i] = vcltq_s8(vreinterpretq_s8_u8(bytes[i]), vdupq_n_s8(0x20));
    }
    struct marks marks = {equal_neon(bytes, '"'), equal_neon(bytes, '\\'),
                          mask_neon(others[0], others[1], others[2], others[3])};
    return marks;
}
#endif

const uint8_t *cscan_escaped_quotes_end(const uint8_t *p, const uint8_t *end) {
    uint64_t carry = 0; /* 1 when the byte before p is a backslash */
    while (end - p >= 64) {
        struct marks marks = classify(p);
        uint64_t escaped = marks.backslashes << 1 | carry;
        /* Exactly the quotation marks must be escaped. */
        uint64_t stops = (escaped ^ marks.quotes) | marks.others;
        if (stops != 0) {
            int place = __builtin_ctzll(stops);
            return p + place - (escaped >> place & 1);
        }
        carry = marks.backslashes >> 63;
        p += 64;
    }
    return p - carry;
}

/* Copies 16 bytes at a time, and so up to 15 more than asked for. */
static inline void copy_piece(uint8_t *to, const uint8_t *from, size_t count) {
    for (size_t done = 0; done < count; done += 16) {
        uint64_t words[2];
        memcpy(words, from + done, sizeof words);
        memcpy(to + done, words, sizeof words);
    }
}

struct cscan_copied cscan_unescape_quotes(const uint8_t *text, size_t count, uint8_t *out) {
    struct cscan_copied copied = {0, 0};
    /* The 16 bytes behind a block are for copy_piece. */
    for (size_t next = 64; next + 16 <= count; next += 64) {
        uint64_t backslashes = find_backslashes(text + next - 64);
        while (backslashes != 0) {
            size_t place = next - 64 + (size_t)__builtin_ctzll(backslashes);
            copy_piece(out + copied.written, text + copied.read, place - copied.read);
            copied.written += place - copied.read;
            copied.read = place;
            if (text[place + 1] != '"') return copied;
            /* The quotation mark begins the next piece. */
            copied.read = place + 1;
            backslashes &= backslashes - 1;
        }
        copy_piece(out + copied.written, text + copied.read, next - copied.read);
        copied.written += next - copied.read;
        copied.read = next;
    }
    return copied;
}
#else
const uint8_t *cscan_escaped_quotes_end(const uint8_t *p, const uint8_t *end) {
    (void)end;
    return p;
}

struct cscan_copied cscan_unescape_quotes(const uint8_t *text, size_t count, uint8_t *out) {
    (void)text, (void)count, (void)out;
    struct cscan_copied copied = {0, 0};
    return copied;
}
#endif
