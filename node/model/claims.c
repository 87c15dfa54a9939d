#include "node/model/claims.h"

#include <globalstate/once.h>
#include <globalstate/schema.h>

#include <stdlib.h>

struct gs_claim {
    struct gs_table_entry entry;
    struct gs_claim *newer;
    uint64_t key[2];
    int64_t amount; /* the greatest so far */
};

static void drop_oldest(struct gs_claims *claims) {
    struct gs_claim *claim = claims->oldest;
    claims->oldest = claim->newer;
    gs_table_remove(&claims->table, &claim->entry);
    free(claim);
}

static struct gs_claim *obtain(struct gs_claims *claims, uint64_t counter, uint64_t hash) {
    const uint64_t key[2] = {counter, hash};
    struct gs_claim *claim = (struct gs_claim *)gs_table_find(&claims->table, gs_slice_make(key, sizeof key));
    if (claim != NULL) {
        return claim;
    }
    if (claims->table.count >= GS_CLAIMS_MAX) {
        drop_oldest(claims);
    }
    claim = malloc(sizeof *claim);
    *claim = (struct gs_claim){.key = {counter, hash}};
    claim->entry.key = gs_slice_make(claim->key, sizeof claim->key);
    gs_table_insert(&claims->table, &claim->entry);
    *(claims->oldest != NULL ? &claims->newest->newer : &claims->oldest) = claim;
    claims->newest = claim;
    return claim;
}

void gs_claims_add(struct gs_claims *claims, uint64_t counter, const struct gs_change *change, int64_t *ret_gain) {
    int64_t gain = gs_change_gain(change);
    const uint64_t hash = gain > 0 ? gs_change_claim(change) : 0;
    if (hash != 0) {
        struct gs_claim *claim = obtain(claims, counter, hash);
        gain = gain > claim->amount ? gain - claim->amount : 0;
        claim->amount += gain;
    }
    *ret_gain = gain;
}

void gs_claims_close(struct gs_claims *claims) {
    while (claims->oldest != NULL) {
        drop_oldest(claims);
    }
    gs_table_close(&claims->table);
}
