/* Error codes of every library in this project, and the problem report that goes with them.
 *
 * Functions return 0 or one of the negative codes below; outputs (`ret_*`) are untouched on failure. Libraries never
 * log: what went wrong travels up as a code, and, where a person caused it, as a gs_problem that names what is wrong.
 * The table is an X-macro: code, stable name (the `code` of the HTTP problem document), default message. */
#ifndef GLOBALSTATE_ERROR_H
#define GLOBALSTATE_ERROR_H

#include <stdarg.h>

#define GS_ERROR_TABLE(X)                                                                                             \
    X(GS_ENOMEM, -1, "out_of_memory", "memory could not be allocated")                                                \
    X(GS_EINVAL, -2, "invalid_argument", "an argument is not valid")                                                  \
    X(GS_EJSON, -3, "malformed_json", "the text is not valid JSON")                                                   \
    X(GS_EDUPKEY, -4, "duplicate_key", "an object has a duplicate key")                                               \
    X(GS_EUTF8, -5, "invalid_utf8", "a string is not valid UTF-8")                                                    \
    X(GS_EDEPTH, -6, "too_deep", "the nesting is deeper than allowed")                                                \
    X(GS_ERANGE, -7, "number_out_of_range", "a number cannot be represented exactly")                                 \
    X(GS_ETOOBIG, -8, "too_large", "a size or count exceeds its limit")                                               \
    X(GS_EPATH, -9, "invalid_path", "the path is not a valid JSON Pointer for this state")                            \
    X(GS_ETYPE, -10, "type_mismatch", "the operation does not match the type of the field")                           \
    X(GS_EOVERFLOW, -11, "counter_overflow", "the counter would overflow the range of 64-bit integers")               \
    X(GS_EUNKNOWNOP, -12, "unknown_op", "the operation is unknown")                                                   \
    X(GS_EFORMAT, -13, "malformed_encoding", "the bytes are not a canonical encoding")                                \
    X(GS_EVERSION, -14, "unknown_format_version", "the data has a format version that this program does not support") \
    X(GS_ESIGNATURE, -15, "bad_signature", "the signature is invalid")                                                \
    X(GS_ECHAIN, -16, "broken_chain", "the batch does not continue its origin's hash chain")                          \
    X(GS_EGAP, -17, "sequence_gap", "batches between the applied ones and this one are missing")                      \
    X(GS_EUNTRUSTED, -18, "untrusted_origin", "no trusted key belongs to this origin")                                \
    X(GS_EOVERCLAIM, -19, "over_claim", "a delta depends on events that its origin had not applied")                  \
    X(GS_ESKEW, -20, "clock_skew", "the batch's timestamp is too far ahead of this node's clock")                     \
    X(GS_ECLUSTER, -21, "wrong_cluster", "the data belongs to another cluster")                                       \
    X(GS_ENOTFOUND, -22, "not_found", "the resource was not found")                                                   \
    X(GS_EVERSIONCONFLICT, -23, "version_conflict", "the aggregate is not at the expected version")                   \
    X(GS_EPRECONDITION, -24, "precondition_failed", "a precondition of the request failed")                           \
    X(GS_EIDEMPOTENCY, -25, "idempotency_key_reused", "the idempotency key was used for a different request")         \
    X(GS_EOVERLOADED, -26, "overloaded", "the node is overloaded")                                                    \
    X(GS_ESTORE, -27, "store_unavailable", "the region's store is unavailable or full")                               \
    X(GS_EIO, -28, "io_error", "the operating system reported an input/output error")                                 \
    X(GS_EBUSY, -29, "busy", "the resource is busy")                                                                  \
    X(GS_ECORRUPT, -30, "corrupt", "stored data does not match its checksum, hash chain or signature")                \
    X(GS_ESHUTDOWN, -31, "shutting_down", "the node is shutting down")                                                \
    X(GS_EHANDSHAKE, -32, "handshake_failed", "the peer failed authentication")                                       \
    X(GS_ECLOSED, -33, "closed", "the other side closed the connection")                                              \
    X(GS_EUNSUPPORTED, -34, "unsupported", "the operation is not supported")                                          \
    X(GS_EFORK, -35, "forked_origin", "two signed batches of one origin claim the same sequence number")              \
    X(GS_EWENTBACK, -36, "store_went_back", "the store has lost writes that it acknowledged")                         \
    X(GS_EUNCERTAIN, -37, "store_outcome_unknown",                                                                    \
      "the store became unavailable before it confirmed the write, which may still be applied: retry with the same "  \
      "Idempotency-Key")                                                                                              \
    X(GS_EBOUND, -38, "insufficient_rights", "this region does not hold enough rights of the bounded counter")        \
    X(GS_ERIGHTS, -39, "rights_left", "a bounded counter above its bound cannot be removed")                          \
    X(GS_EOVERSPENT, -40, "overspent", "a delta spends rights of a bounded counter that its origin does not hold")    \
    X(GS_EGONE, -41, "gone", "the requested history is no longer retained")                                           \
    X(GS_EENDED, -46, "origin_closed",                                                                                \
      "the batch, or a batch that it depends on, is past the sequence number at which its origin was closed")         \
    X(GS_ECLOSING, -47, "closing_unproved", "the log does not confirm a decision to close an origin")                 \
    X(GS_ERETIRED, -48, "region_retired", "this region is retired and no longer accepts writes")                      \
    X(GS_ECLOCK, -50, "clock_wrong",                                                                                  \
      "this region's clock differs from most other regions' clocks by more than GS_MAX_SKEW: writes are rejected "    \
      "until the clock is corrected")                                                                                 \
    X(GS_ENOTSTORED, -52, "not_yet_stored",                                                                           \
      "the write is stored in this region, but not yet in as many regions as requested")                              \
    X(GS_EOLDREGION, -53, "region_too_old", "another region runs a version that does not support this feature")       \
    X(GS_EGUARD, -54, "guard_failed", "a condition of the request is not met")                                        \
    X(GS_ERULE, -55, "rule_violated", "the write violates a rule of the aggregate's type")                            \
    X(GS_ECHECK, -56, "rule_failed", "a check function or an action failed with an error")                            \
    X(GS_EACCESS, -58, "access_denied", "the access rules of the type do not permit this request")                    \
    X(GS_EVOLATILE, -60, "volatile_type", "the request is not supported for a volatile type")                         \
    X(GS_EHOME, -61, "home_unreachable", "the aggregate's home region is unreachable")                                \
    X(GS_EERASED, -65, "erased", "the aggregate was erased permanently")                                              \
    X(GS_EDRAINING, -62, "draining", "this region is drained or fenced, and does not accept the request")             \
    X(GS_ENOTLINKED, -63, "not_linked", "the request needs a link to every member of the cluster")                    \
    X(GS_ELASTREGION, -64, "last_region", "the last region that accepts writes cannot be drained")                    \
    X(GS_ESEASON, -69, "wrong_season", "the leaderboard is in another season")                                        \
    X(GS_ENOTINDEXED, -70, "not_indexed", "the query uses a field that has no index")                                 \
    X(GS_EINDEXING, -71, "index_not_ready", "the index is being built")                                               \
    X(GS_ERENAME, -72, "rename_conflict", "the schema would separate a stored value from its name")                   \
    X(GS_ESUSPEND, -73, "suspension_refused", "the conditions for a suspension are not met")

