/* What a field type is. Everything that a type has to say stands in one file: what its ops are called and how they are
 * read from JSON, how stores are joined, encoded, shown, led to a document and back to an earlier state.
 *
 * README.md in this folder explains how to add a type.
 *
 * Slots marked optional may be NULL. Functions that cannot fail with anything but GS_ENOMEM leave a valid store behind
 * when they do. */
#ifndef GS_CRDT_TYPE_H
#define GS_CRDT_TYPE_H

#include "crdt/dots/dot_map.h"
#include "crdt/encoding/number.h"

#include <globalstate/aggregate.h>
#include <globalstate/traits.h>

/* clang-format off */
/* Every type and its kinds of changes: TYPE(number, functions) KIND(number, description). */
#define GS_TYPE_TABLE(TYPE, KIND) \
    TYPE(GS_TYPE_MAP, gs_type_map) KIND(GS_OP_MAKE_MAP, gs_kind_make_map) \
    TYPE(GS_TYPE_LIST, gs_type_list) KIND(GS_OP_INSERT, gs_kind_insert) KIND(GS_OP_DELETE, gs_kind_delete) \
    TYPE(GS_TYPE_SET, gs_type_set) KIND(GS_OP_ADD, gs_kind_add) KIND(GS_OP_REMOVE, gs_kind_remove) \
    TYPE(GS_TYPE_SET_RW, gs_type_set_rw) KIND(GS_OP_ADD_RW, gs_kind_add_rw) KIND(GS_OP_REMOVE_RW, gs_kind_remove_rw) \
    TYPE(GS_TYPE_BOUNDED_COUNTER, gs_type_bounded_counter) KIND(GS_OP_GRANT, gs_kind_grant) \
        KIND(GS_OP_INCREMENT_BC, gs_kind_increment_bounded) KIND(GS_OP_TRANSFER, gs_kind_transfer) \
        KIND(GS_OP_TAKEOVER, gs_kind_takeover) KIND(GS_OP_GRANT_ONCE, gs_kind_grant_once) \
        KIND(GS_OP_DRAW, gs_kind_draw) \
    TYPE(GS_TYPE_COUNTER, gs_type_counter) KIND(GS_OP_INCREMENT, gs_kind_increment) \
        KIND(GS_OP_INCREMENT_ONCE, gs_kind_increment_once) \
    TYPE(GS_TYPE_LEADERBOARD, gs_type_leaderboard) KIND(GS_OP_SCORE_TO, gs_kind_score_to) \
        KIND(GS_OP_SCORE_BY, gs_kind_score_by) KIND(GS_OP_REMOVE_MEMBER, gs_kind_remove_member) \
        KIND(GS_OP_RESET, gs_kind_reset) KIND(GS_OP_SCORE_MAX, gs_kind_score_max) \
        KIND(GS_OP_SCORE_MIN, gs_kind_score_min) KIND(GS_OP_STRIKE, gs_kind_strike) \
    TYPE(GS_TYPE_MAX, gs_type_max) KIND(GS_OP_MAX, gs_kind_max) \
    TYPE(GS_TYPE_MIN, gs_type_min) KIND(GS_OP_MIN, gs_kind_min) \
    TYPE(GS_TYPE_FLAG_EW, gs_type_flag_ew) KIND(GS_OP_ENABLE, gs_kind_enable) KIND(GS_OP_DISABLE, gs_kind_disable) \
    TYPE(GS_TYPE_FLAG_DW, gs_type_flag_dw) KIND(GS_OP_ENABLE_DW, gs_kind_enable_dw) \
        KIND(GS_OP_DISABLE_DW, gs_kind_disable_dw) \
    TYPE(GS_TYPE_HYPERLOGLOG, gs_type_hyperloglog) KIND(GS_OP_OBSERVE, gs_kind_observe) \
    TYPE(GS_TYPE_MVREGISTER, gs_type_mvregister) KIND(GS_OP_WRITE, gs_kind_write) \
    TYPE(GS_TYPE_REGISTER, gs_type_register) KIND(GS_OP_SET, gs_kind_set) \
    TYPE(GS_TYPE_LOG, gs_type_log) KIND(GS_OP_APPEND, gs_kind_append) \
        KIND(GS_OP_DELETE_ENTRIES, gs_kind_delete_entries) KIND(GS_OP_UPDATE, gs_kind_update) \
        KIND(GS_OP_RESTORE, gs_kind_restore) KIND(GS_OP_DELETE_IDS, gs_kind_delete_ids) \
    /* What goes to fields of any type. */ \
    KIND(GS_OP_UNSET, gs_kind_unset) KIND(GS_OP_CREATE, gs_kind_create) KIND(GS_OP_REQUIRE, gs_kind_require) \
    KIND(GS_OP_EXPIRE, gs_kind_expire)
