/* Suspension, closing and return among three regions (gossip/CLOSING.md). README.md has the scenarios and the limits.
 *
 * Every event that a scenario can produce has a fixed number, and a log or a causal past is a bit set of events.
 * In each step, one region writes one event or applies one from another disk. Links and suspicion are not represented,
 * so a region may take any step that its log permits, at any time. Comments name the corresponding C functions. */

/* -DWITHOUT=GUARD removes one guard. */
#define ALL_VOTES 1       /* A hold needs the votes of all other members. */
#define ONE_VOTE 2        /* A member with an open vote does not vote against another key. */
#define EARLIER_ORIGIN 3  /* Neither does an unacknowledged incarnation whose earlier origin is not closed. */
#define END_WITNESSED 4   /* After a hold, the end takes effect when a third member has it. */
#define CLOSING_VOTES 5   /* A closing needs the votes of all members that are not suspended. */
#define EXEMPTION_ENDS 6  /* After the end, it needs the readmitted region's vote again. */
#define STOP_ACCEPTING 7  /* After a proposal, a node accepts only events on which another batch depends. */
#define MUTE_SUSPENDED 8  /* From the hold on, the suspended region's batches do not count for that. */
#define MUTE_UNAWARE 9    /* They count again only when the origin that proposes to close has the end. */
#define STORED_IN 10      /* An excluded region does not count toward Stored-In. */
#define TAKEOVER 11       /* The heir uses homes from the closing on, and not from its proposal. */
#define REMOVAL 12        /* A node removes the events beyond the final one before it applies a closing. */
#define PRECEDENCE 13     /* Of two proposals for one origin, only one can lead to a closing. */
#define VOTE_WAITS 14     /* A vote waits until the voter's last grant has expired. */
#define HOLD_WAITS 15     /* A hold waits until the driver's last grant has expired. */
#define NO_GRANT 16       /* An excluded region gets no lease. */
#define EARLIER_GRANT 17  /* An unacknowledged incarnation whose earlier origin is not closed grants none. */
#define FROM_REQUEST 18   /* A lease counts from the request, and not from the arrival of the grant. */
#define RESTART_WAITS 19  /* A process that starts assumes that it has just granted a lease. */
#define CORRECT_CLOCKS 20 /* An assumption: the region's clock is not slower than its peers' clocks. */
#define KEPT_VOTE 21      /* An assumption: a member that lost its disk still honors its votes on closings. */
#define SECOND_COPY 22    /* An exception: a voter loses the only other copy of a write that followed its vote. */
#define ALL_ACKS 23       /* The acknowledgment of the region to suspend is needed too. */
#define SUPERSEDED 24     /* A driver does not hold with the vote of an origin whose successor has an event. */
#define EARLY_VOTE 25     /* An acknowledged incarnation votes before its earlier origin is closed. */
#ifndef WITHOUT
#define WITHOUT 0
#endif
#define HAS(guard) (WITHOUT != guard)

/* -DPROPERTY=NAME checks only one property. */
#define ONE_WRITER 1
#define NO_LOSS 2
#define NOT_MUTUAL 3
#define FENCED 4
#define PROGRESS 5
#ifndef PROPERTY
#define PROPERTY 0
#endif
#define CHECK(property, name, condition) \
    name = (PROPERTY != 0 && PROPERTY != property) || (condition); assert(name)

/* -DSCENARIO=NAME searches only one scenario. */
#define RETURN 1
#define SECOND 2
#define RIVAL 3
#define LOST_VOTE 4
#define LOST_VOTER 5
#define THIRD_ORIGIN 6
#define LOST_DRIVER 7
#define LEASE 8
#define REPLACED 9
#define TWO_CLOSINGS 10
#ifndef SCENARIO
#define SCENARIO 0
#endif
#define SEARCHES(scenario) (SCENARIO == 0 || SCENARIO == scenario)

/* A region's first origin has the region's number, and each new incarnation adds 3. */
#define A 0
#define B 1
#define K 2
#define ORIGINS 9
#define NONE 15
#define NEXT(origin) (origin + 3)
#define REGION(origin) ((origin) % 3)

