"""The shell blocks of a Markdown page, and what the page says that they print.

    ```sh                                a block is pasted into a shell as a whole, and one of
    redis-cli SET k v    # => OK         python into python3; beside a command is what it prints,
    ```                                  exactly

    ```output                            all that the block before it prints; here numbers may
    ```                                  differ, and … stands for anything

    <!-- not run: REASON -->             before a block that a test can't run
    <!-- run instead: COMMAND -->        before a block for which a test runs this command
    <!-- run first: PAGE#HEADING -->     the page begins with that section's blocks
    <!-- first await: COMMAND -->        before a block; a test repeats the command until it succeeds,
    <!-- then await: COMMAND -->         before or after the block, where a reader would just wait

A block and its comments may be indented, as in a numbered step.

A page that begins with the README's quick start runs in each shape; stage.py says where its ports
lead. SHAPES is a list such as `sharded, moving`. All but the first of these stand before a block:

    <!-- page not in SHAPES: REASON -->  the whole page has no meaning there
    <!-- not in SHAPES: REASON -->       the block has no meaning there
    <!-- fails in SHAPES: REASON -->     a known defect makes the block fail there, so it must fail
    <!-- no slots move: REASON -->       the shape `moving` rests during the block
    <!-- with shards, `A` is `B` -->     a change of the block or its output that the text asks for
"""

import difflib
import os
import re
from dataclasses import dataclass, field, replace

from harness.shapes import NAMES

NOT_RUN = re.compile(r"<!-- not run: .+ -->")
RUN_INSTEAD = re.compile(r"<!-- run instead: (.+) -->")
RUN_FIRST = re.compile(r"<!-- run first: (\S+)#(\S+) -->")
AWAIT = r"<!-- {} await: (.+) -->"
IN_SHAPES = r"<!-- {} in ([a-z, ]+): (.+) -->"
AT_REST = re.compile(r"<!-- no slots move: .+ -->")
WITH_SHARDS = re.compile(r"<!-- with shards, `(.+)` is `(.+)` -->")
# Commands in blocks of these kinds would not be tested.
OTHER_SHELLS = {"bash", "shell", "console", "shell-session", "zsh"}
REPLY = "# => "
# A command prints these notices only if it has to wait, so they depend on the machine's speed.
DELAY_NOTICE = re.compile(r"holdfast: (no node answers yet|sending again|waiting|node \d+: (waiting|[a-z-]+, has ))")
# With shards, each command for members prints this line.
SHARD_NOTICE = re.compile(r"holdfast: this concerns shard \d+")


@dataclass
class Block:
    place: str  # page:line
    kind: str
    heading: str  # as links name it
    is_run: bool
    lines: list[str] = field(default_factory=list)
    output: list[str] | None = None  # the lines of the output block that follows
    instead: str | None = None
    comments: str = ""  # those that stand directly before it

    def with_shards(self):
        block = self
        for old, new in WITH_SHARDS.findall(self.comments):
            changed = replace(block, lines=[line.replace(old, new) for line in block.lines],
                              output=block.output and [line.replace(old, new) for line in block.output])
            if changed == block:
                raise ValueError(f"{self.place}: there is no `{old}`")
            block = changed
        return block

    def replies(self):
        return [line.split(REPLY, 1)[1] for line in self.lines if REPLY in line]

    def commands(self):
        """The lines for a shell."""
        lines = self.lines
        if self.instead:
            lines = [self.instead]
        elif self.kind == "python":
            lines = ["python3 - <<'END-OF-PYTHON'", *self.lines, "END-OF-PYTHON"]
        return [*self.waiting_loops("first"), *lines, *self.waiting_loops("then")]

    def waiting_loops(self, when):
        return [f"until {{ {command}; }} &>/dev/null; do sleep 0.2; done"
                for command in re.findall(AWAIT.format(when), self.comments)]


def reasons(kind, text):
    """Returns the reason for each shape that a comment of this kind names: `page not`, `not` or `fails`."""
    found = {name: reason for names, reason in re.findall(IN_SHAPES.format(kind), text) for name in names.split(", ")}
    if unknown := set(found) - set(NAMES):
        raise ValueError(f"there is no shape '{unknown.pop()}'")
    return found


def link_name(heading):
    return re.sub(r"[^\w -]", "", heading.lower()).replace(" ", "-")


def read_blocks(text, name):
    """All fenced blocks of a page, in order."""
    blocks, heading, previous, comments, block = [], "", "", "", None
    indent = ""
    for number, indented in enumerate(text.splitlines(), 1):
        if block is None:
            indent = indented.removesuffix(indented.lstrip())
        line = indented.removeprefix(indent)
        if block is not None:
            if line == "```":
                block, previous, comments = None, line, ""
            else:
                block.lines.append(line)
        elif line.startswith("```"):
            block = Block(f"{name}:{number}", line[3:], heading, not NOT_RUN.search(comments), comments=comments)
            if instead := RUN_INSTEAD.search(comments):
                block.instead = instead[1]
            if block.kind in OTHER_SHELLS:
                raise ValueError(f"{block.place}: ```{block.kind} is not tested: use ```sh")
            if block.kind == "output" and previous == "```":
                blocks[-1].output = block.lines
            blocks.append(block)
        elif line:
            previous = line
            comments = f"{comments}{line}\n" if line.startswith("<!--") else ""
            if line.startswith("#"):
                heading = link_name(line.lstrip("# "))
    return blocks


def commands_of(path):
    """The blocks that a test of the page runs, those of the sections that it builds on first."""
    name = os.path.basename(path)
    with open(path, encoding="utf-8") as file:
        text = file.read()
    first = []
    for other, heading in RUN_FIRST.findall(text):
        section = [block for block in commands_of(os.path.join(os.path.dirname(path), other))
                   if block.heading == heading]
        if not section:
            raise ValueError(f"{name}: {other} has no commands under #{heading}")
        first += section
    return first + [block for block in read_blocks(text, name)
                    if block.kind in ("sh", "python") and block.is_run]


def without_numbers(line):
    line = re.sub(r"\b[0-9a-f]{16}\b", "N", line)
    line = re.sub(r"\d+([.,]\d+)*(e[-+]\d+)?", "N", line)
    return re.sub(r"\s+", " ", line).strip()


def matches(expected, printed):
    """Whether the lines are the expected ones; … there is anything, and … alone any lines."""
    pattern = ""
    for line in expected:
        if line == "…":
            pattern += r"(?:.*\n)*?"
        else:
            pattern += ".*".join(map(re.escape, line.split("…"))) + r"\n"
    return re.fullmatch(pattern, "".join(line + "\n" for line in printed)) is not None


def difference(block, printed):
    """Returns how the printed lines differ from those on the page, or None."""
    printed = [line for line in printed if not DELAY_NOTICE.match(line) and not SHARD_NOTICE.fullmatch(line)]
    if block.replies():
        expected = block.replies()
    elif block.output is not None:
        expected = [without_numbers(line) for line in block.output]
        printed = [without_numbers(line) for line in printed]
    else:
        return None
    if matches(expected, printed):
        return None
    return "\n".join(difflib.unified_diff(expected, printed, "on the page", "printed", lineterm=""))
