"""The rotation number and the changed files, in a small repository."""
import pathlib, subprocess, tempfile, unittest

from runner.rotation import FILE, changed_files, identical_files, number

BODY = "".join(f"int value_{at};\n" for at in range(20))


class Rotation(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.write({FILE: "1\n"})

    def git(self, *words):
        subprocess.run(["git", "-c", "user.name=test", "-c", "user.email=test@example.invalid", "-c",
                        "commit.gpgsign=false", *words], cwd=self.root, check=True, capture_output=True)

    def write(self, files):
        for name, text in files.items():
            path = self.root / name
            path.parent.mkdir(parents=True, exist_ok=True)
            path.unlink() if text is None else path.write_text(text)

    def commit(self, files):
        self.write(files)
        for words in (["init"], ["add", "--all"], ["commit", "--message=change"]):
            self.git(*words)

    def test_changes_count_from_the_commit_of_the_previous_number(self):
        self.commit({"first.c": "a"})
        self.commit({"early.c": "b"})
        self.assertEqual(changed_files(self.root), {"early.c"})
        self.commit({FILE: "2\n"})
        self.commit({"late file.c": "c", "first.c": None})
        self.assertEqual(changed_files(self.root), {"early.c", "late file.c", "first.c"})
        self.write({FILE: "3\n", "untracked.c": "d"})
        self.assertEqual(changed_files(self.root), {"late file.c", "first.c", "untracked.c"})
        self.commit({})
        self.assertEqual(changed_files(self.root), {"late file.c", "first.c", "untracked.c"})
        self.assertEqual(number(self.root), 3)

    def test_a_move_is_no_change(self):
        self.commit({"old/a.h": "#ifndef GS_OLD_A_H\n#define GS_OLD_A_H\n" + BODY, "old/b.c": BODY.upper(),
                     "old/c.py": "pass\n", "user.c": '#include "old/a.h"\n\nint user;\n'})
        self.commit({"old/a.h": None, "new/a.h": "#ifndef GS_NEW_A_H\n#define GS_NEW_A_H\n" + BODY,
                     "old/b.c": None, "new/b.c": BODY.upper() + "int added;\n", "old/c.py": None, "new/c.py": "pass\n",
                     "user.c": '#include "new/a.h"\n\nint user;\n'})
        self.assertEqual(changed_files(self.root), {"new/b.c"})

    def test_an_identical_file_has_neither_changed_nor_moved(self):
        self.assertEqual(identical_files(self.root), set())
        self.commit({"same file.c": "a", "old.c": BODY, "user.c": '#include "a.h"\n', "edited.c": "b"})
        self.commit({"old.c": None, "new.c": BODY, "user.c": '#include "b.h"\n'})
        self.write({"edited.c": "c", "untracked.c": "d"})
        self.assertEqual(identical_files(self.root), {FILE, "same file.c"})

    def test_nothing_has_changed_without_a_history(self):
        self.assertEqual(changed_files(self.root), set())

    def test_a_malformed_number_is_rejected(self):
        for text in ("", "0", "1 2", "1000000"):
            self.write({FILE: text})
            self.assertRaisesRegex(SystemExit, FILE, number, self.root)


if __name__ == "__main__":
    unittest.main()