/* The events of suspension s, of closing c, the writes, the acknowledgments of region r, and the first event after a
 * lost disk. */
#define SUSPENSIONS 2
#define CLOSINGS 2
#define WRITES 2
#define EVENTS 27
#define BIT(event) (1 << (event))
#define SUSPEND(s) (4 * (s))
#define VOTE(s) (4 * (s) + 1)
#define HOLD(s) (4 * (s) + 2)
#define END(s) (4 * (s) + 3)
#define PROPOSAL(c) (8 + 2 * (c))
#define CLOSED(c) (9 + 2 * (c))
#define WRITE(w) (12 + (w))
#define ACKS(r) (15 << (14 + 4 * (r)))
#define FIRST 26
#define ORDERED (BIT(HOLD(0)) | BIT(HOLD(1)) | (63 << 8)) /* the events whose own past is looked up */
#define OBSERVED (ORDERED | BIT(END(0)) | BIT(END(1)) | BIT(FIRST)) /* the events that are looked up in a past */
#define IN(set, event) (((set) & BIT(event)) != 0)
#define LOGGED(event) IN(disk[r], event)
#define EXISTING (disk[A] | disk[B] | disk[K] | in_transit)
#define FOR(i, count) for (i : 0 .. count - 1)
#define PERIOD 2 /* GS_SUSPEND_AFTER, in ticks */

/* The scenario says who may do what. None of it has to happen. */
byte proposer[SUSPENSIONS] = NONE, target[SUSPENSIONS] = NONE; /* regions */
byte closer[CLOSINGS] = NONE, closes[CLOSINGS] = NONE;         /* origins */
byte writer[WRITES] = NONE, home[WRITES] = NONE;               /* a region, and the origin that has the home at first */
byte loses_disk = NONE;                                        /* a region */
int fault_after;                                               /* events that exist before the disk is lost */
int omitted;                                                   /* events that are never written */
byte earlier_clock;                                            /* the closing with precedence, if they are concurrent */
bool has_clocks;                                               /* without clocks, a lease restricts nothing */
bool is_cut_off;                                               /* K takes no step */
bool has_fourth;                                               /* a fourth member has every end at once */
bool has_first;                                                /* the incarnation after a lost disk writes FIRST */
bool has_transit;                                              /* the events of the lost disk can still arrive */
bool must_progress;                                            /* PROGRESS applies; K fails after it has acknowledged FIRST */
#define VOTER(s) (3 - proposer[s] - target[s])

int disk[3];
byte self[3];        /* each region's current origin */
int past[EVENTS];    /* includes the event itself */
byte author[EVENTS];
int by[ORIGINS];     /* the events of each origin */
int in_transit;      /* the events of the lost origin, with has_transit */
int stored_twice;    /* the writes that must survive */
int excepted;        /* the writes that need not (SECOND_COPY) */
int forgotten;       /* the proposals on which the lost disk had voted */
byte request, grant, lease, promise[2]; /* the ticks left of K's lease in each place, and of A's and B's grants */
int options[3];      /* the events that each region can write or apply; 0 between steps */
byte region;

hidden int saw[ORIGINS], saw_region[3]; /* on what the logged batches of an origin or a region depend */
hidden int beyond, begun, queued, wanted, needed, set;
hidden byte excluded, held, exempt;     /* sets of regions */
hidden byte heir[ORIGINS], driver[SUSPENSIONS];
hidden byte r, s, c, e, o, w, i, ok;
hidden byte one_writer, no_loss, not_mutual, fenced, progress;

/* test_model.py requires that the search reaches every state that is marked with this. */
#define REACHED(state) printf("reached: "); printf(state); printf("\n")

