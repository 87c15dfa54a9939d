-- All durations of the game, in milliseconds.
return {
  energy_point = 30 * 1000,
  day = 24 * 3600 * 1000,
  season = 30 * 60 * 1000,
  trade_offer = 24 * 3600 * 1000,
  chat_pause = 2 * 1000,
}
