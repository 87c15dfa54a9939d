#define _GNU_SOURCE /* dl_iterate_phdr */
#include "node/base/system/loaded_modules.h"

#include <link.h>
#include <stdio.h>
#include <string.h>

enum { MODULES_MAX = 128, NAME_SIZE = 32, BUILD_ID_BYTES_MAX = 32 };

static struct module {
    uintptr_t base, begin, end;
    char name[NAME_SIZE];
} modules[MODULES_MAX];
static size_t module_count;
static char build_id[(2 * BUILD_ID_BYTES_MAX) + 1] = "unknown";

static size_t round_up(size_t size, size_t alignment) {
    return (size + alignment - 1) / alignment * alignment;
}

static void read_build_id(const uint8_t *notes, size_t size, size_t alignment) {
    ElfW(Nhdr) note;
    for (size_t at = 0; at + sizeof note <= size;) {
        memcpy(&note, notes + at, sizeof note);
        const size_t value_at = round_up(at + sizeof note + note.n_namesz, alignment);
        if (note.n_type == NT_GNU_BUILD_ID && note.n_namesz == sizeof "GNU" && note.n_descsz <= BUILD_ID_BYTES_MAX) {
            for (size_t i = 0; i < note.n_descsz; i++) {
                (void)snprintf(build_id + (2 * i), 3, "%02x", notes[value_at + i]);
            }
        }
        at = round_up(value_at + note.n_descsz, alignment);
    }
}

/* The first module is the program. */
static int add_module(struct dl_phdr_info *info, size_t size, void *context) {
    struct module *module = &modules[module_count];
    const char *slash = strrchr(info->dlpi_name, '/');
    const char *name = slash != NULL ? slash + 1 : info->dlpi_name;
    (void)size, (void)context;
    *module = (struct module){.base = info->dlpi_addr, .begin = UINTPTR_MAX};
    (void)snprintf(module->name, sizeof module->name, "%s", module_count == 0 ? "globalstate" : name);
    for (size_t i = 0; i < info->dlpi_phnum; i++) {
        const ElfW(Phdr) *segment = &info->dlpi_phdr[i];
        const uintptr_t begin = info->dlpi_addr + segment->p_vaddr;
        if (segment->p_type == PT_LOAD) { /* they are in ascending order */
            module->begin = begin < module->begin ? begin : module->begin;
            module->end = begin + segment->p_memsz;
        } else if (segment->p_type == PT_NOTE && module_count == 0) {
            /* NOLINTNEXTLINE(performance-no-int-to-ptr): the loader reports addresses as integers */
            read_build_id((const uint8_t *)begin, segment->p_memsz, segment->p_align == 8 ? 8 : 4);
        }
    }
    return ++module_count == MODULES_MAX;
}

void gs_loaded_modules_read(void) {
    (void)dl_iterate_phdr(add_module, NULL);
}

const char *gs_loaded_modules_build_id(void) {
    return build_id;
}

const char *gs_loaded_modules_find(uintptr_t address, uintptr_t *ret_offset) {
    for (size_t i = 0; i < module_count; i++) {
        if (address >= modules[i].begin && address < modules[i].end) {
            *ret_offset = address - modules[i].base;
            return modules[i].name;
        }
    }
    *ret_offset = address;
    return "unknown";
}
