#define _GNU_SOURCE /* gettid, REG_RIP */
#include "node/base/system/crash.h"

#include "node/base/system/crash_report.h"
#include "node/base/system/loaded_modules.h"
#include "node/base/system/output.h"

#include <errno.h>
#include <execinfo.h>
#include <limits.h>
#include <setjmp.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <unistd.h>

enum {
    SAVE_AND_FLUSH_S = 7, /* more than the limit of gs_output_flush */
    LOG_S = 1,
    HANDLER_FRAMES_MAX = 8,
    THREAD_NAME_SIZE = 16
};

static const struct {
    int number;
    const char *name;
} signals[] = {
    {SIGSEGV, "SIGSEGV"}, {SIGBUS, "SIGBUS"}, {SIGILL, "SIGILL"}, {SIGFPE, "SIGFPE"}, {SIGABRT, "SIGABRT"},
};
enum { SIGNAL_COUNT = sizeof signals / sizeof signals[0] };

static struct gs_crash_report report;
static char region[GS_WORK_NAME_MAX + 1];
static char path[PATH_MAX];
static atomic_int first_signal;
static _Thread_local volatile sig_atomic_t is_reporting, is_unwinding;
static _Thread_local volatile size_t failed_bytes;
static sigjmp_buf unwinding;

static void set_handler(int number, void (*handler)(int)) {
    (void)sigaction(number, &(struct sigaction){.sa_handler = handler}, NULL);
}

static void mask(int how, int number) {
    sigset_t set;
    sigemptyset(&set);
    sigaddset(&set, number);
    (void)pthread_sigmask(how, &set, NULL);
}

/* The first process of a container ignores a signal that it sends to itself. It exits with the shell's status. */
static void die_now(int unused) {
    (void)unused;
    set_handler(first_signal, SIG_DFL);
    mask(SIG_UNBLOCK, first_signal);
    (void)raise(first_signal);
    _exit(128 + first_signal);
}

/* Omits the frames up to `trampoline`, to which the handler returns. The next one is the interrupted instruction. The
 * others are return addresses, which can belong to the line after their call. */
static void take_frames(void *const *frames, const void *trampoline) {
    size_t first = 0;
    for (size_t i = 0; i < HANDLER_FRAMES_MAX && first == 0; i++) {
        first = frames[i] == trampoline ? i + 1 : 0;
    }
    for (size_t i = 0; i < GS_CRASH_FRAMES_MAX && frames[first + i] != NULL; i++) {
        report.frames[report.frame_count++] = (uintptr_t)frames[first + i] - (i > 0 ? 1 : 0);
    }
}

/* After a call through an invalid pointer, the unwinder finds nothing, but the registers still lead to the caller. */
static void take_registers(const mcontext_t *registers) {
#if defined(__x86_64__)
    report.frames[report.frame_count++] = (uintptr_t)registers->gregs[REG_RIP];
    const uintptr_t caller = *(const uintptr_t *)registers->gregs[REG_RSP]; /* NOLINT(performance-no-int-to-ptr) */
    report.frames[report.frame_count++] = caller - 1;
#elif defined(__aarch64__)
    report.frames[report.frame_count++] = registers->pc;
    report.frames[report.frame_count++] = registers->regs[30] - 1;
#else
    (void)registers;
#endif
}

/* A corrupted stack can cause another fault here. The frames that have been found until then remain. */
static void find_frames(const void *trampoline, const ucontext_t *context) {
    static void *frames[HANDLER_FRAMES_MAX + GS_CRASH_FRAMES_MAX];
    is_unwinding = 1;
    if (sigsetjmp(unwinding, 1) == 0) {
        (void)backtrace(frames, HANDLER_FRAMES_MAX + GS_CRASH_FRAMES_MAX);
    }
    if (sigsetjmp(unwinding, 1) == 0) {
        take_frames(frames, trampoline);
        if (report.frame_count == 0) {
            take_registers(&context->uc_mcontext);
        }
    }
    is_unwinding = 0;
}

