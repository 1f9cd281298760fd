#include "cscan.h"

#include "pieces.h"

/* The letter of a control character's short escape, or 0. */
static const uint8_t letters[0x20] = {['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f', ['\r'] = 'r'};

INLINED uint32_t find_controls(const uint8_t *text) { return MASK(PIECE_AT(text) < 0x20); }
INLINED uint32_t find_marks(const uint8_t *text) { return MASK((PIECE_AT(text) == '"') | (PIECE_AT(text) == '\\')); }

typedef uint8_t bytes16 __attribute__((vector_size(16)));
typedef uint64_t words2 __attribute__((vector_size(16)));

/* Copies the first and the last `size` bytes of a text. They may overlap. */
INLINED void copy_ends(void *first, void *last, const uint8_t *text, size_t count, size_t size) {
    memcpy(first, text, size);
    memcpy(last, text + count - size, size);
}

/* Whether a text has 4 to 32 bytes and needs no escape, like most names and ids. */
INLINED int is_short_and_plain(const uint8_t *text, size_t count) {
    if (count < 4 || count > PIECE) return 0;
    bytes16 low, high;
    if (count >= 16) {
        copy_ends(&low, &high, text, count, 16);
    } else if (count >= 8) {
        uint64_t first, last;
        copy_ends(&first, &last, text, count, 8);
        low = high = (bytes16)(words2){first, last};
    } else {
        uint32_t first, last;
        copy_ends(&first, &last, text, count, 4);
        low = high = (bytes16)((words2){0} + ((uint64_t)first << 32 | last));
    }
    words2 special = (words2)((low < 0x20) | (low == '"') | (low == '\\') | (high < 0x20) | (high == '"') | (high == '\\'));
    return (special[0] | special[1]) == 0;
}

/* How many bytes the escapes of a piece add. */
INLINED size_t added_bytes(const uint8_t *text) {
    size_t added = (size_t)__builtin_popcount(find_marks(text));
    for (uint32_t mask = find_controls(text); mask != 0; mask &= mask - 1) added += letters[text[__builtin_ctz(mask)]] ? 1 : 5;
    return added;
}

INLINED size_t escaped_length(const uint8_t *text, size_t count) {
    size_t length = count;
    for (; count > PIECE; text += PIECE, count -= PIECE) length += added_bytes(text);
    if (is_short_and_plain(text, count)) return length;
    _Pragma("clang loop unroll(disable) vectorize(disable)") for (size_t index = 0; index < count; index++) {
        uint8_t byte = text[index];
        length += byte >= 0x20 ? byte == '"' || byte == '\\' : letters[byte] ? 1 : 5;
    }
    return length;
}

EXPORT(size_t, escaped_length, (const uint8_t *text, size_t count), (text, count))

INLINED uint8_t *escape_byte(uint8_t byte, uint8_t *out) {
    if (byte >= 0x20) {
        if (byte == '"' || byte == '\\') *out++ = '\\';
        *out++ = byte;
    } else if (letters[byte]) {
        *out++ = '\\';
        *out++ = letters[byte];
    } else {
        memcpy(out, (uint8_t[]){'\\', 'u', '0', '0', '0' + (byte >> 4), "0123456789abcdef"[byte & 15]}, 6);
        out += 6;
    }
    return out;
}

/* What follows an escape is copied as a whole piece, so two pieces of input must be left. At least that much output is left then. */
INLINED uint8_t *escape_piece(const uint8_t *text, uint8_t *out) {
    uint32_t marks = find_marks(text), controls = find_controls(text);
    COPY_PIECE(out, text);
    if (controls == 0) {
        for (; marks != 0; marks &= marks - 1) {
            size_t place = (size_t)__builtin_ctz(marks);
            out++[place] = '\\';
            COPY_PIECE(out + place, text + place);
        }
    } else {
        for (uint32_t mask = marks | controls; mask != 0; mask &= mask - 1) {
            size_t next = (size_t)__builtin_ctz(mask) + 1;
            out = escape_byte(text[next - 1], out + next - 1) - next;
            COPY_PIECE(out + next, text + next);
        }
    }
    return out + PIECE;
}

INLINED size_t escape(const uint8_t *text, size_t count, uint8_t *start) {
    uint8_t *out = start;
    for (; count >= 2 * PIECE; text += PIECE, count -= PIECE) out = escape_piece(text, out);
    if (count > PIECE && (find_marks(text) | find_controls(text)) == 0) {
        COPY_PIECE(out, text);
        out += PIECE, text += PIECE, count -= PIECE;
    }
    if (is_short_and_plain(text, count)) {
        memcpy(out, text, count);
        return (size_t)(out - start) + count;
    }
    for (size_t index = 0; index < count; index++) out = escape_byte(text[index], out);
    return (size_t)(out - start);
}

EXPORT(size_t, escape, (const uint8_t *text, size_t count, uint8_t *out), (text, count, out))
