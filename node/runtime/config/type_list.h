/* A setting that lists aggregate types, separated by commas or white space. "*" stands for all types of clients. */
#ifndef GS_NODE_RUNTIME_CONFIG_TYPE_LIST_H
#define GS_NODE_RUNTIME_CONFIG_TYPE_LIST_H

#include <globalstate/error.h>
#include <globalstate/memory.h>

#include <stdbool.h>

/* Returns 0, or GS_EINVAL with a problem about `setting` if an item is no type that clients can write. */
int gs_type_list_check(const char *list, const char *setting, struct gs_problem *problem);
bool gs_type_list_has(const char *list, struct gs_slice type);

#endif
