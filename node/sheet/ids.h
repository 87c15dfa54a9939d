/* Ids in a sheet. A spreadsheet takes many of them for numbers or days, and saves what it made of them. What gives that
 * away is often the other ids, so all are seen before one is judged. Finds ids that are there more than once, too. */
#ifndef GS_NODE_SHEET_IDS_H
#define GS_NODE_SHEET_IDS_H

#include "node/sheet/row.h"

#include <stdbool.h>

enum { GS_SHEET_IDS_MAX = 1 << 25 /* so many are compared with each other: 256 MiB */ };

struct gs_sheet_ids {
    uint64_t count;
    uint64_t days;         /* that are spelled as a day */
    uint64_t long_numbers; /* of more digits than a spreadsheet keeps, which is 15 */
    uint64_t rounded;      /* of these, with nothing but zeros behind the 15th */
    size_t padded_length;  /* of numbers that begin with zeros; 0: none, or of different lengths */
    bool has_padded;
    size_t shortest;  /* of the numbers without zeros in front that are in use already; 0: none */
    bool is_trusted;  /* a person has said that they are right as they stand */
    uint64_t *hashes; /* owned; after gs_sheet_ids_decide those that are there more than once, in order */
    uint32_t hash_count, hash_capacity;
};

/* The id without an apostrophe that keeps spreadsheets from changing it. */
struct gs_slice gs_sheet_id(const struct gs_sheet_cell *cell);
/* Takes an id into account. 0 or GS_ENOMEM. */
int gs_sheet_ids_see(struct gs_sheet_ids *ids, const struct gs_sheet_cell *cell);
/* An id that is in use already: if such numbers begin with zeros, those of the sheet do, too. */
void gs_sheet_ids_know(struct gs_sheet_ids *ids, struct gs_slice id);
/* To be called when all were seen. */
void gs_sheet_ids_decide(struct gs_sheet_ids *ids);
/* 0, or GS_EINVAL with the reason why the row cannot be taken. */
int gs_sheet_ids_check(const struct gs_sheet_ids *ids, const struct gs_sheet_cell *cell, struct gs_problem *problem);
void gs_sheet_ids_close(struct gs_sheet_ids *ids);

/* True for a word that begins a line of totals. */
bool gs_sheet_id_is_total(struct gs_slice id);

#endif