/* clang-format on */

/* Kinds of changes.
 *
 * A change is encoded as [kind, index, path, parts …], the parts in the order of enum gs_part (crdt/FORMAT.md).
 Encoder,
 * decoder, JSON and prepare follow the description of the kind. */

enum gs_part {
    GS_PART_CLEARED = 1 << 0, /* what an unset takes away */
    GS_PART_DOTS = 1 << 1,    /* superseded dots */
    GS_PART_TYPE = 1 << 2,
    GS_PART_BOUND = 1 << 3,
    GS_PART_TARGET = 1 << 4,
    GS_PART_MEMBER = 1 << 5,
    GS_PART_MARKS = 1 << 6,
    GS_PART_VALUE = 1 << 7,
    GS_PART_TALLY = 1 << 8,   /* by, and, unless a new frame begins, before */
    GS_PART_SPAN = 1 << 9,    /* by and before */
    GS_PART_ANCHOR = 1 << 10, /* where in a list */
    GS_PART_ONCE = 1 << 11,   /* a name, which may be empty, and what counts once */
    GS_PART_KEEP = 1 << 12,   /* keep and placed */
    GS_PART_IDS = 1 << 13,    /* of log entries */
};

enum { GS_KIND_IN_SEASON = 64 }; /* added to the kind of a change with a member that has a season behind its path */
enum { GS_KIND_TIMED = 128 };    /* added to the kind of a score that ends with `reached` */

enum gs_kind_trait {
    GS_KIND_PRESENT = 1 << 0, /* its dot keeps the field there, whatever the type's store holds */
    GS_KIND_TAKES = 1 << 1,   /* it only takes away: at least one dot or mark, and no dot of its own stays */
    GS_KIND_MARKS = 1 << 2, /* it raises marks, or says where elements are: that stays whatever the context has seen */
    GS_KIND_AT_ROOT = 1 << 3,        /* the empty path is fine */
    GS_KIND_RUN = 1 << 4,            /* its value is an array, and each element of it has a dot */
    GS_KIND_WHOLE = 1 << 5,          /* a whole number that a client writes as 5.0 is the integer */
    GS_KIND_OWN = 1 << 6,            /* replicas write it by themselves: no client is told of it */
    GS_KIND_OF_ALL = 1 << 7,         /* it is about the aggregate, and has no path */
    GS_KIND_NOT_IDEMPOTENT = 1 << 8, /* writing the op a second time has a further effect */
    GS_KIND_BEST = 1 << 13,          /* it keeps the better of two numbers */
    GS_KIND_ATTEMPT = 1 << 14,       /* it is recorded as an attempt if it changes nothing */
    GS_KIND_SCORE = 1 << 15,         /* it may have `reached` */
};

/* One op of a client while it is read from JSON. */
struct gs_asked;

/* The member's value; empty if there is none. */
struct gs_slice gs_asked_member(const struct gs_asked *asked, const char *name);
/* True, with the text, if the member is one. */
bool gs_asked_text(const struct gs_asked *asked, const char *name, struct gs_slice *ret_text);
/* Where what is read may be put. */
struct gs_arena *gs_asked_arena(const struct gs_asked *asked);
/* Says what is wrong with `member` ("" or "/by" …). Returns `code`. */
int gs_asked_refuse(const struct gs_asked *asked, int code, const char *member, const char *message);
/* gs_whole_settle; errors are reported. */
int gs_asked_settle(const struct gs_asked *asked, struct gs_slice value, struct gs_slice *ret_value);
/* The member `by`, an integer of at least `least`, for op->value. 0 or an error that has been reported. */
int gs_asked_by(const struct gs_asked *asked, int64_t least, struct gs_op *op);

/* Exactly one of the members `value` and `values`, as an array for op->value. 0 or an error that has been reported. */
int gs_asked_values(const struct gs_asked *asked, struct gs_op *op);

