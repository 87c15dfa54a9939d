/* The old code pages, and what tells them apart: alphabets, and where in a word a character may stand. */
#ifndef GS_NODE_SHEET_PAGES_H
#define GS_NODE_SHEET_PAGES_H

#include <stdbool.h>
#include <stdint.h>

/* How the bytes above 127 are used in a file. Letters are those from A to Z, and all such bytes. */
struct gs_sheet_bytes {
    uint64_t begins[128];        /* times that it stands behind no letter */
    uint64_t within[128];        /* times that it does */
    uint64_t with_latin[128];    /* times that a letter from A to Z stands beside it */
    uint64_t between_latin[128]; /* on both sides */
    uint64_t beside_small[128];  /* times that it stands in a word, and one from a to z beside it */
    uint64_t before_digit[128];  /* times that a digit stands behind it */
    uint64_t first[128];         /* offset of the first one */
    uint32_t pairs[128][128];    /* times that the second stands behind the first */
    uint64_t latin;              /* letters from A to Z in words that have such bytes */
    uint64_t others;             /* such bytes in words that have letters from A to Z */
    uint64_t run, odd_runs;      /* length of the run of such bytes that was begun; runs of an odd length */
    uint64_t leads, far_leads;   /* every second byte of a run; of these, the ones that begin a common Chinese, Japanese
                                    or Korean character */
};

enum { GS_SHEET_PAGES = 13 };

enum gs_sheet_fit {
    GS_SHEET_UNFIT,
    GS_SHEET_ODD,  /* possible, but capitals prevail, or signs join words */
    GS_SHEET_CLEAN /* words and signs as people write them */
};

/* Name of a page, for iconv and for people. */
const char *gs_sheet_page_name(int page);
/* True for pages of systems that nobody has used for long, which are thought of only if no other is clean. */
bool gs_sheet_page_is_old(int page);
/* What the page makes of a byte above 127; 0 if nothing. */
uint32_t gs_sheet_page_read(int page, uint8_t byte);
/* Whether the page's reading of these bytes is words of one alphabet, with signs that stand where signs stand. */
enum gs_sheet_fit gs_sheet_page_fit(int page, const struct gs_sheet_bytes *bytes);
/* The encoding of two bytes a character that the bytes may be in, or NULL. */
const char *gs_sheet_far_name(const struct gs_sheet_bytes *bytes);

#endif
