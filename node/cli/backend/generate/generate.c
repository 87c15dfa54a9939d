#include "node/cli/backend/generate/generate.h"

#include "node/base/system/terminal.h"
#include "node/cli/backend/generate/emitters.h"
#include "node/cli/backend/generate/output.h"
#include "node/cli/command_line.h"

#include <string.h>
#include <unistd.h>

/* The functions of this file return exit statuses. */

enum language { CSHARP, TYPESCRIPT, LUA, LANGUAGES };

static const struct {
    const char *name, *file;
} languages[] = {{"csharp", "Schema.g.cs"}, {"typescript", "schema.ts"}, {"lua", "schema.lua"}};

static enum language find_language(const char *name) {
    int at = 0;
    while (at < LANGUAGES && (name == NULL || strcmp(name, languages[at].name) != 0)) {
        at++;
    }
    return (enum language)at;
}

static int check_options(const struct gs_generate_options *options) {
    if (options->out == NULL || options->out[0] == '\0') {
        return gs_cli_usage("schema", "generate requires --out FOLDER");
    }
    if (options->name_space != NULL && find_language(options->language) != CSHARP) {
        return gs_cli_usage("schema", "--namespace applies only to --language csharp");
    }
    if (options->name_space != NULL && !gs_gen_is_csharp_namespace(options->name_space)) {
        return gs_cli_usage("schema", "--namespace must consist of capitalized ASCII names, such as MyGame.Backend");
    }
    return 0;
}

static int report_invalid(const char *directory, const struct gs_schema_file *file, const struct gs_problem *problem) {
    const struct gs_slice name = gs_slice_make(file->name, strlen(file->name));
    char path[PATH_MAX] = "";
    if (gs_schema_folder_path(directory, file->kind, name, ".json", path, NULL) != 0 || access(path, F_OK) != 0 ||
        strcmp(problem->field, "/source") == 0) {
        (void)gs_schema_folder_path(directory, file->kind, name, ".lua", path, NULL);
    }
    return gs_cli_fail("schema", "%s: %s%s%s", path, problem->field, problem->field[0] != '\0' ? ": " : "",
                       problem->detail);
}

static int read_model(const char *directory, struct gs_schema_folder *folder, struct gs_gen_model *ret_model) {
    struct gs_problem problem = {0};
    const struct gs_schema_file *failed = NULL;
    if (gs_schema_folder_read(directory, folder, &problem) != 0) {
        for (uint32_t i = 0; i < folder->errors.count; i++) {
            (void)gs_cli_fail("schema", "error: %s", folder->errors.texts[i]);
        }
        return gs_cli_fail("schema", "%s", problem.detail);
    }
    for (uint32_t i = 0; i < folder->warnings.count; i++) {
        (void)gs_cli_fail("schema", "warning: %s", folder->warnings.texts[i]);
    }
    if (gs_gen_model_build(folder, ret_model, &failed, &problem) != 0) {
        return report_invalid(directory, failed, &problem);
    }
    return 0;
}

static int store(const struct gs_generate_options *options, const char *name, const struct gs_gen_model *model,
                 struct gs_slice text) {
    struct gs_problem problem = {0};
    char path[PATH_MAX];
    bool is_current = false;
    const char *slash = options->out[strlen(options->out) - 1] == '/' ? "" : "/";
    if ((size_t)snprintf(path, sizeof path, "%s%s%s", options->out, slash, name) >= sizeof path) {
        return gs_cli_fail("schema", "the path in --out is too long");
    }
    if (gs_gen_output_compare(path, text, &is_current, &problem) != 0 ||
        (!is_current && !options->only_checks && gs_gen_output_write(path, text, &problem) != 0)) {
        return gs_cli_fail("schema", "%s", problem.detail);
    }
    if (!is_current && options->only_checks) {
        return gs_cli_fail("schema", "%s is missing or out of date; run the command without --check", path);
    }
    gs_print("%s: %s (%u type%s, %u action%s)\n", path, is_current ? "unchanged" : "written", model->type_count,
             model->type_count == 1 ? "" : "s", model->action_count, model->action_count == 1 ? "" : "s");
    return 0;
}

int gs_schema_generate(const char *directory, const struct gs_generate_options *options) {
    const enum language language = find_language(options->language);
    if (language == LANGUAGES) {
        return gs_cli_usage("schema", "generate requires --language csharp, typescript or lua");
    }
    struct gs_schema_folder folder = {.encoding = options->encoding};
    struct gs_gen_model model = {0};
    struct gs_buffer text = {0};
    int status = check_options(options);
    status = status != 0 ? status : read_model(directory, &folder, &model);
    if (status == 0) {
        gs_buffer_text(&text, language == LUA ? "--" : "");
        gs_buffer_text(&text, GS_GEN_MARKER " The next run discards your edits. </auto-generated>\n");
        if (language == CSHARP) {
            gs_gen_emit_csharp(&model, options->name_space != NULL ? options->name_space : "GlobalState.Generated",
                               &text);
        } else {
            (language == LUA ? gs_gen_emit_lua : gs_gen_emit_typescript)(&model, &text);
        }
        status = store(options, languages[language].file, &model, gs_slice_make(text.bytes, text.length));
    }
    gs_buffer_close(&text);
    gs_schema_folder_close(&folder);
    return status;
}
