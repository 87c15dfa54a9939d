/* The variable GS_KEY, which holds the region's secret key. It leaves the environment when the program starts, so that
 * no child process inherits it, and `ps e` does not show it. */
#ifndef GS_NODE_RUNTIME_CONFIG_KEY_VARIABLE_H
#define GS_NODE_RUNTIME_CONFIG_KEY_VARIABLE_H

/* Moves the value out of the environment. Call it once, before any other thread exists. */
void gs_key_variable_take(void);
/* Returns the value, which is static, or NULL if the variable was unset or empty. */
const char *gs_key_variable(void);

#endif
