/* The commands of the program, one file each. A command gets the arguments after its name and returns the exit status:
 * 0 done, 1 it failed or the answer is no, 2 it was called the wrong way. What went wrong is one line on stderr. */
#ifndef GS_NODE_CLI_COMMAND_LINE_H
#define GS_NODE_CLI_COMMAND_LINE_H

#include "node/base/shard.h"

#include <globalstate/memory.h>

#include <stdio.h>

int gs_cli_serve(int argc, char **argv);
int gs_cli_init(int argc, char **argv);
int gs_cli_setup(int argc, char **argv);
int gs_cli_doctor(int argc, char **argv);
int gs_cli_keygen(int argc, char **argv);
int gs_cli_trust(int argc, char **argv);
int gs_cli_token(int argc, char **argv);
int gs_cli_confirm_disk(int argc, char **argv);
int gs_cli_drain(int argc, char **argv);
int gs_cli_suspend(int argc, char **argv);
int gs_cli_unfence(int argc, char **argv);
int gs_cli_retire(int argc, char **argv);
int gs_cli_home(int argc, char **argv);
int gs_cli_subscription(int argc, char **argv);
int gs_cli_player_id(int argc, char **argv);
int gs_cli_ban(int argc, char **argv);
int gs_cli_unban(int argc, char **argv);
int gs_cli_schema(int argc, char **argv);
int gs_cli_action(int argc, char **argv);
int gs_cli_status(int argc, char **argv);
int gs_cli_forks(int argc, char **argv);
int gs_cli_sync(int argc, char **argv);
int gs_cli_replay(int argc, char **argv);
int gs_cli_events(int argc, char **argv);
int gs_cli_watch(int argc, char **argv);
int gs_cli_rollback(int argc, char **argv);
int gs_cli_backup(int argc, char **argv);
int gs_cli_staging(int argc, char **argv);
int gs_cli_restore(int argc, char **argv);
int gs_cli_compact(int argc, char **argv);
int gs_cli_split(int argc, char **argv);
int gs_cli_verify(int argc, char **argv);
int gs_cli_salvage(int argc, char **argv);
int gs_cli_erase(int argc, char **argv);
int gs_cli_export(int argc, char **argv);
int gs_cli_export_state(int argc, char **argv);
int gs_cli_import(int argc, char **argv);

/* "globalstate COMMAND: …" on stderr; returns 2 or 1, for `return gs_cli_usage(…)`. */
int gs_cli_usage(const char *command, const char *format, ...) __attribute__((format(printf, 2, 3)));
int gs_cli_fail(const char *command, const char *format, ...) __attribute__((format(printf, 2, 3)));
/* Makes both functions name this shard from now on, or no shard if it is zeroed. Main thread only. */
void gs_cli_report_shard(struct gs_shard shard);

/* Prints a document as one line, and closes its buffer. */
void gs_cli_print_line(FILE *stream, struct gs_buffer *document);

#endif
