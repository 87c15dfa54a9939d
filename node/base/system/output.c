#define _GNU_SOURCE /* fopencookie, pthread_setname_np */
#include "node/base/system/output.h"

#include "node/base/clock.h"
#include "node/base/system/crash.h"

#include <globalstate/error.h>

#include <errno.h>
#include <poll.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

enum {
    QUEUE_BYTES_MAX = 512 * 1024,
    WAIT_MS_MAX = 200,
    WAIT_SHARE = 100, /* callers wait for at most one part in this many of the time */
    FLUSH_MS_MAX = 5000,
    FLUSH_STALL_MS = 1000,
    FLUSH_POLL_MS = 2,
};

struct entry {
    struct entry *next;
    size_t length;
    uint8_t bytes[];
};

struct stream {
    int descriptor;
    bool is_started;
    bool is_terminal;     /* determined once, because even isatty can block on a stalled file system */
    pthread_mutex_t lock; /* never held during a write */
    pthread_cond_t has_entries, has_progress;
    struct entry *first, *last;
    size_t bytes;
    uint64_t refilled_us;              /* when the budget for waits is complete again */
    _Atomic uint64_t queued, finished; /* entries since the start */
};

static struct stream standard_error = {.descriptor = STDERR_FILENO};
static struct stream standard_output = {.descriptor = STDOUT_FILENO};
static _Atomic uint64_t dropped_lines;

static void count_dropped(const uint8_t *bytes, size_t length) {
    for (size_t i = 0; i < length; i++) {
        if (bytes[i] == '\n') {
            dropped_lines++;
        }
    }
}

/* Returns the number of bytes written, which is less than `length` only after an error. */
static size_t write_all(int descriptor, const uint8_t *bytes, size_t length) {
    size_t done = 0;
    while (done < length) {
        const ssize_t written = write(descriptor, bytes + done, length - done);
        if (written > 0) {
            done += (size_t)written;
        } else if (written < 0 && errno == EAGAIN) { /* the parent process made the descriptor non-blocking */
            (void)poll(&(struct pollfd){.fd = descriptor, .events = POLLOUT}, 1, -1);
        } else if (written == 0 || errno != EINTR) {
            break;
        }
    }
    return done;
}

/* A full disk can truncate a line. The next line must not continue it. */
static void write_entry(int descriptor, const struct entry *entry, bool *is_truncated) {
    size_t done = 0;
    if (!*is_truncated || write_all(descriptor, (const uint8_t *)"\n", 1) == 1) {
        done = write_all(descriptor, entry->bytes, entry->length);
        *is_truncated = done > 0 && done < entry->length;
    }
    count_dropped(entry->bytes + done, entry->length - done);
}

static void *run_writer(void *context) {
    struct stream *stream = context;
    bool is_truncated = false;
    (void)pthread_setname_np(pthread_self(), "output");
    pthread_mutex_lock(&stream->lock);
    while (true) {
        while (stream->first == NULL) {
            pthread_cond_wait(&stream->has_entries, &stream->lock);
        }
        struct entry *entry = stream->first;
        pthread_mutex_unlock(&stream->lock);
        write_entry(stream->descriptor, entry, &is_truncated);
        pthread_mutex_lock(&stream->lock);
        stream->first = entry->next;
        stream->bytes -= entry->length;
        stream->finished++;
        free(entry);
        pthread_cond_broadcast(&stream->has_progress);
    }
    return NULL;
}

/* With the lock held. The budget is a token bucket, so a reader that is merely slow cannot slow the callers either. */
static void await_written(struct stream *stream, uint64_t number) {
    const uint64_t begun_us = gs_mono_us();
    stream->refilled_us = stream->refilled_us > begun_us ? stream->refilled_us : begun_us;
    const uint64_t used_ms = (stream->refilled_us - begun_us) / WAIT_SHARE / 1000;
    if (used_ms >= WAIT_MS_MAX) {
        return;
    }
    const struct timespec deadline = gs_mono_after(WAIT_MS_MAX - used_ms);
    int error = 0;
    while (stream->finished < number && error == 0) {
        error = pthread_cond_timedwait(&stream->has_progress, &stream->lock, &deadline);
    }
    stream->refilled_us += (gs_mono_us() - begun_us) * WAIT_SHARE;
}

