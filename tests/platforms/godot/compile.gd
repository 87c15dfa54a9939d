extends SceneTree
## Compiles each script of the project, and prints its path.


func _initialize() -> void:
	var folders: Array[String] = ["res://"]
	for folder: String in folders:
		for name: String in DirAccess.get_directories_at(folder):
			folders.append(folder.path_join(name))
		for name: String in DirAccess.get_files_at(folder):
			if name.ends_with(".gd") and load(folder.path_join(name)):
				print(folder.path_join(name))
	quit()
