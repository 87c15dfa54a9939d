#include "gossip/ask_message.h"

#include "gossip/message.h"

int gs_rights_question_read(struct gs_reader *reader, uint32_t length, struct gs_rights_question *ret_question) {
    struct gs_rights_question question = {0};
    if (length != 8) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    gs_read_bin_exact(reader, question.asker.bytes, GS_ORIGIN_SIZE);
    question.type = gs_read_str(reader, GS_ID_BYTES_MAX);
    question.id = gs_read_str(reader, GS_ID_BYTES_MAX);
    question.depth = gs_read_array(reader, GS_PATH_DEPTH_MAX);
    for (uint32_t i = 0; i < question.depth && reader->error == 0; i++) {
        question.names[i] = gs_read_str(reader, GS_NAME_BYTES_MAX);
    }
    question.by = gs_read_int(reader);
    question.given = gs_read_int(reader);
    question.since_ms = gs_read_uint(reader);
    bool valid = gs_id_valid(question.type) && gs_id_valid(question.id) && question.depth > 0 && question.by > 0 &&
                 question.given >= 0;
    if (reader->error != 0 || !valid) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    *ret_question = question;
    return 0;
}

int gs_stored_word_read(struct gs_reader *reader, uint32_t length, struct gs_stored_word *ret_word) {
    struct gs_stored_word word = {0};
    if (length != 4) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    word.asks = gs_read_u32(reader, 1) != 0;
    gs_read_bin_exact(reader, word.origin.bytes, GS_ORIGIN_SIZE);
    word.seq = gs_read_uint(reader);
    if (reader->error != 0 || word.seq < 1 || word.seq > GS_SEQ_MAX) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    *ret_word = word;
    return 0;
}

int gs_home_question_read(struct gs_reader *reader, uint32_t length, struct gs_home_question *ret_question) {
    struct gs_home_question question = {0};
    if (length != 5 && length != 6) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    gs_read_bin_exact(reader, question.asker.bytes, GS_ORIGIN_SIZE);
    question.since_ms = gs_read_uint(reader);
    question.type = gs_read_str(reader, GS_ID_BYTES_MAX);
    question.id = gs_read_str(reader, GS_ID_BYTES_MAX);
    question.borrows = length == 6;
    if ((question.borrows && gs_read_uint(reader) != 1) || reader->error != 0 || !gs_id_valid(question.type) ||
        !gs_id_valid(question.id)) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    *ret_question = question;
    return 0;
}

int gs_head_word_read(struct gs_reader *reader, uint32_t length, struct gs_head_word *ret_word) {
    struct gs_head_word word = {.asks = gs_read_u32(reader, 1) != 0};
    word.number = gs_read_uint(reader);
    if (length != (word.asks ? 5 : 6)) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    if (word.asks) {
        word.type = gs_read_str(reader, GS_ID_BYTES_MAX);
        word.id = gs_read_str(reader, GS_ID_BYTES_MAX);
    } else {
        word.is_home = gs_read_u32(reader, 1) != 0;
        gs_read_bin_exact(reader, word.origin.bytes, GS_ORIGIN_SIZE);
        word.seq = gs_read_uint(reader);
    }
    bool valid = word.asks ? gs_id_valid(word.type) && gs_id_valid(word.id) : word.seq >= 1 && word.seq <= GS_SEQ_MAX;
    if (reader->error != 0 || !valid) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    *ret_word = word;
    return 0;
}

int gs_owned_word_read(struct gs_reader *reader, uint32_t length, struct gs_owned_word *ret_word) {
    struct gs_owned_word word = {.type = gs_read_str(reader, GS_ID_BYTES_MAX)};
    word.round = gs_read_uint(reader);
    if (length != 3 || reader->error != 0 || !gs_id_valid(word.type) || word.round == 0) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    *ret_word = word;
    return 0;
}

