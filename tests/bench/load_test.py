"""Runs bench_load for a moment against one Holdfast server, and one etcd if that is installed."""

import json
import re
import shutil
import subprocess

import pytest

from harness.marks import shapeless
from systems import start_etcd

pytestmark = shapeless("these are tests of bench_load, which only needs something that replies")
KEYS = 200


class Loads:
    """Tests for any server. `command` starts bench_load with its address."""

    __test__ = False

    def load(self, *options, seconds=0.3):
        done = subprocess.run(
            [*self.command, f"--keys={KEYS}", f"--seconds={seconds}", *options],
            stdout=subprocess.PIPE, check=True, timeout=60)
        found = json.loads(done.stdout)
        assert (found["errors"], found["unanswered"]) == (0, 0), found
        return found

    def answered_load(self, *options):
        """Repeats the load for longer and longer, until the server has answered within its time."""
        for seconds in (0.3, 3, 30):
            found = self.load(*options, seconds=seconds)
            if found["answered"] > 0:
                return found
        pytest.fail(f"nothing was answered: {found}")

    def test_1_reads_of_what_is_not_there_are_misses(self):
        found = self.answered_load("--reads=100", "--clients=3")
        assert found["misses"] >= found["answered"]

    def test_2_fill_writes_every_key_once(self):
        found = self.load("--fill", "--clients=7", "--pipeline=4")
        assert (found["offered"], found["answered"]) == (KEYS, KEYS)
        assert self.load("--reads=100")["misses"] == 0

    def test_3_a_mix_finds_what_was_written(self):
        self.load("--fill")
        self.answered_load("--reads=50", "--pipeline=16", "--value-bytes=20000")
        self.load("--reads=50")

    def test_4_an_open_loop_offers_its_rate(self):
        found = self.load("--rate=500", "--clients=10")
        assert found["offered"] == 150

    def test_5_an_open_loop_beyond_the_servers_reach_says_what_was_not_sent(self):
        found = self.load("--rate=10000000", "--clients=2")
        assert found["offered"] == 3_000_000
        assert found["unsent"] > 0
        assert found["answered"] + found["unsent"] <= found["offered"]
        assert found["p50"] > 100  # most of them were due long before the end


class HoldfastLoads(Loads):
    __test__ = True

    @pytest.fixture(autouse=True)
    def server(self, tools, node):
        self.node = node
        self.command = [tools / "bench_load", node.address]

    def test_6_an_error_is_counted(self):
        done = subprocess.run(
            [*self.command, "--fill", "--keys=1", f"--value-bytes={65 << 20}", "--clients=1"],
            capture_output=True, timeout=60)
        assert json.loads(done.stdout)["errors"] > 0
        assert b"an error" in done.stderr

    def commands(self, options, words):
        return subprocess.run([*self.command, *options.split(), "--", *words.split()],
                              capture_output=True, text=True, timeout=60)

    def ask(self, words):
        return self.node.ask(*words.split())

    def test_7_commands_share_their_key_and_fill_in_placeholders(self):
        done = self.commands("--fill --keys=5 --clients=2",
                             "SET t<key> <<text:7>><number:10-99> ; RPUSH l<key> a<b <key> ; INCR n")
        assert json.loads(done.stdout)["answered"] == 5
        assert re.fullmatch(r"<.{7}>\d\d", self.ask("GET t4"))
        assert self.ask("LRANGE l3 0 -1") == ["a<b", "3"]
        assert self.ask("GET n") == "5"

    def test_8_entries_that_were_read_are_acknowledged(self):
        self.ask("XGROUP CREATE s g $ MKSTREAM")
        self.commands("--count=4 --clients=1",
                      "XACK s g <ids> ; XADD s * a 1 ; XADD s * a 2 ; XREADGROUP GROUP g c STREAMS s >")
        assert self.ask("XLEN s") == 8
        pending, _, _, _ = self.ask("XPENDING s g")
        assert pending == 2

    def test_9_errors_in_transactions_count_and_wrong_placeholders_are_refused(self):
        done = self.commands("--count=3 --clients=1", "MULTI ; SET k v ; LPOP k ; EXEC")
        assert json.loads(done.stdout)["errors"] == 3
        for word in ("<text:9-3>", "<text:99999999>", "<number:x>"):
            assert "is not a valid size or range" in self.commands("--count=1", f"ECHO {word}").stderr

    def test_10_reads_choose_between_two_operations(self):
        self.commands("--count=1000 --reads=90 --pipeline=4", "INCR reads | INCR writes ; INCR again")
        reads, writes, again = map(int, self.ask("MGET reads writes again"))
        assert (reads + writes, again) == (1000, writes)
        assert 850 < reads < 950
        assert "READ | WRITE" in self.commands("--count=1 --reads=90", "PING").stderr
        assert "more than one |" in self.commands("--count=1", "PING | PING | PING").stderr

    def test_11_zipf_gives_the_first_two_keys_their_shares(self):
        self.commands("--count=20000 --keys=1000000 --zipf --pipeline=16", "ZINCRBY drawn 1 <key>")
        _, first, _, second = self.ask("ZREVRANGE drawn 0 1 WITHSCORES")
        assert (int(first) / 20000, int(second) / 20000) == pytest.approx((0.0378, 0.0190), rel=0.15)


@pytest.mark.skipif(not shutil.which("etcd"), reason="etcd is not installed")
class EtcdLoads(Loads):
    __test__ = True

    @pytest.fixture(autouse=True)
    def server(self, tools, cleanup):
        self.command = [tools / "bench_load", start_etcd(cleanup, lambda port: port, size=1)[0].address, "--etcd"]
