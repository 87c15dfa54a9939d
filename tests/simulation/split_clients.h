/* The game that runs before and after a split, and the record of its calls. Failures are reported through cmocka.
 *
 * Each player has two aggregates with the same id: a *hero*, which has a home and timers, and a *wallet*, which has no
 * home and the bounded counter /gold. Call number N increments /cN in each aggregate that it changes, and its timer
 * increments /fN. The final states thus show how often each call took effect, even if it got no response. */
#ifndef GS_TESTS_SIMULATION_SPLIT_CLIENTS_H
#define GS_TESTS_SIMULATION_SPLIT_CLIENTS_H

#include "tests/simulation/homes.h"
#include "tests/simulation/verdicts.h"

/* The checks of the ordinary workload ignore these types. */
#define SIM_HERO SIM_THING
#define SIM_WALLET SIM_PILE

enum {
    SIM_PLAYERS = 12,
    SIM_GAME_CALLS_MAX = 2048,
    SIM_GAME_GRANTS = 3,
    SIM_GAME_GRANT_GOLD = 25,
    SIM_GAME_FIRST_GOLD = 40
};

enum sim_game_kind {
    SIM_GAME_TURN,          /* reads the register /turn of two heroes, and sets it to the next number */
    SIM_GAME_TIMER,         /* a turn of one hero, which sets a timer that is due in `amount` ms */
    SIM_GAME_DISTANT_TIMER, /* the same with a timer that is never due */
    SIM_GAME_ERASE_HERO,
    SIM_GAME_ADD,   /* adds `amount`, which may be negative, to a wallet */
    SIM_GAME_PAY,   /* moves `amount` to the other player's wallet */
    SIM_GAME_GRANT, /* claims the grant with the number `amount` */
    SIM_GAME_ERASE_WALLET
};

struct sim_game_call {
    enum sim_game_kind kind;
    uint32_t player;
    uint32_t other; /* the second player of a turn or payment */
    int64_t amount;
    struct gs_shard shard;      /* that received the call */
    struct gs_command *command; /* owned by the game */
};

/* Zero-initialize it. Close it after all simulations that received its calls. */
struct sim_game {
    struct sim_game_call calls[SIM_GAME_CALLS_MAX];
    uint32_t count;
};

const char *sim_player_id(uint32_t player);
/* Places a player without the product's code, for up to four shards. */
bool sim_player_is_in(uint32_t player, struct gs_shard shard);

/* Starts an unsharded cluster with the game's schema, action and wallets. The plan's faults do not begin yet. */
struct sim_world *sim_game_open_world(struct sim_plan plan);
void sim_game_close(struct sim_game *game);
/* Creates a wallet, whose rights the node then holds. */
void sim_game_create_wallet(struct sim_world *world, uint32_t node, const char *id);

/* Sends a random call for the shard's players to a random node, if that node is running. */
void sim_game_play(struct sim_game *game, struct sim_world *world);
/* Makes a call at a running node, waits for the response, and returns its error. */
int sim_game_call(struct sim_game *game, struct sim_world *world, uint32_t node, struct sim_game_call call);

/* Returns 0 if the call was acknowledged, GS_EUNCERTAIN if its outcome is unknown, or the cause of its rejection. */
int sim_game_outcome(const struct sim_game_call *call);
const char *sim_game_type(const struct sim_game_call *call);
bool sim_game_has_other(const struct sim_game_call *call);
bool sim_game_is_erasure(const struct sim_game_call *call);

/* Returns an aggregate's state as a canonical map in `arena`, or an empty slice if it does not exist. */
struct gs_slice sim_game_read(struct sim_world *world, uint32_t node, const char *type, uint32_t player,
                              struct gs_arena *arena);

#endif
