"""Keeps nonstandard words out of the comments of product C files that were created after release 0.1."""
import re
from typing import Any, Iterator, Tuple

OLDER = "tests/tidy/older.txt"
TERMS = {
    "gifts?": "grant or transfer", "trials?": "backtest or dry run", "breach(?:es)?|verdicts?": "violation",
    "judg(?:es?|ed|ing)": "validate", "refus(?:es?|ed|als?)": "reject", "oddit(?:y|ies)": "anomaly",
    "troubles?": "health condition", "(?:mend|heal)(?:s|ed)?": "repair", "books": "reporting tables",
    "news": "change notification", "hears?": "receive", "somebody|whoever|we|ours?": "a named subject",
}
# A word that is part of a path, a member access or a quotation is a name, which an older file may require.
WORDS = re.compile(r'`[^`]*`|(?<![\w/.>"-])(?:%s)(?![\w/"]|\.\w)' % "|".join(f"({word})" for word in TERMS), re.I)
COMMENTS = re.compile(r'"(?:\\.|[^"\\\n])*"|(/\*.*?\*/)', re.S)


def check(tree: Any) -> Iterator[Tuple[str, int, str, str]]:
    older = set(tree.text(OLDER).split("\n")) if OLDER in tree.present else set()
    for path in tree.c_files:
        text = "" if path in older or path.startswith("tests/") else tree.text(path)
        for comment in COMMENTS.finditer(text):
            for word in WORDS.finditer(comment[1] or ""):
                if word.lastindex:
                    line = text.count("\n", 0, comment.start() + word.start()) + 1
                    yield path, line, "wording", f'replace "{word[0]}" with {list(TERMS.values())[word.lastindex - 1]}'
