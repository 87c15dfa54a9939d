/* The mapping from problem codes to error codes. */
#ifndef GS_CLIENTS_C_ERRORS_H
#define GS_CLIENTS_C_ERRORS_H

/* Converts the problem code of an error response to the matching error code of error.h. Returns GS_EREFUSED if none
 * matches. */
int gs_error_of_problem(const char *code);

#endif
