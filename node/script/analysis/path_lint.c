#include "node/script/analysis/path_lint.h"

#include "node/script/analysis/outline.h"

#define NO_VALUE                                                                                                      \
    "if the last expression of this path yields no value, the path addresses its parent; put the value into a local " \
    "variable, and write {\"bag\", name}"
#define NIL_NAME                                                                                                   \
    "if this name is nil, the path addresses its parent; write the path as one list, such as {\"bag\", name}, or " \
    "use assert(name)"

/* How a value becomes a path. */
enum {
    IS_COPIED = 1, /* The copy does not show that the original ends with nil. */
    IS_LIST = 2,   /* The value is a list of paths. */
    MODES = 4
};
/* A token's marks, which keep the analysis from repeating its work. The first five have one bit for each mode. */
enum {
    IS_TRACED = 1,                     /* an expression */
    CHANGES_TRACED = 1 << MODES,       /* the first use of a variable or of its member */
    MEMBERS_TRACED = 1 << (2 * MODES), /* the first occurrence of a word */
    CALLERS_TRACED = 1 << (3 * MODES), /* a parameter */
    RESULTS_TRACED = 1 << (4 * MODES), /* a function */
    IS_REPORTED = 1 << (5 * MODES),
    HAS_ANSWER = IS_REPORTED << 1, /* whether a function can return no value, or a variable is reassigned */
    ANSWER_IS_YES = IS_REPORTED << 2
};
enum { DEPTH_MAX = 48, MOVE_TARGET = 4 };

struct analysis {
    struct gs_outline code;
    struct gs_lint *lint;
    unsigned depth;
    uint32_t path_word;    /* any occurrence of `path` */
    uint32_t last_checked; /* by is_accepted */
    bool is_last_accepted;
};

static void trace(struct analysis *analysis, uint32_t at, unsigned mode);

static bool is(const struct analysis *analysis, uint32_t at, const char *words) {
    return gs_outline_is(&analysis->code, at, words);
}

static uint32_t outer_of(const struct analysis *analysis, uint32_t at) {
    return analysis->code.tokens[at].outer;
}

static uint32_t closing_of(const struct analysis *analysis, uint32_t at) {
    return analysis->code.tokens[at].closing;
}

static bool is_word(const struct analysis *analysis, uint32_t at) {
    return analysis->code.tokens[at].token.kind == GS_TOKEN_WORD;
}

static bool is_accepted(struct analysis *analysis, uint32_t at) {
    const struct gs_outline_token *each = &analysis->code.tokens[at];
    const struct gs_outline_token *last = &analysis->code.tokens[analysis->last_checked];
    if (each->source != last->source || each->token.line != last->token.line) { /* A line can be long. */
        analysis->last_checked = at;
        analysis->is_last_accepted = gs_token_accepts_warnings(each->source->text, each->token, each->token.line);
    }
    return analysis->is_last_accepted;
}

/* Returns false if the token already has the mark. */
static bool add_mark(struct analysis *analysis, uint32_t at, uint32_t mark) {
    const bool is_new = (analysis->code.tokens[at].marks & mark) == 0;
    analysis->code.tokens[at].marks |= mark;
    return is_new;
}

static void report(struct analysis *analysis, uint32_t at, const char *text) {
    const struct gs_outline_token *each = &analysis->code.tokens[at];
    if (add_mark(analysis, at, IS_REPORTED) && !is_accepted(analysis, at)) {
        gs_facts_add_finding(analysis->code.facts,
                             (struct gs_lint_finding){each->source->library, each->token.line, text, false});
    }
}

static bool is_reassigned(struct analysis *analysis, uint32_t declaration) {
    struct gs_outline_token *tokens = analysis->code.tokens;
    if (add_mark(analysis, declaration, HAS_ANSWER)) {
        for (uint32_t at = declaration; (at = tokens[at].next_use) != 0;) {
            if (is(analysis, at + 1, "=") && !is(analysis, outer_of(analysis, at), "{")) {
                tokens[declaration].marks |= ANSWER_IS_YES;
            }
        }
    }
    return (tokens[declaration].marks & ANSWER_IS_YES) != 0;
}

/* Returns the name of the function if the operand from `first` to `end` is a call, and otherwise 0. */
static uint32_t callee_of(const struct analysis *analysis, uint32_t first, uint32_t end) {
    const uint32_t opening = is(analysis, end - 1, ") }") ? outer_of(analysis, end - 1) : 0;
    return opening > first && is_word(analysis, opening - 1) ? opening - 1 : 0;
}

