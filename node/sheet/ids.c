#include "node/sheet/ids.h"

#include "node/sheet/spelled.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>

enum { KEPT_DIGITS = 15, ID_BYTES_MAX = 128 };

struct gs_slice gs_sheet_id(const struct gs_sheet_cell *cell) {
    if (cell->kind == GS_SHEET_JSON && gs_slice_is(cell->text, "null")) {
        return (struct gs_slice){0};
    }
    bool has_apostrophe = cell->text.length > 0 && cell->text.bytes[0] == '\''; /* which no id has */
    return has_apostrophe ? gs_slice_make(cell->text.bytes + 1, cell->text.length - 1) : cell->text;
}

static size_t count_digits(struct gs_slice id) {
    size_t count = 0;
    while (count < id.length && id.bytes[count] >= '0' && id.bytes[count] <= '9') {
        count++;
    }
    return count;
}

static bool is_rounded(struct gs_slice id) {
    for (size_t i = KEPT_DIGITS; i < id.length; i++) {
        if (id.bytes[i] != '0') {
            return false;
        }
    }
    return true;
}

static bool is_day(struct gs_slice id) {
    char date[GS_SPELLED_MAX];
    return gs_spelled_date_read(id, GS_DAY_FIRST, date) || gs_spelled_date_read(id, GS_MONTH_FIRST, date);
}

/* True if a spreadsheet may have converted the id. JSON strings and text after an apostrophe are safe. */
static bool is_open(const struct gs_sheet_ids *ids, const struct gs_sheet_cell *cell) {
    return cell->kind != GS_SHEET_STRING && cell->text.bytes[0] != '\'' && !ids->is_trusted;
}

static uint64_t hash(struct gs_slice id) {
    uint64_t value = 0xcbf29ce484222325U;
    for (size_t i = 0; i < id.length; i++) {
        value = (value ^ id.bytes[i]) * 0x100000001b3U;
    }
    value = (value ^ value >> 32) * 0xd6e8feb86659fd93U;
    return value ^ value >> 32;
}

static void see_padded(struct gs_sheet_ids *ids, struct gs_slice digits) {
    if (digits.length > 1 && digits.bytes[0] == '0') {
        ids->padded_length = !ids->has_padded || ids->padded_length == digits.length ? digits.length : 0;
        ids->has_padded = true;
    }
}

void gs_sheet_ids_know(struct gs_sheet_ids *ids, struct gs_slice id) {
    if (id.length > 0 && count_digits(id) == id.length) {
        see_padded(ids, id);
        ids->shortest =
            id.bytes[0] != '0' && (ids->shortest == 0 || id.length < ids->shortest) ? id.length : ids->shortest;
    }
}

void gs_sheet_ids_see(struct gs_sheet_ids *ids, const struct gs_sheet_cell *cell) {
    struct gs_slice id = gs_sheet_id(cell);
    if (id.length == 0) {
        return;
    }
    if (ids->hash_count < GS_SHEET_IDS_MAX) {
        gs_array_grow(NULL, &ids->hashes, ids->hash_count, &ids->hash_capacity, 4096, sizeof *ids->hashes);
        ids->hashes[ids->hash_count++] = hash(id);
    }
    ids->count++;
    if (!is_open(ids, cell)) {
        return;
    }
    size_t digits = count_digits(id);
    if (digits == id.length) {
        ids->long_numbers += digits > KEPT_DIGITS;
        ids->rounded += digits > KEPT_DIGITS && is_rounded(id);
        see_padded(ids, id);
    } else if (digits > 0) {
        ids->days += is_day(id);
    }
}

static int compare(const void *a, const void *b) {
    uint64_t x = *(const uint64_t *)a;
    uint64_t y = *(const uint64_t *)b;
    return (x > y) - (x < y);
}

void gs_sheet_ids_decide(struct gs_sheet_ids *ids) {
    if (ids->hash_count > 0) {
        qsort(ids->hashes, ids->hash_count, sizeof *ids->hashes, compare);
    }
    for (uint32_t i = 1; i < ids->hash_count; i++) {
        ids->repeats += ids->hashes[i] == ids->hashes[i - 1];
    }
}

static const uint64_t *find(const struct gs_sheet_ids *ids, struct gs_slice id) {
    const uint64_t wanted = hash(id);
    return ids->hash_count > 0 ? bsearch(&wanted, ids->hashes, ids->hash_count, sizeof wanted, compare) : NULL;
}