static void enqueue(struct stream *stream, struct gs_slice text, enum gs_output_kind kind) {
    const size_t limit = kind == GS_OUTPUT_ROUTINE ? QUEUE_BYTES_MAX / 2 : QUEUE_BYTES_MAX;
    pthread_mutex_lock(&stream->lock);
    struct entry *entry = stream->bytes + text.length <= limit ? malloc(sizeof *entry + text.length) : NULL;
    if (entry == NULL) {
        count_dropped(text.bytes, text.length);
    } else {
        *entry = (struct entry){.length = text.length};
        memcpy(entry->bytes, text.bytes, text.length);
        *(stream->first == NULL ? &stream->first : &stream->last->next) = entry;
        stream->last = entry;
        stream->bytes += text.length;
        pthread_cond_signal(&stream->has_entries);
        await_written(stream, ++stream->queued);
    }
    pthread_mutex_unlock(&stream->lock);
}

void gs_output_write(struct gs_slice lines, enum gs_output_kind kind) {
    if (standard_error.is_started) {
        enqueue(&standard_error, lines, kind);
    } else {
        (void)write_all(STDERR_FILENO, lines.bytes, lines.length);
    }
}

void gs_output_flush(void) {
    const uint64_t errors = standard_error.queued;
    const uint64_t outputs = standard_output.queued;
    const uint64_t begun_ms = gs_mono_ms();
    uint64_t progress_ms = begun_ms;
    uint64_t seen = 0;
    while (standard_error.finished < errors || standard_output.finished < outputs) {
        const uint64_t now_ms = gs_mono_ms();
        const uint64_t finished = standard_error.finished + standard_output.finished;
        progress_ms = finished != seen ? now_ms : progress_ms;
        seen = finished;
        if (now_ms - begun_ms >= FLUSH_MS_MAX || now_ms - progress_ms >= FLUSH_STALL_MS) {
            return;
        }
        (void)poll(NULL, 0, FLUSH_POLL_MS);
    }
}

bool gs_output_is_terminal(void) {
    return standard_error.is_started ? standard_error.is_terminal : isatty(STDERR_FILENO) == 1;
}

uint64_t gs_output_dropped_lines(void) {
    return dropped_lines;
}

/* The writer blocks signals, so that SIGPIPE, SIGXFSZ and SIGTTOU neither end nor stop the process. */
static bool start_writer(struct stream *stream) {
    const sigset_t blocked = gs_crash_blockable_signals();
    sigset_t before;
    pthread_t thread;
    stream->is_terminal = isatty(stream->descriptor) == 1;
    pthread_mutex_init(&stream->lock, NULL);
    pthread_cond_init(&stream->has_entries, NULL);
    gs_mono_cond_init(&stream->has_progress);
    pthread_sigmask(SIG_SETMASK, &blocked, &before);
    stream->is_started = pthread_create(&thread, NULL, run_writer, stream) == 0;
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    return stream->is_started && pthread_detach(thread) == 0;
}

#if defined(__GLIBC__)
static ssize_t on_print(void *stream, const char *bytes, size_t length) {
    enqueue(stream, gs_slice_make(bytes, length), GS_OUTPUT_IMPORTANT);
    return (ssize_t)length;
}

/* Some output has no callback: libpq, for example, prints its warnings about the password file to `stderr`. The
 * descriptors stay in place, so that the report of a sanitizer does not depend on a thread of the failing process. */
static bool redirect(FILE **file, struct stream *stream, int buffering) {
    FILE *queued = fopencookie(stream, "w", (cookie_io_functions_t){.write = on_print});
    if (queued == NULL) {
        return false;
    }
    *file = queued;
    return setvbuf(queued, NULL, buffering, BUFSIZ) == 0;
}
#endif

int gs_output_start(void) {
    bool is_started = atexit(gs_output_flush) == 0 && start_writer(&standard_error) && start_writer(&standard_output);
#if defined(__GLIBC__)
    is_started =
        is_started && redirect(&stderr, &standard_error, _IOLBF) && redirect(&stdout, &standard_output, _IOFBF);
#endif
    return is_started ? 0 : GS_ENOMEM;
}
