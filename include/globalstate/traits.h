/* Traits: what a field type can do, as its entry in the table of types declares it.
 *
 * Code that treats several types alike asks for a trait instead of listing the types, so that it also handles a type
 * that is added later. All functions are pure, and accept any number as a type or a kind. */
#ifndef GLOBALSTATE_TRAITS_H
#define GLOBALSTATE_TRAITS_H

#include <globalstate/delta.h>

enum gs_type_trait {
    /* These traits describe a field's value. */
    GS_TRAIT_NUMERIC = 1 << 0,     /* The value is a number. */
    GS_TRAIT_INTEGER = 1 << 1,     /* The value is an integer. Implies GS_TRAIT_NUMERIC. */
    GS_TRAIT_BOOLEAN = 1 << 2,     /* The value is true or false. */
    GS_TRAIT_ANY_VALUE = 1 << 3,   /* The value is whatever was written: a scalar, null or an array. */
    GS_TRAIT_ELEMENTS = 1 << 4,    /* The value is an array, and a query matches the individual elements. */
    GS_TRAIT_MULTI_VALUE = 1 << 5, /* The field is read as an array of all concurrently written values. */
    GS_TRAIT_COLLECTION = 1 << 6,  /* The value consists of entries that can be read page by page (entries.h). */
    GS_TRAIT_NULL_IF_EMPTY = 1 << 7,

    /* These traits describe what clients and schemas can do with a field. */
    GS_TRAIT_SETTABLE = 1 << 8,     /* A client can set the field by writing a JSON document. */
    GS_TRAIT_INDEXABLE = 1 << 9,    /* A schema can index the field with "index". */
    GS_TRAIT_VALUE_RULE = 1 << 10,  /* A schema can restrict the field's values with a "value" rule. */
    GS_TRAIT_LIMIT_RULES = 1 << 11, /* A schema can declare "min" and "max". */
    GS_TRAIT_GAIN_RULE = 1 << 12,   /* A schema can declare "maxGain". */
    GS_TRAIT_ROSTER = 1 << 13,      /* An access rule can admit the players named by the field's keys or elements. */
    GS_TRAIT_MEMBER_RULE = 1 << 14, /* An access rule's path can name a single element or member of the field. */
};

/* True if `type` has at least one of `traits`. False if there is no such type. */
bool gs_type_has(int type, uint32_t traits);

/* The type of the field that `change` writes or creates. 0 if the change applies to any type, as an unset does. */
int gs_change_type(const struct gs_change *change);

/* True if an operation of `kind` affects a single leaderboard member, which the operation's `member` field names. */
bool gs_op_names_member(int kind);

/* True if `kind` is a `max` or `min` operation, on a field or on a leaderboard score. */
bool gs_op_keeps_best(int kind);

/* True if an operation of `kind` is recorded in the event even when it changes nothing, such as a `max` below the
 * current value. A rollback of an earlier event runs these recorded *attempts* again. */
bool gs_op_may_be_attempt(int kind);

/* False if an operation of `kind` has a further effect when it is written a second time, as an increment does. */
bool gs_op_is_idempotent(int kind);

#endif