bool gs_sheet_ids_have(const struct gs_sheet_ids *ids, struct gs_slice id) {
    return find(ids, id) != NULL;
}

static int reject(struct gs_slice id, const char *why, struct gs_problem *problem) {
    return gs_problem_set(problem, GS_EINVAL, "", "the id \"%.*s\" %s", (int)(id.length < 60 ? id.length : 60),
                          (const char *)id.bytes, why);
}

bool gs_sheet_id_is_total(struct gs_slice id) {
    static const char *const totals[] = {"total", "totals", "sum",    "summe", "gesamt",
                                         "somme", "suma",   "total:", "sum:",  "subtotal"};
    for (size_t i = 0; i < sizeof totals / sizeof totals[0]; i++) {
        if (strlen(totals[i]) == id.length && strncasecmp(totals[i], (const char *)id.bytes, id.length) == 0) {
            return true;
        }
    }
    return false;
}

static const char *why_changed(const struct gs_sheet_ids *ids, struct gs_slice id) {
    struct gs_spelled_number number;
    size_t digits = count_digits(id);
    if (digits == 0) {
        return NULL;
    }
    bool is_number = gs_spelled_number_read(id, '.', &number) || gs_spelled_number_read(id, ',', &number);
    if (is_number && number.is_cut && memchr(id.bytes, '+', id.length) != NULL) {
        return "is a long number that a spreadsheet has shortened: its digits are lost; format the column as text "
               "before you enter the ids";
    }
    if (digits == id.length && digits > KEPT_DIGITS && ids->rounded == ids->long_numbers) {
        return "seems to have lost digits: a spreadsheet keeps only 15 (--trust-ids accepts it)";
    }
    if (digits == id.length && id.bytes[0] != '0' && digits < ids->padded_length &&
        (ids->shortest == 0 || ids->shortest >= ids->padded_length)) {
        return "seems to have lost its leading zeros, which other ids have (--trust-ids accepts it)";
    }
    if (is_number && digits + 2 == id.length && memcmp(id.bytes + digits, ".0", 2) == 0) {
        return "is a number with a fraction: a program may have converted the ids to numbers (--trust-ids accepts it)";
    }
    if (digits < id.length && ids->days * 2 <= ids->count && is_day(id)) {
        return "is a date, which may be the result of a spreadsheet conversion (--trust-ids accepts it)";
    }
    return NULL;
}

bool gs_sheet_id_is_valid(struct gs_slice id) {
    bool is_valid = id.length <= ID_BYTES_MAX;
    for (size_t i = 0; is_valid && i < id.length; i++) {
        uint8_t c = id.bytes[i];
        is_valid = (c >= '0' && c <= '9') || ((c | 32) >= 'a' && (c | 32) <= 'z') || gs_sheet_is_among(c, "_.:-");
    }
    return is_valid;
}

int gs_sheet_ids_check(const struct gs_sheet_ids *ids, const struct gs_sheet_cell *cell, struct gs_problem *problem) {
    struct gs_slice id = gs_sheet_id(cell);
    if (id.length == 0) {
        return gs_problem_set(problem, GS_EINVAL, "", "%s",
                              cell->text.bytes == NULL ? "has no id member (select one with --id)"
                                                       : "has no id; add one, or begin a comment with #");
    }
    const char *why = is_open(ids, cell) ? why_changed(ids, id) : NULL;
    if (why != NULL) {
        return reject(id, why, problem);
    }
    if (!gs_sheet_id_is_valid(id)) {
        return reject(id, "must have at most 128 characters from A-Z a-z 0-9 _ . : -; a comment begins with #",
                      problem);
    }
    const uint64_t *at = ids->repeats > 0 ? find(ids, id) : NULL;
    if (at != NULL &&
        ((at > ids->hashes && at[-1] == *at) || (at + 1 < ids->hashes + ids->hash_count && at[1] == *at))) {
        return reject(id, "occurs several times in the file; none of its rows is imported", problem);
    }
    return 0;
}

void gs_sheet_ids_close(struct gs_sheet_ids *ids) {
    gs_memory_free(NULL, ids->hashes, ids->hash_capacity * sizeof *ids->hashes);
    *ids = (struct gs_sheet_ids){0};
}
