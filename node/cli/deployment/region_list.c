#include "node/cli/deployment/region_list.h"

#include "node/base/items.h"
#include "node/cli/deployment/settings_file.h"
#include "node/cli/files.h"
#include "node/runtime/config/url.h"
#include "node/script/lines.h"
#include "node/store/engine.h"

#include <stdio.h>
#include <string.h>

static const char blanks[] = " \t\r";
static const char host_characters[] = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_:[]";

const char *gs_listed_proxy_port(const struct gs_listed_region *region) {
    const char *port = strrchr(region->url + strlen("https:"), ':');
    return port != NULL && strchr(port, ']') == NULL ? port : ":443";
}

static int read_address(const char *host, struct gs_listed_region *region, struct gs_problem *problem) {
    const char *colon = strrchr(host, ':');
    const bool has_port = colon != NULL && strchr(colon, ']') == NULL;
    const int length = snprintf(region->address, sizeof region->address, "%s%s", host, has_port ? "" : ":8089");
    if (host[strspn(host, host_characters)] != '\0' || host == colon || length >= (int)sizeof region->address ||
        gs_transport_check_address(region->address, &(struct gs_problem){0}) != 0) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "the second column must be HOST, HOST:PORT or [IPV6]:PORT");
    }
    snprintf(region->url, sizeof region->url, "https://%.*s", has_port ? (int)(colon - host) : length, host);
    return 0;
}

static int read_database(const char *url, struct gs_problem *problem) {
    const struct gs_store_engine *engine = gs_store_engine_of(url, NULL);
    if (url[0] == '"' || url[0] == '\'') {
        return gs_problem_set(problem, GS_EINVAL, NULL, "remove the quotes around the database URL");
    }
    if (engine == NULL || (!engine->is_server && gs_store_file(url) == NULL)) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "the third column must be postgres://… or sqlite:PATH%s",
                              strchr(url, ':') == NULL ? "; begin a header line with #" : "");
    }
    if (strchr(url, '\'') != NULL) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "write a quote in the database URL as %%27");
    }
    return engine->check_url != NULL ? engine->check_url(url, problem) : 0;
}

static int read_extra(const char *word, struct gs_listed_region *region, struct gs_problem *problem) {
    const size_t scheme = strlen("https://");
    if (strncmp(word, "https://", scheme) == 0 && gs_url_is_http(word) && strlen(word) < sizeof region->url &&
        word[scheme + strspn(word + scheme, host_characters)] == '\0') {
        memcpy(region->url, word, strlen(word) + 1);
        return 0;
    }
    region->has_key = gs_public_key_parse(word, strlen(word), &region->key) == 0;
    return region->has_key ? 0
                           : gs_problem_set(problem, GS_EINVAL, NULL,
                                            "only https://HOST[:PORT] and a public key may follow the database URL, in "
                                            "which a space is %%20");
}

static bool has_taken_port(const struct gs_listed_region *region) {
    const char *port = strrchr(region->address, ':');
    return strcmp(port, gs_listed_proxy_port(region)) == 0 || strcmp(port, ":8087") == 0;
}

static int read_line(char *line, struct gs_region_list *list, struct gs_problem *problem) {
    char *rest = NULL;
    const char *name = strtok_r(line, blanks, &rest);
    if (name == NULL || name[0] == '#') {
        return 0;
    }
    const char *host = strtok_r(NULL, blanks, &rest);
    struct gs_listed_region region = {.name = name, .database_url = strtok_r(NULL, blanks, &rest)};
    if (strchr(name, ',') != NULL || (host != NULL && strchr(host, ',') != NULL)) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "separate the columns with spaces instead of commas");
    }
    if (host == NULL || region.database_url == NULL || list->count == GS_SEEDS_MAX + 1) {
        return gs_problem_set(problem, GS_EINVAL, NULL, "a line is REGION HOST DATABASE_URL, for at most %d regions",
                              GS_SEEDS_MAX + 1);
    }
    if (!gs_region_name_valid(name, strlen(name)) || name[0] == '.') {
        return gs_problem_set(
            problem, GS_EINVAL, NULL,
            "a region's name has 1 to %d characters from A-Z a-z 0-9 _ . -, and does not begin with a dot",
            GS_REGION_NAME_MAX);
    }
    int error = read_address(host, &region, problem);
    error = error != 0 ? error : read_database(region.database_url, problem);
    for (const char *word; error == 0 && (word = strtok_r(NULL, blanks, &rest)) != NULL && word[0] != '#';) {
        error = read_extra(word, &region, problem);
    }
    if (error == 0 && has_taken_port(&region)) {
        error = gs_problem_set(problem, GS_EINVAL, NULL,
                               "the second column's port is for replication, and must differ from 8087 and the "
                               "port of the clients' URL");
    }
    for (const struct gs_listed_region *other = list->regions; error == 0 && other < list->regions + list->count;
         other++) {
        if (strcmp(other->name, name) == 0 || strcmp(other->address, region.address) == 0) {
            error = gs_problem_set(problem, GS_EINVAL, NULL, "the name or the address repeats that of %s", other->name);
        }
    }
    list->regions[list->count++] = region;
    return error;
}

int gs_region_list_read(const char *path, struct gs_region_list *list, struct gs_problem *problem) {
    int error = gs_file_read(path, GS_SETTINGS_FILE_MAX, &list->text, problem);
    gs_buffer_byte(&list->text, '\n');
    struct gs_slice text = gs_contents_of(&list->text);
    for (unsigned number = 1; error == 0 && text.length > 0; number++) {
        char *line = (char *)list->text.bytes + (text.bytes - list->text.bytes);
        struct gs_problem cause = {0};
        line[gs_lines_take(&text).length] = '\0';
        if (read_line(line, list, &cause) != 0) {
            error = gs_problem_set(problem, GS_EINVAL, NULL, "%s, line %u: %s", path, number, cause.detail);
        }
    }
    return error == 0 && list->count == 0 ? gs_problem_set(problem, GS_EINVAL, NULL, "%s lists no region", path)
                                          : error;
}
