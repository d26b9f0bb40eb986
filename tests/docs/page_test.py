"""Whether the test of the pages would notice."""

import unittest

from page import difference, read_blocks


def block(text):
    return read_blocks(text, "page.md")[0]


class Reply(unittest.TestCase):
    INCR = block("```sh\nredis-cli INCR n    # => (integer) 2\n```")

    def test_that_is_as_shown_passes(self):
        self.assertIsNone(difference(self.INCR, ["(integer) 2"]))

    def test_with_another_number_fails(self):
        self.assertIn("+(integer) 3", difference(self.INCR, ["(integer) 3"]))

    def test_that_is_missing_fails(self):
        self.assertIsNotNone(difference(self.INCR, []))


class Output(unittest.TestCase):
    STATUS = block("```sh\nholdfast verify x\n```\n\n```output\nkeys   3, of 1,024 bytes\n…\nid …\n```")

    def test_with_other_numbers_passes(self):
        self.assertIsNone(difference(self.STATUS, ["keys 12, of 7 bytes", "more", "id a"]))

    def test_with_another_word_fails(self):
        self.assertIn("+names N, of N bytes", difference(self.STATUS, ["names 3, of 7 bytes", "id a"]))

    def test_with_notices_of_a_delay_passes(self):
        notices = ["node 4: learner, has 0 of 9 log entries", "holdfast: no node answers yet, trying again: x"]
        self.assertIsNone(difference(self.STATUS, [*notices, "keys 3, of 7 bytes", "id a"]))

    def test_with_more_lines_fails(self):
        self.assertIsNotNone(difference(self.STATUS, ["keys 3, of 7 bytes", "id a", "error"]))


class Pages(unittest.TestCase):
    def test_command_without_its_output_is_not_compared(self):
        self.assertIsNone(difference(block("```sh\nls\n```"), ["a", "b"]))

    def test_block_that_cannot_run_says_why(self):
        self.assertFalse(block("<!-- not run: it takes an hour -->\n```sh\nscripts/soak\n```").is_run)
        self.assertTrue(block("<!-- not run: -->\n```sh\nscripts/soak\n```").is_run)

    def test_block_with_a_substitute_runs_that(self):
        self.assertEqual(block("<!-- run instead: true -->\n```sh\nscripts/local\n```").commands(), ["true"])

    def test_block_that_no_test_would_run_is_refused(self):
        with self.assertRaises(ValueError):
            block("```console\n$ ls\n```")