/* How clients ask for a change, besides "op" and "path". */
struct gs_op_form {
    const char *needs[3];
    const char *may[6];
    /* Fills the op, whose kind and path are there; 0 or an error that has been reported. NULL: the op's value is the
     * member that the kind names, and must fit it. */
    int (*read)(const struct gs_asked *asked, struct gs_op *op);
};

/* Nothing but "op" and "path". */
extern const struct gs_op_form gs_form_plain;

/* Why an op is refused, for a person: the place in the op and what is wrong with the field, which is named before. */
struct gs_refusal {
    const char *member;
    char text[128];
};

struct gs_kind_info {
    const char *op; /* the name that clients use */
    uint8_t type;   /* 0: any */
    uint16_t parts;
    uint16_t traits;
    const char *member;                  /* of the JSON form, for GS_PART_VALUE */
    bool (*fits)(struct gs_slice value); /* what GS_PART_VALUE may be; optional: anything */
    const char *misfit;                  /* what a client hears whose value does not fit */
    /* For the kind that the client's op is on a name that nothing is under; all others of that name have none. */
    const struct gs_op_form *form;
    /* An op's arguments, before it is resolved: 0, or an error and why. Optional. */
    int (*check)(const struct gs_op *op, struct gs_refusal *refusal);
    /* True if the numbers of a decoded change can be. Optional. */
    bool (*is_valid)(const struct gs_change *change);
    /* The JSON members besides "op" and "path", each with a comma before it. Optional: they follow from the parts. */
    void (*write_op)(const struct gs_op *op, struct gs_buffer *out);
    void (*write_change)(const struct gs_change *change, struct gs_buffer *out);
};

/* NULL if there is no such kind. */
const struct gs_kind_info *gs_kind_find(int kind);
/* The kind that the client's op of `kind` is on a field of `type`, or -1. */
int gs_kind_on_type(int kind, int type);
/* The ops that are for fields of `type` alone, for a person: "add, remove". */
void gs_type_list_ops(int type, char *ret_text, size_t size);
/* The type that changes of `kind` go to; 0 if it is any, or there is no such kind. */
int gs_type_of_kind(int kind);
/* The kind that clients ask for by this name, or -1. */
int gs_kind_asked(struct gs_slice name);

/* Members of an encoded change. A tally has one member less when a new frame begins. */
uint32_t gs_kind_length(const struct gs_kind_info *info, bool fresh);

/* Origins by number in a state encoding. */
struct gs_origins {
    gs_origin *list;
    uint32_t count;
    uint32_t capacity;
    bool is_unsorted; /* they stand as they were added */
};

/* Unless it is there. 0 or GS_ENOMEM. */
int gs_origins_add(struct gs_origins *origins, struct gs_memory *memory, const gs_origin *origin);
/* The origins of an aggregate's context, and those that its stores name beside. 0 or GS_ENOMEM. */
int gs_origins_collect(struct gs_origins *origins, struct gs_memory *memory, const struct gs_aggregate *aggregate,
                       enum gs_encode_form form);
void gs_origins_close(struct gs_origins *origins, struct gs_memory *memory);
uint32_t gs_origins_number(const struct gs_origins *origins, const gs_origin *origin);

/* Writing a state encoding. */
struct gs_encoding {
    const struct gs_origins *origins; /* NULL: origins are written out */
    enum gs_encode_form form;
    struct gs_buffer *out;
    bool *used; /* by number, NULL if nobody asks: something refers to this origin */
};

/* Reading the state encoding of hostile bytes: errors stay in the reader. */
struct gs_decoding {
    struct gs_reader *reader;
    struct gs_memory *memory;
    const gs_origin *origins;
    bool *used; /* by number, NULL if nobody asks: something refers to this origin */
    uint32_t origin_count;
    bool is_unsorted; /* the origins; nor need all be used */
    const struct gs_context *context;
    uint32_t depth; /* names above */
};

/* Ops in an arena, growing. */
struct gs_op_list {
    struct gs_arena *arena;
    struct gs_op *ops;
    uint32_t count;
    uint32_t capacity;
    char reason[96]; /* why a value does not fit (GS_ETYPE), where a type can say more than that; else empty */
};

/* Appends an op; 0 or GS_ENOMEM. */
int gs_op_list_append(struct gs_op_list *list, const struct gs_op *op);
int gs_op_list_push(struct gs_op_list *list, enum gs_op_kind kind, const struct gs_path *path, struct gs_slice value);
/* The same with an integer, which the arena keeps. */
int gs_op_list_push_integer(struct gs_op_list *list, enum gs_op_kind kind, const struct gs_path *path, int64_t integer);

