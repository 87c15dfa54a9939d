#include "node/sheet/encoding.h"

#include "node/sheet/pages.h"

#include <globalstate/codec.h>
#include <globalstate/text.h>

#include <iconv.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { BLOCK = 64 * 1024, HEAD = 4096, WORD_BEFORE = 24, WORD_BYTES = 48 };

/* What the bytes of a file are like. */
struct looking {
    uint64_t sequences;               /* The number of valid multibyte UTF-8 sequences. */
    uint64_t broken;                  /* The number of high bytes outside such sequences. */
    uint64_t word_latin, word_others; /* letters of the word that was begun */
    struct gs_sheet_bytes bytes;
};

static int set(struct gs_sheet_encoding *encoding, const char *name, uint32_t mark) {
    *encoding = (struct gs_sheet_encoding){.mark = mark, .is_utf8 = strcmp(name, "UTF-8") == 0};
    snprintf(encoding->name, sizeof encoding->name, "%s", name);
    return 1;
}

/* Returns 1 if the first bytes determine the encoding, 0 if not, or GS_EINVAL if the file is not text. */
static int from_head(const uint8_t *head, size_t length, struct gs_sheet_encoding *ret, struct gs_problem *problem) {
    static const struct {
        const char *bytes;
        size_t length;
        const char *what;
    } others[] = {{"PK\x03\x04", 4, "a workbook or an archive; open it and save the sheet as CSV (UTF-8)"},
                  {"\xd0\xcf\x11\xe0", 4, "a workbook; open it and save the sheet as CSV (UTF-8)"},
                  {"\x1f\x8b", 2, "compressed; decompress it first (gunzip)"},
                  {"%PDF", 4, "a PDF; export the table as CSV from the program that created it"}};
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++) {
        if (length >= others[i].length && memcmp(head, others[i].bytes, others[i].length) == 0) {
            return gs_problem_set(problem, GS_EINVAL, "", "the file is %s", others[i].what);
        }
    }
    size_t mark = 0;
    const char *name = gs_text_mark(gs_slice_make(head, length), &mark);
    if (name != NULL) {
        return set(ret, name, (uint32_t)mark);
    }
    size_t zeros[2] = {0};
    for (size_t i = 0; i < length; i++) {
        zeros[i % 2] += head[i] == 0;
    }
    size_t many = length / 2 * 2 / 5; /* of UTF-16 text with commas and digits, most characters have one */
    if (length >= 4 && (zeros[0] > many || zeros[1] > many) && (zeros[0] == 0 || zeros[1] == 0)) {
        return set(ret, zeros[1] > many ? "UTF-16LE" : "UTF-16BE", 0);
    }
    name = gs_text_wide_encoding(gs_slice_make(head, length));
    return name != NULL ? set(ret, name, 0) : 0;
}

static bool is_latin(uint8_t byte) {
    return (byte | 32U) >= 'a' && (byte | 32U) <= 'z';
}

static bool is_small(uint8_t byte) {
    return byte >= 'a' && byte <= 'z';
}

/* Counts the letters of the word that ends before `at`, if it has bytes above 127. */
static void end_word(struct looking *looking) {
    if (looking->word_others > 0 && looking->word_latin > 0) {
        looking->bytes.others += looking->word_others;
        looking->bytes.latin += looking->word_latin;
    }
    looking->word_others = 0;
    looking->word_latin = 0;
}

/* A run of bytes above 127 has ended. */
static void end_run(struct gs_sheet_bytes *seen) {
    seen->odd_runs += seen->run % 2;
    seen->run = 0;
}

static void count_byte(struct gs_sheet_bytes *seen, uint8_t before, uint8_t byte, uint8_t after, uint64_t offset) {
    size_t number = byte - 128U;
    if (seen->begins[number] + seen->within[number] == 0) {
        seen->first[number] = offset;
    }
    *(is_latin(before) || before >= 128 ? &seen->within[number] : &seen->begins[number]) += 1;
    seen->with_latin[number] += is_latin(before) || is_latin(after);
    seen->between_latin[number] += is_latin(before) && is_latin(after);
    seen->beside_small[number] += is_small(before) || (is_small(after) && (is_latin(before) || before >= 128));
    seen->before_digit[number] += after >= '0' && after <= '9';
    if (before >= 128) {
        seen->pairs[before - 128U][number]++;
    }
    if (seen->run++ % 2 == 0) {
        seen->leads++;
        seen->far_leads += (byte >= 0xa1 && byte <= 0xa5) || (byte >= 0xb0 && byte <= 0xd7);
    }
}

