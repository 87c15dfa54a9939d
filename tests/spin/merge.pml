/* One write of a suspended region K, whose client retries it at the heir H while K returns (gossip/CLOSING.md).
 *
 * suspension.pml shows that all members agree on a closing, so here it is a single step of H. Each log is a sequence,
 * and the other region has applied a prefix of it. Each event of K depends on all earlier ones. K's first event is the
 * write. K can vanish and restart, and H can close K's origins, at any time. */

/* -DWITHOUT=GUARD removes one guard. */
#define ALL_CLOSED 1   /* The heir decides only while all of the region's origins are closed. */
#define ACKNOWLEDGED 2 /* The region merges only after the driver has acknowledged an announcement. */
#define THIS_ORIGIN 3  /* That announcement must be the one of its current origin. */
#define SKIP_DECIDED 4 /* It does not merge a write whose key the heir has decided. */
#define SKIP_MERGED 5  /* It does not merge a write again that its log still has. */
#ifndef WITHOUT
#define WITHOUT 0
#endif
#define HAS(guard) (WITHOUT != guard)
#define REACHED(state) printf("reached: "); printf(state); printf("\n")

#define ORIGINS 4
#define K_EVENTS 8
#define H_EVENTS 9 /* a closing and an acknowledgment for each origin, and the decision */

mtype = { WRITE, ANNOUNCEMENT, ACKNOWLEDGMENT, CLOSING, DECISION };
/* An event of K has its origin. An event of H has K's latest origin and the number of K's events, as H had them. */
typedef Event { mtype kind; byte origin; byte final }

Event k_log[K_EVENTS], h_log[H_EVENTS];
byte k_count, h_count;  /* the lengths of the logs */
byte h_has, k_has;      /* how many of the other's events each has applied */
byte self;              /* K's current origin */
byte latest, closed;    /* H has events of K's origins up to `latest`, and has closed those below `closed` */
byte h_acknowledged;    /* the latest origin whose announcement H has acknowledged, or 0 */
byte k_acknowledged;    /* the same in K's log */
byte h_copies, k_copies; /* how often each region has applied the write */
bool is_announced, is_removed, k_has_decision;
hidden byte once;

inline write_at_k(what) { k_log[k_count].kind = what; k_log[k_count].origin = self; k_count++ }
inline write_at_h(what) {
    h_log[h_count].kind = what; h_log[h_count].origin = latest; h_log[h_count].final = h_has; h_count++
}
inline reincarnate() { self++; is_announced = false }

#define CLOSING_AT_K h_log[k_has]
#define IS_OVERTAKEN (k_count > CLOSING_AT_K.final && k_log[CLOSING_AT_K.final].origin <= CLOSING_AT_K.origin)

/* K removes the events beyond the final one, and keeps a removed write until it has returned. */
inline apply_closing() {
    if
    :: IS_OVERTAKEN ->
        do
        :: k_count > CLOSING_AT_K.final ->
            k_count--;
            if
            :: k_log[k_count].kind == WRITE && is_removed -> k_copies--; REACHED("removal of a merged write")
            :: k_log[k_count].kind == WRITE && !is_removed -> k_copies--; is_removed = true
            :: else
            fi;
            k_log[k_count].kind = 0; k_log[k_count].origin = 0
        :: else -> break
        od;
        reincarnate()
    :: !IS_OVERTAKEN && self <= CLOSING_AT_K.origin -> reincarnate()
    :: else
    fi
}

#define MAY_MERGE \
    (is_removed && is_announced && k_count < K_EVENTS && \
     (k_acknowledged == self || (k_acknowledged > 0 && !HAS(THIS_ORIGIN)) || !HAS(ACKNOWLEDGED)) && \
     (!k_has_decision || !HAS(SKIP_DECIDED)) && (k_copies == k_has_decision || !HAS(SKIP_MERGED)))

active proctype regions() {
    d_step { write_at_k(WRITE); k_copies = 1; is_announced = true }
end:
    do
    :: atomic {
        if
        /* The region. */
        :: d_step { !is_announced && self < ORIGINS -> write_at_k(ANNOUNCEMENT); is_announced = true }
        :: d_step {
               MAY_MERGE -> write_at_k(WRITE); k_copies++;
               if :: self > 1 && closed > 1 -> REACHED("merge after a second closing") :: else fi
           }
        :: d_step { self < ORIGINS - 1 -> reincarnate() }
        :: d_step {
               k_has < h_count ->
               if
               :: h_log[k_has].kind == CLOSING -> apply_closing()
               :: h_log[k_has].kind == ACKNOWLEDGMENT -> k_acknowledged = h_log[k_has].origin
               :: h_log[k_has].kind == DECISION -> k_copies++; k_has_decision = true
               fi;
               k_has++
           }
        /* The heir. It responds to a retry from its log if that has the write. */
        :: d_step {
               h_has < k_count && k_log[h_has].origin >= closed ->
               latest = k_log[h_has].origin; h_copies = h_copies + (k_log[h_has].kind == WRITE); h_has++
           }
        :: d_step { latest > h_acknowledged -> write_at_h(ACKNOWLEDGMENT); h_acknowledged = latest }
        :: d_step { closed <= latest -> write_at_h(CLOSING); closed = latest + 1 }
        :: d_step {
               h_copies == 0 && (closed > latest || (closed > 0 && !HAS(ALL_CLOSED))) ->
               write_at_h(DECISION); h_copies++;
               if :: is_removed && k_copies > 0 -> REACHED("decision against a merged write") :: else fi
           }
        fi;
        d_step { once = h_copies <= 1 && k_copies <= 1; assert(once) }
    }
    od
}