/* Dropping what is causally stable. */
struct gs_compacting {
    struct gs_memory *memory;
    const struct gs_context *stable;
    bool all; /* every event that the aggregate has applied is stable */
    bool keep_places;
};

/* What an unset names of a store. */
enum gs_clears {
    GS_CLEARS_DOTS,     /* the dots in it */
    GS_CLEARS_PRESENCE, /* nothing: only the field's presence goes */
    GS_CLEARS_MARKS,    /* per origin, how far a chain of increments is cancelled */
    GS_CLEARS_TREE,     /* dots of its own, and fields below */
};

/* Calls with each origin that a store names beside those of its dots. */
typedef int (*gs_origin_visit_fn)(void *context, const gs_origin *origin);

#define GS_PLACE_GONE UINT32_MAX

/* The entries of a collection (include/globalstate/entries.h), by their places, here from 0 on. */
struct gs_type_entries {
    uint32_t (*count)(const union gs_store *store);
    /* The place of a member, a name or an element. Optional: there are only places. */
    bool (*find)(const union gs_store *store, struct gs_slice value, uint32_t *ret_place);
    /* Appends `count` of them from `from` on, which are there, as JSON objects. */
    void (*write)(const union gs_store *store, uint32_t from, uint32_t count, struct gs_buffer *out);
    /* Appends a key for the gap before `place`, which has an entry on each side. `seek` returns the place after that
     * gap in a later state, whatever has been added or removed since, or false if the key is malformed. A list
     * that no longer has the gap returns false too, with the place GS_PLACE_GONE. */
    void (*mark)(const union gs_store *store, uint32_t place, struct gs_buffer *out);
    bool (*seek)(const union gs_store *store, struct gs_slice key, uint32_t *ret_place);
    /* As `seek`, for the gap before the entry that precedes the key's gap. Optional: there is no reading backward. */
    bool (*seek_back)(const union gs_store *store, struct gs_slice key, uint32_t *ret_place);
};

struct gs_type_ops {
    const char *name;
    uint32_t traits; /* enum gs_type_trait */
    /* Why a path cannot continue into a field, as the end of an error message. Optional: it continues into the value.
     */
    const char *opaque;
    const char *takes; /* what a `set` of a whole field may give it, for a person. Optional. */
    enum gs_clears clears;
    /* For types that come with a first value: the op (without path) that makes a field which says the least. NULL: a
     * field is made empty, by GS_OP_CREATE, whose dot keeps it there. */
    const struct gs_op *first;
    /* True if only `create` says enough to make a field, so that no other op does. */
    bool needs_create;
    /* True if `invert` does all that is to do, and looks at what is left of a field that is gone. */
    bool leads_back;
    /* What a `create` asks of a field that was there before, or is (`alive`); `store` NULL: there was none. 0, or an
     * error and why. Optional. */
    int (*check_create)(const union gs_store *store, bool alive, const struct gs_op *op, struct gs_refusal *refusal);
    /* The kind of change that a `set` of any value is, or -1: then `diff` finds the way. `in_document`: the value is a
     * member of an object. Optional: -1. */
    int (*set_kind)(bool in_document);
    /* For a tree whose names are no part of a path; optional. What may lie in it, without presence; it has no dots of
     * its own. */
    bool (*holds)(int type);
    /* For types whose store is `fun`; optional. The entry that is shown, NULL if there is none. */
    const struct gs_entry *(*winner)(const struct gs_dot_fun *fun);
    /* What an entry says was done; optional: "set". */
    const char *(*entry_op)(const struct gs_entry *entry);
    /* How rival entries of a `fun` are settled, for types that report it; optional. */
    const char *rule;
    bool (*are_rivals)(const struct gs_dot_fun *fun); /* optional: more than one entry */
    /* For stores that are no `fun`; optional. Calls `visit` for each conflict in the store, which lies at `path`; with
     * `met` for those of what that change names. */
    int (*visit_conflicts)(const union gs_store *store, const struct gs_path *path, const struct gs_change *met,
                           struct gs_memory *memory, gs_conflict_fn visit, void *context);
    int (*open)(union gs_store *store, struct gs_memory *memory); /* optional: zero is the empty store */
    void (*close)(union gs_store *store, struct gs_memory *memory);
    bool (*is_empty)(const union gs_store *store); /* holds nothing at all */
    /* For collections where taking every element away is what an unset of the field does: how many there are, or a few
     * more. Optional. */
    uint32_t (*count)(const union gs_store *store);
    bool (*is_alive)(const union gs_store *store);
    int (*join)(union gs_store *store, const union gs_store *other, const struct gs_joining *joining);
    void (*retain)(union gs_store *store, struct gs_memory *memory, const struct gs_context *seen); /* optional */

