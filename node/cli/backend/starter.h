/* The files of node/cli/backend/starter, which starter.py compiles into the program. */
#ifndef GS_NODE_CLI_BACKEND_STARTER_H
#define GS_NODE_CLI_BACKEND_STARTER_H

struct gs_starter_file {
    const char *path; /* relative to the backend's folder; NULL in the last element */
    const char *text;
};

extern const struct gs_starter_file gs_starter_files[];

#endif
