/* Replaces a damaged SQLite audit log with its readable entries. An erasure needs that, because it cannot find a name
 * in the other bytes. */
#ifndef GS_NODE_STORE_AUDIT_SALVAGE_H
#define GS_NODE_STORE_AUDIT_SALVAGE_H

#include <stdint.h>

/* Zero it before the first step. */
struct gs_audit_salvage {
    uint32_t table;
    int64_t from;      /* the next key */
    uint32_t failures; /* of consecutive searches for a key */
};

/* Copies some entries from the file `from` to the audit log `to`, which must exist. A step may be repeated. Returns 1
 * if more may be left, 0, or GS_EIO. */
int gs_audit_salvage_step(const char *from, const char *to, struct gs_audit_salvage *salvage);

#endif
