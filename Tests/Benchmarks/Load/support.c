#define _GNU_SOURCE
#include "support.h"

#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

enum { VARIANTS = 4096, DEVICES = 1000, DIGITS = 9 };
static const char marker[] = "event#";
_Static_assert(sizeof marker - 1 + DIGITS == EVENT_MARK_BYTES, "a mark is the marker and the digits");
static char details[VARIANTS][2][DETAIL_BYTES + 200];

int ascending(const void *left, const void *right) {
    return (*(const double *)left > *(const double *)right) - (*(const double *)left < *(const double *)right);
}

double seconds(clockid_t clock) {
    struct timespec time;
    clock_gettime(clock, &time);
    return time.tv_sec + time.tv_nsec / 1e9;
}

void append(struct buffer *buffer, const char *bytes, size_t length) {
    if (buffer->length + length >= BUFFER_BYTES) fail("a request is too long", buffer->bytes);
    memcpy(buffer->bytes + buffer->length, bytes, length);
    buffer->bytes[buffer->length += length] = 0;
}

void append_format(struct buffer *buffer, const char *format, ...) {
    va_list arguments;
    va_start(arguments, format);
    buffer->length += vsnprintf(buffer->bytes + buffer->length, BUFFER_BYTES - buffer->length, format, arguments);
    va_end(arguments);
    if (buffer->length >= BUFFER_BYTES) fail("a request is too long", buffer->bytes);
}

void read_settings(char **arguments, const struct setting *settings) {
    for (; *arguments; arguments++) {
        const struct setting *setting = settings;
        while (setting->name && strncmp(*arguments, setting->name, strlen(setting->name))) setting++;
        if (!setting->name) fail("unknown option", *arguments);
        *setting->value = atol(*arguments + strlen(setting->name));
    }
}

/* Orders with random IDs, numbers and words, so that compression finds no more than in real events. */
void make_details(void) {
    static const char letters[] = "aaabcdeeeefghiiklmnnoopqrrssttuvwxyz       ";
    static struct buffer text;
    for (int variant = 0; variant < VARIANTS; variant++) {
        text.length = 0;
        append_format(&text, "{\"id\":\"%s%0*d\",\"kind\":\"order\",\"price\":%.2f,", marker, DIGITS, 0, random() % 100000 / 100.0);
        append_format(&text, "\"device\":\"d-%d\",", variant % DEVICES);
        append_format(&text, "\"customer\":{\"id\":\"c-%ld\",\"tier\":\"%s\"},\"items\":[", random(), random() % 2 ? "gold" : "silver");
        for (int item = 0; item < 5; item++)
            append_format(&text, "%s{\"sku\":\"%08lx%08lx\",\"count\":%ld}", item ? "," : "", random(), random(), random() % 9);
        append_format(&text, "],\"note\":\"");
        while (text.length < DETAIL_BYTES - 2) append(&text, &letters[random() % (sizeof letters - 1)], 1);
        append_format(&text, "\"}");
        memcpy(details[variant][0], text.bytes, DETAIL_BYTES);
        for (char *from = text.bytes, *to = details[variant][1]; *from; *to++ = *from++)
            if (*from == '"') *to++ = '\\';
    }
}

void append_detail(struct buffer *buffer, long number, bool escaped) {
    char *detail = details[number % VARIANTS][escaped], *digits = strchr(detail, '#');
    for (long place = DIGITS, rest = number; place > 0; place--, rest /= 10) digits[place] = '0' + rest % 10;
    append(buffer, detail, strlen(detail));
}

const char *find_event(const char *text) { return strstr(text, marker); }

long next_event_number(const char **text) {
    const char *mark = find_event(*text);
    if (!mark) return -1;
    char *end;
    long number = strtol(mark + strlen(marker), &end, 10);
    *text = end;
    return number;
}