    /* Drops bookkeeping; values and canonical form stay. Optional. */
    void (*compact)(union gs_store *store, const struct gs_compacting *compacting);
    /* True if the store has no conflict, rights or bookkeeping, so that it may be packed. Optional: never. */
    bool (*is_settled)(const union gs_store *store);

    const struct gs_type_entries *entries; /* of collections; optional */
    /* True if this value is in what is shown: an element, a member, a name. Optional: the shown value is searched. */
    bool (*has)(const union gs_store *store, struct gs_slice value);

    /* The value that is shown, canonical and as JSON. */
    void (*write_value)(const union gs_store *store, struct gs_buffer *out);
    void (*write_json)(const union gs_store *store, struct gs_buffer *out);

    /* The payload of crdt/FORMAT.md, in both forms; decode reads the full one and reports through the reader, GS_ENOMEM
     * too. */
    void (*encode)(const union gs_store *store, const struct gs_encoding *encoding);
    void (*decode)(union gs_store *store, struct gs_decoding *decoding);
    /* Optional, for stores that name origins outside of dots. */
    int (*visit_origins)(const union gs_store *store, enum gs_encode_form form, gs_origin_visit_fn visit,
                         void *context);

    /* A change of one of the type's own kinds, and an unset. */
    int (*apply)(union gs_store *store, const struct gs_applying *applying);
    int (*collect)(const union gs_store *store, struct gs_collecting *collecting, struct gs_cleared *ret_cleared);
    int (*clear)(union gs_store *store, const struct gs_cleared *cleared, struct gs_memory *memory);

    /* Resolves an op of one of the type's own kinds, which `change->kind` names, against an alive store, or NULL if
     * there is none: fills the other members of the kind; value, member, type and target are there already. 1: a
     * change; 0: nothing to do; or an error. */
    int (*resolve)(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, struct gs_arena *arena,
                   struct gs_change *change);
    /* True if `now` still has the entries that a change, which was resolved against `seen`, updates or rewrites.
     * Only for types whose `diff` makes such ops. */
    bool (*is_current)(const union gs_store *now, const union gs_store *seen, const struct gs_change *change);
    /* For a GS_KIND_BEST change that `resolve` found to be no improvement. If it is better than all other writes, it
     * supersedes those and stays beside the winner, so that it counts if the winner is removed concurrently. Returns
     * as `resolve`. */
    int (*resolve_runner_up)(const union gs_store *store, struct gs_arena *arena, struct gs_change *change);
    /* Why `resolve` refused an op with `error`, where the type can say more than the error does: changes `refusal`.
     * Optional. */
    void (*explain)(const union gs_store *store, const struct gs_op *op, const gs_origin *writer, int error,
                    struct gs_refusal *refusal);
    /* Ops that lead from the alive store to `value` at `path`. 0, GS_ETYPE, GS_EOVERFLOW, GS_ENOMEM. Optional: a map is
     * compared member by member. */
    int (*diff)(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                struct gs_op_list *list);
    /* Ops that lead to what `past` shows, for types where a diff to the value does not. `now` is the store that is
     * there (`alive`), or what is left of one, or NULL. Optional. The ops borrow nothing from either store. Errors as
     * diff.
     */
    int (*invert)(const union gs_store *now, bool alive, const union gs_store *past, const struct gs_path *path,
                  struct gs_op_list *list);
};

#define GS_DECLARE_TYPE(number, ops) extern const struct gs_type_ops ops;
#define GS_DECLARE_KIND(number, info) extern const struct gs_kind_info info;
GS_TYPE_TABLE(GS_DECLARE_TYPE, GS_DECLARE_KIND)

/* The counter's `invert` (crdt/types/counter_back.c). */
int gs_counter_invert(const union gs_store *now, bool alive, const union gs_store *past, const struct gs_path *path,
                      struct gs_op_list *list);
/* The same, but the counter gets the value `sum`: `past` only says which increments and grants count. */
int gs_counter_invert_to(const union gs_store *now, bool alive, const struct gs_counter *past, gs_wide sum,
                         const struct gs_path *path, struct gs_op_list *list);

