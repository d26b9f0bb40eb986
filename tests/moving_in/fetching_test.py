"""Tests how `holdfast import --follow` and `holdfast compare` handle JSON documents.

A JSON command may have a different effect in Holdfast than at the source. So the import does not replay the command,
but fetches the changed document from the source.
"""

import random

import pytest

from harness import Store, repeating, wait_until
from harness.marks import not_in, shapeless
from moving_in.servers import Source
from moving_in.target import output_of, switch_over
from moving_in.workload import LATER, UNREPLICATED_SET

at_one_node = shapeless("only the tool decides this")


@pytest.fixture
def source(program, json_modules):
    with Source(program, *json_modules["json"], "--repl-backlog-size", "256mb") as server:
        yield server


def giving(result, command):
    """Returns a request that makes the fake JSON module act as if `command` had produced the document `result`.

    The module stores `result`, and sends `command` to its replicas.
    """
    return ["STANDIN.WRITE", result, *command.split()]


def setting(key, text):
    return giving(text, f"JSON.SET {key} $ {text}")


def random_writes(dice, tag, databases=3):
    """Returns random writes that create, rename and delete a few keys of mixed types. Many are expected to fail."""
    def one():
        key, other = (f"{{{tag}}}{name}" for name in dice.sample("abcd", 2))
        text, database = f'{{"n":{dice.randrange(10**6)}}}', dice.randrange(databases)
        return dice.choice([
            *[setting(key, text)] * 4, giving("{}", f"JSON.DEL {key} $.n"), giving("", f"JSON.DEL {key} $.n"),
            giving(text, f"JSON.NUMPOWBY {key} $.n 2"), f"RENAME {key} {other}", f"RENAMENX {key} {other}",
            f"COPY {key} {other} REPLACE", f"COPY {key} {other} DB {database}", f"MOVE {key} {database}",
            f"DEL {key}", f"RPUSH {key} x", f"SET {key} x NX", f"PEXPIREAT {key} {int(LATER) + dice.randrange(99)}",
            f"PERSIST {key}", f"SELECT {database}", f"SWAPDB {database} 0" if dice.random() < 0.2 else "PING",
            "FLUSHDB" if dice.random() < 0.1 else "PING",
            ["EVAL", "redis.pcall('STANDIN.WRITE', '[]', 'JSON.CLEAR', KEYS[1], '$') "
                     "redis.pcall('RENAME', KEYS[1], KEYS[2])", 2, key, other]])

    return [one(), "MULTI", one(), one(), one(), "EXEC", one()]


def catch_up(source, target, follower):
    """Waits until the import has caught up, by writing a marker key at the source and polling for it at the target.

    The marker is in database 3, which random_writes() never flushes or swaps.
    """
    mark = str(random.getrandbits(60))
    source.client.must_all(["SELECT 3", ["SET", "mark", mark], "SELECT 0"])
    wait_until("the mark arrives", lambda: not follower.is_running() or target.shape.ask("GET", "mark", db=3) == mark)
    assert follower.is_running(), follower.finish(1)


def test_CommandsWithOtherMeanings_GiveTheDocumentsOfTheSource(source, target):
    source.client.must_all([setting("cart", '{"tea":1}'), setting("login", '{"admin":true}'), setting("post", "1"),
                            f"PEXPIREAT post {LATER}", f"PEXPIREAT cart {LATER}"])
    follower = target.start("import", source.url, "--follow")
    follower.await_log("following at offset")
    source.client.must_all([giving("{}", "JSON.DEL cart $.tea"), giving('{"admin":false}', "JSON.CLEAR login $.*"),
                            setting("post", "2"), giving("0.1", "JSON.SET cart $.cup 0.10000000000000002")])
    switch_over(target.shape.tool, source)
    follower.finish()
    target.assert_like(source, more_keys_than=2)


