#include "node/base/system/log.h"

#include "node/base/clock.h"
#include "node/base/system/output.h"
#include "node/base/system/terminal.h"

#include <globalstate/codec.h>
#include <globalstate/json_document.h>

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

enum { MESSAGE_MAX = 1024, REGION_MAX = 64 };

static char own_region[REGION_MAX + 1];
static int own_shard = -1;
static bool (*own_filter)(enum gs_log_level level, const char *event, const char *message);

void gs_log_set_filter(bool (*filter)(enum gs_log_level level, const char *event, const char *message)) {
    own_filter = filter;
}

void gs_log_identify(const char *region, int shard) {
    (void)snprintf(own_region, sizeof own_region, "%s", region != NULL ? region : "");
    own_shard = shard;
}

void gs_log_begin(enum gs_log_level level, const char *event, struct gs_buffer *line) {
    static const char *const levels[] = {"info", "warning", "error"};
    gs_json_object(line, NULL);
    gs_json_time(line, "time", gs_machine_ms());
    gs_json_text(line, "level", levels[level]);
    gs_json_text(line, "event", event);
    if (own_region[0] != '\0') {
        gs_json_text(line, "region", own_region);
    }
    if (own_shard >= 0) {
        gs_json_int(line, "shard", own_shard);
    }
}

/* On a terminal, the region and the shard follow the message. */
static void append_identity(struct gs_buffer *line) {
    if (own_shard >= 0) {
        gs_buffer_printf(line, " [%s%sshard %d]", own_region, own_region[0] != '\0' ? ", " : "", own_shard);
    } else if (own_region[0] != '\0') {
        gs_buffer_printf(line, " [%s]", own_region);
    }
}

static void write_line(struct gs_buffer *line, enum gs_output_kind kind) {
    gs_buffer_byte(line, '\n');
    gs_output_write(gs_slice_make(line->bytes, line->length), kind);
}

void gs_log_write(struct gs_buffer *line) {
    write_line(line, GS_OUTPUT_ROUTINE);
}

/* A path may hold any bytes, and a message may have been cut in the middle of a character; JSON is UTF-8. */
void gs_log_mend(char *message) {
    const size_t length = strlen(message);
    bool valid = gs_utf8_valid(message, length);
    for (size_t i = 0; i < length && !valid; i++) {
        message[i] = (unsigned char)message[i] < 0x80 ? message[i] : '?';
    }
}

void gs_log(enum gs_log_level level, const char *event, const char *format, ...) {
    char message[MESSAGE_MAX];
    va_list arguments;
    va_start(arguments, format);
    int length = vsnprintf(message, sizeof message, format, arguments);
    va_end(arguments);
    struct gs_buffer line = {0};
    if (length < 0 || (own_filter != NULL && !own_filter(level, event, message))) {
        return;
    }
    if (gs_output_is_terminal()) {
        gs_buffer_text(&line, "globalstate: ");
        gs_terminal_escape(gs_slice_make(message, strlen(message)), &line);
        append_identity(&line);
    } else {
        gs_log_begin(level, event, &line);
        gs_log_mend(message);
        gs_json_text(&line, "message", message);
        gs_json_end_object(&line);
    }
    write_line(&line, GS_OUTPUT_IMPORTANT);
    gs_buffer_close(&line);
}
