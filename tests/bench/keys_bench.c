/* Measures the memory, the disk space and the lookups of old idempotency keys, which are generated as if they had
 * arrived at 2,000 a second. A day has 172,800,000.
 *
 * usage: keys_bench FOLDER KEYS    FOLDER must not exist; it takes 125 bytes per key, and is left for the caller */
#include "node/base/clock.h"
#include "node/base/system/process.h"
#include "node/runtime/idempotency/old_requests.h"

#include <dirent.h>
#include <inttypes.h>
#include <limits.h>
#include <sodium.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <time.h>

enum { RUN_KEYS = 25000, KEYS_PER_MS = 2, DAY_MS = 86400000, NEW_KEYS = 200000, RETRIES = 10000 };

static void require(bool holds, const char *what) {
    if (!holds) {
        (void)fprintf(stderr, "keys_bench: %s\n", what);
        exit(1);
    }
}

static double cpu_us(clockid_t clock) {
    struct timespec time;
    (void)clock_gettime(clock, &time);
    return (double)time.tv_sec * 1e6 + (double)time.tv_nsec / 1e3;
}

static struct gs_idempotency key_of(uint64_t number) {
    struct gs_idempotency key = {.present = true};
    memcpy(key.key, &number, sizeof number);
    return key;
}

static void generate(struct gs_old_requests *requests, uint64_t keys) {
    const uint64_t first_ms = gs_wall_ms() - keys / KEYS_PER_MS;
    struct gs_idempotency_entry *entry = calloc(1, sizeof *entry + sizeof *entry->versions);
    struct gs_buffer entries = {0};
    require(entry != NULL, "out of memory");
    entry->version_count = 1;
    for (uint64_t number = 0; number < keys; number++) {
        const struct gs_idempotency key = key_of(number);
        gs_idempotency_name(&key, entry->name);
        entry->seq = number + 1;
        entry->clock = gs_hlc_from_ms(first_ms + number / KEYS_PER_MS);
        entry->versions[0] = 1 + number / 10000;
        gs_idempotency_write(entry, &entries);
        if (entry->seq % RUN_KEYS == 0 || entry->seq == keys) {
            require(gs_old_requests_add(requests, gs_slice_make(entries.bytes, entries.length)) == 0, "cannot write");
            (void)gs_old_requests_settle(requests); /* a node has 12 seconds for this */
            entries.length = 0;
        }
    }
    gs_buffer_close(&entries);
    free(entry);
}

static double folder_bytes(const char *path) {
    DIR *folder = opendir(path);
    double bytes = 0;
    require(folder != NULL, "cannot read the folder");
    for (const struct dirent *entry = readdir(folder); entry != NULL; entry = readdir(folder)) {
        struct stat status;
        if (fstatat(dirfd(folder), entry->d_name, &status, 0) == 0 && S_ISREG(status.st_mode)) {
            bytes += (double)status.st_size;
        }
    }
    (void)closedir(folder);
    return bytes;
}

/* Looks up random keys from `first` on, as a request does, and prints the cost of one. */
static void look_up(struct gs_old_requests *requests, uint64_t first, uint64_t range, uint32_t count, bool exist) {
    const double begun_us = cpu_us(CLOCK_THREAD_CPUTIME_ID);
    const uint64_t begun_wall_us = gs_mono_us();
    uint32_t handed_off = 0;
    for (uint32_t i = 0; i < count; i++) {
        const uint64_t number = first + (i * UINT64_C(0x9E3779B97F4A7C15) >> 8) % range;
        const struct gs_write write = {.idempotency = key_of(number)};
        struct gs_command command = {.kind = GS_COMMAND_WRITE, .request.write = {.writes = &write, .count = 1}};
        if (gs_old_requests_may_hold(requests, &command)) {
            gs_old_requests_recall(requests, &command);
            handed_off++;
        }
        const struct gs_idempotency_entry *const *found = command.request.write.recalled;
        require(exist ? found != NULL && found[0]->seq == number + 1 : found == NULL, "a lookup gave a wrong result");
        gs_arena_close(&command.arena);
    }
    (void)printf("| lookup of %s | %.1f µs of CPU time, %.1f µs in all; %.2f%% use a disk thread |\n",
                 exist ? "a retry" : "a new key", (cpu_us(CLOCK_THREAD_CPUTIME_ID) - begun_us) / count,
                 (double)(gs_mono_us() - begun_wall_us) / count, 100.0 * handed_off / count);
}

int main(int argc, char **argv) {
    char runs[PATH_MAX], indexes[PATH_MAX];
    const uint64_t keys = argc == 3 ? strtoull(argv[2], NULL, 10) : 0;
    require(keys > 0 && keys <= (uint64_t)DAY_MS * KEYS_PER_MS, "usage: keys_bench FOLDER KEYS (up to 172800000)");
    require(sodium_init() >= 0 && mkdir(argv[1], 0700) == 0, "cannot create the folder");
    (void)snprintf(runs, sizeof runs, "%s/keys", argv[1]);
    (void)snprintf(indexes, sizeof indexes, "%s/keys.index", argv[1]);
    const uint64_t resident = gs_resident_bytes();
    struct gs_old_requests *requests = gs_old_requests_open(runs, DAY_MS, false);
    require(requests != NULL, "out of memory");
    generate(requests, keys);
    (void)printf("| keys | %" PRIu64 ", in %u indexes |\n", keys, gs_old_requests_settle(requests));
    (void)printf("| CPU time to generate, store and index a key | %.2f µs |\n",
                 cpu_us(CLOCK_PROCESS_CPUTIME_ID) / (double)keys);
    (void)printf("| disk per key | %.0f bytes, and %.1f in indexes |\n", folder_bytes(runs) / (double)keys,
                 folder_bytes(indexes) / (double)keys);
    look_up(requests, keys, UINT32_MAX, NEW_KEYS, false);
    look_up(requests, 0, keys, RETRIES, true);
    (void)printf("| resident memory, with the buffers for one file | %.1f MB |\n",
                 ((double)gs_resident_bytes() - (double)resident) / 1e6);
    gs_old_requests_close(requests);
    const uint64_t begun_us = gs_mono_us();
    requests = gs_old_requests_open(runs, DAY_MS, false);
    (void)printf("| opening the files at a start | %.0f ms |\n", (double)(gs_mono_us() - begun_us) / 1e3);
    gs_old_requests_close(requests);
    return 0;
}
