/* Detects duplicate ids, and ids that a spreadsheet has corrupted by converting them to numbers or dates. Often only
 * the other ids reveal that, so all ids are scanned before any is validated. */
#ifndef GS_NODE_SHEET_IDS_H
#define GS_NODE_SHEET_IDS_H

#include "node/sheet/row.h"

#include <stdbool.h>

enum { GS_SHEET_IDS_MAX = 1 << 25 /* The limit on ids checked for duplicates, which take 256 MiB. */ };

struct gs_sheet_ids {
    uint64_t count;
    uint64_t repeats;      /* After gs_sheet_ids_decide, the number of rows whose id an earlier row has. */
    uint64_t days;         /* The number of ids that look like dates. */
    uint64_t long_numbers; /* How many numeric ids exceed a spreadsheet's precision of 15 digits. */
    /* How many ids have more than 15 digits and only zeros after the 15th, as if a spreadsheet had rounded them. */
    uint64_t rounded;
    size_t padded_length; /* The length of zero-padded ids, or 0 if there are none or their lengths differ. */
    bool has_padded;
    size_t shortest;  /* The length of the shortest existing numeric id without leading zeros, or 0. */
    bool is_trusted;  /* The user has confirmed that the ids are correct. */
    uint64_t *hashes; /* The ids' hashes; owned. gs_sheet_ids_decide sorts them. */
    uint32_t hash_count, hash_capacity;
};

/* Returns the id in the cell, without the leading apostrophe that marks a spreadsheet cell as text. */
struct gs_slice gs_sheet_id(const struct gs_sheet_cell *cell);
/* Adds the cell's id to the statistics that reveal duplicate and corrupted ids. */
void gs_sheet_ids_see(struct gs_sheet_ids *ids, const struct gs_sheet_cell *cell);
/* Records an existing id. If existing ids are zero-padded, the sheet's ids are expected to be too. */
void gs_sheet_ids_know(struct gs_sheet_ids *ids, struct gs_slice id);
/* Determines which ids are duplicates. Call it after gs_sheet_ids_see has scanned all ids. */
void gs_sheet_ids_decide(struct gs_sheet_ids *ids);
/* After gs_sheet_ids_decide, returns true if a row has the id, and very rarely if none has. */
bool gs_sheet_ids_have(const struct gs_sheet_ids *ids, struct gs_slice id);
/* Validates a row's id. Returns 0, or GS_EINVAL with the reason in `problem` if the id is missing, invalid or
 * duplicated, or seems corrupted by a spreadsheet. */
int gs_sheet_ids_check(const struct gs_sheet_ids *ids, const struct gs_sheet_cell *cell, struct gs_problem *problem);
void gs_sheet_ids_close(struct gs_sheet_ids *ids);

/* True if the text has only the characters of an id, and not too many. */
bool gs_sheet_id_is_valid(struct gs_slice id);
/* True if the id is a word such as "Total" or "Sum", which labels a spreadsheet's row of totals. */
bool gs_sheet_id_is_total(struct gs_slice id);

#endif
