/* Searches over JSON text. Every function reads only bytes of [p, end) and returns a pointer within [p, end]. */
#ifndef CSCAN_H
#define CSCAN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#if defined(__SSE2__)
#include <emmintrin.h>
#elif defined(__aarch64__)
#include <arm_neon.h>
#endif

/* The first quotation mark or backslash, or end. */
static inline const uint8_t *cscan_string_stop(const uint8_t *p, const uint8_t *end) {
#if defined(__SSE2__)
    const __m128i quote = _mm_set1_epi8('"');
    const __m128i backslash = _mm_set1_epi8('\\');
    while (end - p >= 16) {
        __m128i bytes = _mm_loadu_si128((const __m128i *)p);
        __m128i hits = _mm_or_si128(_mm_cmpeq_epi8(bytes, quote), _mm_cmpeq_epi8(bytes, backslash));
        unsigned mask = (unsigned)_mm_movemask_epi8(hits);
        if (mask != 0) return p + __builtin_ctz(mask);
        p += 16;
    }
#elif defined(__aarch64__)
    while (end - p >= 16) {
        uint8x16_t bytes = vld1q_u8(p);
        uint8x16_t hits = vorrq_u8(vceqq_u8(bytes, vdupq_n_u8('"')), vceqq_u8(bytes, vdupq_n_u8('\\')));
        uint64_t nibbles = vget_lane_u64(vreinterpret_u64_u8(vshrn_n_u16(vreinterpretq_u16_u8(hits), 4)), 0);
        if (nibbles != 0) return p + (__builtin_ctzll(nibbles) >> 2);
        p += 16;
    }
#endif
    while (p < end && *p != '"' && *p != '\\') p++;
    return p;
}

/* Whether [p, stop) contains a dot. stop must not be behind end. */
static inline bool cscan_has_dot(const uint8_t *p, const uint8_t *stop, const uint8_t *end) {
#if defined(__SSE2__)
    if (stop - p <= 16 && end - p >= 16) {
        unsigned dots = (unsigned)_mm_movemask_epi8(_mm_cmpeq_epi8(_mm_loadu_si128((const __m128i *)p), _mm_set1_epi8('.')));
        return __builtin_ctz(dots | 1u << 16) < stop - p;
    }
#else
    (void)end;
#endif
    while (p < stop && *p != '.') p++;
    return p < stop;
}

/* The first byte that cannot belong to a number or literal: a comma, a closing bracket, white space or below; or end. */
static inline const uint8_t *cscan_scalar_stop(const uint8_t *p, const uint8_t *end) {
#if defined(__SSE2__)
    const __m128i space = _mm_set1_epi8(0x20);
    while (end - p >= 16) {
        __m128i bytes = _mm_loadu_si128((const __m128i *)p);
        __m128i hits = _mm_cmpeq_epi8(bytes, _mm_set1_epi8(','));
        hits = _mm_or_si128(hits, _mm_cmpeq_epi8(_mm_or_si128(bytes, space), _mm_set1_epi8('}')));
        hits = _mm_or_si128(hits, _mm_cmpeq_epi8(_mm_min_epu8(bytes, space), bytes));
        unsigned mask = (unsigned)_mm_movemask_epi8(hits);
        if (mask != 0) return p + __builtin_ctz(mask);
        p += 16;
    }
#endif
    while (p < end && *p > 0x20 && *p != ',' && (*p | 0x20) != '}') p++;
    return p;
}

/* The first byte that cannot stand in a string without an escape, that begins an escape, or that is not ASCII; or end. */
static inline const uint8_t *cscan_plain_end(const uint8_t *p, const uint8_t *end) {
#if defined(__SSE2__)
    const __m128i quote = _mm_set1_epi8('"');
    const __m128i backslash = _mm_set1_epi8('\\');
    const __m128i space = _mm_set1_epi8(0x20);
    while (end - p >= 16) {
        __m128i bytes = _mm_loadu_si128((const __m128i *)p);
        __m128i hits = _mm_or_si128(_mm_cmpeq_epi8(bytes, quote), _mm_cmpeq_epi8(bytes, backslash));
        /* As signed numbers, bytes that are not ASCII are below a space, too. */
        hits = _mm_or_si128(hits, _mm_cmplt_epi8(bytes, space));
        unsigned mask = (unsigned)_mm_movemask_epi8(hits);
        if (mask != 0) return p + __builtin_ctz(mask);
        p += 16;
    }
#elif defined(__aarch64__)
    while (end - p >= 16) {
        uint8x16_t bytes = vld1q_u8(p);
        uint8x16_t hits = vorrq_u8(vceqq_u8(bytes, vdupq_n_u8('"')), vceqq_u8(bytes, vdupq_n_u8('\\')));
        hits = vorrq_u8(hits, vcltq_s8(vreinterpretq_s8_u8(bytes), vdupq_n_s8(0x20)));
        uint64_t nibbles = vget_lane_u64(vreinterpret_u64_u8(vshrn_n_u16(vreinterpretq_u16_u8(hits), 4)), 0);
        if (nibbles != 0) return p + (__builtin_ctzll(nibbles) >> 2);
        p += 16;
    }
#endif
    while (p < end && *p >= 0x20 && *p < 0x80 && *p != '"' && *p != '\\') p++;
    return p;
}

/* The end of text in which only quotation marks are escaped, as in JSON text inside of a string: the first byte that is or
   begins anything else, such as the end of the string. Where less than 64 bytes are left, it may return an earlier place, but
   none inside of an escape. */
const uint8_t *cscan_escaped_quotes_end(const uint8_t *p, const uint8_t *end);

/* How many bytes of a text were read, and how many were written. */
struct cscan_copied {
    size_t read;
    size_t written;
};

/* Copies the text of a string without the backslashes before quotation marks, up to another escape. Where less than 64 bytes are
   left, it may stop earlier. The rest is then to be copied from there, even if it begins with a quotation mark. The memory at out
   must have room for the whole text, and not overlap it. */
struct cscan_copied cscan_unescape_quotes(const uint8_t *text, size_t count, uint8_t *out);

/* The length of a text with the escapes of a JSON string. */
size_t cscan_escaped_length(const uint8_t *text, size_t count);

/* Writes a text with these escapes, and returns its length. The memory at out needs room for that, and must not overlap the text. */
size_t cscan_escape(const uint8_t *text, size_t count, uint8_t *out);

/* p must be behind an opening bracket and outside strings. Returns the place behind the bracket that closes it, or end if
   there is none. The two kinds of brackets are not distinguished, because the text must be well-formed. */
const uint8_t *cscan_container_end(const uint8_t *p, const uint8_t *end);

/* The kernels that cscan_container_end chooses from, by number from 0; the first is the plain one. */
const uint8_t *cscan_container_end_with(int kernel, const uint8_t *p, const uint8_t *end);

/* How many kernels this machine can run. */
int cscan_kernel_count(void);

/* The name of a kernel. */
const char *cscan_kernel_name(int kernel);

/* Counts newlines at memory speed. Benchmarks compare matching with it. */
size_t cscan_count_newlines(const uint8_t *p, const uint8_t *end);

#endif
