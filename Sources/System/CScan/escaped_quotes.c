#include "cscan.h"

#include "pieces.h"

/* Control characters, and bytes that are not ASCII. As signed numbers, both are below a space. */
INLINED uint64_t find_others(const uint8_t *p) { return MASK(*(const signed_piece *)p < 0x20); }
INLINED uint64_t find(const uint8_t *p, uint8_t byte) { return MASK(PIECE_AT(p) == byte); }

INLINED const uint8_t *escaped_quotes_end(const uint8_t *p, const uint8_t *end) {
    uint64_t carry = 0; /* 1 when the byte before p is a backslash */
    for (; end - p >= 2 * PIECE; p += 2 * PIECE) {
        uint64_t backslashes = find(p, '\\') | find(p + PIECE, '\\') << PIECE;
        uint64_t quotes = find(p, '"') | find(p + PIECE, '"') << PIECE;
        uint64_t escaped = backslashes << 1 | carry;
        /* Exactly the quotation marks must be escaped. */
        uint64_t stops = (escaped ^ quotes) | find_others(p) | find_others(p + PIECE) << PIECE;
        if (stops != 0) {
            int place = __builtin_ctzll(stops);
            return p + place - (escaped >> place & 1);
        }
        carry = backslashes >> 63;
    }
    return p - carry;
}

EXPORT(const uint8_t *, escaped_quotes_end, (const uint8_t *p, const uint8_t *end), (p, end))

INLINED struct cscan_copied unescape_quotes(const uint8_t *text, size_t count, uint8_t *start) {
    const uint8_t *p = text;
    uint8_t *out = start;
    /* What follows a backslash is copied as a whole piece, so two pieces must be left. */
    for (; count >= 2 * PIECE; count -= PIECE, p += PIECE) {
        uint64_t backslashes = find(p, '\\');
        COPY_PIECE(out, p);
        size_t dropped = 0;
        for (; backslashes != 0; backslashes &= backslashes - 1, dropped++) {
            size_t place = (size_t)__builtin_ctzll(backslashes);
            if (p[place + 1] != '"') return (struct cscan_copied){(size_t)(p - text) + place, (size_t)(out - start) + place - dropped};
            COPY_PIECE(out + (place - dropped), p + place + 1);
        }
        out += PIECE - dropped;
    }
    return (struct cscan_copied){(size_t)(p - text), (size_t)(out - start)};
}

EXPORT(struct cscan_copied, unescape_quotes, (const uint8_t *text, size_t count, uint8_t *out), (text, count, out))
