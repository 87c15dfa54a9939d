/* The node's log, on standard error: a JSON object a line, or plain text where a person looks on (a terminal).
 *
 *     {"time":"2026-01-31T12:00:00.123Z","level":"info","event":"stop","region":"eu-west","shard":1,"message":"…"}
 *     globalstate: … [eu-west, shard 1]
 *
 * The lines of requests (node/service/access/access_log.h) have the same beginning, and their request id. Each line is
 * one write, so that lines of several threads do not mix. A server drops lines instead of blocking (output.h). */
#ifndef GS_NODE_SERVE_LOG_H
#define GS_NODE_SERVE_LOG_H

#include <globalstate/memory.h>

#include <stdbool.h>

enum gs_log_level { GS_LOG_INFO, GS_LOG_WARNING, GS_LOG_ERROR };

/* Sets the region and the shard that all later lines name. The name is copied. NULL omits the region, and a negative
 * number omits the shard. Call this before any other thread starts. */
void gs_log_identify(const char *region, int shard);

/* `event` is one word that stays the same: what programs look for. The message is for people. */
#if defined(__GNUC__)
__attribute__((format(printf, 3, 4)))
#endif
void gs_log(enum gs_log_level level, const char *event, const char *format, ...);

/* Shows each later message of gs_log to `filter`, and logs it only if that returns true. Call this before any other
 * thread starts. */
void gs_log_set_filter(bool (*filter)(enum gs_log_level level, const char *event, const char *message));
/* Replaces the bytes outside ASCII if the message is not UTF-8. */
void gs_log_mend(char *message);

/* For lines with members of their own: gs_log_begin opens the object and writes the members that precede "message"
 * above. gs_log_write adds a newline and writes the line. Such lines are the first to be dropped. */
void gs_log_begin(enum gs_log_level level, const char *event, struct gs_buffer *line);
void gs_log_write(struct gs_buffer *line);

#endif
