"""Whether the test of the pages would notice."""

import pytest

from docs.page import difference, read_blocks, reasons
from harness.marks import shapeless

pytestmark = shapeless("these tests only read text")


def block(text):
    return read_blocks(text, "page.md")[0]


class Reply:
    INCR = block("```sh\nredis-cli INCR n    # => (integer) 2\n```")

    def test_that_is_as_shown_passes(self):
        assert difference(self.INCR, ["(integer) 2"]) is None

    def test_with_another_number_fails(self):
        assert "+(integer) 3" in difference(self.INCR, ["(integer) 3"])

    def test_that_is_missing_fails(self):
        assert difference(self.INCR, []) is not None


class Output:
    STATUS = block("```sh\nholdfast verify x\n```\n\n```output\nkeys   3, of 1,024 bytes\n…\nid …\n```")

    def test_with_other_numbers_passes(self):
        assert difference(self.STATUS, ["keys 12, of 7 bytes", "more", "id a"]) is None

    def test_with_another_word_fails(self):
        assert "+names N, of N bytes" in difference(self.STATUS, ["names 3, of 7 bytes", "id a"])

    def test_with_notices_of_a_delay_passes(self):
        notices = ["holdfast: node 4: learner, has 0 of 9 log entries",
                   "holdfast: no node answers yet, trying again: x", "holdfast: waiting for the cluster: x"]
        assert difference(self.STATUS, [*notices, "keys 3, of 7 bytes", "id a"]) is None

    def test_with_more_lines_fails(self):
        assert difference(self.STATUS, ["keys 3, of 7 bytes", "id a", "error"]) is not None


class Pages:
    def test_command_without_its_output_is_not_compared(self):
        assert difference(block("```sh\nls\n```"), ["a", "b"]) is None

    def test_block_that_cannot_run_says_why(self):
        assert not block("<!-- not run: it takes an hour -->\n```sh\nscripts/soak\n```").is_run
        assert block("<!-- not run: -->\n```sh\nscripts/soak\n```").is_run

    def test_block_with_a_substitute_runs_that(self):
        assert block("<!-- run instead: true -->\n```sh\nscripts/local\n```").commands() == ["true"]

    def test_block_with_hidden_waits_runs_between_them(self):
        text = "<!-- then await: test -e b -->\n<!-- first await: test -e a -->\n```sh\nls\n```"
        assert block(text).commands() == ["until { test -e a; } &>/dev/null; do sleep 0.2; done", "ls",
                                          "until { test -e b; } &>/dev/null; do sleep 0.2; done"]

    def test_block_in_a_numbered_step_loses_only_the_indent_of_the_step(self):
        step = block("1. Do it.\n\n   ```python\n   if a:\n       b()\n   ```\n\n   ```output\n   c\n   ```")
        assert (step.lines, step.output) == (["if a:", "    b()"], ["c"])

    def test_comment_in_a_numbered_step_counts(self):
        assert not block("1. Do it.\n\n   <!-- not run: it takes an hour -->\n   ```sh\n   ls\n   ```").is_run

    def test_block_that_no_test_would_run_is_refused(self):
        with pytest.raises(ValueError):
            block("```console\n$ ls\n```")


class Shapes:
    def test_comments_concern_only_the_next_block(self):
        text = "<!-- not in single: a -->\n<!-- fails in sharded, moving: b -->\n```sh\nls\n```\n```sh\nls\n```"
        first, second = read_blocks(text, "page.md")
        assert reasons("not", first.comments) == {"single": "a"}
        assert reasons("fails", first.comments) == {"sharded": "b", "moving": "b"}
        assert second.comments == ""

    def test_shape_is_left_out_only_with_a_reason(self):
        assert reasons("not", "<!-- not in single: -->") == {}

    def test_unknown_shape_is_refused(self):
        with pytest.raises(ValueError):
            reasons("not", "<!-- not in shards: a -->")

    def test_change_for_shards_must_fit_the_block(self):
        assert block("<!-- with shards, `ls` is `ls -l` -->\n```sh\nls\n```").with_shards().commands() == ["ls -l"]
        with pytest.raises(ValueError):
            block("<!-- with shards, `cat` is `ls -l` -->\n```sh\nls\n```").with_shards()
