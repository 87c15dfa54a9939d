/* The program and its shared libraries, as they are mapped into this process. An offset in a module is the same in
 * every run, so `addr2line` can resolve it with the symbols of that module. */
#ifndef GS_NODE_BASE_SYSTEM_LOADED_MODULES_H
#define GS_NODE_BASE_SYSTEM_LOADED_MODULES_H

#include <stdint.h>

/* Records the modules that are loaded now. Call it once, before the other functions, which are async-signal-safe. */
void gs_loaded_modules_read(void);
/* Returns the program's GNU build id in hexadecimal, or "unknown". */
const char *gs_loaded_modules_build_id(void);
/* Returns the file name of the module that contains `address`, or "unknown" with the address as its offset. The
 * program's name is always "globalstate". */
const char *gs_loaded_modules_find(uintptr_t address, uintptr_t *ret_offset);

#endif
