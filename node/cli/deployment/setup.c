/* `globalstate setup`. The output folder has the files that all regions share, and a folder for each region:
 *
 *     template.env  trust  jwt-secret  admin-token
 *     REGION/       globalstate.env  proxy.env  key  trust  jwt-secret  denied */
#include "node/auth/jwt.h"
#include "node/base/clock.h"
#include "node/base/items.h"
#include "node/base/system/terminal.h"
#include "node/cli/backend/generate/emitters.h"
#include "node/cli/command_line.h"
#include "node/cli/deployment/region_list.h"
#include "node/cli/deployment/settings_file.h"
#include "node/cli/files.h"
#include "node/cli/options.h"
#include "node/model/retention.h"
#include "node/runtime/config/config.h"
#include "node/script/lines.h"
#include "node/store/engine.h"

#include <errno.h>
#include <limits.h>
#include <sodium.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

enum { TOKEN_DAYS = 30, DAY_MS = 86400000, SECRET_BYTES = 48, FILE_MAX = 16 * 1024 * 1024 };

#define TEXT(slice) (int)(slice).length, (const char *)(slice).bytes

static const char *const shared_files[] = {"template.env", "trust", "jwt-secret", "admin-token"};

struct setup {
    const char *folder;
    struct gs_region_list list;
    struct gs_buffer template, trust_text;
    struct gs_trust trust; /* of `trust_text`, before this run */
    struct gs_problem problem;
    char path[PATH_MAX];
};

/* A setting and its new value. NULL turns its line into a comment. */
struct change {
    const char *name, *value;
};

/* The settings that flags write into a new template. */
enum { CLUSTER, SUSPEND_AFTER, RETENTION, SQL_STATES, CHOICES };

/* The result is valid until the next call. `region` is "." for a shared file. */
static const char *path_of(struct setup *setup, const char *region, const char *name) {
    snprintf(setup->path, sizeof setup->path, "%s/%s%s%s", setup->folder, region[0] != '.' ? region : "",
             region[0] != '.' ? "/" : "", name);
    return setup->path;
}

static bool has_file(struct setup *setup, const char *region, const char *name) {
    return access(path_of(setup, region, name), F_OK) == 0;
}

/* A missing file leaves the buffer empty. */
static int read_file(struct setup *setup, const char *region, const char *name, struct gs_buffer *text) {
    return has_file(setup, region, name) ? gs_file_read(setup->path, FILE_MAX, text, &setup->problem) : 0;
}

static int create(struct setup *setup, const char *region, const char *name, const struct gs_buffer *text) {
    return has_file(setup, region, name)
               ? 0
               : gs_file_write_secret(setup->path, text->bytes, text->length, &setup->problem);
}

/* Replaces the line of each setting, even if it is a comment, and appends the settings that have none. */
static void edit(struct gs_slice text, const struct change *changes, size_t count, struct gs_buffer *out) {
    uint64_t done = 0;
    while (text.length > 0) {
        const struct gs_slice line = gs_lines_take(&text);
        const size_t skip = line.length > 1 && line.bytes[0] == '#' && line.bytes[1] != ' ' ? 1 : 0;
        struct gs_slice name;
        struct gs_slice value;
        size_t i =
            gs_settings_parse_line(gs_slice_make(line.bytes + skip, line.length - skip), &name, &value) ? 0 : count;
        while (i < count && !gs_slice_is(name, changes[i].name)) {
            i++;
        }
        if (i < count && changes[i].value != NULL) {
            gs_buffer_printf(out, "%s='%s'\n", changes[i].name, changes[i].value);
            done |= UINT64_C(1) << i;
        } else {
            gs_buffer_printf(out, "%s%.*s\n", i < count && skip == 0 ? "#" : "", TEXT(line));
        }
    }
    for (size_t i = 0; i < count; i++) {
        if ((done >> i & 1) == 0 && changes[i].value != NULL) {
            gs_buffer_printf(out, "%s='%s'\n", changes[i].name, changes[i].value);
        }
    }
}

