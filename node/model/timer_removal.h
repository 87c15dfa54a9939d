/* Identifies the event with which an operator removes a timer. It may change an expired aggregate whose deletion waits
 * for timers, and can thus end that wait. */
#ifndef GS_NODE_MODEL_TIMER_REMOVAL_H
#define GS_NODE_MODEL_TIMER_REMOVAL_H

#define GS_TIMER_DELETED_EVENT_TYPE "gs.timer.deleted"

#endif