static bool is_built_in(const struct analysis *analysis, uint32_t callee) {
    return is(analysis, callee - 1, ".") && is(analysis, callee - 2, "ctx json math string table utf8");
}

/* Follows aliases such as `local key = util.item_key` to the function's own name. */
static uint32_t original_of(struct analysis *analysis, uint32_t callee) {
    for (unsigned depth = 0; depth < DEPTH_MAX && !is(analysis, callee - 1, ". :"); depth++) {
        const struct gs_outline_variable variable = gs_outline_variable(&analysis->code, callee);
        if (variable.kind != GS_VARIABLE_LOCAL || !is_word(analysis, variable.value)) {
            break;
        }
        uint32_t last = variable.value;
        while (is(analysis, last + 1, ".")) {
            last += 2;
        }
        const bool is_name = gs_outline_skip_expression(&analysis->code, variable.value) == last + 1;
        if (!(is_name || (is_built_in(analysis, last) && is(analysis, last + 1, "or"))) ||
            is_reassigned(analysis, variable.name)) {
            break;
        }
        callee = last;
    }
    return callee;
}

/* Advances `*name`, which is initially 0, to the next definition of a called function. Returns its keyword, or 0. */
static uint32_t next_definition(struct analysis *analysis, uint32_t callee, uint32_t *name) {
    const struct gs_outline *code = &analysis->code;
    callee = original_of(analysis, callee);
    const uint32_t local = is(analysis, callee - 1, ". :") ? 0 : code->tokens[callee].declaration;
    if (local != 0 && gs_outline_definition(code, local) != 0) {
        *name = *name == 0 ? local : 0;
    } else if (!is_built_in(analysis, callee)) {
        *name = *name == 0 ? gs_outline_first_definition(code, callee) : code->tokens[*name].next_definition;
    }
    return *name != 0 ? gs_outline_definition(code, *name) : 0;
}

/* Returns the function's next `return` after `after`, or 0. */
static uint32_t next_return(const struct analysis *analysis, uint32_t function, uint32_t after) {
    while (++after < closing_of(analysis, function)) {
        if (is(analysis, after, "return")) {
            return after;
        }
        after = is(analysis, after, "function") ? gs_outline_skip(&analysis->code, after) - 1 : after;
    }
    return 0;
}

/* True if the block has a `break` outside of its inner loops. */
static bool has_break(const struct analysis *analysis, uint32_t block) {
    bool is_loop = false;
    for (uint32_t at = block + 1; at < closing_of(analysis, block); at = gs_outline_skip(&analysis->code, at)) {
        if (is(analysis, at, "break") || (!is_loop && is(analysis, at, "if do") && has_break(analysis, at))) {
            return true;
        }
        is_loop = is(analysis, at, "for while") || (is_loop && !is(analysis, at, "do"));
    }
    return false;
}

/* True if a statement that ends with the token or block at `last` is an endless loop, or raises an error. */
static bool never_ends(const struct analysis *analysis, uint32_t last) {
    if (is(analysis, last, "do")) {
        return is(analysis, last - 1, "true") && is(analysis, last - 2, "while") && !has_break(analysis, last);
    }
    if (is(analysis, last, "false")) {
        return is(analysis, last - 1, "until") && !has_break(analysis, outer_of(analysis, last - 1));
    }
    return is(analysis, last, "(") &&
           (is(analysis, last - 1, "error reject") ||
            (is(analysis, last - 1, "assert") && is(analysis, last + 1, "false nil") && is(analysis, last + 2, ", )")));
}

/* True if no run reaches the end of the statements from `first` to `end`. */
static bool always_leaves(const struct analysis *analysis, uint32_t first, uint32_t end) {
    uint32_t last = 0;
    for (uint32_t at = first; at < end; at = gs_outline_skip(&analysis->code, at)) {
        if (is(analysis, at, "return")) {
            return true;
        }
        last = is(analysis, at, ";") ? last : at;
    }
    if (!is(analysis, last, "if")) {
        return never_ends(analysis, last);
    }
    bool has_else = false;
    for (uint32_t at = last + 1; at <= closing_of(analysis, last); at = gs_outline_skip(&analysis->code, at)) {
        if (is(analysis, at, "elseif else end") && !always_leaves(analysis, first, at)) {
            return false;
        }
        first = is(analysis, at, "then else") ? at + 1 : first;
        has_else = has_else || is(analysis, at, "else");
    }
    return has_else;
}