@at_one_node
def test_KeysChangeTheirValuesWhileTheToolIsBehind_EachRoundEndsEqual(source, one_node):
    dice = random.Random(1)
    follower = one_node.start("import", source.url, "--follow")
    follower.await_log("following at offset")
    for _ in range(25):
        follower.suspend()
        source.client.do_all([command for tag in range(20) for command in random_writes(dice, tag % 4)])
        follower.resume()
        catch_up(source, one_node, follower)
        one_node.assert_like(source)


@not_in("sharded", "moving", reason="shards refuse MOVE and SWAPDB with database 0")
def test_ToolIsKilledDuringWrites_DocumentsAreEqualInTheEnd(source, target):
    dice = random.Random(2)
    follower = target.start("import", source.url, "--follow")
    follower.await_log("following at offset")
    with source.connect() as writer, repeating(lambda: writer.do_all(random_writes(dice, dice.randrange(9))), 0.005):
        for _ in range(4):
            catch_up(source, target, follower)
            follower.kill()
            follower = target.start("import", source.url, "--follow")
            follower.await_log("resuming")
    catch_up(source, target, follower)
    target.assert_like(source)


@at_one_node
def test_ToolEndsBetweenAChangeAndItsRename_TheNextProcessFetchesTheNewName(source, one_node):
    follower = one_node.start("import", source.url, "--follow")
    follower.await_log("following at offset")
    follower.suspend()
    source.client.must_all([setting("draft", "1"), giving("[]", "JSON.CLEAR draft $"), "PFADD p a",
                            "PFDEBUG TODENSE p", "RENAME draft final", "RPUSH draft x"])
    follower.resume()
    assert "PFDEBUG" in follower.finish(1)
    one_node.run("import", source.url, "--follow", "--switch-over", "--leave-out-unsupported")
    one_node.assert_like(source, more_keys_than=2)


@shapeless("each of two shards has half of the slots")
def test_ShardIsAheadWhenTheToolResumes_ItGetsTheLaterChanges(source, holdfast):
    with Store(holdfast, (1, 1)) as made:
        store = made.join()
        failing, key, other = store.key_of(1, "a"), store.key_of(2, "b"), store.key_of(1, "c")
        client = store[1][1].connect()
        with store.tool.start("import", source.url, "--follow") as follower:
            follower.await_log("following at offset")
            source.client.must_all([["EVAL", UNREPLICATED_SET, 1, failing], "MULTI", ["RENAME", failing, other],
                                    setting(key, "1"), "EXEC"])
            assert "RENAME" in follower.finish(1)
        wait_until("shard 2 is ahead", lambda: client.do("JSON.GET", key) == "1")
        source.client.must_all([setting(key, "2")])
        output_of(store.tool, "import", source.url, "--follow", "--switch-over", "--skip-failed-writes")
        assert client.do("JSON.GET", key) == "2"


@at_one_node
def test_TimeToLiveArrivesLate_TheExpiryIsThatOfTheSource(source, one_node):
    source.client.must_all([setting("session", "1")])
    follower = one_node.start("import", source.url, "--follow")
    follower.await_log("following at offset")
    # Make the source replicate a relative EXPIRE, as Redis 6 does. The import must fetch the absolute expiry time from
    # the source, and not compute it from that command.
    source.client.must_all([f"PEXPIREAT session {LATER}", giving("1", "EXPIRE session 100000")])
    catch_up(source, one_node, follower)
    assert abs(one_node.client.do("PEXPIRETIME", "session") - int(LATER)) < 2000


@at_one_node
def test_OneDatabaseIntoAnother_OnlyItsDocumentsAreFetched(source, one_node):
    choice = ["--source-database=2", "--target-database=0"]
    follower = one_node.start("import", source.url, "--follow", *choice)
    follower.await_log("following at offset")
    source.client.must_all([setting("other", "1"), "SELECT 2", setting("a", "2"), "COPY a b", "MOVE a 0", "SET done 1"])
    one_node.await_value("done", b"1")
    assert "2 keys compared, 0 differences" in one_node.run("compare", source.url, *choice)


