/* Checks a URL without quoting it. A password with an unencoded character spills into the host, the port or the
 * database name, which libpq's messages repeat. */
#include "node/store/engines.h"
#include "node/store/postgres/link.h"

#include <string.h>

/* True if `cause` quotes an unknown parameter that cannot be a part of a password. */
static bool names_a_parameter(const char *url, const char *cause) {
    const char *query = strchr(url, '?');
    return strstr(cause, "invalid URI query parameter") == cause && query != NULL && strchr(query, '@') == NULL &&
           strstr(query, "password") == NULL;
}

int gs_postgres_check_url(const char *url, struct gs_problem *problem) {
    char *message = NULL;
    PQconninfoOption *options = PQconninfoParse(url, &message);
    const char *cause = options == NULL ? (message != NULL ? message : "out of memory") : NULL;
    for (const PQconninfoOption *option = options; option != NULL && option->keyword != NULL; option++) {
        const char *value = option->val != NULL ? option->val : "";
        if (strcmp(option->keyword, "port") == 0 && value[strspn(value, "0123456789, +")] != '\0') {
            cause = "the port is not a number";
        } else if (strcmp(option->keyword, "host") == 0 && strpbrk(value, "/,") == NULL && value[0] != '@' &&
                   strchr(value, '@') != NULL) {
            cause = "the host contains an @";
        }
    }
    const int error =
        cause == NULL
            ? 0
            : gs_problem_set(problem, GS_EINVAL, "DATABASE_URL", "the URL is invalid (%.*s); " GS_PG_ENCODING_ADVICE,
                             (int)strcspn(cause, names_a_parameter(url, cause) ? "\n" : ":\"\n"), cause);
    PQconninfoFree(options);
    PQfreemem(message);
    return error;
}

bool gs_pg_url_may_have_spilled(const char *url) {
    const char *authority = strstr(url, "://") != NULL ? strstr(url, "://") + 3 : url;
    const size_t user = strcspn(authority, "@/");
    const char *rest = authority + user + (authority[user] == '@' ? 1 : 0);
    return memchr(authority, ':', user) != NULL && memchr(rest, '@', strcspn(rest, "?")) != NULL;
}
