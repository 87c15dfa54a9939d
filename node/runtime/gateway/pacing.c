#include "node/runtime/gateway/pacing.h"

enum { CREDIT_FIRST = 2, CREDIT_MAX = 16 };

void gs_pacing_note_overlap(struct gs_pacing *pacing, uint64_t now_us) {
    pacing->overlapped = true;
    pacing->gained = pacing->gained || now_us >= pacing->begun_us + GS_PACING_REACTION_US;
}

bool gs_pacing_end_interval(struct gs_pacing *pacing, uint64_t now_us) {
    if (pacing->credit == 0) {
        pacing->credit = pacing->overlapped && now_us >= pacing->suspended_until_us ? CREDIT_FIRST : 0;
    } else if (pacing->gained) {
        pacing->credit += pacing->credit < CREDIT_MAX ? 1 : 0;
    } else if (--pacing->credit == 0) {
        pacing->suspended_until_us = now_us + (GS_PACING_SUSPENSION_MS * UINT64_C(1000));
    }
    pacing->overlapped = pacing->gained = false;
    pacing->begun_us = now_us;
    return pacing->credit > 0;
}