/* Sets the hidden variables to what follows from the log of region r. */
inline read_log() {
    FOR(o, ORIGINS) { saw[o] = 0; heir[o] = o }
    FOR(e, EVENTS) { saw[author[e]] = saw[author[e]] | (LOGGED(e) -> past[e] : 0) }
    FOR(i, 3) { saw_region[i] = saw[i] | saw[i + 3] | saw[i + 6] }
    beyond = 0; begun = 0; excluded = 0; held = 0; exempt = 0;
    FOR(c, CLOSINGS) {
        if
        :: LOGGED(CLOSED(c)) || (!HAS(TAKEOVER) && LOGGED(PROPOSAL(c))) ->
            FOR(o, ORIGINS) { heir[o] = (heir[o] == closes[c] -> heir[closer[c]] : heir[o]) }
        :: else
        fi;
        beyond = beyond | (LOGGED(CLOSED(c)) -> by[closes[c]] & ~past[CLOSED(c)] : 0)
    }
    FOR(s, SUSPENSIONS) {
        if
        :: LOGGED(SUSPEND(s)) ->
            driver[s] = heir[author[SUSPEND(s)]];
            ok = LOGGED(END(s)) && /* is_over */
                 (!LOGGED(HOLD(s)) || has_fourth || IN(saw_region[VOTER(s)], END(s)) || !HAS(END_WITNESSED));
            if /* gs_suspension_excludes */
            :: !ok && (LOGGED(HOLD(s)) || r == proposer[s] || (r == VOTER(s) && LOGGED(VOTE(s)))) ->
                excluded = excluded | BIT(target[s])
            :: else
            fi;
            held = held | (!ok && LOGGED(HOLD(s)) -> BIT(target[s]) : 0); /* gs_suspension_holds */
            if /* gs_suspension_exempts */
            :: LOGGED(HOLD(s)) && IN(saw_region[VOTER(s)], HOLD(s)) && (!LOGGED(END(s)) || !HAS(EXEMPTION_ENDS)) ->
                exempt = exempt | BIT(target[s])
            :: else
            fi
        :: else
        fi
    }
}

#define IS_CLOSED(origin) \
    ((closes[0] == origin && LOGGED(CLOSED(0))) || (closes[1] == origin && LOGGED(CLOSED(1))))
#define IS_PENDING(c) (LOGGED(PROPOSAL(c)) && !LOGGED(CLOSED(c)))
#define IS_OPEN(origin) (origin < self[r] && (origin < 3 || (by[origin] & disk[r]) != 0) && !IS_CLOSED(origin))
#define OFFER_IF(condition, event) options[r] = options[r] | ((condition) -> BIT(event) & ~EXISTING & ~omitted : 0)

/* earlier_votes.c */
#define HAS_ACKNOWLEDGED(member) (IN(saw_region[member], FIRST) || (member == K && !HAS(ALL_ACKS)))
#define IS_ACKNOWLEDGED \
    (author[FIRST] == self[r] && HAS_ACKNOWLEDGED(A) && HAS_ACKNOWLEDGED(B) && HAS_ACKNOWLEDGED(K) && HAS(EARLY_VOTE))
#define MAY_HAVE_VOTED ((IS_OPEN(r) || IS_OPEN(NEXT(r))) && !IS_ACKNOWLEDGED)
#define IS_SUPERSEDED(origin) (origin == loses_disk && LOGGED(FIRST) && !IS_CLOSED(origin))

/* is_stalled and `check` in suspension_drive.c, without the conditions on links. */
#define IS_STALLED (LOGGED(SUSPEND(0)) && !LOGGED(HOLD(0)) && IS_SUPERSEDED(driver[0]))
#define MAY_VOTE(s) \
    (((excluded & ~BIT(target[s])) == 0 || !HAS(ONE_VOTE)) && (!MAY_HAVE_VOTED || !HAS(EARLIER_ORIGIN)))
#define HAS_EXPIRED(guard) (r == K || promise[r] == 0 || !HAS(guard))

/* find_last_step: sets `needed` to the steps of the driver that the region must have applied, and clears `ok` while
 * one of the driver's closings is only proposed. */
inline find_last_step() {
    needed = (author[HOLD(s)] == driver[s] -> BIT(HOLD(s)) : 0);
    ok = true;
    FOR(c, CLOSINGS) {
        if
        :: closer[c] == driver[s] && REGION(closes[c]) == target[s] && LOGGED(PROPOSAL(c)) ->
            needed = needed | BIT(PROPOSAL(c)) | (disk[r] & BIT(CLOSED(c)));
            ok = ok && IS_CLOSED(closes[c])
        :: else
        fi
    }
}
#define SHOWS_RETURN(seen) (ok && (needed & ~(seen)) == 0 && ((seen) & by[driver[s]] & OBSERVED) != 0)

