#include "node/base/work.h"

#include <string.h>

static _Thread_local struct gs_work work;

static void copy_name(struct gs_slice name, char *ret_name) {
    const size_t length = name.length < GS_WORK_NAME_MAX ? name.length : GS_WORK_NAME_MAX;
    if (length > 0) {
        memcpy(ret_name, name.bytes, length);
    }
    ret_name[length] = '\0';
}

void gs_work_begin_action(struct gs_slice name, const struct gs_timer_identity *timer) {
    copy_name(name, work.action);
    work.timer = timer != NULL ? *timer : (struct gs_timer_identity){0};
    work.is_timer = timer != NULL;
}

void gs_work_end_action(void) {
    work.is_timer = false;
    work.action[0] = '\0';
}

void gs_work_begin_check(struct gs_slice type) {
    copy_name(type, work.checked_type);
}

void gs_work_end_check(void) {
    work.checked_type[0] = '\0';
}

void gs_work_begin_batch(const char *region, uint64_t first_seq) {
    const char *name = region[0] != '\0' ? region : "unknown";
    copy_name(gs_slice_make(name, strlen(name)), work.batch_region);
    work.batch_seq = first_seq;
}

void gs_work_end_batch(void) {
    work.batch_region[0] = '\0';
}

const struct gs_work *gs_work_current(void) {
    return &work;
}
