extends Control
## The shop of the example RPG. The environment variables RPG_URLS and RPG_TOKEN name the regions and the player.

const LOCAL_URLS: String = "http://127.0.0.1:8300,http://127.0.0.1:8310,http://127.0.0.1:8320"

var _client: GlobalState
var _unsettled: Dictionary[String, String] = {}  # The idempotency keys of uncertain purchases, by offer.

@onready var _gold: Label = $Gold
@onready var _bag: Label = $Bag
@onready var _offers: Container = $Offers
@onready var _status: Label = $Status


func _ready() -> void:
	var urls: String = OS.get_environment("RPG_URLS") if OS.has_environment("RPG_URLS") else LOCAL_URLS
	_client = GlobalState.new(urls.split(","), OS.get_environment("RPG_TOKEN"))
	var account: GlobalStateResult = await _client.call_action("sign_up", {"name": "Ada"})
	var shop: GlobalStateResult = await _client.call_action("shop") if account.ok else account
	if not shop.ok:
		_status.text = "The sign-in has failed: %s" % shop
		return
	var hero: GlobalStateQuery = _client.watch("hero", account.value["hero"], {"owner": self})
	hero.state_changed.connect(_show_hero)
	hero.online_changed.connect(func(online: bool) -> void: _status.text = "Connected." if online else "Offline.")
	for offer: String in shop.value["prices"]:
		var button: Button = Button.new()
		button.name = offer
		button.text = "Buy %s for %d gold" % [offer, shop.value["prices"][offer]]
		button.pressed.connect(_buy.bind(offer, button))
		_offers.add_child(button)


## Only the live query changes these labels, so they also show what happens on the player's other devices.
func _show_hero(_id: String, hero: Dictionary) -> void:
	var stacks: PackedStringArray = []
	for item: String in hero.get("bag", {}):
		stacks.append("%d %s" % [hero["bag"][item], item])
	_gold.text = "%s: %d gold" % [hero.get("name", ""), hero.get("gold", 0)]
	_bag.text = "Bag: " + (", ".join(stacks) if stacks else "empty")


func _buy(offer: String, button: Button) -> void:
	button.disabled = true
	var bought: GlobalStateResult = await _client.call_action("buy", {"offer": offer}, {"key": _unsettled.get(offer)})
	button.disabled = false
	_unsettled.erase(offer)
	if bought.ok:
		_status.text = "You have bought %s." % offer
	elif bought.outcome == GlobalStateResult.Outcome.UNCERTAIN:
		_unsettled[offer] = bought.key
		_status.text = "Press again. You will pay only once."
	else:
		_status.text = "The purchase has failed: %s" % bought
