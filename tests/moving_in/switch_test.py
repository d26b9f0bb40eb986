"""Tests failures during `holdfast import --switch-over`. The source and Holdfast must never both accept writes."""

import threading

import pytest

from harness import Proxy, wait_until
from harness.marks import not_in, started_with


@pytest.fixture(autouse=True)
def follower(source, target):
    if source.version < (6, 2):
        pytest.skip("this server can't pause only its writers")
    source.client.must("SET", "n", 0)
    tool = target.start("import", source.url, "--follow")
    tool.await_log("following at offset")
    return tool


def held_back(target, port, word):
    """Returns a proxy that blocks the first request containing `word`, and the event that unblocks it."""
    passes = threading.Event()
    target.callback(passes.set)
    return target.enter_context(Proxy(port, word, passes.wait)), passes


def stall(follower, source):
    follower.suspend()
    source.connect().must_all(["CLIENT UNPAUSE", "INCR n"])


def open_sides(source, target):
    sides = {"source": source, "cluster": target.shape}
    return [name for name, side in sides.items() if isinstance(side.ask("INCR", "n"), int)]


class Switching:
    def test_LastWritesDoNotArrive_WritersOnlyWait(self, target, source, follower):
        with Proxy(source.port, b"PAUSE", lambda: stall(follower, source)) as line, \
                target.start("import", line.url, "--switch-over") as switch:
            wait_until("the writers are paused", line.has_passed.is_set)
            while switch.is_running():
                source.client.must_all(["INCR n"])
            assert "Nothing was switched" in switch.finish(1)
        assert open_sides(source, target) == ["source"]

    def test_WriteSlipsInBeforeTheFence_ItIsAwaitedAndTheFenceIsLifted(self, target, source, follower):
        with Proxy(source.port, b"1000000", lambda: stall(follower, source)) as line:
            assert "Nothing was switched" in target.run("import", line.url, "--switch-over", code=1)
        assert open_sides(source, target) == ["source"]

    def test_InterruptedBehindTheFence_TheSourceIsOpened(self, target, source):
        line, passes = held_back(target, source.port, b"REWRITE")
        with target.start("import", line.url, "--switch-over") as switch:
            wait_until("the fence stands", line.has_come.is_set)
            switch.popen.terminate()
            passes.set()
            switch.finish(1)
        assert open_sides(source, target) == ["source"]

    def test_KilledWhileItsEndIsUnderWay_TheNextOneKeepsTheFence(self, target, source, follower):
        line, passes = held_back(target, target.home.leader().port, b"END")
        with target.start("import", source.url, "--switch-over", via=line):
            wait_until("IMPORT END is under way", line.has_come.is_set)
        second, may_pause = held_back(target, source.port, b"PAUSE")
        with target.start("import", second.url, "--switch-over") as switch:
            wait_until("the second one has begun", second.has_come.is_set)
            switch.popen.terminate()
            may_pause.set()
            assert "outcome is unknown" in switch.finish(4)
        assert open_sides(source, target) == []
        passes.set()
        follower.finish()
        target.run("import", source.url, "--switch-over")
        assert open_sides(source, target) == ["cluster"]

    @pytest.mark.long
    def test_NodeDiesAtTheEnd_TheFenceStaysAndTheToolGoesOn(self, target, source):
        nodes = target.home.leader_first()

        def kill_all():
            for node in reversed(nodes):  # or the tool could finish at a new leader in between
                node.kill()

        with Proxy(nodes[0].port, b"END", kill_all) as line, \
                target.start("import", source.url, "--switch-over", via=line) as switch:
            try:
                switch.await_log("may have been opened")
                assert "NOREPLICAS" in source.client.do("INCR", "n")
            finally:
                target.shape.start()
            switch.finish()
        assert open_sides(source, target) == ["cluster"]

    @pytest.mark.long
    def test_FirstOneHangsBehindItsFence_ItCannotLiftItAfterTheSecond(self, target, source):
        line, passes = held_back(target, source.port, b"REWRITE")
        with target.start("import", line.url, "--switch-over") as first:
            wait_until("the fence stands", line.has_come.is_set)
            first.popen.terminate()
            assert "another switch-over" in target.run("import", source.url, "--switch-over")
            passes.set()
            first.finish(4)
        assert open_sides(source, target) == ["cluster"]

    @not_in("single", reason="there is no other node")
    @started_with(steady=False)
    def test_LeaderHangsDuringThePause_TheOthersTakeOver(self, target, source, follower):
        leader, other, _ = target.shape.cluster.leader_first()

        def hang():
            leader.suspend()
            source.client.must("INCR", "n")

        with Proxy(source.port, b"PAUSE", hang) as line, target.start("import", line.url, "--switch-over") as switch:
            switch.wait()
            # Retry if the switch-over gave up. On a busy machine, the election may outlast its timeout of 10 s.
            if "Nothing was switched" in switch.log():
                target.run("import", line.url, "--switch-over")
        follower.finish()
        assert other.ask("GET", "n") == "1"
        assert "NOREPLICAS" in source.client.do("INCR", "n")
