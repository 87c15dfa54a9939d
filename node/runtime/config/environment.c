#include "node/runtime/config/environment.h"

#include "node/base/stray.h"
#include "node/runtime/config/injected.h"

#include <globalstate/text.h>

#include <ctype.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>

extern char **environ;

static void copy_name(const char *entry, char ret_name[GS_PROBLEM_FIELD_MAX]) {
    (void)snprintf(ret_name, GS_PROBLEM_FIELD_MAX, "%.*s", (int)strcspn(entry, "=:"), entry);
}

void gs_environment_skip_marks(void) {
    for (char **entry = environ; *entry != NULL; entry++) {
        const size_t length = strlen(*entry);
        char *unmarked = *entry + length - gs_text_skip_mark(gs_slice_make(*entry, length)).length;
        char name[GS_PROBLEM_FIELD_MAX];
        copy_name(unmarked, name);
        if (getenv(name) == NULL) {
            *entry = unmarked;
        }
    }
}

static int check_name(const char *entry, const char *const *names, size_t count, bool rejects_unknown,
                      struct gs_problem *problem) {
    char name[GS_PROBLEM_FIELD_MAX];
    char letters[GS_PROBLEM_FIELD_MAX] = "";
    copy_name(entry, name);
    for (size_t from = strncmp(name, "export ", 7) == 0 ? 7 : 0, to = 0; name[from] != '\0'; from++) {
        if (isalnum((unsigned char)name[from]) || name[from] == '_') {
            letters[to++] = name[from];
        }
    }
    const char *stray = gs_stray_describe(gs_slice_make(name, strlen(name)));
    for (size_t i = 0; i < count; i++) {
        if (strcasecmp(letters, names[i]) == 0) {
            /* A script may export a lower-case variable from which it has set the real one. */
            const bool is_harmless = strcmp(name, letters) == 0 && entry[strlen(name)] == '=' &&
                                     (strcmp(name, names[i]) == 0 || getenv(names[i]) != NULL);
            return is_harmless ? 0
                               : gs_problem_set(problem, GS_EINVAL, name, "the name %s; write exactly %s=VALUE",
                                                stray != NULL ? stray : "is misspelled", names[i]);
        }
    }
    return !rejects_unknown || strncmp(letters, "GS_", 3) != 0 || gs_variable_is_injected(entry)
               ? 0
               : gs_problem_set(problem, GS_EINVAL, name, "unknown setting; " GS_UNKNOWN_ADVICE);
}

void gs_environment_check(const char *const *names, size_t count, bool rejects_unknown, struct gs_buffer *rejected) {
    for (char **entry = environ; *entry != NULL; entry++) {
        struct gs_problem problem = {0};
        if (check_name(*entry, names, count, rejects_unknown, &problem) != 0) {
            gs_buffer_append(rejected, &problem, sizeof problem);
        }
    }
}