static int check_choices(struct setup *setup, const struct change choices[CHOICES]) {
    if (choices[SUSPEND_AFTER].value != NULL && setup->list.count < 3) {
        return gs_problem_set(&setup->problem, GS_EINVAL, NULL, "--suspend-after needs three or more regions");
    }
    for (uint32_t i = 0; choices[SQL_STATES].value != NULL && i < setup->list.count; i++) {
        if (gs_store_file(setup->list.regions[i].database_url) != NULL) {
            return gs_problem_set(&setup->problem, GS_EINVAL, NULL,
                                  "--current-states needs PostgreSQL, but %s has SQLite", setup->list.regions[i].name);
        }
    }
    return 0;
}

/* An existing template stays as it is, so a flag must agree with it. */
static int read_template(struct setup *setup, const struct change choices[CHOICES]) {
    const char *cluster = choices[CLUSTER].value;
    int error = read_file(setup, ".", "template.env", &setup->template);
    for (const struct change *it = choices; error == 0 && setup->template.length > 0 && it < choices + CHOICES; it++) {
        if (it->value != NULL &&
            !gs_slice_is(gs_settings_find(gs_contents_of(&setup->template), it->name), it->value)) {
            error = gs_problem_set(&setup->problem, GS_EINVAL, NULL, "%s does not have %s='%s'; %s", setup->path,
                                   it->name, it->value,
                                   it == &choices[CLUSTER] ? "use another --out for another cluster"
                                                           : "set it there and in each globalstate.env");
        }
    }
    if (error != 0 || setup->template.length > 0) {
        return error;
    }
    if (cluster == NULL || !gs_region_name_valid(cluster, strlen(cluster))) {
        return gs_problem_set(
            &setup->problem, GS_EINVAL, NULL,
            "a new cluster needs --cluster with a name from A-Z a-z 0-9 _ . -, such as mygame-production");
    }
    edit(gs_characters_of(gs_gen_support_env), choices, CHOICES, &setup->template);
    return 0;
}

/* The template decides, because an earlier run or the operator may have written it. */
static void print_losses(const struct setup *setup) {
    const struct gs_slice period = gs_settings_find(gs_contents_of(&setup->template), "GS_SUSPEND_AFTER");
    const struct gs_slice retention = gs_settings_find(gs_contents_of(&setup->template), "GS_RETENTION");
    if (period.length > 0 && !gs_slice_is(period, "0") && setup->list.count >= 3) {
        gs_print("GS_SUSPEND_AFTER is %.*s: the others take over from a region that has failed for that many "
                 "milliseconds, and its unreplicated writes can be lost, although they were acknowledged.\n",
                 TEXT(period));
    } else {
        gs_print("No region is suspended automatically, so writes that need a failed region wait for it.\n");
    }
    if (retention.length > 0 && !gs_slice_is(retention, "forever")) {
        gs_print("GS_RETENTION is %.*s: older events are lost for history, rollbacks and SQL. Current states remain.\n",
                 TEXT(retention));
    } else {
        gs_print("Events are retained forever, so the databases keep growing.\n");
    }
}

/* Finds the region's existing key: in the list, in its folder, or in the trust file. These must not contradict. */
static int find_key(struct setup *setup, struct gs_listed_region *region) {
    const struct gs_trust_entry *trusted = gs_trust_find_region(&setup->trust, region->name);
    struct gs_key_pair pair;
    for (size_t i = 0; i < sizeof shared_files / sizeof shared_files[0]; i++) {
        if (strcmp(region->name, shared_files[i]) == 0) {
            return gs_problem_set(&setup->problem, GS_EINVAL, NULL,
                                  "%s is the name of a file; choose another for the region", region->name);
        }
    }
    if (has_file(setup, region->name, "key")) {
        const int error = gs_key_file_read(setup->path, &pair, &setup->problem);
        if (error != 0) {
            return error;
        }
        sodium_memzero(pair.secret_key, sizeof pair.secret_key);
        if (region->has_key && memcmp(&region->key, &pair.public_key, sizeof region->key) != 0) {
            return gs_problem_set(&setup->problem, GS_EINVAL, NULL, "%s is not the key that the list names",
                                  setup->path);
        }
        region->key = pair.public_key;
        region->has_key = true;
    }
    const struct gs_trust_entry *same = region->has_key ? gs_trust_find_key(&setup->trust, &region->key) : NULL;
    bool is_taken = same != NULL && (same->revoked || strcmp(same->region, region->name) != 0);
    for (const struct gs_listed_region *other = setup->list.regions; other < region; other++) {
        is_taken = is_taken ||
                   (region->has_key && other->has_key && memcmp(&other->key, &region->key, sizeof region->key) == 0);
    }
    if (is_taken || (region->has_key && same == NULL && trusted != NULL)) {
        return gs_problem_set(
            &setup->problem, GS_EINVAL, NULL,
            is_taken ? "the key of %s is revoked, or belongs to another region; delete it to get a new one"
                     : "the trust file has another key for %s; use globalstate trust rotate to change a key",
            region->name);
    }
    if (!region->has_key && trusted != NULL) {
        region->key = trusted->key;
        region->has_key = true;
    }
    return 0;
}

