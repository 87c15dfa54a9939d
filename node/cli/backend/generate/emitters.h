/* Each emitter appends one source file to `out`. */
#ifndef GS_NODE_CLI_BACKEND_GENERATE_EMITTERS_H
#define GS_NODE_CLI_BACKEND_GENERATE_EMITTERS_H

#include "node/cli/backend/generate/model.h"

void gs_gen_emit_typescript(const struct gs_gen_model *model, struct gs_buffer *out);
void gs_gen_emit_lua(const struct gs_gen_model *model, struct gs_buffer *out);

/* `name_space` must satisfy gs_gen_is_csharp_namespace. */
void gs_gen_emit_csharp(const struct gs_gen_model *model, const char *name_space, struct gs_buffer *out);
bool gs_gen_is_csharp_namespace(const char *text);

/* The texts of support.ts, Support.cs, support.lua and deploy/production.env, which embed.py compiles into the program.
 */
extern const char gs_gen_support_ts[], gs_gen_support_cs[], gs_gen_support_lua[], gs_gen_support_env[];

#endif