static bool may_be_empty(struct analysis *analysis, uint32_t at, unsigned depth);

/* While a function is being examined, its recursive calls count as having a value. */
static bool may_return_nothing(struct analysis *analysis, uint32_t function, unsigned depth) {
    const struct gs_outline *code = &analysis->code;
    if (add_mark(analysis, function, HAS_ANSWER)) {
        const uint32_t body = gs_outline_skip(code, gs_outline_parameters(code, function));
        bool is_empty = !always_leaves(analysis, body, closing_of(analysis, function));
        for (uint32_t each = function; !is_empty && (each = next_return(analysis, function, each)) != 0;) {
            is_empty = gs_outline_expression(code, each + 1, 0) == 0 ||
                       (gs_outline_expression(code, each + 1, 1) == 0 && may_be_empty(analysis, each + 1, depth + 1));
        }
        code->tokens[function].marks |= is_empty ? ANSWER_IS_YES : 0;
    }
    return (code->tokens[function].marks & ANSWER_IS_YES) != 0;
}

/* True if the expression can yield no value at all, not even nil. */
static bool may_be_empty(struct analysis *analysis, uint32_t at, unsigned depth) {
    const struct gs_outline *code = &analysis->code;
    const uint32_t end = gs_outline_skip_operand(code, at);
    const uint32_t callee = callee_of(analysis, at, end);
    if (gs_outline_is_operator(code, end) || is(analysis, at, "not - # ~") || depth == DEPTH_MAX) {
        return false;
    }
    if (callee == 0) { /* a call such as finders[kind](bag) */
        return is(analysis, end - 1, ")") && outer_of(analysis, end - 1) != at;
    }
    bool is_defined = false;
    for (uint32_t name = 0, function = 0; (function = next_definition(analysis, callee, &name)) != 0;) {
        if (may_return_nothing(analysis, function, depth)) {
            return true;
        }
        is_defined = true;
    }
    const uint32_t original = original_of(analysis, callee);
    const bool is_local = !is(analysis, original - 1, ". :") && code->tokens[original].declaration != 0;
    return !is_defined && (is_local || is(analysis, original, "byte select unpack"));
}

/* True if the function has tested the operand from `first` to `end` before. */
static bool is_tested(const struct analysis *analysis, uint32_t first, uint32_t end) {
    const uint32_t function = gs_outline_function(&analysis->code, first);
    const bool is_named = is_word(analysis, first);
    const uint32_t offset = is_named && is(analysis, first + 1, ".") ? 2 : 0;
    for (uint32_t use = first + offset;
         (use = is_named ? analysis->code.tokens[use].previous_use : use - 1) > function + offset;) {
        const uint32_t at = use - offset;
        uint32_t length = 0;
        while (first + length < end && gs_outline_is_same(&analysis->code, at + length, first + length)) {
            length++;
        }
        const bool is_asserted = is(analysis, at - 1, "(") && is(analysis, at - 2, "assert type");
        if (first + length == end && (is_asserted || is(analysis, at - 1, "if elseif while not and or")) &&
            (is(analysis, at + length, "then do") || (is_asserted && is(analysis, at + length, ") ,")) ||
             is(analysis, at + length, "and or") ||
             (is(analysis, at + length, "== ~=") && is(analysis, at + length + 1, "nil")))) {
            return true;
        }
    }
    return false;
}

/* True if the operand from `first` to `end` is a required member of the second parameter of `run`. */
static bool is_required_argument(const struct analysis *analysis, uint32_t first, uint32_t end) {
    const struct gs_outline_variable variable = gs_outline_variable(&analysis->code, first);
    if (end != first + 3 || !is(analysis, first + 1, ".") || variable.kind != GS_VARIABLE_PARAMETER ||
        variable.index != 1 || !is(analysis, outer_of(analysis, variable.name) - 1, "run") ||
        !is(analysis, outer_of(analysis, variable.name) - 2, "function")) {
        return false;
    }
    const struct gs_lint_argument *arguments = &analysis->lint->arguments;
    for (uint32_t i = 0; i < arguments->count; i++) {
        if (gs_slice_compare(arguments->members[i].name, analysis->code.tokens[first + 2].token.text) == 0) {
            return arguments->members[i].is_required;
        }
    }
    return false;
}