static int make_folder(struct setup *setup, const char *path) {
    return mkdir(path, 0700) == 0 || errno == EEXIST
               ? 0
               : gs_problem_set(&setup->problem, GS_EIO, NULL, "cannot create %s: %s", path, strerror(errno));
}

/* Appends the keys that the file lacks, and creates it if need be. */
static int complete_trust(struct setup *setup, const char *folder) {
    struct gs_buffer text = {0};
    struct gs_trust trust = {0};
    int error = create(setup, folder, "trust", &setup->trust_text);
    error = error != 0 ? error : read_file(setup, folder, "trust", &text);
    error = error != 0 || text.length == 0 ? error : gs_trust_file_read(setup->path, &trust, &setup->problem);
    for (const struct gs_listed_region *region = setup->list.regions;
         error == 0 && region < setup->list.regions + setup->list.count; region++) {
        char line[GS_TRUST_LINE_SIZE];
        gs_trust_line(region->name, &region->key, line);
        if (gs_trust_find_key(&trust, &region->key) == NULL) {
            FILE *file = fopen(setup->path, "ae");
            const bool lacks_newline = text.length > 0 && text.bytes[text.length - 1] != '\n';
            const bool is_written = file != NULL && (!lacks_newline || fputc('\n', file) != EOF) &&
                                    fwrite(line, strlen(line), 1, file) == 1;
            text.length = 0;
            if (file == NULL || fclose(file) != 0 || !is_written) {
                error =
                    gs_problem_set(&setup->problem, GS_EIO, NULL, "cannot write %s: %s", setup->path, strerror(errno));
            }
        }
    }
    gs_trust_close(&trust);
    gs_buffer_close(&text);
    return error;
}

/* Copies a file from the shared ones or from another region, so that a lost secret is never replaced by a new one. */
static int copy_shared(struct setup *setup, const char *folder, const char *name, const struct gs_buffer *fresh) {
    const char *source = ".";
    for (uint32_t i = 0; !has_file(setup, source, name) && i < setup->list.count; i++) {
        source = setup->list.regions[i].name;
    }
    if (!has_file(setup, source, name)) {
        return fresh != NULL
                   ? create(setup, folder, name, fresh)
                   : gs_problem_set(&setup->problem, GS_EINVAL, NULL,
                                    "%s is missing; copy it there from a running region", path_of(setup, ".", name));
    }
    struct gs_buffer secret = {0};
    int error = read_file(setup, source, name, &secret);
    error = error != 0 ? error : create(setup, folder, name, &secret);
    gs_secret_close(&secret);
    return error;
}

static int create_secret(struct setup *setup) {
    uint8_t random[SECRET_BYTES];
    char text[sodium_base64_ENCODED_LEN(SECRET_BYTES, sodium_base64_VARIANT_ORIGINAL)];
    randombytes_buf(random, sizeof random);
    sodium_bin2base64(text, sizeof text, random, sizeof random, sodium_base64_VARIANT_ORIGINAL);
    const struct gs_buffer fresh = {.bytes = (uint8_t *)text, .length = strlen(text)};
    const int error = copy_shared(setup, ".", "jwt-secret", setup->trust.count == 0 ? &fresh : NULL);
    sodium_memzero(random, sizeof random);
    sodium_memzero(text, sizeof text);
    return error;
}