enum gs_error {
    GS_OK = 0,
#define GS_ERROR_ENUM(id, value, name, message) id = value,
    GS_ERROR_TABLE(GS_ERROR_ENUM)
#undef GS_ERROR_ENUM
};

/* Stable snake_case name of `code` ("ok" for 0, "unknown_error" for anything not in the table). Static storage. */
const char *gs_error_name(int code);

/* Default one-line message of `code`. Static storage. */
const char *gs_error_message(int code);

enum { GS_PROBLEM_FIELD_MAX = 160, GS_PROBLEM_DETAIL_MAX = 240 };

/* What is wrong, for a person: `field` is the path of the culprit ("/ops/0/by"; empty when the whole is meant),
 * `detail` one sentence. Filled only on failure; both are always NUL-terminated valid UTF-8, cut to fit. */
struct gs_problem {
    int code;
    char field[GS_PROBLEM_FIELD_MAX];
    char detail[GS_PROBLEM_DETAIL_MAX];
};
#ifdef __GNUC__
/* Fills `problem` (ignored when NULL) and returns `code`, so that a failure is reported in one line:
 * `return gs_problem_set(problem, GS_EPATH, path, "…")`. `field` may be NULL. */
int gs_problem_set(struct gs_problem *problem, int code, const char *field, const char *format, ...)
    __attribute__((format(printf, 4, 5)));
#else
int gs_problem_set(struct gs_problem *problem, int code, const char *field, const char *format, ...);
#endif

#endif
