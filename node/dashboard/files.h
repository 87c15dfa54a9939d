/* The table that embed.py generates from the files in page/. */
#ifndef GS_NODE_DASHBOARD_FILES_H
#define GS_NODE_DASHBOARD_FILES_H

#include "node/dashboard/dashboard.h"

extern const struct gs_dashboard_file gs_dashboard_files[];
extern const size_t gs_dashboard_file_count;

#endif
