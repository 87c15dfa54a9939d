#include "tests/faults/site.h"

#include <ctype.h>
#include <execinfo.h>
#include <fcntl.h>
#include <link.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

enum { CALLERS_MAX = 5, FRAMES_MAX = 48, FILE_NAME_MAX = 120 };

/* The table is sorted by address. */
struct function {
    uint64_t address, size;
    char name[48];
};

static const struct function *functions;
static size_t function_count;
static uintptr_t load_address;

/* The program is the first object that the loader lists. */
static int note_load_address(struct dl_phdr_info *object, size_t size, void *context) {
    (void)size;
    (void)context;
    load_address = object->dlpi_addr;
    return 1;
}

void site_load_functions(const char *path) {
    struct stat status;
    const int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0 || fstat(fd, &status) != 0) {
        abort();
    }
    functions = mmap(NULL, (size_t)status.st_size, PROT_READ, MAP_PRIVATE, fd, 0);
    if (functions == MAP_FAILED) {
        abort();
    }
    function_count = (size_t)status.st_size / sizeof *functions;
    close(fd);
    (void)dl_iterate_phdr(note_load_address, NULL);
    void *frame = NULL;
    (void)backtrace(&frame, 1); /* The first call loads a library. */
}

size_t site_begin(const char *call, const char *file, char ret_site[SITE_SIZE]) {
    size_t length = (size_t)snprintf(ret_site, SITE_SIZE, "%s ", call);
    while (*file != '\0' && length < FILE_NAME_MAX) {
        size_t word = 0;
        bool has_digit = false;
        for (; isalnum((unsigned char)file[word]); word++) {
            has_digit = has_digit || isdigit((unsigned char)file[word]);
        }
        const size_t taken = word > 0 ? word : 1;
        length += (size_t)snprintf(ret_site + length, SITE_SIZE - length, "%.*s", (int)taken, has_digit ? "*" : file);
        file += taken;
    }
    return length;
}

static int compare_address(const void *key, const void *element) {
    const uint64_t address = *(const uint64_t *)key;
    const struct function *function = element;
    return address < function->address ? -1 : address - function->address >= function->size;
}

void site_add_callers(char site[SITE_SIZE]) {
    void *frames[FRAMES_MAX];
    const int count = backtrace(frames, FRAMES_MAX);
    for (int i = 0, named = 0; i < count && named < CALLERS_MAX; i++) {
        const uint64_t address = (uintptr_t)frames[i] - load_address - 1; /* within the call instruction */
        const struct function *caller =
            bsearch(&address, functions, function_count, sizeof *functions, compare_address);
        if (caller != NULL) {
            const size_t length = strlen(site);
            (void)snprintf(site + length, SITE_SIZE - length, " %s %s", named++ == 0 ? "in" : "<", caller->name);
        }
    }
}
