#include "node/history/verify_memory.h"

#include "node/model/delta_list.h"

#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static const char *choose_directory(const struct gs_verify_memory *memory) {
    const char *directory = memory->directory != NULL ? memory->directory : getenv("TMPDIR");
    if (directory != NULL && directory[0] != '\0') {
        return directory;
    }
    return access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp"; /* the latter is often in memory */
}

static int open_file(struct gs_verify_memory *memory) {
    char path[PATH_MAX];
    const int length = snprintf(path, sizeof path, "%s/globalstate-verify-XXXXXX", choose_directory(memory));
    memory->file = length >= 0 && (size_t)length < sizeof path ? mkstemp(path) : -1;
    if (memory->file < 0) {
        return GS_EIO;
    }
    (void)unlink(path); /* the file works with a name, too */
    return 0;
}

void gs_verify_memory_close(struct gs_verify_memory *memory) {
    if (memory->file_bytes > 0) {
        (void)close(memory->file);
    }
    memory->file_bytes = 0;
}

static int append_to_slot(struct gs_verify_memory *memory, struct gs_verify_state *state,
                          const struct gs_buffer *bytes) {
    for (size_t done = 0; done < bytes->length;) {
        const off_t offset = (off_t)(state->slot.offset + state->slot.length + done);
        const ssize_t count = pwrite(memory->file, bytes->bytes + done, bytes->length - done, offset);
        if (count <= 0) {
            return GS_EIO;
        }
        done += (size_t)count;
    }
    state->slot.length += bytes->length;
    return 0;
}

static int read_slot(const struct gs_verify_memory *memory, const struct gs_verify_state *state, uint8_t *ret_bytes) {
    for (size_t done = 0; done < state->slot.length;) {
        const off_t offset = (off_t)(state->slot.offset + done);
        const ssize_t count = pread(memory->file, ret_bytes + done, state->slot.length - done, offset);
        if (count <= 0) {
            return gs_problem_set(memory->problem, GS_EIO, NULL, "a temporary file in %s cannot be read: %s",
                                  choose_directory(memory), strerror(count < 0 ? errno : EIO));
        }
        done += (size_t)count;
    }
    return 0;
}

/* Empties the state's slot, or replaces it if `length` bytes would leave little room for deltas. */
static int prepare_slot(struct gs_verify_memory *memory, struct gs_verify_state *state, size_t length) {
    const int error = memory->file_bytes == 0 ? open_file(memory) : 0;
    if (error == 0 && length + length / 4 > state->slot.capacity) {
        state->slot.offset = memory->file_bytes;
        state->slot.capacity = 2 * length;
        memory->file_bytes += state->slot.capacity;
    }
    state->slot.length = 0;
    state->slot.state_length = length;
    return error;
}

static void recount(struct gs_verify_memory *memory, struct gs_verify_state *state) {
    memory->bytes -= state->bytes;
    state->bytes = state->aggregate != NULL ? gs_aggregate_bytes(state->aggregate) : 0;
    memory->bytes += state->bytes;
}

static void unlink_state(struct gs_verify_memory *memory, struct gs_verify_state *state) {
    *(state->older != NULL ? &state->older->newer : &memory->oldest) = state->newer;
    *(state->newer != NULL ? &state->newer->older : &memory->newest) = state->older;
}

void gs_verify_state_release(struct gs_verify_memory *memory, struct gs_verify_state *state) {
    if (state->aggregate != NULL) {
        unlink_state(memory, state);
        gs_aggregate_free(state->aggregate);
        state->aggregate = NULL;
        recount(memory, state);
    }
}

static int spill(struct gs_verify_memory *memory, struct gs_verify_state *state) {
    struct gs_buffer encoded = {0};
    gs_aggregate_encode(state->aggregate, GS_ENCODE_FULL, &encoded);
    int error = prepare_slot(memory, state, encoded.length);
    error = error != 0 ? error : append_to_slot(memory, state, &encoded);
    gs_buffer_close(&encoded);
    if (error == 0) {
        gs_verify_state_release(memory, state);
    }
    memory->is_unwritable = error == GS_EIO;
    return memory->is_unwritable ? 0 : error;
}

int gs_verify_state_hold(struct gs_verify_memory *memory, struct gs_verify_state *state,
                         struct gs_aggregate *aggregate) {
    state->aggregate = aggregate;
    state->older = memory->newest;
    state->newer = NULL;
    *(memory->newest != NULL ? &memory->newest->newer : &memory->oldest) = state;
    memory->newest = state;
    recount(memory, state);
    while (memory->bytes > memory->limit / 2 && memory->packer.count > 0) {
        recount(memory, gs_packer_pack_oldest(&memory->packer, &(size_t){0}));
    }
    gs_packer_add(&memory->packer, aggregate, state);
    recount(memory, state);
    int error = 0;
    while (error == 0 && !memory->is_unwritable && memory->bytes > memory->limit && memory->oldest != state) {
        error = spill(memory, memory->oldest);
    }
    return error != 0 ? error : memory->packer.error;
}

int gs_verify_state_load(struct gs_verify_memory *memory, struct gs_verify_state *state) {
    if (state->aggregate != NULL) {
        return 0;
    }
    uint8_t *bytes = malloc(state->slot.length);
    struct gs_aggregate *aggregate = NULL;
    int error = read_slot(memory, state, bytes);
    error = error != 0 ? error : gs_aggregate_decode(bytes, state->slot.state_length, NULL, &aggregate);
    const struct gs_slice deltas =
        gs_slice_make(bytes + state->slot.state_length, state->slot.length - state->slot.state_length);
    error = error != 0 ? error : gs_delta_list_visit(deltas, gs_delta_list_apply, aggregate);
    free(bytes);
    if (error != 0) {
        gs_aggregate_free(aggregate);
        return error;
    }
    return gs_verify_state_hold(memory, state, aggregate);
}

/* Appends the delta to a state in the file, or loads the state if its slot is full or cannot be written. */
static int defer_or_load(struct gs_verify_memory *memory, struct gs_verify_state *state, const struct gs_delta *delta) {
    struct gs_buffer encoded = {0};
    int error = gs_delta_list_append(delta, &encoded);
    if (error == 0) {
        const bool fits = encoded.length <= state->slot.capacity - state->slot.length;
        error = fits && append_to_slot(memory, state, &encoded) == 0 ? 0 : gs_verify_state_load(memory, state);
    }
    gs_buffer_close(&encoded);
    return error;
}

int gs_verify_state_apply(struct gs_verify_memory *memory, struct gs_verify_state *state,
                          const struct gs_delta *delta) {
    int error = state->aggregate == NULL ? defer_or_load(memory, state, delta) : 0;
    if (error != 0 || state->aggregate == NULL) {
        return error;
    }
    gs_aggregate_apply(state->aggregate, delta);
    error = memory->packer.error;
    if (error != 0) {
        return error;
    }
    unlink_state(memory, state);
    return gs_verify_state_hold(memory, state, state->aggregate);
}