static int create_token(struct setup *setup) {
    const int64_t now_s = (int64_t)(gs_machine_ms() / 1000);
    char claims[2][256];
    char id[33];
    uint8_t random[16];
    struct gs_buffer secret = {0};
    struct gs_buffer token = {0};
    randombytes_buf(random, sizeof random);
    snprintf(claims[0], sizeof claims[0], "%.*s",
             TEXT(gs_settings_find(gs_contents_of(&setup->template), "GS_JWT_ISSUER")));
    snprintf(claims[1], sizeof claims[1], "%.*s",
             TEXT(gs_settings_find(gs_contents_of(&setup->template), "GS_JWT_AUDIENCE")));
    const struct gs_jwt_claims wanted = {.subject = "operator",
                                         .scope = "admin",
                                         .id = sodium_bin2hex(id, sizeof id, random, sizeof random),
                                         .issuer = claims[0][0] != '\0' ? claims[0] : NULL,
                                         .audience = claims[1][0] != '\0' ? claims[1] : GS_JWT_AUDIENCE_DEFAULT,
                                         .issued_s = now_s,
                                         .expires_s = now_s + (int64_t)TOKEN_DAYS * 86400};
    int error = gs_file_read_secret(path_of(setup, ".", "jwt-secret"), &secret, &setup->problem);
    if (error == 0 &&
        gs_jwt_mint(&(struct gs_jwt_key){GS_JWT_HS256, gs_contents_of(&secret), {0}}, &wanted, &token) != 0) {
        error = gs_problem_set(&setup->problem, GS_EINVAL, NULL, "%s must have %d to %d bytes", setup->path,
                               GS_JWT_SECRET_MIN, GS_JWT_SECRET_MAX);
    }
    gs_buffer_byte(&token, '\n');
    error = error != 0 ? error : create(setup, ".", "admin-token", &token);
    gs_secret_close(&secret);
    gs_buffer_close(&token);
    return error;
}

/* An existing file stays as it is, so the operator must be told where it differs from a new one. Any seed will do. */
static int write_settings(struct setup *setup, const char *region, const char *name, const struct gs_buffer *wanted) {
    struct gs_buffer kept = {0};
    const int error = read_file(setup, region, name, &kept);
    for (struct gs_slice text = gs_contents_of(wanted); kept.length > 0 && text.length > 0;) {
        char setting[64];
        struct gs_slice each;
        struct gs_slice value;
        (void)gs_settings_parse_line(gs_lines_take(&text), &each, &value);
        snprintf(setting, sizeof setting, "%.*s", TEXT(each));
        if (each.length > 0 && strcmp(setting, "GS_SEEDS") != 0 &&
            gs_slice_compare(gs_settings_find(gs_contents_of(&kept), setting), value) != 0) {
            gs_print("%s was kept, but its %s differs from the list or from template.env\n", setup->path, setting);
        }
    }
    gs_buffer_close(&kept);
    return error != 0 ? error : create(setup, region, name, wanted);
}

/* A suspension needs three regions, and a single region has no peer to wait for. */
static int write_node_settings(struct setup *setup, const struct gs_listed_region *region) {
    const uint32_t count = setup->list.count;
    struct gs_buffer seeds = {0};
    struct gs_buffer text = {0};
    for (const struct gs_listed_region *other = setup->list.regions; other < setup->list.regions + count; other++) {
        gs_buffer_printf(&seeds, "%s%s", seeds.length > 0 && other != region ? "," : "",
                         other != region ? other->address : "");
    }
    gs_buffer_byte(&seeds, '\0');
    const struct change changes[] = {{"DATABASE_URL", region->database_url},
                                     {"GS_REGION", region->name},
                                     {"GS_SEEDS", (const char *)seeds.bytes},
                                     {"GOSSIP_ADDR", strrchr(region->address, ':')},
                                     {"GS_ADVERTISE_ADDR", region->address},
                                     {"GS_PUBLIC_URL", region->url},
                                     {"GS_SUSPEND_AFTER", NULL},
                                     {"GS_FENCE_AFTER", NULL}};
    edit(gs_contents_of(&setup->template), changes, count >= 3 ? 6 : 8, &text);
    const int error = write_settings(setup, region->name, "globalstate.env", &text);
    gs_buffer_close(&seeds);
    gs_buffer_close(&text);
    return error;
}

