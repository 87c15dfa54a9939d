#include "node/base/system/crash_report.h"

#include "node/base/clock.h"
#include "node/base/system/loaded_modules.h"
#include "node/base/system/log.h"
#include "node/base/system/output.h"

#include <fcntl.h>
#include <sodium.h>
#include <string.h>
#include <unistd.h>

#define ADVICE "see docs/operations/runbook.md, A node crashes"

enum {
    TEXT_SIZE = 4096, /* a pipe writes this much atomically, and the longest report is shorter */
    /* The file begins with the timer's identity in hexadecimal, or with as many spaces. */
    IDENTITY_LENGTH = 2 * sizeof(struct gs_timer_identity),
    LOGGED_MAX = 1000, /* of the file; gs_log would truncate more */
    DAY_MS = 24 * 3600 * 1000
};

static char text[TEXT_SIZE];
static size_t length;

static void put_char(char character) {
    if (length < sizeof text) {
        text[length++] = character;
    }
}

static void put(const char *literal) {
    for (; *literal != '\0'; literal++) {
        put_char(*literal);
    }
}

/* Replaces the characters that JSON or a terminal would interpret. The name may be in corrupted memory. */
static void put_name(const char *before, const char *name) {
    put(before);
    for (size_t i = 0; i < GS_WORK_NAME_MAX && name[i] != '\0'; i++) {
        const bool is_plain = name[i] >= ' ' && name[i] <= '~' && name[i] != '"' && name[i] != '\\';
        put_char((char)(is_plain ? name[i] : '?'));
    }
}

static void put_number(const char *before, uint64_t number, unsigned base, size_t width) {
    char digits[20];
    size_t count = 0;
    for (; number > 0 || count < width; number /= base) {
        digits[count++] = "0123456789abcdef"[number % base];
    }
    put(before);
    while (count > 0) {
        put_char(digits[--count]);
    }
}

/* gmtime_r takes a lock. This is Howard Hinnant's civil_from_days, whose years begin in March. */
static void put_time(const char *before) {
    const uint64_t now_ms = gs_machine_ms();
    const uint64_t days = (now_ms / DAY_MS) + 719468;
    const uint64_t of_era = days % 146097;
    const uint64_t year = (of_era - (of_era / 1460) + (of_era / 36524) - (of_era / 146096)) / 365;
    const uint64_t of_year = of_era - ((365 * year) + (year / 4) - (year / 100));
    const uint64_t month = ((5 * of_year) + 2) / 153;
    put_number(before, year + (days / 146097 * 400) + (month >= 10 ? 1 : 0), 10, 4);
    put_number("-", month < 10 ? month + 3 : month - 9, 10, 2);
    put_number("-", of_year - (((153 * month) + 2) / 5) + 1, 10, 2);
    put_number("T", now_ms / 3600000 % 24, 10, 2);
    put_number(":", now_ms / 60000 % 60, 10, 2);
    put_number(":", now_ms / 1000 % 60, 10, 2);
    put_number(".", now_ms % 1000, 10, 3);
    put("Z");
}

static void put_summary(const struct gs_crash_report *report) {
    const struct gs_work *work = report->work;
    put_name("version ", report->version);
    if (report->failed_bytes > 0) {
        put_number(" ran out of memory when it allocated ", report->failed_bytes, 10, 1);
        put(" bytes, and");
    }
    put_name(" crashed with ", report->signal);
    put(report->is_sent ? " (sent by another process)" : "");
    put_name(" in the thread ", report->thread);
    if (work->action[0] != '\0') {
        put_name(work->is_timer ? ", in a timer of the action " : ", in a call of the action ", work->action);
    }
    if (work->checked_type[0] != '\0') {
        put_name(", in the check of the type ", work->checked_type);
    }
    if (work->batch_region[0] != '\0') {
        put_name(", in a batch of the region ", work->batch_region);
        put_number(" that begins with event ", work->batch_seq, 10, 1);
    }
    put("; " ADVICE);
}

