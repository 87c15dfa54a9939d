/* The mapping from problem codes to error codes. */
#ifndef GS_CLIENTS_C_ERRORS_H
#define GS_CLIENTS_C_ERRORS_H

/* Returns the code of error.h that has this name, or GS_EREFUSED. */
int gs_error_of_problem(const char *code);

#endif
