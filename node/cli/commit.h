/* The commit from which the program was built: 12 hex digits, followed by "-dirty" if files were modified. It can also
 * be "unknown". */
#ifndef GS_NODE_CLI_COMMIT_H
#define GS_NODE_CLI_COMMIT_H

extern const char gs_commit[];

#endif