/* Appends the last `limit` visible entries of a log as a canonical array. */
void gs_log_write_last(const union gs_store *store, uint32_t limit, struct gs_buffer *out);
/* The log's `diff` and `invert` (crdt/types/log_diff.c). */
int gs_log_diff(const union gs_store *store, const struct gs_path *path, struct gs_slice value,
                struct gs_op_list *list);
int gs_log_invert(const union gs_store *now, bool alive, const union gs_store *past, const struct gs_path *path,
                  struct gs_op_list *list);

/* The members `by` and `once` of an op, and of a change, that counts once. */
void gs_counter_write_op_once(const struct gs_op *op, struct gs_buffer *out);
void gs_counter_write_once(const struct gs_change *change, struct gs_buffer *out);

/* The functions of `type`, or NULL if there is no such type. */
const struct gs_type_ops *gs_type_find(int type);
/* True if a field of the type may be there by its presence alone, its store being empty. A map's presence is its own.
 */
bool gs_type_has_presence(int type);
/* The kind of change that a `set` of any value is on a field of the type, or -1. */
int gs_type_set_kind(int type, bool in_document);
/* The functions of a field. */
const struct gs_type_ops *gs_field_ops(const struct gs_field *field);

/* Ops that lead a field to what a document has in its place: its type's diff, and what keeps an empty collection there.
 * Errors as diff. */
int gs_field_lead_to(const struct gs_field *field, const struct gs_path *path, struct gs_slice value,
                     struct gs_op_list *list);
/* The presence of a field that must be there; NULL when out of memory. */
struct gs_dot_set *gs_field_obtain_presence(struct gs_field *field, struct gs_memory *memory);

/* What stands before the root in a state encoding, and before a field's payload. */
void gs_state_encode_head(const struct gs_aggregate *aggregate, uint32_t version, const struct gs_origins *origins,
                          struct gs_buffer *out);
void gs_field_encode_name(const struct gs_field *field, struct gs_buffer *out);
/* A whole field. Decoding returns one that is in no map, or NULL after an error; `holds` as for gs_store_map_decode. */
void gs_field_encode(const struct gs_field *field, const struct gs_encoding *encoding);
struct gs_field *gs_field_decode(struct gs_decoding *decoding, bool (*holds)(int type));
void gs_context_encode(const struct gs_context *context, const struct gs_encoding *encoding);
/* Dots of a state encoding. */
void gs_dots_encode(const gs_dot *dots, uint32_t count, const struct gs_encoding *encoding);
/* An origin's number. */
void gs_origin_encode(const gs_origin *origin, const struct gs_encoding *encoding);
void gs_dot_set_decode(struct gs_dot_set *set, struct gs_decoding *decoding);
/* Origin by number, marking it used; false after an error. */
bool gs_origin_decode(struct gs_decoding *decoding, gs_origin *ret_origin);
/* A season that has begun; errors stay in the reader. */
uint32_t gs_season_decode(struct gs_reader *reader);
/* The season that a change of a leaderboard belongs to, or begins. */
uint32_t gs_season_of(const struct gs_change *change);
/* Reads the optional member `season` of an op. 0 or an error that has been reported. */
int gs_asked_season(const struct gs_asked *asked, struct gs_op *op);
/* Takes out of what an unset has collected the leaderboards of later seasons than `then` names, and what is empty
 * without them. Returns how many nodes are left. */
uint32_t gs_season_spare(struct gs_cleared *nodes, uint32_t count, const struct gs_cleared *then, uint32_t then_count);
/* A point of an event; errors stay in the reader. */
gs_point gs_point_decode(struct gs_reader *reader);
/* A dot that must be in the context; false after an error. */
bool gs_dot_decode(struct gs_decoding *decoding, gs_dot *ret_dot);

/* A dot in the key of a cursor (struct gs_type_entries); errors stay in the reader. */
void gs_dot_write_key(const gs_dot *dot, struct gs_buffer *out);
gs_dot gs_dot_read_key(struct gs_reader *reader);

/* Appends {"key":…,"value":…} of a map's field, under the name that it is shown by. */
void gs_map_write_entry(struct gs_slice name, const struct gs_field *field, struct gs_buffer *out);
/* Appends ,"name":value. */
void gs_map_write_member(struct gs_slice name, const struct gs_field *field, struct gs_buffer *out);

