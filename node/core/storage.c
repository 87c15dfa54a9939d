#include "node/core/storage.h"

#include <stdlib.h>

struct gs_core *gs_core_allocate(void) {
    struct gs_core_storage *storage = calloc(1, sizeof *storage);
    struct gs_core *core = &storage->core;
    core->start = &storage->start;
    core->catch_up = &storage->catch_up;
    core->absent = &storage->absent;
    core->incarnation = &storage->incarnation;
    core->instances = &storage->instances;
    core->closings = &storage->closings;
    core->unconfirmed = &storage->unconfirmed;
    core->drains = &storage->drains;
    core->idempotency = &storage->idempotency;
    core->ledger = &storage->ledger;
    core->expiries = &storage->expiries;
    core->timers = &storage->timers;
    core->erasures = &storage->erasures;
    core->compaction = &storage->compaction;
    core->cold = &storage->cold;
    core->rules = &storage->rules;
    core->indexes = &storage->indexes;
    core->digest = &storage->digest;
    core->homes = &storage->homes;
    core->follow = &storage->follow;
    core->volatiles = &storage->volatiles;
    core->calls = &storage->calls;
    core->backend = &storage->backend;
    core->spend = &storage->spend;
    core->waits = &storage->waits;
    core->turns = &storage->turns;
    core->validation = &storage->validation;
    core->quarantine = &storage->quarantine;
    core->ack = &storage->ack;
    core->keep = &storage->keep;
    core->base = &storage->base;
    core->truncation = &storage->truncation;
    core->lag = &storage->lag;
    core->sync = &storage->sync;
    core->members = &storage->members;
    core->clocks = &storage->clocks;
    core->forms = &storage->forms;
    core->keepers = &storage->keepers;
    core->forks = &storage->forks;
    core->decisions = &storage->decisions;
    core->import = &storage->import;
    core->merge = &storage->merge;
    core->lost_marks = &storage->lost_marks;
    core->lost_copies = &storage->lost_copies;
    core->bootstrap = &storage->bootstrap;
    core->left_behind = &storage->left_behind;
    core->compares = &storage->compares;
    core->jobs = &storage->jobs;
    core->damage = &storage->damage;
    return core;
}
