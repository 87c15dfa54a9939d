"""The dashboard's sources pass tsc and eslint.

usage: test_sources.py PAGE FOLDER      installs the tools into FOLDER, which the browser tests may share
"""
import os, shutil, sys

from support import npm

PAGE, FOLDER = map(os.path.abspath, sys.argv[1:])


def main():
    npm.install(os.path.dirname(os.path.abspath(__file__)), FOLDER, "tsconfig.json", "eslint.config.js")
    copy = os.path.join(FOLDER, "page")
    shutil.rmtree(copy, ignore_errors=True)
    shutil.copytree(PAGE, copy)
    npm.run(FOLDER, "node_modules/.bin/tsc", "-p", ".")
    npm.run(FOLDER, "node_modules/.bin/eslint", "page")


if __name__ == "__main__":
    main()