/* `advance` in suspension_drive.c. Adds to `wanted` if an acknowledgment is due. */
inline offer_suspension_steps() {
    if
    :: !LOGGED(SUSPEND(s)) ->
        OFFER_IF(r == proposer[s] && (!IN(excluded, target[s]) || IS_STALLED) && MAY_VOTE(s), SUSPEND(s))
    :: LOGGED(SUSPEND(s)) && !LOGGED(HOLD(s)) && !LOGGED(END(s)) ->
        OFFER_IF(r == VOTER(s) && MAY_VOTE(s) && HAS_EXPIRED(VOTE_WAITS), VOTE(s));
        OFFER_IF(driver[s] == self[r] && MAY_VOTE(s) && HAS_EXPIRED(HOLD_WAITS) &&
                 (LOGGED(VOTE(s)) || !HAS(ALL_VOTES)) &&
                 (!IS_SUPERSEDED(author[VOTE(s)]) || !HAS(SUPERSEDED)), HOLD(s));
        OFFER_IF(driver[s] == self[r], END(s))
    :: LOGGED(HOLD(s)) && !LOGGED(END(s)) ->
        find_last_step();
        OFFER_IF(driver[s] == self[r] && SHOWS_RETURN(saw_region[target[s]]), END(s));
        wanted = wanted || (r == target[s] && SHOWS_RETURN(disk[r]) && !SHOWS_RETURN(saw[self[r]])) ||
                 (r == VOTER(s) && !IN(saw_region[r], HOLD(s)) && (IS_PENDING(0) || IS_PENDING(1)))
    :: else ->
        wanted = wanted || (r == VOTER(s) && LOGGED(HOLD(s)) && !IN(saw[self[r]], END(s)))
    fi
}

#define DRIVES(s, key) (target[s] == key && LOGGED(HOLD(s)) && !LOGGED(END(s)) && driver[s] == self[r])
#define HAS_VOTED(voter) (voter == r || IN(saw_region[voter], PROPOSAL(c)) || IN(exempt, voter) || !HAS(CLOSING_VOTES))
#define OTHER (1 - c)
#define IS_EARLIER \
    (IN(past[PROPOSAL(OTHER)], PROPOSAL(c)) || (!IN(past[PROPOSAL(c)], PROPOSAL(OTHER)) && earlier_clock == c))
#define IS_UNCONTESTED \
    (closes[OTHER] != closes[c] || !LOGGED(PROPOSAL(OTHER)) || IS_CLOSED(closer[OTHER]) || \
     (IS_EARLIER && IN(saw[closer[OTHER]], PROPOSAL(c))) || !HAS(PRECEDENCE))

/* `drive` in closing_drive.c, gs_proof_may_propose and gs_proof_is_complete. */
inline offer_closing_steps() {
    if
    :: closes[c] == NONE || IS_CLOSED(closes[c])
    :: else ->
        if
        :: closer[c] != self[r] ->
            wanted = wanted || (LOGGED(PROPOSAL(c)) && !IN(saw[self[r]], PROPOSAL(c)))
        :: closer[c] == self[r] && !LOGGED(PROPOSAL(c)) ->
            OFFER_IF(REGION(closes[c]) == r || DRIVES(0, REGION(closes[c])) || DRIVES(1, REGION(closes[c])),
                     PROPOSAL(c))
        :: else ->
            OFFER_IF(HAS_VOTED(A) && HAS_VOTED(B) && HAS_VOTED(K) && IS_UNCONTESTED, CLOSED(c))
        fi;
        ok = LOGGED(PROPOSAL(c)) || (r == loses_disk && IN(forgotten, PROPOSAL(c)));
        begun = begun | (ok && HAS(STOP_ACCEPTING) -> by[closes[c]] : 0)
    fi
}

