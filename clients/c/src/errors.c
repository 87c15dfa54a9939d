#include "errors.h"

#include <globalstate/client.h>

#include <string.h>

#define ROW(id, value, name, message) {id, name, message},
static const struct {
    int error;
    const char *name, *message;
} errors[] = {{0, "", "success"},
              {GS_EREFUSED, "", "the node rejected the request"},
              {GS_ENOANSWER, "", "no region responded in time, and the request was not applied"},
              {GS_EUNCERTAIN, "", "the write may have been applied: resend it with the same idempotency key"},
              {GS_ECANCELED, "", "the task was canceled"},
              GS_ERROR_TABLE(ROW)};

int gs_error_of_problem(const char *code) {
    for (size_t i = 0; code[0] != '\0' && i < sizeof errors / sizeof errors[0]; i++) {
        if (strcmp(errors[i].name, code) == 0) {
            return errors[i].error;
        }
    }
    return GS_EREFUSED;
}

const char *gs_client_strerror(int error) {
    for (size_t i = 0; i < sizeof errors / sizeof errors[0]; i++) {
        if (errors[i].error == error) {
            return errors[i].message;
        }
    }
    return "unknown error";
}
