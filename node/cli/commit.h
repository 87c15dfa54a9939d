/* The commit that the program was built from: 12 digits, "-dirty" behind them where files had been changed; "unknown".
 */
#ifndef GS_NODE_CLI_COMMIT_H
#define GS_NODE_CLI_COMMIT_H

extern const char gs_commit[];

#endif