/* True if the expression is evidently not nil. */
static bool is_present(struct analysis *analysis, uint32_t at, unsigned depth) {
    const struct gs_outline *code = &analysis->code;
    const uint32_t end = gs_outline_skip_operand(code, at);
    uint32_t alternative = 0;
    bool is_conditional = false;
    for (uint32_t sign = end; gs_outline_is_operator(code, sign); sign = gs_outline_skip_operand(code, sign + 1)) {
        alternative = is(analysis, sign, "or") ? sign + 1 : alternative;
        is_conditional = is_conditional || is(analysis, sign, "and");
    }
    if (depth == DEPTH_MAX) {
        return false;
    }
    if (gs_outline_is_operator(code, end)) {
        return alternative != 0 ? is_present(analysis, alternative, depth + 1) : !is_conditional;
    }
    const uint32_t callee = callee_of(analysis, at, end);
    if (callee != 0) {
        return is(analysis, original_of(analysis, callee),
                  "assert concat create error floor format lower random reject sub tostring upper");
    }
    if (is(analysis, at, "(") && closing_of(analysis, at) == end - 1) {
        return is_present(analysis, at + 1, depth + 1);
    }
    if ((!is_word(analysis, at) && !is(analysis, at, "(")) || is_required_argument(analysis, at, end) ||
        is_tested(analysis, at, end)) {
        return true;
    }
    const struct gs_outline_variable variable = gs_outline_variable(code, at);
    return end == at + 1 && variable.name != 0 && !is_reassigned(analysis, variable.name) &&
           (variable.kind == GS_VARIABLE_LOOP ||
            (variable.value != 0 && is_present(analysis, variable.value, depth + 1)));
}

/* Returns the table whose values a loop assigns to the variable, or 0. */
static uint32_t iterated_by(const struct analysis *analysis, struct gs_outline_variable variable) {
    const bool is_value = variable.kind == GS_VARIABLE_LOOP && variable.index == 1;
    return is_value && is(analysis, variable.value, "pairs ipairs") && is(analysis, variable.value + 1, "(")
               ? variable.value + 2
               : 0;
}

/* Handles an expression that is stored in the traced table. */
static void trace_element(struct analysis *analysis, uint32_t at, unsigned mode) {
    if ((mode & IS_LIST) != 0) {
        trace(analysis, at, mode & ~(unsigned)IS_LIST);
    } else if (!is(analysis, at, "nil") && !is_present(analysis, at, 0)) {
        report(analysis, at, NIL_NAME);
    } else if (is_word(analysis, at) && gs_outline_skip_expression(&analysis->code, at) == at + 1) {
        trace(analysis, iterated_by(analysis, gs_outline_variable(&analysis->code, at)), IS_COPIED);
    }
}

static void trace_constructor(struct analysis *analysis, uint32_t opening, unsigned mode) {
    const uint32_t closing = closing_of(analysis, opening);
    for (uint32_t at = opening + 1; at < closing;) {
        const bool is_named = is_word(analysis, at) && is(analysis, at + 1, "=");
        const uint32_t value = is_named ? at + 2 : is(analysis, at, "[") ? closing_of(analysis, at) + 2 : at;
        const bool has_key = value != at;
        at = gs_outline_skip_expression(&analysis->code, value) + 1;
        const bool is_last = at >= closing && !is_named;
        if (is_last && !has_key && (mode & IS_LIST) == 0 && may_be_empty(analysis, value, 0)) {
            report(analysis, value, NO_VALUE);
        } else if ((mode & IS_LIST) != 0 || (is_last && (has_key || (mode & IS_COPIED) != 0))) {
            trace_element(analysis, value, mode);
        }
    }
}

static void trace_changes(struct analysis *analysis, uint32_t name, uint32_t member, unsigned mode);

/* Handles a call that receives the traced table as the argument at `at`. */
static void trace_argument(struct analysis *analysis, uint32_t at, unsigned mode) {
    const struct gs_outline *code = &analysis->code;
    const uint32_t opening = outer_of(analysis, at);
    const uint32_t callee = opening - 1;
    uint32_t index = 0;
    for (uint32_t each = opening + 1; each < at; each = gs_outline_skip(code, each)) {
        index += is(analysis, each, ",") ? 1 : 0;
    }
    if (is(analysis, callee, "insert") && index == 0 && gs_outline_expression(code, at, 1) != 0) {
        const uint32_t third = gs_outline_expression(code, at, 2);
        trace_element(analysis, third != 0 ? third : gs_outline_expression(code, at, 1), mode);
    } else if (is(analysis, callee, "move") && index == MOVE_TARGET) {
        trace(analysis, opening + 1, mode | IS_COPIED);
    }
    for (uint32_t name = 0, function = 0; (function = next_definition(analysis, callee, &name)) != 0;) {
        const uint32_t parameter = gs_outline_expression(code, gs_outline_parameters(code, function) + 1, index);
        if (parameter != 0) {
            trace_changes(analysis, parameter, 0, mode);
        }
    }
}

