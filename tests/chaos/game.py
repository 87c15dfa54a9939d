"""The rules of the game that the clients play. The workloads and the judges share these constants."""
ACCOUNTS = [str(number) for number in range(8)]
GOLD = 100  # the initial balance of each account
STOCK = 20  # the initial stock of each shop
SCHEMAS = {
    "account": {"fields": {"/gold": {"type": "bounded_counter", "min": 0, "initial": GOLD}}},
    "shop": {"fields": {"/stock": {"type": "bounded_counter", "min": 0, "initial": STOCK}}},
    "item": {"writes": "home"},
}
TYPES = ("account", "shop", "item", "cell", "trail", "receipt")
SUBSCRIPTION = "/subscriptions/work"
# A live stream merges the events of an aggregate only if more than 100 are undelivered.
RECEIPTS_PER_AGGREGATE = 50