/* may_ask_for and gs_suspension_mutes: whether the queued event e makes region r accept more of closes[c]. */
#define IS_UNAWARE(s) \
    (target[s] == REGION(author[e]) && LOGGED(HOLD(s)) && LOGGED(END(s)) && LOGGED(PROPOSAL(c)) && \
     closer[c] != self[r] && REGION(closer[c]) != target[s] && !IS_CLOSED(closer[c]) && !IN(saw[closer[c]], END(s)))
#define HAS_PROPOSED(d) (closes[d] == closes[c] && closer[d] == author[e] && LOGGED(PROPOSAL(d)))
#define MAY_ASK \
    ((REGION(author[e]) != REGION(closes[c]) || HAS_PROPOSED(0) || HAS_PROPOSED(1)) && \
     (!IN(held, REGION(author[e])) || !HAS(MUTE_SUSPENDED)) && \
     (!(IS_UNAWARE(0) || IS_UNAWARE(1)) || !HAS(MUTE_UNAWARE)))

/* gs_closing_takes and causal delivery. */
inline offer_deliveries() {
    set = EXISTING & ~disk[r];
    queued = set & ~begun;
    e = 0;
    do
    :: (queued >> e) == 0 -> break
    :: else ->
        needed = queued;
        if
        :: IN(queued, e) && (past[e] & beyond) == 0 && (past[e] & set & by[author[e]]) == BIT(e) ->
            options[r] = options[r] | ((past[e] & set) == BIT(e) -> BIT(e) : 0);
            FOR(c, CLOSINGS) {
                queued = queued | (closes[c] != NONE && (past[e] & set & begun) != 0 && MAY_ASK ->
                                   past[e] & set & by[closes[c]] : 0)
            }
        :: else
        fi;
        e = (queued == needed -> e + 1 : 0)
    od
}

inline find_options() {
    wanted = LOGGED(FIRST) && !IN(saw_region[r], FIRST);
    OFFER_IF(has_first && r == loses_disk && self[r] != r, FIRST);
    FOR(s, SUSPENSIONS) { offer_suspension_steps() }
    FOR(c, CLOSINGS) { offer_closing_steps() }
    FOR(w, WRITES) { /* a suspended region is fenced */
        OFFER_IF(writer[w] == r && heir[home[w]] == self[r] && !IN(held, r), WRITE(w))
    }
    set = ACKS(r) & ~EXISTING;
    options[r] = options[r] | (wanted -> set & -set : 0);
    offer_deliveries()
}

/* A write must survive once two regions have it, unless one is its writer and has excluded the other (has_all). */
inline note_stored_writes() {
    FOR(w, WRITES) {
        FOR(i, 3) {
            if
            :: i != r && LOGGED(WRITE(w)) && IN(disk[i], WRITE(w)) && author[WRITE(w)] != self[i] &&
               !IN(excepted, WRITE(w)) &&
               (author[WRITE(w)] != self[r] || !IN(excluded, i) || !HAS(STORED_IN)) ->
                stored_twice = stored_twice | BIT(WRITE(w))
            :: else
            fi
        }
    }
}

#define HAS_CONFLICT(log) \
    (IN(log, WRITE(0)) && IN(log, WRITE(1)) && home[0] == home[1] && \
     !IN(past[WRITE(0)], WRITE(1)) && !IN(past[WRITE(1)], WRITE(0)))