/* Follows what the code stores in a variable, or in its member if `member` is not 0. */
static void trace_changes(struct analysis *analysis, uint32_t name, uint32_t member, unsigned mode) {
    const struct gs_outline *code = &analysis->code;
    const uint32_t start = gs_outline_first_use(code, name, member);
    analysis->lint->is_incomplete |= start != 0 && analysis->depth == DEPTH_MAX;
    if (start == 0 || analysis->depth == DEPTH_MAX || !add_mark(analysis, start, (uint32_t)CHANGES_TRACED << mode)) {
        return;
    }
    analysis->depth++;
    for (uint32_t use = start; use != 0; use = code->tokens[use].next_use) {
        const uint32_t at = member != 0 ? use - 2 : use;
        const uint32_t next = use + 1;
        const uint32_t outer = outer_of(analysis, at);
        if (code->tokens[at].declaration == at) {
            continue;
        }
        const uint32_t value = gs_outline_assigned(code, at);
        const uint32_t end = gs_outline_skip_operand(code, at);
        if (value != 0 && end == next) {
            trace(analysis, value, mode);
        } else if (value != 0 && is(analysis, next, "[") && end == closing_of(analysis, next) + 1) {
            trace_element(analysis, value, mode);
        } else if (is(analysis, outer, "(") && is_word(analysis, outer - 1) && is(analysis, at - 1, "( ,") &&
                   is(analysis, next, ", )")) {
            trace_argument(analysis, at, mode);
        }
    }
    analysis->depth--;
}

/* Follows a parameter to the arguments of all calls. */
static void trace_callers(struct analysis *analysis, struct gs_outline_variable parameter, unsigned mode) {
    const struct gs_outline *code = &analysis->code;
    const uint32_t opening = outer_of(analysis, parameter.name);
    const uint32_t name = is(analysis, opening - 1, "function") ? opening - 3 : opening - 1;
    const uint32_t index = parameter.index + (is(analysis, name - 1, ":") ? 1 : 0);
    if (!is_word(analysis, name) || gs_outline_definition(code, name) == 0 ||
        !add_mark(analysis, parameter.name, (uint32_t)CALLERS_TRACED << mode)) {
        return;
    }
    for (uint32_t at = gs_outline_first_same(code, name); at != 0; at = code->tokens[at].next_same) {
        const uint32_t implicit = is(analysis, at - 1, ":") ? 1 : 0;
        if (index < implicit || gs_outline_definition(code, at) != 0 || is_built_in(analysis, at)) {
            continue;
        }
        if (is(analysis, at + 1, "(")) {
            trace(analysis, gs_outline_expression(code, at + 2, index - implicit), mode);
        } else if (is(analysis, at + 1, "{") && index == implicit) {
            trace_constructor(analysis, at + 1, mode);
        }
    }
}

static void trace_call(struct analysis *analysis, uint32_t callee, unsigned mode) {
    const uint32_t argument = is(analysis, callee + 1, "{") ? callee + 1 : callee + 2;
    if (is_built_in(analysis, callee) && is(analysis, callee, "concat copy list move")) {
        trace(analysis, argument, mode | IS_COPIED);
    } else if (is(analysis, callee, "assert")) {
        trace(analysis, argument, mode);
    }
    for (uint32_t name = 0, function = 0; (function = next_definition(analysis, callee, &name)) != 0;) {
        const bool is_new = add_mark(analysis, function, (uint32_t)RESULTS_TRACED << mode);
        for (uint32_t each = function; is_new && (each = next_return(analysis, function, each)) != 0;) {
            trace(analysis, gs_outline_expression(&analysis->code, each + 1, 0), mode);
        }
    }
}

/* Follows the values of all members with the same name. */
static void trace_members(struct analysis *analysis, uint32_t name, unsigned mode) {
    uint32_t at = gs_outline_first_same(&analysis->code, name);
    if (!add_mark(analysis, at, (uint32_t)MEMBERS_TRACED << mode)) {
        return;
    }
    for (; at != 0; at = analysis->code.tokens[at].next_same) {
        const bool is_member = is(analysis, at - 1, ".") || is(analysis, outer_of(analysis, at), "{");
        trace(analysis, is_member && is(analysis, at + 1, "=") ? at + 2 : 0, mode);
    }
}

