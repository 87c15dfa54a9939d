/* How the node treats each kind of operation or change.
 *
 * The CRDT library defines how a kind is encoded and merged (globalstate/traits.h). The table in op_properties.c
 * defines what it means to access rules, rights, rollback and analytics. Code that treats several kinds alike tests a
 * property instead of listing them. A kind without a complete row in that table does not compile. */
#ifndef GS_NODE_MODEL_OP_PROPERTIES_H
#define GS_NODE_MODEL_OP_PROPERTIES_H

#include <globalstate/delta.h>

enum gs_op_property {
    /* Properties that decide whether the node accepts an operation. */
    /* No access rule can allow players this operation, because it controls lifetimes, field types or rights. */
    GS_OPS_SERVER_ONLY = 1 << 0,

    /* Properties that describe an operation's effect on a field. */
    /* Repeating the operation would discard a later `once` increment or reset of the field. */
    GS_OPS_OVERWRITES = 1 << 2,
    GS_OPS_NAMES_ELEMENT = 1 << 3, /* The operation's value is one element of a set. */
    GS_OPS_COUNTS_ONCE = 1 << 4,   /* The operation is an increment under a `once` name. */
    GS_OPS_REVOKES = 1 << 14, /* The operation takes away the values that its writer has seen, whatever their times. */
    GS_OPS_LEAVES_VALUE = 1 << 15, /* The field exists after the change, whatever was concurrent with it. */
    /* A Lua function that issues the operation passes no value that a later write could discard. */
    GS_OPS_WRITES_NO_VALUE = 1 << 16,
    /* The operation replaces the flag or season that its writer has seen, and wins against concurrent ones. */
    GS_OPS_SUPERSEDES = 1 << 17,
    GS_OPS_REMOVES = 1 << 18,     /* The operation takes a field, an element, a member, a flag or a season away. */
    GS_OPS_READS_STATE = 1 << 19, /* In another state, the operation could fail or make another change. */
    GS_OPS_TAKES_INDEX = 1 << 20, /* The operation names a position, unless it has the ids of entries. */

    /* Properties that describe an operation's effect on the rights of a bounded counter. */
    GS_OPS_CHANGES_SHARE = 1 << 5, /* The operation adds `by` to a bounded counter and to the writer's rights. */
    /* The operation adds to a bounded counter's pool, from which a region must draw before it can spend the amount. */
    GS_OPS_FILLS_POOL = 1 << 6,
    GS_OPS_DRAWS_POOL = 1 << 7,    /* The operation turns part of a bounded counter's pool into the writer's rights. */
    GS_OPS_MOVES_RIGHTS = 1 << 8,  /* The operation moves rights from one origin to another. */
    GS_OPS_OFFERS_RIGHTS = 1 << 9, /* The operation can give rights to an origin that did not request them. */
    /* The operation's effect on rights is known only after gs_aggregate_prepare has resolved it against the state. */
    GS_OPS_IMPLIES_RIGHTS = 1 << 10,
    /* The operation can name an existing bounded counter, or a map above one, but never changes its rights. */
    GS_OPS_KEEPS_RIGHTS = 1 << 11,

    /* Properties that determine how rollbacks and compensations treat an operation. */
    /* A rollback with this operation would count twice if two regions wrote it, so it needs a lock (the "turn"). */
    GS_OPS_NEEDS_TURN = 1 << 12,
    GS_OPS_INDEPENDENT = 1 << 13, /* The operation can refer to earlier changes, but does not depend on their values. */
};

/* What analytics record as the size of a change. */
enum gs_op_size {
    GS_OP_SIZE_NONE,
    GS_OP_SIZE_AMOUNT,  /* The size is the operation's amount `by`, as a gain or a loss. */
    GS_OP_SIZE_GAIN,    /* The size is the most that the change adds to a counter (gs_change_gain). */
    GS_OP_SIZE_INITIAL, /* The size is the counter's initial value. */
    GS_OP_SIZE_SCORE,   /* The size is the absolute value of the score in `by`. */
    GS_OP_SIZE_VALUE,   /* The size is the magnitude of the operation's `value` if numeric, or else its length. */
    GS_OP_SIZE_ELEMENT, /* The size of `value`, which is one new element. */
    GS_OP_SIZE_ENTRIES, /* As GS_OP_SIZE_VALUE, but `value` is an array of new elements. */
    GS_OP_SIZE_PAYMENT, /* No size, but the change gives up an item, which can explain a gain in the same event. */
};

/* True if `kind` has at least one of `properties`. False if there is no such kind. */
bool gs_op_has(enum gs_op_kind kind, uint32_t properties);

/* Returns how analytics measure the size of an operation of this kind, or GS_OP_SIZE_NONE for an invalid kind. */
enum gs_op_size gs_op_size_of(enum gs_op_kind kind);

#endif