inline check_properties() {
    /* No log has concurrent writes to one home. When no step is left, no two logs have them either. */
    ok = (options[A] | options[B] | options[K]) == 0;
    CHECK(ONE_WRITER, one_writer, !HAS_CONFLICT(disk[A]) && !HAS_CONFLICT(disk[B]) && !HAS_CONFLICT(disk[K]) &&
                                  !(ok && HAS_CONFLICT(EXISTING)));
    /* No origin has two heirs. */
    CHECK(ONE_WRITER, one_writer, closes[0] != closes[1] || !IN(EXISTING, CLOSED(0)) || !IN(EXISTING, CLOSED(1)));

    /* No write that must survive is, or depends on, an event beyond the final one of any closing. */
    beyond = 0;
    FOR(c, CLOSINGS) { beyond = beyond | (IN(EXISTING, CLOSED(c)) -> by[closes[c]] & ~past[CLOSED(c)] : 0) }
    FOR(w, WRITES) {
        CHECK(NO_LOSS, no_loss, !IN(stored_twice, WRITE(w)) ||
                                (IN(EXISTING, WRITE(w)) && (past[WRITE(w)] & beyond) == 0))
    }

    /* If two regions were suspended, one suspension ended before the other held, and no closing has undone that end. */
    CHECK(NOT_MUTUAL, not_mutual, !IN(EXISTING, HOLD(0)) || !IN(EXISTING, HOLD(1)) || target[0] == target[1] ||
                                  IN(past[HOLD(1)] & ~beyond, END(0)) || IN(past[HOLD(0)] & ~beyond, END(1)));

    /* The region has no lease from the hold to the end. */
    FOR(s, SUSPENSIONS) { CHECK(FENCED, fenced, lease == 0 || !IN(EXISTING, HOLD(s)) || IN(EXISTING, END(s))) }

    /* Once K has acknowledged the new incarnation, A and B complete both closings without a further step of K. */
    ok = false;
    FOR(e, EVENTS) { ok = ok || (author[e] == K && IN(past[e], FIRST)) }
    CHECK(PROGRESS, progress, !must_progress || !ok || (options[A] | options[B]) != 0 ||
                              (IN(disk[A], CLOSED(0)) && IN(disk[A], CLOSED(1))))
}

/* An event that is on no disk can never arrive, so its number becomes free. */
inline drop_lost_events() {
    FOR(e, EVENTS) {
        if
        :: !IN(EXISTING, e) -> by[author[e]] = by[author[e]] & ~BIT(e); past[e] = 0; author[e] = 0
        :: else
        fi
    }
}

/* An incarnation that has left no event is indistinguishable from its successor, and keeps its number. */
inline reincarnate() {
    self[r] = (self[r] < 3 || by[self[r]] != 0 -> NEXT(self[r]) : self[r])
}

inline write_event() {
    disk[r] = disk[r] | BIT(e);
    past[e] = disk[r];
    author[e] = self[r];
    by[self[r]] = by[self[r]] | BIT(e);
    FOR(w, WRITES) { writer[w] = (e == WRITE(w) -> NONE : writer[w]) }
    is_cut_off = is_cut_off || (must_progress && r == K && LOGGED(FIRST));
    if
    :: e == END(0) && !LOGGED(HOLD(0)) -> REACHED("abort")
    :: e == END(0) && LOGGED(CLOSED(0)) && LOGGED(HOLD(0)) && self[K] != K -> REACHED("readmission")
    :: e == END(0) && LOGGED(HOLD(0)) && self[r] != r -> REACHED("end by an inherited driver")
    :: e == HOLD(1) && LOGGED(HOLD(0)) && LOGGED(CLOSED(0)) && target[1] != K -> REACHED("second suspension")
    :: e == HOLD(1) && LOGGED(HOLD(0)) && has_clocks -> REACHED("second suspension with leases")
    :: e == CLOSED(1) && closes[1] == B && !IN(past[e], END(0)) && IN(EXISTING, END(0)) && !IN(disk[K], PROPOSAL(1)) ->
        REACHED("closing of a third origin during the readmission")
    :: e == CLOSED(1) && author[VOTE(0)] == NEXT(B) && !IN(disk[K], PROPOSAL(1)) ->
        REACHED("closing after the vote of a new incarnation")
    :: e == HOLD(1) && r == A && target[1] == K && has_first && author[SUSPEND(0)] == A && LOGGED(SUSPEND(0)) &&
       !LOGGED(HOLD(0)) && !LOGGED(CLOSED(1)) ->
        REACHED("hold beside a stalled suspension")
    :: e == WRITE(1) && r == A && home[1] == K && IN(disk[K] & ~disk[r], WRITE(0)) -> REACHED("takeover")
    :: else
    fi
}