/* Counts what stands at `at`, a byte above 127; returns how many bytes were dealt with. */
static size_t scan_byte(struct looking *looking, const uint8_t *bytes, size_t at, size_t end, uint64_t offset) {
    size_t length = bytes[at] >= 0xf0 ? 4 : bytes[at] >= 0xe0 ? 3 : 2;
    bool sequence = bytes[at] >= 0xc2 && at + length <= end && gs_utf8_valid(bytes + at, length);
    looking->sequences += sequence;
    looking->broken += !sequence;
    size_t step = sequence ? length : 1;
    for (size_t i = at; i < at + step; i++) {
        count_byte(&looking->bytes, i > 0 ? bytes[i - 1] : 0, bytes[i], i + 1 < end ? bytes[i + 1] : 0, offset + i);
        looking->word_others++;
    }
    return step;
}

/* Scans the file in blocks. An incomplete sequence at the end of a block is rescanned with the next one. */
static int scan_file(const struct gs_sheet_source *source, struct looking *looking) {
    uint8_t *block = malloc(BLOCK);
    uint64_t offset = 0;
    ptrdiff_t got = block != NULL ? 1 : GS_ENOMEM;
    while (got > 0) {
        got = source->read(source->context, offset, block, BLOCK);
        size_t end = got > 0 ? (size_t)got : 0;
        size_t until = end == BLOCK ? end - 4 : end;
        size_t at = 0;
        while (at < until) {
            if (block[at] >= 128) {
                at += scan_byte(looking, block, at, end, offset);
                continue;
            }
            end_run(&looking->bytes);
            if (is_latin(block[at])) {
                looking->word_latin++;
            } else {
                end_word(looking);
            }
            at++;
        }
        offset += at;
        got = end < BLOCK && got > 0 ? 0 : got;
    }
    end_word(looking);
    end_run(&looking->bytes);
    free(block);
    return (int)got;
}

/* The word around the first byte on which two encodings differ, as one of them reads it. */
static void show(const struct gs_sheet_source *source, uint64_t offset, const char *name, char *ret_word, size_t size) {
    uint8_t bytes[WORD_BYTES];
    uint64_t from = offset > WORD_BEFORE ? offset - WORD_BEFORE : 0;
    ptrdiff_t got = source->read(source->context, from, bytes, sizeof bytes);
    size_t at = (size_t)(offset - from);
    size_t begin = at;
    size_t end = at;
    while (begin > 0 && (is_latin(bytes[begin - 1]) || bytes[begin - 1] >= 128)) {
        begin--;
    }
    while (got > 0 && end < (size_t)got && (is_latin(bytes[end]) || bytes[end] >= 128)) {
        end++;
    }
    iconv_t converter = iconv_open("UTF-8", name);
    char *in = (char *)bytes + begin;
    char *out = ret_word;
    size_t in_left = end - begin;
    size_t out_left = size - 1;
    if (converter != (iconv_t)-1) {
        (void)iconv(converter, &in, &in_left, &out, &out_left);
        iconv_close(converter);
    }
    *out = '\0';
}

/* The first byte of the file that two pages read differently, or NULL. */
static const uint64_t *difference(const struct gs_sheet_bytes *bytes, int page, int other) {
    const uint64_t *first = NULL;
    for (int i = 0; i < 128; i++) {
        bool there = bytes->begins[i] + bytes->within[i] > 0;
        if (there && (first == NULL || bytes->first[i] < *first) &&
            gs_sheet_page_read(page, (uint8_t)(i + 128)) != gs_sheet_page_read(other, (uint8_t)(i + 128))) {
            first = &bytes->first[i];
        }
    }
    return first;
}

static int ask(const struct gs_sheet_source *source, uint64_t offset, const char *one, const char *other,
               struct gs_problem *problem) {
    char words[2][WORD_BYTES * 3];
    show(source, offset, one, words[0], sizeof words[0]);
    show(source, offset, other, words[1], sizeof words[1]);
    return gs_problem_set(
        problem, GS_EINVAL, "",
        "the file's encoding is ambiguous: the text may be \"%s\" (--encoding %s) or \"%s\" (--encoding %s)", words[0],
        one, words[1], other);
}

