"""Godot 4 from Debian unstable, which runs from a folder through its own loader, and a copy of the add-on's project."""
import os
import shlex
import shutil
from pathlib import Path

from platforms import host, sysroot
from platforms.host import ROOT, run

SYSTEM = "Godot"
PACKAGES = ["godot", "libgl1", "libglx-mesa0", "libgl1-mesa-dri"]  # Mesa draws the window without a graphics card.
SCRIPTS = [ROOT / "tests/conformance/clients/drivers/godot/driver.gd", *Path(__file__).with_name("godot").glob("*.gd")]
# Discarding a result and starting a coroutine without waiting for it are both ordinary GDScript.
ALLOWED_WARNINGS = ("return_value_discarded", "missing_await")
LIST_WARNINGS = """extends SceneTree
func _initialize() -> void:
    for setting: Dictionary in ProjectSettings.get_property_list():
        if setting.name.begins_with("debug/gdscript/warnings/") and setting.type == TYPE_INT:
            print(setting.name.get_file())
    quit()
"""


def install(cache: Path) -> Path:
    """Returns the folder of the engine's libraries."""
    mirror = host.debian_sources(SYSTEM)[0].split()[0]
    return sysroot.unpack(SYSTEM, "amd64", [f"{mirror} unstable"], PACKAGES, cache) / "usr/lib/x86_64-linux-gnu"


class Project:
    """A copy of clients/godot with the tests' scripts, in which each warning of GDScript is an error."""

    def __init__(self, libraries: Path, folder: Path):
        self.folder = folder / "project"
        shutil.copytree(ROOT / "clients/godot", self.folder, ignore=shutil.ignore_patterns(".godot", "*.png"))
        self.command = [
            "env", *(f"XDG_{name}_HOME={folder}/home" for name in ("CACHE", "CONFIG", "DATA")),
            f"LIBGL_DRIVERS_PATH={libraries}/dri", str(libraries / "ld-linux-x86-64.so.2"), "--library-path",
            f"{libraries}:{libraries}/pulseaudio", os.path.normpath(libraries / "../../bin/godot"), "--no-header",
            "--audio-driver", "Dummy", "--path", str(self.folder)]
        (folder / "warnings.gd").write_text(LIST_WARNINGS, encoding="utf-8")
        warnings = run(*self.command, "--headless", "--script", folder / "warnings.gd").split()
        with open(self.folder / "project.godot", "a", encoding="utf-8") as settings:
            settings.write("[debug]\ngdscript/warnings/directory_rules={}\n")  # By default, add-ons are exempt.
            settings.writelines(f"gdscript/warnings/{name}=2\n" for name in warnings if name not in ALLOWED_WARNINGS)
        for script in SCRIPTS:
            shutil.copy(script, self.folder)
        run(*self.command, "--headless", "--import")  # This registers the names of classes.

    def launcher(self, script: str, errors: Path) -> Path:
        """Returns a shell script that becomes the engine's process, and appends its error output to a file."""
        path = self.folder / f"{script}.sh"
        command = shlex.join([*self.command, "--headless", "--script", script])
        path.write_text(f"#!/bin/sh\nexec {command} 2>>{shlex.quote(str(errors))}\n", encoding="utf-8")
        path.chmod(0o755)
        return path