inline apply_event() {
    set = BIT(e);
    FOR(c, CLOSINGS) {
        beyond = (set == BIT(CLOSED(c)) && HAS(REMOVAL) -> disk[r] & by[closes[c]] & ~past[CLOSED(c)] : 0);
        if
        :: beyond != 0 -> /* gs_closing_overtaken */
            REACHED("return with the removal of events");
            FOR(e, EVENTS) { disk[r] = disk[r] & ~((past[e] & beyond) != 0 -> BIT(e) : 0) }
            drop_lost_events();
            reincarnate()
        :: set == BIT(PROPOSAL(c)) && closes[c] == self[r] -> reincarnate() /* gs_closing_end_self */
        :: else
        fi
    }
    disk[r] = disk[r] | set
}

inline lose_disk() {
    r = loses_disk;
    excepted = (r == B && LOGGED(VOTE(0)) && HAS(SECOND_COPY) -> disk[B] & ~disk[A] & by[K] & ~past[VOTE(0)] : 0);
    stored_twice = stored_twice & ~excepted;
    excepted = excepted & (BIT(WRITE(0)) | BIT(WRITE(1)));
    in_transit = (has_transit -> by[r] : 0);
    disk[r] = disk[(r + 1) % 3] & disk[(r + 2) % 3];
    drop_lost_events();
    FOR(e, EVENTS) { forgotten = forgotten | (author[e] == r && HAS(KEPT_VOTE) -> past[e] : 0) }
    forgotten = forgotten & (BIT(PROPOSAL(0)) | BIT(PROPOSAL(1)));
    reincarnate()
}

#define LESS(ticks) ticks = (ticks > 0 -> ticks - 1 : 0)

/* lease.c. Messages take any time, and can be lost or duplicated. */
inline step_lease() {
    if
    :: request = PERIOD
    :: if :: region = A :: region = B fi;
       d_step {
           r = region;
           read_log();
           if
           :: request > 0 && (!IN(excluded, K) || !HAS(NO_GRANT)) &&
              (!MAY_HAVE_VOTED || (held & ~BIT(K)) != 0 || !HAS(EARLIER_GRANT)) ->
               grant = request; promise[r] = PERIOD
           :: else
           fi
       }
    :: grant > lease -> lease = (HAS(FROM_REQUEST) -> grant : PERIOD)
    :: promise[A] = (HAS(RESTART_WAITS) -> PERIOD : 0)
    :: promise[B] = (HAS(RESTART_WAITS) -> PERIOD : 0)
    :: d_step {
           LESS(request); LESS(grant); LESS(promise[A]); LESS(promise[B]);
           lease = (lease > 0 && HAS(CORRECT_CLOCKS) -> lease - 1 : lease)
       }
    fi
}

#define MAY_SUSPEND(s, who, whom) proposer[s] = who; target[s] = whom
#define MAY_CLOSE(c, who, whom) closer[c] = who; closes[c] = whom
#define MAY_WRITE(w, who, whose) writer[w] = who; home[w] = whose

/* Merges states that differ only in history on which no step or property depends any more. No disk ever loses an
 * event that all regions have, so delivery does not wait for it, and only the OBSERVED events are looked up. */
inline merge_histories() {
    set = disk[A] & disk[B] & disk[K];
    needed = set & ~OBSERVED;
    FOR(o, ORIGINS) { saw[o] = 0 }
    FOR(e, EVENTS) { saw[author[e]] = saw[author[e]] | (IN(set, e) -> past[e] : 0) }
    FOR(e, EVENTS) {
        past[e] = past[e] | (past[e] != 0 -> needed : 0) | (IN(set & ~ORDERED, e) -> saw[author[e]] : 0)
    }
}

