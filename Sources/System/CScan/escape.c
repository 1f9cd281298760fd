#include "cscan.h"

#include <string.h>

/* Becomes SSE2 or NEON, which every x86-64 and AArch64 processor has, and scalar code elsewhere. */
typedef uint8_t bytes16 __attribute__((vector_size(16)));
typedef uint64_t words2 __attribute__((vector_size(16)));

/* The letter of a control character's short escape, or 0. */
static const uint8_t letters[0x20] = {['\b'] = 'b', ['\t'] = 't', ['\n'] = 'n', ['\f'] = 'f', ['\r'] = 'r'};

static inline size_t scalar_length(const uint8_t *text, size_t count) {
    size_t length = count;
    for (size_t index = 0; index < count; index++) {
        uint8_t byte = text[index];
        length += byte >= 0x20 ? byte == '"' || byte == '\\' : letters[byte] ? 1 : 5;
    }
    return length;
}

size_t cscan_escaped_length(const uint8_t *text, size_t count) {
    size_t length = 0;
    for (; count >= 16; text += 16, count -= 16) {
        bytes16 bytes;
        memcpy(&bytes, text, 16);
        words2 controls = (words2)(bytes < 0x20), doubled = (words2)(((bytes == '"') | (bytes == '\\')) & 1);
        /* The multiplication adds up the bytes of a word. */
        length += controls[0] | controls[1] ? scalar_length(text, 16) : 16 + ((doubled[0] + doubled[1]) * 0x0101010101010101 >> 56);
    }
    return length + scalar_length(text, count);
}

static inline uint8_t *escape_byte(uint8_t byte, uint8_t *out) {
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

/* A bit for each byte of a comparison's result, the first byte lowest. */
static inline unsigned byte_mask(uint64_t word) { return (word & 0x8040201008040201) * 0x0101010101010101 >> 56; }

size_t cscan_escape(const uint8_t *text, size_t count, uint8_t *start) {
    uint8_t *out = start;
#if __BYTE_ORDER__ == __ORDER_LITTLE_ENDIAN__
    /* Pieces are copied as 16 bytes, whatever their length. That much input is left, and so at least that much output. */
    for (; count >= 32; text += 16, count -= 16) {
        bytes16 bytes;
        memcpy(&bytes, text, 16);
        memcpy(out, text, 16);
        words2 special = (words2)((bytes < 0x20) | (bytes == '"') | (bytes == '\\'));
        unsigned done = 0;
        for (unsigned mask = byte_mask(special[0]) | byte_mask(special[1]) << 8; mask != 0; mask &= mask - 1) {
            unsigned place = (unsigned)__builtin_ctz(mask);
            out = escape_byte(text[place], out + (place - done));
            done = place + 1;
            memcpy(out, text + done, 16);
        }
        out += 16 - done;
    }
#endif
    for (size_t index = 0; index < count; index++) out = escape_byte(text[index], out);
    return (size_t)(out - start);
}
