extends SceneTree
## Plays the example. It prints the labels whenever they change, and presses the button that buys iron.
## It ends when the hero has the gold in the environment variable LAST_GOLD, and saves a picture to SCREENSHOT if set.


func _initialize() -> void:
	change_scene_to_file(str(ProjectSettings.get_setting("application/run/main_scene")))
	await scene_changed
	var gold: Label = current_scene.get_node("Gold")
	var bag: Label = current_scene.get_node("Bag")
	var status: Label = current_scene.get_node("Status")
	var shown: String = ""
	while OS.get_environment("LAST_GOLD") not in shown or "bought" not in shown:
		await process_frame
		var labels: String = " | ".join([gold.text, bag.text, status.text])
		if gold.text and labels != shown:
			if shown == "":
				(current_scene.get_node("Offers/iron") as Button).pressed.emit()
			shown = labels
			print(shown)
	if OS.has_environment("SCREENSHOT"):
		await RenderingServer.frame_post_draw
		root.get_texture().get_image().save_png(OS.get_environment("SCREENSHOT"))
	quit()
