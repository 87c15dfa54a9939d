"""C source as the checks see it: comments and literals blanked out."""
import functools
import re

TOKENS = re.compile(
    r"//(?:\\\n|[^\n])*"  # line comment
    r"|/\*.*?(?:\*/|\Z)"  # block comment
    r'|"(?:\\.|[^"\\\n])*"'  # string
    r"|'(?:\\.|[^'\\\n])*'",  # character
    re.DOTALL,
)
INCLUDE = re.compile(r'^[ \t]*#[ \t]*include[ \t]*([<"])([^>"\n]+)[>"]', re.MULTILINE)
CALL = re.compile(r"(?<![\w.])(?<!->)(\w+)\s*\(")


def blank(text):
    """The same text with every character but line ends replaced by a space."""
    return re.sub(r"[^\n]", " ", text)


@functools.cache
def strip(text):
    """`text` without comments, strings and characters; every line keeps its number and every column its place."""
    return TOKENS.sub(lambda found: blank(found.group()), text)


@functools.cache
def strip_comments(text):
    """`text` without comments; literals stay."""
    return TOKENS.sub(lambda found: blank(found.group()) if found.group().startswith("/") else found.group(), text)


def line_of(text, offset):
    return text.count("\n", 0, offset) + 1


def includes(text):
    """(line, is_system, name) for each include directive."""
    code = strip_comments(text)
    return [(line_of(code, m.start(2)), m.group(1) == "<", m.group(2)) for m in INCLUDE.finditer(code)]


@functools.cache
def all_calls(text):
    """(offset, name) for each call."""
    return [(m.start(1), m.group(1)) for m in CALL.finditer(strip(text))]


def calls(text, name_pattern):
    """(line, name) for each place where a name that matches is called. Members (`x.name(`, `x->name(`) do not count."""
    matches = re.compile(name_pattern).fullmatch
    return [(line_of(text, offset), name) for offset, name in all_calls(text) if matches(name)]
