/* How the node treats each kind of operation or change.
 *
 * The CRDT library defines how a kind is encoded and merged (globalstate/traits.h). The table in op_properties.c
 * defines what it means to access rules, rights, rollback and analytics. Code that treats several kinds alike tests a
 * property instead of listing them. A kind without a complete row in that table does not compile. */
#ifndef GS_NODE_MODEL_OP_PROPERTIES_H
#define GS_NODE_MODEL_OP_PROPERTIES_H

#include <globalstate/delta.h>

enum gs_op_property {
    /* Admission. */
    GS_OPS_SERVER_ONLY = 1 << 0, /* No access rule can allow it: it controls lifetimes, field types or rights. */
    GS_OPS_NEEDS_LEVEL = 1 << 1, /* It always needs a feature level, so a write waits for the regions to declare one. */

    /* The effect on a field. */
    GS_OPS_OVERWRITES = 1 << 2,     /* Repeating it discards a one-time increment or a reset that followed it. */
    GS_OPS_ONLY_REMOVES = 1 << 3,   /* It removes a field, element or member by name, and stores nothing. */
    GS_OPS_NAMES_ELEMENT = 1 << 4,  /* Its value is one element of a set. */
    GS_OPS_DISCARDS_SCORE = 1 << 5, /* It replaces or removes a score, however good that score is. */
    GS_OPS_GROWS_LOG = 1 << 6,      /* It adds entries to a log. */
    GS_OPS_SHRINKS_LOG = 1 << 7,    /* It can delete entries from a log. */
    GS_OPS_COUNTS_ONCE = 1 << 8,    /* It is an increment under a `once` name. */

    /* The effect on the rights of a bounded counter. */
    GS_OPS_CHANGES_SHARE = 1 << 9,   /* It adds `by` to the value and to the writer's rights. */
    GS_OPS_FILLS_POOL = 1 << 10,     /* It adds an amount that a region must draw before spending it. */
    GS_OPS_DRAWS_POOL = 1 << 11,     /* It turns such an amount into the writer's rights. */
    GS_OPS_MOVES_RIGHTS = 1 << 12,   /* It moves rights from one origin to another. */
    GS_OPS_OFFERS_RIGHTS = 1 << 13,  /* It can give rights to an origin that did not expect them. */
    GS_OPS_IMPLIES_RIGHTS = 1 << 14, /* Its effect on rights is known only after it has been prepared. */

    /* Rollback and compensation. */
    GS_OPS_NEEDS_TURN = 1 << 15,     /* A rollback that contains it would count twice if two regions wrote it. */
    GS_OPS_UNDOES_ENTRIES = 1 << 16, /* A rollback uses it to restore or delete entries of a list or log. */
    GS_OPS_CONTINUED = 1 << 17,      /* Later changes continue its amount or refer to its position. */
    GS_OPS_SETS_BASELINE = 1 << 18,  /* Later changes start from what it cleared, even if it is canceled. */
    GS_OPS_INDEPENDENT = 1 << 19,    /* It does not depend on the values of the earlier changes that it names. */
    GS_OPS_SUPERSEDES = 1 << 20,     /* It replaces the values that its writer saw in the same place. */
    GS_OPS_MAY_BLOCK = 1 << 21,      /* A later operation in the same place may change nothing because of it. */
    GS_OPS_NO_REMOVAL = 1 << 22,     /* No removal by name takes away only what it wrote. */
};

/* What analytics record as the size of a change. */
enum gs_op_size {
    GS_OP_SIZE_NONE,
    GS_OP_SIZE_AMOUNT,  /* `by`, as a gain or a loss. */
    GS_OP_SIZE_GAIN,    /* The result of gs_change_gain. */
    GS_OP_SIZE_INITIAL, /* The initial value of the counter. */
    GS_OP_SIZE_SCORE,   /* The magnitude of `by`. */
    GS_OP_SIZE_VALUE,   /* The size of `value`. */
    GS_OP_SIZE_ELEMENT, /* The size of `value`, which is one new element. */
    GS_OP_SIZE_ENTRIES, /* The size of `value`, which is an array of new elements. */
    GS_OP_SIZE_PAYMENT, /* No size, but the change gives up an item, which can explain a gain in the same event. */
};

/* True if `kind` has at least one of `properties`. False if there is no such kind. */
bool gs_op_has(enum gs_op_kind kind, uint32_t properties);

/* Returns GS_OP_SIZE_NONE if there is no such kind. */
enum gs_op_size gs_op_size_of(enum gs_op_kind kind);

#endif
