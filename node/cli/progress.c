#include "node/cli/progress.h"

#include "node/base/clock.h"
#include "node/base/system/terminal.h"
#include "node/cli/command_line.h"

#include <globalstate/json_document.h>

#include <stdio.h>
#include <string.h>
#include <unistd.h>

enum { WIDTH = 30, REDRAW_MS = 200, PLAIN_STEP_PERCENT = 10 };

void gs_progress_start(struct gs_progress *progress, const char *what, const char *unit, uint64_t total, bool json) {
    *progress = (struct gs_progress){
        .what = what,
        .unit = unit,
        .total = total,
        .json = json,
        .terminal = isatty(STDERR_FILENO) == 1 && !json,
        .started_ms = gs_mono_ms(),
        .shown_percent = -PLAIN_STEP_PERCENT,
    };
}

static void draw(struct gs_progress *progress, uint64_t done, int percent, uint64_t now) {
    uint64_t elapsed = now - progress->started_ms;
    unsigned long long rate = elapsed > 0 ? done * 1000 / elapsed : 0;
    if (progress->json) {
        struct gs_buffer line = {0};
        gs_json_object(&line, NULL);
        gs_json_text(&line, "stage", progress->what);
        gs_json_uint(&line, "done", done);
        gs_json_uint(&line, "total", progress->total);
        gs_json_int(&line, "percent", percent);
        gs_json_uint(&line, "perSecond", rate);
        gs_json_end_object(&line);
        gs_cli_print_line(stderr, &line);
        return;
    }
    if (!progress->terminal) {
        gs_print_to(stderr, "%s: %3d%%  %llu of %llu %s, %llu/s\n", progress->what, percent, (unsigned long long)done,
                    (unsigned long long)progress->total, progress->unit, rate);
        return;
    }
    char bar[WIDTH + 1];
    for (int i = 0; i < WIDTH; i++) {
        bar[i] = i * 100 < percent * WIDTH ? '#' : '.';
    }
    bar[WIDTH] = '\0';
    uint64_t left = rate > 0 && progress->total > done ? (progress->total - done) / rate : 0;
    gs_print_to(stderr, "\r%s [%s] %3d%%  %llu/%llu %s  %llu/s  %llus left \033[K", progress->what, bar, percent,
                (unsigned long long)done, (unsigned long long)progress->total, progress->unit, rate,
                (unsigned long long)left);
}

static int percent_of(const struct gs_progress *progress, uint64_t done) {
    return progress->total > 0 ? (int)(done * 100 / progress->total) : 0;
}

void gs_progress_update(struct gs_progress *progress, uint64_t done) {
    uint64_t now = gs_mono_ms();
    int percent = percent_of(progress, done);
    bool due = progress->terminal ? now - progress->shown_ms >= REDRAW_MS
                                  : percent >= progress->shown_percent + PLAIN_STEP_PERCENT;
    if (due) {
        draw(progress, done, percent, now);
        progress->shown_ms = now;
        progress->shown_percent = percent - percent % PLAIN_STEP_PERCENT;
    }
}

void gs_progress_finish(struct gs_progress *progress, uint64_t done) {
    int percent = percent_of(progress, done);
    if (progress->terminal || percent != progress->shown_percent) {
        draw(progress, done, percent, gs_mono_ms());
    }
    if (progress->terminal) {
        fputc('\n', stderr);
    }
}

void gs_progress_report(void *context, const char *stage, const char *unit, uint64_t done, uint64_t total) {
    struct gs_progress *progress = context;
    if (progress->what == NULL || strcmp(progress->what, stage) != 0) {
        gs_progress_start(progress, stage, unit, total, progress->json);
    }
    if (done < progress->total) {
        gs_progress_update(progress, done);
    } else if (progress->total > 0) {
        gs_progress_finish(progress, done);
        progress->total = 0;
    }
}

void gs_progress_interrupt(const struct gs_progress *progress) {
    if (progress->terminal && progress->total > 0) {
        fputc('\n', stderr);
    }
}