/* What an aggregate shows, written as a map is: of its root, without what is the aggregate's own (expiry.h). */
void gs_root_write_value(const struct gs_dot_map *root, struct gs_buffer *out);

struct gs_shown_name {
    struct gs_slice name;
    const struct gs_field *field;
};

/* `aliases` are further members, sorted by name; the root shows none of these names itself. */
void gs_root_write_json(const struct gs_aggregate *aggregate, const struct gs_shown_name *aliases, uint32_t alias_count,
                        struct gs_buffer *out);

/* The store of maps and leaderboards: functions that they share. */
int gs_store_map_open(union gs_store *store, struct gs_memory *memory);
void gs_store_map_close(union gs_store *store, struct gs_memory *memory);
bool gs_store_map_is_empty(const union gs_store *store);
bool gs_store_map_is_alive(const union gs_store *store);
int gs_store_map_join(union gs_store *store, const union gs_store *other, const struct gs_joining *joining);
void gs_store_map_retain(union gs_store *store, struct gs_memory *memory, const struct gs_context *seen);
void gs_store_map_compact(union gs_store *store, const struct gs_compacting *compacting);
/* What stands before the fields: a map's presence, a leaderboard's season. */
void gs_store_map_encode_own(const struct gs_dot_map *map, const struct gs_encoding *encoding);
void gs_store_map_encode(const union gs_store *store, const struct gs_encoding *encoding);
/* `holds` as in the table of types: NULL for a map, which is a level of paths. */
void gs_store_map_decode(union gs_store *store, struct gs_decoding *decoding, bool (*holds)(int type));
int gs_store_map_visit_origins(const union gs_store *store, enum gs_encode_form form, gs_origin_visit_fn visit,
                               void *context);
int gs_store_map_collect(const union gs_store *store, struct gs_collecting *collecting, struct gs_cleared *ret_cleared);
int gs_store_map_clear(union gs_store *store, const struct gs_cleared *cleared, struct gs_memory *memory);

/* The store of registers, flags, max and min: functions that they share, and the members of gs_type_ops for them. */
#define GS_STORE_FUN_METHODS_WITH(settled)                                                             \
    .close = gs_store_fun_close, .is_empty = gs_store_fun_is_empty, .is_alive = gs_store_fun_is_alive, \
    .join = gs_store_fun_join, .retain = gs_store_fun_retain, .encode = gs_store_fun_encode,           \
    .collect = gs_store_fun_collect, .clear = gs_store_fun_clear, .is_settled = (settled)
#define GS_STORE_FUN_METHODS GS_STORE_FUN_METHODS_WITH(gs_store_fun_is_settled)
void gs_store_fun_close(union gs_store *store, struct gs_memory *memory);
bool gs_store_fun_is_empty(const union gs_store *store);
bool gs_store_fun_is_alive(const union gs_store *store);
bool gs_store_fun_is_settled(const union gs_store *store);
int gs_store_fun_join(union gs_store *store, const union gs_store *other, const struct gs_joining *joining);
void gs_store_fun_retain(union gs_store *store, struct gs_memory *memory, const struct gs_context *seen);
void gs_store_fun_encode(const union gs_store *store, const struct gs_encoding *encoding);
/* `accept` says whether an entry may be there. */
void gs_store_fun_decode(union gs_store *store, struct gs_decoding *decoding,
                         bool (*accept)(gs_hlc clock, struct gs_slice value));
/* Adds `value` under the change's dot and takes away what the change supersedes. */
int gs_store_fun_apply(union gs_store *store, const struct gs_applying *applying, gs_hlc clock, struct gs_slice value);
int gs_store_fun_collect(const union gs_store *store, struct gs_collecting *collecting, struct gs_cleared *ret_cleared);
int gs_store_fun_clear(union gs_store *store, const struct gs_cleared *cleared, struct gs_memory *memory);
/* The entry of the greatest (clock, dot), or NULL. */
const struct gs_entry *gs_store_fun_latest(const struct gs_dot_fun *fun);
/* A change that supersedes every entry except `kept`: 1 or GS_ENOMEM. */
int gs_store_fun_resolve_beside(const struct gs_dot_fun *fun, const struct gs_entry *kept, struct gs_arena *arena,
                                struct gs_change *change);
/* A change that supersedes every entry: 1 or GS_ENOMEM. */
int gs_store_fun_resolve(const union gs_store *store, struct gs_arena *arena, struct gs_change *change);

#endif
