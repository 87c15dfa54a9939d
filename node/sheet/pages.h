/* Distinguishes legacy code pages by their alphabets and by where characters can occur in a word. */
#ifndef GS_NODE_SHEET_PAGES_H
#define GS_NODE_SHEET_PAGES_H

#include <stdbool.h>
#include <stdint.h>

/* Statistics of a file's high bytes (above 127). A letter here is an ASCII letter or any high byte. */
struct gs_sheet_bytes {
    uint64_t begins[128];        /* For each byte above 127, how often it begins a word. */
    uint64_t within[128];        /* For each byte above 127, how often it follows a letter. */
    uint64_t with_latin[128];    /* For each byte above 127, how often it is next to an ASCII letter. */
    uint64_t between_latin[128]; /* For each byte above 127, how often it is between two ASCII letters. */
    /* For each byte above 127, how often it is inside a word and next to a lowercase ASCII letter. */
    uint64_t beside_small[128];
    uint64_t before_digit[128]; /* For each byte above 127, how often it precedes a digit. */
    uint64_t first[128];        /* The offset of each byte's first occurrence. */
    uint32_t pairs[128][128];   /* pairs[a][b] counts how often b follows a. */
    uint64_t latin;             /* The number of ASCII letters in words that also have bytes above 127. */
    uint64_t others;            /* The number of bytes above 127 in words that also have ASCII letters. */
    uint64_t run, odd_runs;     /* The length of the current run of high bytes, and the number of odd-length runs. */
    /* `leads` counts the bytes that could begin a double-byte character: every second byte in a run of bytes above 127.
     * `far_leads` counts those that would begin a common Chinese, Japanese or Korean character. */
    uint64_t leads, far_leads;
};

enum { GS_SHEET_PAGES = 13 };

enum gs_sheet_fit {
    GS_SHEET_UNFIT,
    GS_SHEET_ODD,  /* The text is possible, but is mostly uppercase or has symbols inside words. */
    GS_SHEET_CLEAN /* The words and symbols look natural. */
};

/* Returns the name of a code page, for use with iconv and in messages. */
const char *gs_sheet_page_name(int page);
/* True for an obsolete code page, which is considered only if no other page is GS_SHEET_CLEAN. */
bool gs_sheet_page_is_old(int page);
/* Returns the code point of a high byte in this code page, or 0 if it is undefined. */
uint32_t gs_sheet_page_read(int page, uint8_t byte);
/* Rates whether the code page decodes the bytes to words of one alphabet, with symbols in plausible positions. */
enum gs_sheet_fit gs_sheet_page_fit(int page, const struct gs_sheet_bytes *bytes);
/* Returns the name of a double-byte encoding that fits the bytes, or NULL. */
const char *gs_sheet_far_name(const struct gs_sheet_bytes *bytes);

#endif