def test_RedisCluster_EachMasterIsAskedForItsDocuments(new_source, json_modules, target):
    cluster = new_source(2, *json_modules["ReJSON"])
    follower = target.start("import", cluster.url, "--follow")
    follower.await_log("following 2 masters")
    keys = [cluster.keys_of(master)[0] for master in range(2)]
    for key in keys:
        cluster.master_of(key).client.must_all([setting(f"{{{key}}}new", '{"a":1}'), f"RENAME {{{key}}}new {key}",
                                                giving("{}", f"JSON.DEL {key} $.a")])
    switch_over(target.shape.tool, cluster)
    follower.finish()
    assert [target.client.do("JSON.GET", key) for key in keys] == [b"{}", b"{}"]


@at_one_node
def test_UserMayNotFetch_CommandsAreRepeatedWithAWarning(source, one_node):
    source.client.must_all(["ACL SETUSER replica on >secret +psync +replconf +info"])
    follower = one_node.start("import", source.url.replace("//", "//replica:secret@"), "--follow")
    follower.await_log("following at offset")
    source.client.must_all([setting("cart", '{"tea":1}'), giving("{}", "JSON.DEL cart $.tea")])
    catch_up(source, one_node, follower)
    one_node.assert_like(source, more_keys_than=1)
    assert "+dump" in follower.log()


@at_one_node
def test_NumberThatNoDoubleHolds_ItsKeyIsNamedOnceAndDiffers(source, one_node):
    rounded = {"a": "123456789012345678901234", "b": "98765432109876.543", "c": "1e-400", "d": "18446744073709551616"}
    held = '[1E2,0.50,-0,18446744073709551615,100000000000000000000,"\\"98765432109876.54321"]'
    source.client.must_all([setting("held", held), *(setting(key, f'{{"n":[0,{n}]}}') for key, n in rounded.items())])
    follower = one_node.start("import", source.url, "--follow")
    follower.await_log("following at offset")
    for _ in range(2):
        source.client.must_all([setting("late", "0.1234567890123456789")])
        catch_up(source, one_node, follower)
    report = one_node.run("compare", source.url, code=1)
    for key, number in rounded.items():
        assert f"'{key}' has a number that no double holds" in follower.log()
        assert f"'{key}' has the number '{number}', which no double holds, at '$.n[1]'" in report
    assert follower.log().count("'late'") == 1 and "held" not in follower.log() + report


@at_one_node
def test_Compare_NamesTheFirstPathAndCountsLastDigitsApart(source, one_node):
    def put(key, original, copy):
        source.client.must_all([setting(key, original)])
        one_node.client.must("JSON.SET", key, "$", copy)

    put("parsed", '{"a":1,"at":1702650645.1768663}', '{"at":1702650645.1768665,"a":1}')
    put("printed", "[0.10000000000000001]", "[0.1]")
    report = one_node.run("compare", source.url)
    assert "2 documents differ only in the last digits" in report and "2 keys compared, 0 differences" in report
    cases = {"$.a[1].b": ('{"a":[1,{"b":2}],"z":1}', '{"z":2,"a":[1,{"b":3}]}'), "$[1]": ("[1]", "[1,2]"),
             "$.gone": ('{"a":1,"gone":2}', '{"a":1}'), '$["x-y"]': ('{"a":1}', '{"x-y":2,"a":1}'), "$": ("1", "1.0"),
             "$[0]": ("[9007199254740993]", "[9007199254740992]"), "$.d": ('{"d":1.000000000000001}', '{"d":1.0}')}
    for number, texts in enumerate(cases.values()):
        put(number, *texts)
    report = one_node.run("compare", source.url, code=1)
    for number, path in enumerate(cases):
        assert f"'{number}' has another value at '{path}'" in report
