/* The catalog of the doctor's findings: the consequence and the remedy of each kind of mistake in a setup.
 *
 * Some mistakes are warnings that a start logs. The process retains those, so that the doctor can list them, both
 * before a start and for a running node. Any thread may call. */
#ifndef GS_NODE_RUNTIME_HEALTH_FINDINGS_H
#define GS_NODE_RUNTIME_HEALTH_FINDINGS_H

#include <globalstate/memory.h>

#include <stdbool.h>

/* The slices are borrowed. Without a consequence or a remedy, the finding has that of its code. */
struct gs_setup_finding {
    struct gs_slice code, detail, consequence, remedy;
    struct gs_slice setting; /* for settings_differ, whose consequence depends on it */
    const char *const *regions;
    uint32_t region_count;
};

/* True for the code of a difference between regions. */
bool gs_setup_is_difference(struct gs_slice code);
/* Writes an element of the array `findings`. */
void gs_setup_finding_write(const struct gs_setup_finding *finding, struct gs_buffer *out);
/* The same for a finding of one region, or of none if `region` is NULL. */
void gs_setup_finding_add(struct gs_buffer *out, const char *region, const char *code, const char *format, ...)
    __attribute__((format(printf, 4, 5)));

/* Retains the logged warnings that are findings from now on. With `is_silent`, nothing is logged any longer. Call it
 * before any other thread starts. */
void gs_setup_warnings_begin(bool is_silent);
/* Drops the warnings about the files that SIGHUP reloads. */
void gs_setup_warnings_forget_files(void);
/* Writes them as findings of `region`, which may be NULL. */
void gs_setup_warnings_write(const char *region, struct gs_buffer *out);

#endif
