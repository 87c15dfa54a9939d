#include "node/model/truncation.h"

#include <stdlib.h>

void gs_truncation_free(struct gs_truncation *truncation) {
    if (truncation != NULL) {
        gs_vector_close(&truncation->stable);
        gs_buffer_close(&truncation->holds);
        free(truncation);
    }
}
