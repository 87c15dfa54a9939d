/* The system aggregates that store the definitions of actions. Only the scope `admin` may read them. */
#ifndef GS_NODE_BASE_ACTION_TYPE_H
#define GS_NODE_BASE_ACTION_TYPE_H

#define GS_ACTION_TYPE "gs.action"
/* This register holds an array whose only element is the definition, so concurrent definitions never mix. */
#define GS_ACTION_MEMBER "action"

/* The ids and the register of the type's other aggregates, which store revisions (node/core/actions/backend.h). */
#define GS_BACKEND_HEAD "gs.current"
#define GS_PART_PREFIX "gs.part."
#define GS_PART_MEMBER "part"

#endif
