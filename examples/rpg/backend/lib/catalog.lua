-- The game's prices, rewards and limits. A client sends only names from these tables, never their numbers.
return {
  starting_gold = 200,
  shop = {
    iron = {price = 10, goods = {stack = "iron", count = 1}},
    wood = {price = 5, goods = {stack = "wood", count = 1}},
    box = {price = 25, goods = {stack = "box", count = 1}},
    starter = {price = 20, goods = {stack = "box", count = 5}, once = true},
  },
  recipes = {
    sword = {iron = 2, wood = 1},
    bow = {wood = 3},
  },
  items = {
    sword = {power = 5, worth = 12},
    bow = {power = 3, worth = 7},
    relic = {power = 10, worth = 40},
  },
  box = {relic_percent = 10, pity = 5, consolation = {stack = "iron", count = 1}},
  daily = {gold = 20, longest_streak = 7},
  prizes = {300, 200, 100},
  guild_fee = 50,
  max = {energy = 10, gear = 20, friends = 50, friend_requests = 20, letters_per_sender = 5, guild_members = 30},
}
