#include "node/store/state_sweep.h"

#include "node/store/store.h"

void gs_state_page_add(struct gs_state_page *page, const struct gs_state_key *key) {
    struct gs_state_key *copy = &page->keys[page->count++];
    *copy = *key;
    copy->type.bytes = gs_arena_copy(&page->names, key->type.bytes, key->type.length);
    copy->id.bytes = gs_arena_copy(&page->names, key->id.bytes, key->id.length);
}

int gs_state_page_read(struct gs_store *store, const struct gs_state_key *from, struct gs_state_page *page) {
    const struct gs_state_sweep_methods *methods = store->methods->state_sweep;
    return methods != NULL ? methods->list(store, from, page) : 0;
}
