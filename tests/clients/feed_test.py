"""Tests reading change feeds with redis-py and `holdfast watch`, at different nodes and while nodes fail."""

import json
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from clients.steps import await_waiting, needs_other_nodes, three_nodes
from harness import repeating
from harness.waiting import PATIENCE_S


@pytest.fixture
def start_watch(shape, cleanup):
    def start(*words, node=shape.entry):
        watch = shape.cluster.tool_at(node).start("watch", *words, stdout=subprocess.PIPE, encoding="utf-8")
        cleanup.enter_context(watch.popen.stdout)
        return cleanup.enter_context(watch)

    return start


def take(watch, count):
    lines = [watch.popen.stdout.readline() for _ in range(count)]
    assert all(lines), watch.log()
    return [line[:-1] for line in lines]


def interrupt(watch):
    """Stops `holdfast watch` with SIGINT, and returns the messages that it has logged."""
    watch.popen.send_signal(signal.SIGINT)
    return watch.finish()


def feeds(client):
    return [feed[1] for feed in client.execute_command("FEED", "LIST")]


def test_ClientsWaitAtAllNodes_AreWoken(shape):
    client, feed = shape.redis(), "feed{cfg}"
    client.execute_command("FEED", "CREATE", feed, "{cfg}:", "VALUES", 9)
    client.xgroup_create(feed, "group")
    member, *readers = (node.redis() for node in three_nodes(shape))
    with ThreadPoolExecutor() as pool:
        waits = [pool.submit(reader.xread, {feed: 0}, block=PATIENCE_S * 1000) for reader in readers]
        waits.append(pool.submit(member.xreadgroup, "group", "me", {feed: ">"}, block=PATIENCE_S * 1000))
        await_waiting(shape, 3)
        shape.await_move()
        client.set("{cfg}:a", "1")
        entries = [wait.result()[0][1] for wait in waits]
    fields = {"key": "{cfg}:a", "event": "set", "type": "string", "value": "1", "more": "0",
              "revision": str(client.execute_command("REVISION", "{cfg}:a"))}
    assert [[found for _, found in some] for some in entries] == [[fields]] * 3


def test_UserLacksRights_CanNeitherCreateNorSeeAFeed(shape, start_watch):
    admin = shape.cluster.leader().connect(db=shape.whole_db)
    admin.must("FEED", "CREATE", "secret", "")
    admin.must_all([r"ACL SETUSER app on >pw +@all ~app:* %R~cfg:* ~one %W~in:* ~two\* ~*:end"])
    app = shape.connect(db=shape.whole_db, username="app", password="pw")
    refused = [("CREATE", "app:feed", prefix) for prefix in ("", "cfg", "one", "in:", "two*", "a:end")]
    for words in [*refused, ("CREATE", "cfg:feed", "cfg:"), ("DROP", "secret"), ("DROP", "missing")]:
        assert app.do("FEED", *words).startswith("NOPERM"), words
    app.must("FEED", "CREATE", "app:feed", "cfg:db:")
    assert feeds(shape.redis(username="app", password="pw")) == ["app:feed"]
    login = ("--user=app", "--password=pw", f"--database={shape.whole_db}")
    assert "--feed" in start_watch("cfg:", *login).finish(code=1)
    assert take(start_watch("cfg:db:", "--feed=app:feed", *login), 1) == ["ready"]


def test_Values_NeedTheRightToGetThem(shape):
    admin = shape.connect()

    def create(rules, *options):
        admin.must("ACL", "SETUSER", "reader", "reset", "on", ">pw", "~*", "+@stream", *rules)
        return shape.ask("FEED", "CREATE", "log", "a{log}:", *options, username="reader", password="pw")

    for rules in ([], ["(+get ~b:*)"], ["(+get %W~*)"], ["+@read", "-get"]):
        assert "right to run GET" in create(rules, "VALUES", 9)
    assert isinstance(create([]), int)
    admin.must("FEED", "DROP", "log")
    assert isinstance(create(["(+get ~a*)"], "VALUES", 9), int)
    shape.await_move()
    assert isinstance(create([], "VALUES", 9), int), "an existing feed can be renewed"


def test_Watch_PrintsStateAndChangesAsText(shape, start_watch):
    client, words = shape.redis(db=shape.whole_db), ("c[*]:", f"--database={shape.whole_db}")
    client.mset({"c[*]:a": "grün\n", "c*:other": 1, b"c[*]: \xff\x1b": ""})
    client.hset("c[*]:h", "f", "v")
    text, objects = start_watch(*words), start_watch(*words, "--json", node=shape.cluster.leader())
    assert take(text, 4) == ['state "c[*]: \\xff\\x1b" ""', 'state c[*]:a "grün\\n"', 'state c[*]:h (hash) "f" "v"',
                             "ready"]
    assert [(line.get("key"), line.get("value")) for line in map(json.loads, take(objects, 4))] == [
        ({"hex": b"c[*]: \xff\x1b".hex()}, ""), ("c[*]:a", "grün\n"), ("c[*]:h", ["f", "v"]), (None, None)]
    client.pipeline().set("c[*]:a", "x" * 5000).delete("c[*]:h").execute()
    assert take(text, 2) == [f'set c[*]:a "{"x" * 5000}"', "del c[*]:h"]
    assert [json.loads(line)["more"] for line in take(objects, 2)] == [1, 0]
    client.pipeline().flushdb().set("c[*]:b", 2).execute()
    assert take(text, 3) == ["reset", 'state c[*]:b "2"', "ready"]
    assert "flushed" in interrupt(text)
    interrupt(objects)
    assert feeds(client) == []


def test_WatchMissesEntries_BeginsAgainWithTheState(shape, start_watch):
    client = shape.redis()
    client.execute_command("FEED", "CREATE", "feed", "{feed}" if shape.has_shards else "", "MAXLEN", 1)
    watch = start_watch("{feed}cfg:", "--feed=feed")
    assert take(watch, 1) == ["ready"]
    shape.await_move()
    client.mset({"{feed}cfg:a": 1, "{feed}b": 2, "{feed}c": 3})
    assert take(watch, 3) == ["reset", 'state {feed}cfg:a "1"', "ready"]
    assert "changes are missing" in interrupt(watch)
    assert feeds(client) == ["feed"]


def test_OutputIsClosed_WatchEndsAndDropsItsFeed(shape, start_watch):
    watch = start_watch("{cfg}:")
    assert take(watch, 1) == ["ready"]
    shape.await_move()
    watch.popen.stdout.close()
    watch.finish()
    assert feeds(shape.redis()) == []


@needs_other_nodes
def test_LeadersAreKilled_WatchPrintsEachChangeOnce(shape, start_watch):
    assert shape.ask("SET", "{cfg}:n", 0) == "OK"
    with repeating(lambda: [node.ask("INCR", "{cfg}:n") for node in shape.nodes]):
        watch = start_watch("{cfg}:", node=shape.cluster.leader())
        state, ready = take(watch, 2)
        assert ready == "ready"
        lines = []
        for _ in range(2):
            shape.cluster.leader().kill()
            lines += take(watch, 50)
            shape.start()
    shape.await_move()
    numbers = range(int(state.split('"')[1]) + 1, shape.ask("INCR", "{cfg}:n") + 1)
    lines += take(watch, len(numbers) - len(lines))
    assert lines == [f'incrby {{cfg}}:n "{number}"' for number in numbers]