static void put_frames(const struct gs_crash_report *report, const char *separator, const char *quote) {
    for (size_t i = 0; i < report->frame_count; i++) {
        uintptr_t offset = 0;
        put(i > 0 ? separator : "");
        put_name(quote, gs_loaded_modules_find(report->frames[i], &offset));
        put_number("+0x", offset, 16, 1);
        put(quote);
    }
}

static void put_plain(const struct gs_crash_report *report) {
    put_summary(report);
    put_name("; commit ", report->commit);
    put_name(", build id ", gs_loaded_modules_build_id());
    put(", backtrace ");
    put_frames(report, " ", "");
}

static void put_json(const struct gs_crash_report *report) {
    put_time("{\"time\":\"");
    put_name("\",\"level\":\"error\",\"event\":\"crash\",\"region\":\"", report->region);
    put("\"");
    if (report->shard >= 0) {
        put_number(",\"shard\":", (uint64_t)report->shard, 10, 1);
    }
    put(",\"message\":\"");
    put_summary(report);
    put_name("\",\"signal\":\"", report->signal);
    put_name("\",\"version\":\"", report->version);
    put_name("\",\"commit\":\"", report->commit);
    put_name("\",\"buildId\":\"", gs_loaded_modules_build_id());
    put_name("\",\"thread\":\"", report->thread);
    put("\",\"backtrace\":[");
    put_frames(report, ",", "\"");
    put("]}");
}

static void write_line(int descriptor) {
    put("\n");
    const ssize_t written = write(descriptor, text, length);
    (void)written;
}

void gs_crash_report_save(const struct gs_crash_report *report, const char *path) {
    const uint8_t *identity = (const uint8_t *)&report->work->timer;
    length = 0;
    for (size_t i = 0; i < sizeof report->work->timer; i++) {
        put_number("", identity[i], 16, 2);
    }
    if (!report->work->is_timer) {
        memset(text, ' ', length);
    }
    put_time(" at ");
    put(": ");
    put_plain(report);
    const int file = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_CLOEXEC, 0600);
    if (file >= 0) {
        write_line(file);
        (void)close(file);
    }
}

void gs_crash_report_log(const struct gs_crash_report *report) {
    length = 0;
    if (gs_output_is_terminal()) {
        put("globalstate: ");
        put_plain(report);
        put_name(" [", report->region);
        if (report->shard >= 0) {
            put_number(", shard ", (uint64_t)report->shard, 10, 1);
        }
        put("]");
    } else {
        put_json(report);
    }
    write_line(STDERR_FILENO);
}

/* A file that cannot be removed blames no timer, because every start would count the same crash again. */
bool gs_crash_report_take(const char *path, struct gs_timer_identity *ret_timer) {
    char saved[TEXT_SIZE];
    struct gs_timer_identity timer;
    const int file = open(path, O_RDONLY | O_CLOEXEC | O_NONBLOCK);
    if (file < 0) {
        return false;
    }
    const ssize_t size = read(file, saved, sizeof saved);
    (void)close(file);
    const bool is_whole = size > IDENTITY_LENGTH && saved[size - 1] == '\n';
    if (is_whole) {
        size_t end = size - 1 < LOGGED_MAX ? (size_t)size - 1 : LOGGED_MAX;
        while (end > IDENTITY_LENGTH && saved[end] != '\n' && saved[end] != ' ') { /* no frame is cut in two */
            end--;
        }
        saved[end] = '\0';
    }
    gs_log(GS_LOG_WARNING, "previous_crash", "the previous run ended%s",
           is_whole ? saved + IDENTITY_LENGTH : " in a crash, whose report is incomplete; " ADVICE);
    const bool has_timer =
        unlink(path) == 0 && is_whole &&
        sodium_hex2bin((uint8_t *)&timer, sizeof timer, saved, IDENTITY_LENGTH, NULL, NULL, NULL) == 0;
    if (has_timer) {
        *ret_timer = timer;
    }
    return has_timer;
}