static int from_words(const struct gs_sheet_source *source, const struct gs_sheet_bytes *bytes,
                      struct gs_sheet_encoding *ret, struct gs_problem *problem) {
    enum gs_sheet_fit fits[GS_SHEET_PAGES];
    bool is_clean = false; /* some page that is in use */
    int found = -1;
    for (int page = 0; page < GS_SHEET_PAGES; page++) {
        fits[page] = gs_sheet_page_fit(page, bytes);
        is_clean |= fits[page] == GS_SHEET_CLEAN && !gs_sheet_page_is_old(page);
    }
    for (int page = 0; page < GS_SHEET_PAGES; page++) {
        if (fits[page] == GS_SHEET_UNFIT || (is_clean && gs_sheet_page_is_old(page))) {
            continue;
        }
        const uint64_t *offset = found >= 0 ? difference(bytes, found, page) : NULL;
        if (offset != NULL) {
            return ask(source, *offset, gs_sheet_page_name(found), gs_sheet_page_name(page), problem);
        }
        found = found >= 0 ? found : page;
    }
    const char *far = gs_sheet_far_name(bytes);
    if (found >= 0 && far != NULL) {
        uint64_t first = UINT64_MAX;
        for (int i = 0; i < 128; i++) {
            bool is_there = bytes->begins[i] + bytes->within[i] > 0;
            first = is_there && bytes->first[i] < first ? bytes->first[i] : first;
        }
        return ask(source, first, gs_sheet_page_name(found), far, problem);
    }
    if (found < 0) {
        return gs_problem_set(problem, GS_EINVAL, "",
                              "the file is not UTF-8 and its encoding cannot be detected; save it as CSV UTF-8, or "
                              "specify the encoding, such as --encoding WINDOWS-1252, SHIFT_JIS or GBK");
    }
    set(ret, gs_sheet_page_name(found), 0);
    ret->from_page = true;
    return 0;
}

static int from_person(const char *wanted, const struct gs_sheet_encoding *marked, struct gs_sheet_encoding *ret,
                       struct gs_problem *problem) {
    iconv_t converter = iconv_open("UTF-8", wanted);
    if (converter == (iconv_t)-1 || strlen(wanted) >= sizeof ret->name) {
        return gs_problem_set(problem, GS_EINVAL, "",
                              "unknown encoding \"%s\"; `iconv -l` lists the supported encodings", wanted);
    }
    iconv_close(converter);
    bool utf8 = strcasecmp(wanted, "UTF-8") == 0 || strcasecmp(wanted, "UTF8") == 0;
    set(ret, utf8 ? "UTF-8" : wanted, strncmp(marked->name, "UTF", 3) == 0 ? marked->mark : 0);
    return 0;
}

int gs_sheet_encoding_find(const struct gs_sheet_source *source, const char *wanted,
                           struct gs_sheet_encoding *ret_encoding, struct gs_problem *problem) {
    uint8_t head[HEAD];
    struct gs_sheet_encoding encoding = {0};
    ptrdiff_t length = source->read(source->context, 0, head, sizeof head);
    int known = length < 0 ? (int)length : from_head(head, (size_t)length, &encoding, problem);
    if (known < 0) {
        return known == GS_EINVAL ? known : gs_problem_set(problem, known, "", "the file cannot be read");
    }
    int error = 0;
    if (wanted != NULL) {
        error = from_person(wanted, &encoding, &encoding, problem);
    } else if (known == 0) {
        struct looking *looking = calloc(1, sizeof *looking);
        error = looking != NULL ? scan_file(source, looking) : GS_ENOMEM;
        if (error != 0) {
            gs_problem_set(problem, error, "", "%s", gs_error_message(error));
        } else if (looking->broken > looking->sequences) {
            error = from_words(source, &looking->bytes, &encoding, problem);
        } else {
            set(&encoding, "UTF-8", 0); /* Rows with invalid bytes are rejected later. */
        }
        free(looking);
    }
    if (error == 0) {
        *ret_encoding = encoding;
    }
    return error;
}