static int write_proxy_settings(struct setup *setup, const struct gs_listed_region *region) {
    const struct gs_slice template = gs_contents_of(&setup->template);
    struct gs_buffer text = {0};
    gs_buffer_printf(&text,
                     "# Settings of globalstate-proxy.service. The head of haproxy.cfg describes them all.\n"
                     "GS_PROXY_BIND=%s\n"
                     "GS_PROXY_BIND_IPV6='[::]%s'\n"
                     "# The certificate chain for %s, followed by its key.\n"
                     "GS_PROXY_CERT=/etc/haproxy/globalstate.pem\n"
                     "GS_PROXY_NODE=%.*s\n"
                     "# Add the address of your Prometheus server, after a space.\n"
                     "GS_PROXY_METRICS_FROM='127.0.0.1'\n"
                     "GS_CORS_ORIGINS='%.*s'\n",
                     gs_listed_proxy_port(region), gs_listed_proxy_port(region), region->url,
                     TEXT(gs_settings_find(template, "SERVER_ADDR")),
                     TEXT(gs_settings_find(template, "GS_CORS_ORIGINS")));
    const int error = write_settings(setup, region->name, "proxy.env", &text);
    gs_buffer_close(&text);
    return error;
}

static int create_keys(struct setup *setup) {
    int error = 0;
    for (struct gs_listed_region *region = setup->list.regions;
         error == 0 && region < setup->list.regions + setup->list.count; region++) {
        struct gs_key_pair pair;
        error = make_folder(setup, path_of(setup, region->name, ""));
        if (error == 0 && !region->has_key) {
            error = gs_key_file_create(path_of(setup, region->name, "key"), &pair, &setup->problem);
            region->key = pair.public_key;
            sodium_memzero(&pair, sizeof pair);
        }
    }
    return error;
}

static int write_region(struct setup *setup, const struct gs_listed_region *region) {
    const bool is_new = !has_file(setup, region->name, "globalstate.env");
    int error = complete_trust(setup, region->name);
    error = error != 0 ? error : copy_shared(setup, region->name, "jwt-secret", NULL);
    error = error != 0 ? error : copy_shared(setup, region->name, "denied", &(struct gs_buffer){0});
    error = error != 0 ? error : write_proxy_settings(setup, region);
    error = error != 0 ? error : write_node_settings(setup, region);
    if (error == 0 && is_new) {
        const bool has_key = has_file(setup, region->name, "key");
        gs_print("%s has the files for /etc/globalstate on %.*s%s\n", path_of(setup, region->name, ""),
                 (int)(strrchr(region->address, ':') - region->address), region->address,
                 has_key ? "" : "; put its own key there as `key`");
    }
    for (const struct gs_listed_region *other = setup->list.regions; is_new && other < region; other++) {
        if (gs_store_file(region->database_url) == NULL && strcmp(other->database_url, region->database_url) == 0) {
            gs_print("%s and %s have the same database URL; it must lead to a separate database on each machine\n",
                     other->name, region->name);
        }
    }
    if (error == 0 && setup->trust.count > 0 && gs_trust_find_key(&setup->trust, &region->key) == NULL) {
        char line[GS_TRUST_LINE_SIZE];
        const int length = (int)gs_trust_line(region->name, &region->key, line) - 1;
        gs_print("Before you start %s, run this in every other region:\n    echo '%.*s' >>/etc/globalstate/trust && "
                 "systemctl reload globalstate\n",
                 region->name, length, line);
    }
    return error;
}