inline choose_scenario() {
    self[A] = A; self[B] = B; self[K] = K;
    MAY_SUSPEND(0, A, K);
    if
    :: SEARCHES(RETURN) ->
        MAY_CLOSE(0, A, K); MAY_WRITE(0, K, K); MAY_WRITE(1, A, K)
    :: SEARCHES(SECOND) ->
        if
        :: MAY_SUSPEND(1, K, A); MAY_CLOSE(0, A, K); MAY_CLOSE(1, K, A)
        :: MAY_SUSPEND(1, K, B)
        :: MAY_SUSPEND(1, B, A)
        :: MAY_SUSPEND(1, A, B); MAY_CLOSE(0, A, K)
        fi
    :: SEARCHES(RIVAL) ->
        MAY_CLOSE(0, A, K);
        if
        :: self[K] = NEXT(K); MAY_CLOSE(1, NEXT(K), K);
           if :: earlier_clock = 0 :: earlier_clock = 1 fi
        :: MAY_SUSPEND(1, B, K); MAY_CLOSE(1, B, K); is_cut_off = true; omitted = BIT(END(0)) | BIT(END(1))
        fi
    :: SEARCHES(LOST_VOTE) ->
        loses_disk = B; MAY_SUSPEND(1, K, A); MAY_CLOSE(1, NEXT(B), B);
        fault_after = BIT(VOTE(0)); omitted = BIT(END(0)) | BIT(END(1))
    :: SEARCHES(LOST_VOTER) ->
        loses_disk = B; MAY_CLOSE(0, A, K); MAY_WRITE(0, K, K); MAY_WRITE(1, A, K)
    :: SEARCHES(THIRD_ORIGIN) ->
        loses_disk = B; MAY_CLOSE(1, NEXT(B), B); MAY_WRITE(0, B, B); fault_after = BIT(WRITE(0));
        if :: has_fourth = true :: has_fourth = false fi
    :: SEARCHES(LOST_DRIVER) ->
        loses_disk = A; MAY_CLOSE(1, NEXT(A), A); fault_after = BIT(SUSPEND(0));
        if
        :: MAY_WRITE(0, A, A); fault_after = fault_after | BIT(WRITE(0))
        :: MAY_WRITE(0, K, K)
        :: MAY_SUSPEND(1, K, B); fault_after = BIT(END(0)); omitted = BIT(END(1))
        fi
    :: SEARCHES(LEASE) ->
        has_clocks = true;
        if
        :: loses_disk = B; fault_after = BIT(VOTE(0))
        :: MAY_SUSPEND(1, A, K)
        fi
    :: SEARCHES(TWO_CLOSINGS) ->
        has_first = true; loses_disk = B; self[B] = NEXT(B); must_progress = true;
        MAY_CLOSE(0, A, K); MAY_CLOSE(1, NEXT(B), B); omitted = BIT(END(0))
    :: SEARCHES(REPLACED) ->
        has_first = true; has_transit = true; loses_disk = B;
        if
        :: MAY_SUSPEND(1, K, A); fault_after = BIT(VOTE(1)); omitted = BIT(END(0)) | BIT(END(1))
        :: MAY_SUSPEND(1, B, A); fault_after = BIT(SUSPEND(1)); omitted = BIT(END(0)) | BIT(END(1))
        :: has_clocks = true; fault_after = BIT(VOTE(0)); omitted = BIT(END(0))
        :: loses_disk = A; has_transit = false; MAY_SUSPEND(1, A, K); MAY_CLOSE(1, NEXT(A), A);
           fault_after = BIT(SUSPEND(0)); omitted = BIT(END(0)) | BIT(END(1))
        fi
    fi
}

#define MAY_LOSE_DISK (loses_disk != NONE && self[loses_disk] == loses_disk && (fault_after & ~EXISTING) == 0)

active proctype cluster() {
    atomic { choose_scenario() }
    do
    :: atomic {
        d_step {
            FOR(r, 3) { read_log(); note_stored_writes(); find_options() }
            check_properties()
        }
        if
        :: if
           :: options[A] != 0 -> region = A
           :: options[B] != 0 -> region = B
           :: options[K] != 0 && !is_cut_off -> region = K
           fi;
           do /* any option becomes the lowest bit */
           :: (options[region] & (options[region] - 1)) != 0 ->
               options[region] = options[region] & (options[region] - 1)
           :: break
           od;
           r = region;
           d_step {
               e = 0;
               do :: IN(options[r], e) -> break :: else -> e++ od;
               if :: IN(EXISTING, e) -> apply_event() :: else -> write_event() fi
           }
        :: d_step { MAY_LOSE_DISK -> lose_disk() }
        :: has_clocks -> step_lease()
        :: else
        fi;
        d_step { merge_histories(); options[A] = 0; options[B] = 0; options[K] = 0; region = 0 }
    }
    od
}