static void trace_operand(struct analysis *analysis, uint32_t first, uint32_t end, unsigned mode) {
    const uint32_t last = end - 1;
    if (callee_of(analysis, first, end) != 0) {
        trace_call(analysis, callee_of(analysis, first, end), mode);
    } else if (is(analysis, first, "{")) {
        trace_constructor(analysis, first, mode);
    } else if (is(analysis, first, "(") && closing_of(analysis, first) == last) {
        trace(analysis, first + 1, mode);
    } else if (is(analysis, last, "]")) {
        trace_operand(analysis, first, outer_of(analysis, last), mode | IS_LIST);
    } else if (is_word(analysis, last) && last == first) {
        const struct gs_outline_variable variable = gs_outline_variable(&analysis->code, first);
        if (variable.kind == GS_VARIABLE_PARAMETER) {
            trace_callers(analysis, variable, mode);
        }
        trace(analysis, variable.kind == GS_VARIABLE_LOCAL ? variable.value : 0, mode);
        trace(analysis, iterated_by(analysis, variable), mode | IS_LIST);
        trace_changes(analysis, first, 0, mode);
    } else if (is_word(analysis, last) && is_word(analysis, first) && !is(analysis, first, "args function")) {
        trace_members(analysis, last, mode);
        if (last == first + 2) {
            trace_changes(analysis, first, last, mode);
        }
    }
}

/* Follows the expression at `at`, which may be 0. Joining a nil with `..` is an error, so of a text, only the parts
 * from table.concat matter. */
static void trace(struct analysis *analysis, uint32_t at, unsigned mode) {
    analysis->lint->is_incomplete |= at != 0 && analysis->depth == DEPTH_MAX;
    if (at == 0 || is(analysis, at, ")") || analysis->depth == DEPTH_MAX ||
        !add_mark(analysis, at, (uint32_t)IS_TRACED << mode)) {
        return;
    }
    analysis->depth++;
    for (uint32_t first = at, end = 0; first != 0; first = gs_outline_is_operator(&analysis->code, end) ? end + 1 : 0) {
        end = gs_outline_skip_operand(&analysis->code, first);
        const bool is_result = (first == at || is(analysis, first - 1, "and or")) &&
                               (!gs_outline_is_operator(&analysis->code, end) || is(analysis, end, "or"));
        if (is_result || is(analysis, callee_of(analysis, first, end), "concat")) {
            trace_operand(analysis, first, end, mode);
        }
    }
    analysis->depth--;
}

/* Returns the position of a constructor's named field, or 0. */
static uint32_t find_field(const struct analysis *analysis, uint32_t opening, const char *name) {
    for (uint32_t at = opening + 1; at < closing_of(analysis, opening); at = gs_outline_skip(&analysis->code, at)) {
        if (is(analysis, at, name) && is(analysis, at + 1, "=")) {
            return at;
        }
    }
    return 0;
}

static void trace_operation(struct analysis *analysis, uint32_t opening) {
    const uint32_t path = find_field(analysis, opening, "path");
    if (path != 0 && is_accepted(analysis, path)) {
        return;
    }
    trace(analysis, path != 0 ? path + 2 : 0, 0);
    if (is(analysis, opening - 1, "=") && is_word(analysis, opening - 2)) {
        trace_changes(analysis, opening - 2, analysis->path_word, 0); /* The variable's path may still change. */
    }
}

static void add_library(void *outline) {
    gs_outline_add(outline);
}

void gs_path_lint(struct gs_facts *facts) {
    struct analysis analysis = {.code.facts = facts, .lint = facts->lint};
    gs_outline_add(&analysis.code);
    (void)lua_getglobal(facts->lua, "require");
    if (lua_iscfunction(facts->lua, -1)) { /* A replacement cannot tell which libraries Lua has compiled. */
        gs_facts_visit_libraries(facts, add_library, &analysis.code);
    }
    for (uint32_t at = 0; analysis.path_word == 0 && at < analysis.code.count; at++) {
        if (is(&analysis, at, "path")) {
            analysis.path_word = at;
            gs_outline_index(&analysis.code);
        }
    }
    for (uint32_t at = 0; analysis.path_word != 0 && at < analysis.code.count; at++) {
        if (is(&analysis, at, "{") && find_field(&analysis, at, "op") != 0) {
            trace_operation(&analysis, at);
        }
    }
}