static int run(struct setup *setup, const char *list_path, const struct change choices[CHOICES]) {
    int error = gs_region_list_read(list_path, &setup->list, &setup->problem);
    error = error != 0 ? error : check_choices(setup, choices);
    error = error != 0 ? error : read_template(setup, choices);
    error = error != 0 ? error : read_file(setup, ".", "trust", &setup->trust_text);
    if (error == 0 && setup->trust_text.length > 0) {
        error = gs_trust_file_read(setup->path, &setup->trust, &setup->problem);
    }
    for (uint32_t i = 0; error == 0 && i < setup->list.count; i++) {
        error = find_key(setup, &setup->list.regions[i]);
    }
    error = error != 0 ? error : make_folder(setup, setup->folder);
    error = error != 0 ? error : create_secret(setup);
    error = error != 0 ? error : create_token(setup);
    error = error != 0 ? error : create(setup, ".", "template.env", &setup->template);
    error = error != 0 ? error : create_keys(setup);
    for (uint32_t i = 0; error == 0 && i < setup->list.count; i++) {
        error = write_region(setup, &setup->list.regions[i]);
    }
    return error != 0 ? error : complete_trust(setup, ".");
}

int gs_cli_setup(int argc, char **argv) {
    static struct setup setup = {.folder = "cluster"};
    struct change choices[CHOICES] = {
        {.name = "GS_CLUSTER"}, {.name = "GS_SUSPEND_AFTER"}, {.name = "GS_RETENTION"}, {.name = "GS_SQL_STATES"}};
    struct gs_retention retention;
    uint64_t period_ms = 0;
    bool has_states = false;
    const char *list = NULL;
    struct gs_option options[] = {
        {"cluster", "name of the game and its environment; required for a new cluster",
         .value = &choices[CLUSTER].value},
        {"out", "folder for the files (default cluster); no file in it is overwritten", .value = &setup.folder},
        {"suspend-after",
         "suspend a region that has failed for this many milliseconds, such as 20000; its unreplicated writes can be "
         "lost",
         .value = &choices[SUSPEND_AFTER].value},
        {"retention", "remove events after this period, such as 365d; they are lost for history, rollbacks and SQL",
         .value = &choices[RETENTION].value},
        {"current-states", "fill PostgreSQL's table current_states for all types", .flag = &has_states},
        {0},
    };
    if (gs_options_parse(
            "setup", "LIST [--cluster NAME] [--out DIR] [--suspend-after MS] [--retention RULES] [--current-states]",
            argc, argv, options, &list, 1) != 1) {
        return gs_cli_usage("setup", "name a file with one line for each region: REGION HOST DATABASE_URL");
    }
    if (setup.folder[0] == '\0' || strlen(setup.folder) > PATH_MAX / 2) {
        return gs_cli_usage("setup", "--out must have 1 to %d bytes", PATH_MAX / 2);
    }
    if (choices[SUSPEND_AFTER].value != NULL &&
        !gs_option_number("setup", "suspend-after", choices[SUSPEND_AFTER].value, GS_SUSPEND_AFTER_MIN_MS, DAY_MS,
                          &period_ms)) {
        return 2;
    }
    if (choices[RETENTION].value != NULL &&
        gs_retention_parse(choices[RETENTION].value, &retention, &setup.problem) != 0) {
        return gs_cli_usage("setup", "--retention: %s", setup.problem.detail);
    }
    choices[SQL_STATES].value = has_states ? "*" : NULL;
    const int error = run(&setup, list, choices);
    if (error == 0) {
        print_losses(&setup);
        const char *quote = strchr(setup.folder, '\'') != NULL                        ? "\""
                            : strpbrk(setup.folder, " \t\"#$&()*;<>?[\\`{|~") != NULL ? "'"
                                                                                      : "";
        gs_print("Keep %s secret, because it has the keys and passwords. After the start, check the cluster:\n"
                 "    globalstate doctor --url %s --token-file %s%s%s --probe\n",
                 setup.folder, setup.list.regions[0].url, quote, path_of(&setup, ".", "admin-token"), quote);
    }
    gs_buffer_close(&setup.list.text);
    gs_buffer_close(&setup.template);
    gs_buffer_close(&setup.trust_text);
    gs_trust_close(&setup.trust);
    return error == 0 ? 0 : gs_cli_fail("setup", "%s", setup.problem.detail);
}
