"""The tests of the default run. test_selection.py checks these tables.

A test that is listed here needs only the package group `test`, and marks the cases that depend on speed with @timed.
"""
# The cluster tests for each feature of README.md. Each row needs one that is not a page, because a user who cannot
# create a network namespace skips the pages.
FEATURES = {
    "Game rules in the database": ["timers", "rpg_rules"],
    "Safe releases of rules": ["revisions", "data_tables", "dev_controls"],
    "Data types for games": ["page_api", "ladders", "logs_and_seasons", "mailboxes", "index", "expiry_together"],
    "Causal consistency and atomic events": ["causal", "requests", "api_model_regressions"],
    "Protection against duplication": ["retries", "bounded_counters", "once"],
    "Local play": ["local_play"],
    "Direct player access": ["page_players", "players", "player_ids", "openapi_players", "standby_provider"],
    "Signed history": ["history", "rollback", "audit", "store_commands"],
    "Personal data": ["page_personal-data", "erasure", "privacy"],
    "Validation": ["page_rules", "page_analytics", "renames", "conversion", "sizes", "checked_edits", "rules_check",
                   "analytics"],
    "Change delivery": ["page_subscriptions", "live_resume", "websocket_protocol", "subscriptions"],
    "Storage": ["page_postgresql", "page_queries", "keep", "encodings", "redis_health"],
    "Region failover": ["suspend"],
    "High availability": ["standby_provider", "drain"],
    "Scaling out": ["page_shards", "shards"],
    "Client libraries": ["client_c", "openapi_game_servers"],
    "Tooling": ["page_readme", "page_deployment", "page_maintenance", "page_runbook", "page_importing",
                "page_moving", "page_clients", "page_edge",
                "openapi_made_client", "action_files", "development", "backup",
                "released", "interface", "production", "settings", "setup", "doctor", "diagnosis"],
}
# openapi_patterns sends every operation of the API to real nodes, and fails if it has no case for one.
CLUSTER_TESTS = {"openapi_patterns", "expected_failures"}.union(*FEATURES.values())
# The conventions that need no linter.
CONVENTIONS = {"arrows", "layers", "cycles", "crdt_example", "reference", "version", "manual_links", "operations",
               "mutants_fit", "selection", "upgrading", "boundary"}
# The other suites run whole, except for the tests that depend on speed, and the longest searches, transcripts and
# comparisons.
OMITTED = {"json", "wake", "postgres_server", "exhaustive_list", "exhaustive_set_aw", "exhaustive_set_rw",
           "audit_layouts", "compact_events", "ranking", "transcript-members_many"}
# Of the store tests that run again in the compact layout, the default run has only these.
COMPACT = {"store_conformance_compact", "store_rewrite_compact"}


def includes(suite: str, name: str) -> bool:
    listed = {"integration": CLUSTER_TESTS, "tidy": CONVENTIONS}
    if suite == "conformance" and name.endswith("_compact"):
        return name in COMPACT
    return name in listed[suite] if suite in listed else name not in OMITTED
