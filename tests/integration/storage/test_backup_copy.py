"""Runs the commands of maintenance.md that copy backups off the machine and back. The other machine is a folder.

usage: test_backup_copy.py GLOBALSTATE
"""
import re
import shutil
import subprocess
import sys
import unittest
from pathlib import Path

from support.builders import increment
from support.cluster import REGIONS, Cluster

PROGRAM = sys.argv.pop(1)
ROOT = Path(__file__).resolve().parents[3]
SECTION = (ROOT / "docs/operations/maintenance.md").read_text().partition("\n### Copy backups off the machine\n")[2]
COPY, FETCH = re.findall(r"^```bash\n(.*?)^```$", SECTION.partition("\n##")[0], re.S | re.M)


class BackupCopy(unittest.TestCase):
    def shell(self, commands: str, status: int = 0, **variables: str) -> str:
        settings = self.node.environment()
        settings |= {"PATH": f"{Path(PROGRAM).resolve().parent}:{settings['PATH']}", "BACKUP_DIR": str(self.backups),
                     "REMOTE": str(self.remote), **variables}
        done = subprocess.run(["bash", "-euc", 'as_node() { "$@"; }\n' + commands], env=settings, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.assertEqual(done.returncode, status, done.stdout)
        return done.stdout

    def test_a_lost_machine_is_restored_from_the_copy(self) -> None:
        cluster = self.enterContext(Cluster(PROGRAM, REGIONS[:1]))
        self.node = cluster[REGIONS[0]]
        self.backups, self.remote = Path(cluster.directory, "backups"), Path(cluster.directory, "remote")
        self.backups.mkdir()
        self.node.write("player/ada", increment("/gold"))
        expected = self.node.state("player/ada")
        self.shell('bash "$SCRIPT"', SCRIPT=str(ROOT / "deploy/package/backup.sh"))
        name, = (path.name for path in self.backups.iterdir())
        (self.backups / "20260131T030000Z.part").mkdir()
        self.shell(COPY)

        self.node.kill()
        shutil.rmtree(self.backups)
        shutil.rmtree(Path(self.node.directory, "data"))
        self.backups.mkdir()
        self.shell(COPY)  # The new machine has no backups, and must not remove the copies.
        self.assertEqual([path.name for path in self.remote.iterdir()], [name])

        store = self.remote / name / "store.db"
        aside = store.rename(self.remote / "aside")
        self.assertIn("store.db", self.shell(FETCH, 1, NAME=name))
        aside.rename(store)
        self.shell(FETCH + 'as_node globalstate restore "$BACKUP_DIR/$NAME"', NAME=name)
        self.node.start()
        self.assertEqual((self.node.state("player/ada"), len(expected)), (expected, 1))


if __name__ == "__main__":
    unittest.main()