static void describe(int number, const siginfo_t *info) {
    static char thread[THREAD_NAME_SIZE];
    for (size_t i = 0; i < SIGNAL_COUNT; i++) {
        report.signal = signals[i].number == number ? signals[i].name : report.signal;
    }
    report.is_sent = info->si_code <= 0 && info->si_pid != getpid();
    (void)prctl(PR_GET_NAME, thread);
    report.thread = gettid() == getpid() ? "main" : thread;
    report.work = gs_work_current();
    report.failed_bytes = failed_bytes;
}

static void on_fatal_signal(int number, siginfo_t *info, void *context) {
    const int interrupted_errno = errno;
    int none = 0;
    if (is_unwinding) {
        siglongjmp(unwinding, 1);
    }
    if (is_reporting) {
        die_now(0);
    }
    const bool is_first = atomic_compare_exchange_strong(&first_signal, &none, number);
    while (!is_first) { /* NOLINT(bugprone-infinite-loop) */
        (void)pause();  /* another thread is ending the process */
    }
    is_reporting = 1;
    set_handler(SIGPIPE, SIG_IGN);
    set_handler(SIGXFSZ, SIG_IGN);
    set_handler(SIGTTOU, SIG_IGN);
    set_handler(SIGALRM, die_now);
    mask(SIG_UNBLOCK, SIGALRM);
    (void)alarm(SAVE_AND_FLUSH_S);
    describe(number, info);
    find_frames(__builtin_return_address(0), context);
    gs_crash_report_save(&report, path);
    gs_output_flush();
    (void)alarm(LOG_S);
    gs_crash_report_log(&report);
    if (getpid() == 1 && info->si_code <= 0) {
        die_now(0);
    }
    /* The signal arrives when the handler has returned, so a core dump shows the original registers. */
    set_handler(number, SIG_DFL);
    mask(SIG_BLOCK, number);
    (void)raise(number);
    errno = interrupted_errno;
}

bool gs_crash_watch(const struct gs_crash_config *config, struct gs_timer_identity *ret_timer) {
    static char stack[GS_SIGNAL_STACK_SIZE];
    const struct sigaction action = {.sa_sigaction = on_fatal_signal, .sa_flags = SA_SIGINFO | SA_ONSTACK | SA_NODEFER};
    void *frame = NULL;
    (void)snprintf(region, sizeof region, "%s", config->region);
    if (snprintf(path, sizeof path, "%s/crash-report", config->data_directory) >= (int)sizeof path) {
        path[0] = '\0';
    }
    report = (struct gs_crash_report){
        .version = config->version, .commit = config->commit, .region = region, .shard = config->shard};
    const bool has_timer = gs_crash_report_take(path, ret_timer);
    (void)backtrace(&frame, 1); /* the first call loads libgcc, which is not safe in a handler */
    gs_loaded_modules_read();
    if (GS_CRASH_HANDLES_FAULTS) {
        (void)sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = sizeof stack}, NULL);
    }
    for (size_t i = 0; i < SIGNAL_COUNT; i++) {
        if (GS_CRASH_HANDLES_FAULTS || signals[i].number == SIGABRT) {
            (void)sigaction(signals[i].number, &action, NULL);
        }
    }
    return has_timer;
}

/* dprintf and the queued `stderr` would allocate. */
void gs_crash_out_of_memory(size_t size) {
    failed_bytes = size;
    if (report.version == NULL) {
        char line[96];
        const int length =
            snprintf(line, sizeof line, "globalstate: ran out of memory when it allocated %zu bytes\n", size);
        const ssize_t written = write(STDERR_FILENO, line, (size_t)length);
        (void)written;
    }
    abort();
}

sigset_t gs_crash_blockable_signals(void) {
    sigset_t set;
    sigfillset(&set);
    for (size_t i = 0; i < SIGNAL_COUNT; i++) {
        sigdelset(&set, signals[i].number);
    }
    return set;
}