int gs_lease_word_read(struct gs_reader *reader, uint32_t length, struct gs_lease_word *ret_word) {
    struct gs_lease_word word = {.asks = gs_read_u32(reader, 1) != 0};
    gs_read_bin_exact(reader, word.origin.bytes, GS_ORIGIN_SIZE);
    word.seq = gs_read_uint(reader);
    word.until_mono_ms = gs_read_uint(reader);
    word.until_ms = gs_read_uint(reader);
    if (length != 6 || reader->error != 0 || word.seq > GS_SEQ_MAX) {
        return gs_reader_fail(reader, GS_EFORMAT);
    }
    *ret_word = word;
    return 0;
}

void gs_message_write_rights(const struct gs_rights_question *question, struct gs_buffer *out) {
    gs_write_array(out, 8);
    gs_write_uint(out, GS_MESSAGE_RIGHTS);
    gs_write_bin(out, question->asker.bytes, GS_ORIGIN_SIZE);
    gs_write_str(out, question->type.bytes, question->type.length);
    gs_write_str(out, question->id.bytes, question->id.length);
    gs_write_array(out, question->depth);
    for (uint32_t i = 0; i < question->depth; i++) {
        gs_write_str(out, question->names[i].bytes, question->names[i].length);
    }
    gs_write_int(out, question->by);
    gs_write_int(out, question->given);
    gs_write_uint(out, question->since_ms);
}

void gs_message_write_stored(const struct gs_stored_word *word, struct gs_buffer *out) {
    gs_write_array(out, 4);
    gs_write_uint(out, GS_MESSAGE_STORED);
    gs_write_uint(out, word->asks ? 1 : 0);
    gs_write_bin(out, word->origin.bytes, GS_ORIGIN_SIZE);
    gs_write_uint(out, word->seq);
}

static void write_question(enum gs_message_kind kind, const struct gs_home_question *question, struct gs_buffer *out) {
    gs_write_array(out, question->borrows ? 6 : 5);
    gs_write_uint(out, kind);
    gs_write_bin(out, question->asker.bytes, GS_ORIGIN_SIZE);
    gs_write_uint(out, question->since_ms);
    gs_write_str(out, question->type.bytes, question->type.length);
    gs_write_str(out, question->id.bytes, question->id.length);
    if (question->borrows) {
        gs_write_uint(out, 1);
    }
}

void gs_message_write_home(const struct gs_home_question *question, struct gs_buffer *out) {
    write_question(GS_MESSAGE_HOME, question, out);
}

void gs_message_write_declined(const struct gs_home_question *question, struct gs_buffer *out) {
    write_question(GS_MESSAGE_DECLINED, question, out);
}

void gs_message_write_head(const struct gs_head_word *word, struct gs_buffer *out) {
    gs_write_array(out, word->asks ? 5 : 6);
    gs_write_uint(out, GS_MESSAGE_HEAD);
    gs_write_uint(out, word->asks ? 1 : 0);
    gs_write_uint(out, word->number);
    if (word->asks) {
        gs_write_str(out, word->type.bytes, word->type.length);
        gs_write_str(out, word->id.bytes, word->id.length);
        return;
    }
    gs_write_uint(out, word->is_home ? 1 : 0);
    gs_write_bin(out, word->origin.bytes, GS_ORIGIN_SIZE);
    gs_write_uint(out, word->seq);
}

void gs_message_write_owned(const struct gs_owned_word *word, struct gs_buffer *out) {
    gs_write_array(out, 3);
    gs_write_uint(out, GS_MESSAGE_OWNED);
    gs_write_str(out, word->type.bytes, word->type.length);
    gs_write_uint(out, word->round);
}

void gs_message_write_lease(const struct gs_lease_word *word, struct gs_buffer *out) {
    gs_write_array(out, 6);
    gs_write_uint(out, GS_MESSAGE_LEASE);
    gs_write_uint(out, word->asks ? 1 : 0);
    gs_write_bin(out, word->origin.bytes, GS_ORIGIN_SIZE);
    gs_write_uint(out, word->seq);
    gs_write_uint(out, word->until_mono_ms);
    gs_write_uint(out, word->until_ms);
}
