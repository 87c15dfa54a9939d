/* What the log has decided about the end of origins, kept beside it.
 *
 *   closings   := [[proposal, …], [closed, …], [retired, …], [suspension, …]]      (the last only if there are any)
 *   proposal   := [of, by, seq, clock, votes]      closed := [of, by, seq, final]      retired := [key, heir, by, seq]
 *   suspension := [key, clock, votes, held by, seq, ended by, seq]                     votes   := [by, seq, …]
 */
#include "node/core/closing/closing.h"
#include "node/core/closing/private.h"
#include "node/core/exchange/update.h"
#include "node/core/replica.h"

enum { DECISIONS_MAX = 1 << 20 };

static void write_origin(const gs_origin *origin, struct gs_buffer *out) {
    gs_write_bin(out, origin->bytes, GS_ORIGIN_SIZE);
}

static void write_vote(const struct gs_vote *vote, struct gs_buffer *out) {
    write_origin(&vote->by, out);
    gs_write_uint(out, vote->seq);
}

static void write_votes(const struct gs_vote *votes, uint32_t count, struct gs_buffer *out) {
    gs_write_array(out, 2 * count);
    for (uint32_t i = 0; i < count; i++) {
        write_vote(&votes[i], out);
    }
}

static void write_suspensions(const struct gs_closings *closings, struct gs_buffer *out) {
    gs_write_array(out, closings->suspension_count);
    for (uint32_t i = 0; i < closings->suspension_count; i++) {
        const struct gs_suspension *suspension = &closings->suspensions[i];
        gs_write_array(out, 7);
        gs_write_bin(out, suspension->key.bytes, sizeof suspension->key.bytes);
        gs_write_uint(out, suspension->clock);
        write_votes(suspension->votes, suspension->vote_count, out);
        write_vote(&suspension->held, out);
        write_vote(&suspension->ended, out);
    }
}

void gs_closing_write(const struct gs_core *core, struct gs_buffer *out) {
    const struct gs_closings *closings = core->closings;
    gs_write_array(out, closings->suspension_count > 0 ? 4 : 3);
    gs_write_array(out, closings->proposal_count);
    for (uint32_t i = 0; i < closings->proposal_count; i++) {
        const struct gs_proposal *proposal = &closings->proposals[i];
        gs_write_array(out, 5);
        write_origin(&proposal->of, out);
        write_origin(&proposal->by, out);
        gs_write_uint(out, proposal->seq);
        gs_write_uint(out, proposal->clock);
        write_votes(proposal->votes, proposal->vote_count, out);
    }
    gs_write_array(out, closings->closed_count);
    for (uint32_t i = 0; i < closings->closed_count; i++) {
        gs_write_array(out, 4);
        write_origin(&closings->closed[i].of, out);
        write_origin(&closings->closed[i].by, out);
        gs_write_uint(out, closings->closed[i].seq);
        gs_write_uint(out, closings->closed[i].final);
    }
    gs_write_array(out, closings->retired_count);
    for (uint32_t i = 0; i < closings->retired_count; i++) {
        gs_write_array(out, 4);
        gs_write_bin(out, closings->retired[i].key.bytes, sizeof closings->retired[i].key.bytes);
        gs_write_bin(out, closings->retired[i].heir.bytes, sizeof closings->retired[i].heir.bytes);
        write_origin(&closings->retired[i].by, out);
        gs_write_uint(out, closings->retired[i].seq);
    }
    if (closings->suspension_count > 0) {
        write_suspensions(closings, out);
    }
}

static void read_origin(struct gs_reader *reader, gs_origin *ret_origin) {
    gs_read_bin_exact(reader, ret_origin->bytes, GS_ORIGIN_SIZE);
}

static void read_vote(struct gs_reader *reader, struct gs_vote *ret_vote) {
    read_origin(reader, &ret_vote->by);
    ret_vote->seq = gs_read_uint(reader);
}

static int read_votes(struct gs_reader *reader, struct gs_vote **votes, uint32_t *count, uint32_t *capacity) {
    for (uint32_t left = gs_read_array(reader, 2 * DECISIONS_MAX); left >= 2 && reader->error == 0; left -= 2) {
        gs_array_reserve((void **)votes, capacity, *count, sizeof **votes);
        read_vote(reader, &(*votes)[(*count)++]);
    }
    return reader->error;
}

static int read_suspensions(struct gs_reader *reader, struct gs_closings *closings) {
    for (uint32_t left = gs_read_array(reader, DECISIONS_MAX); left > 0 && reader->error == 0; left--) {
        gs_array_reserve((void **)&closings->suspensions, &closings->suspension_capacity, closings->suspension_count,
                         sizeof *closings->suspensions);
        struct gs_suspension *suspension = &closings->suspensions[closings->suspension_count++];
        *suspension = (struct gs_suspension){0};
        gs_read_array_exact(reader, 7);
        gs_read_bin_exact(reader, suspension->key.bytes, sizeof suspension->key.bytes);
        suspension->clock = gs_read_uint(reader);
        const int error = read_votes(reader, &suspension->votes, &suspension->vote_count, &suspension->vote_capacity);
        if (error != 0 || suspension->vote_count == 0) {
            return error != 0 ? error : GS_EFORMAT;
        }
        suspension->proposed = suspension->votes[0];
        read_vote(reader, &suspension->held);
        read_vote(reader, &suspension->ended);
        closings->held_suspension_count += suspension->held.seq > 0 ? 1 : 0;
        closings->open_suspension_count++; /* until gs_suspensions_review */
    }
    return reader->error;
}

static int read_proposals(struct gs_reader *reader, struct gs_closings *closings) {
    int error = 0;
    for (uint32_t left = gs_read_array(reader, DECISIONS_MAX); left > 0 && error == 0; left--) {
        gs_array_reserve((void **)&closings->proposals, &closings->proposal_capacity, closings->proposal_count,
                         sizeof *closings->proposals);
        struct gs_proposal *proposal = &closings->proposals[closings->proposal_count++];
        *proposal = (struct gs_proposal){0};
        gs_read_array_exact(reader, 5);
        read_origin(reader, &proposal->of);
        read_origin(reader, &proposal->by);
        proposal->seq = gs_read_uint(reader);
        proposal->clock = gs_read_uint(reader);
        error = read_votes(reader, &proposal->votes, &proposal->vote_count, &proposal->vote_capacity);
    }
    return error;
}

static int read_closed(struct gs_reader *reader, struct gs_closings *closings) {
    for (uint32_t left = gs_read_array(reader, DECISIONS_MAX); left > 0 && reader->error == 0; left--) {
        gs_array_reserve((void **)&closings->closed, &closings->closed_capacity, closings->closed_count,
                         sizeof *closings->closed);
        struct gs_closed *closed = &closings->closed[closings->closed_count++];
        gs_read_array_exact(reader, 4);
        read_origin(reader, &closed->of);
        read_origin(reader, &closed->by);
        closed->seq = gs_read_uint(reader);
        closed->final = gs_read_uint(reader);
    }
    return reader->error;
}

int gs_closing_read(struct gs_core *core, struct gs_reader *reader) {
    struct gs_closings *closings = core->closings;
    const uint32_t lists = gs_read_array(reader, 4);
    int error = reader->error != 0 ? reader->error : lists < 3 ? GS_EFORMAT : read_proposals(reader, closings);
    error = error != 0 ? error : read_closed(reader, closings);
    for (uint32_t left = error == 0 ? gs_read_array(reader, DECISIONS_MAX) : 0; left > 0 && reader->error == 0;
         left--) {
        gs_array_reserve((void **)&closings->retired, &closings->retired_capacity, closings->retired_count,
                         sizeof *closings->retired);
        struct gs_retired *retired = &closings->retired[closings->retired_count++];
        gs_read_array_exact(reader, 4);
        gs_read_bin_exact(reader, retired->key.bytes, sizeof retired->key.bytes);
        gs_read_bin_exact(reader, retired->heir.bytes, sizeof retired->heir.bytes);
        read_origin(reader, &retired->by);
        retired->seq = gs_read_uint(reader);
    }
    return error != 0 ? error : lists == 4 ? read_suspensions(reader, closings) : reader->error;
}
