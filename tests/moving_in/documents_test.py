"""Imports and exports JSON documents and Bloom filters."""

import json
import struct

import pytest

from harness.marks import shapeless
from moving_in.formats import GREETING, encoded, snapshot
from moving_in.module_formats import Filter, document, module_data
from moving_in.search_source import REDIS_STACK_6_2, VALKEY, SearchSource
from moving_in.target import VALUE_BYTES
from moving_in.workload import LATER

ITEMS = [b"visitor %d" % n**3 for n in range(400)]
SMALL = Filter(100, 0.2, ITEMS[:90])
LARGE = Filter(300_000, 0.01, ITEMS[:90])  # too large for a single command
TEXT = '{"z":[0.1,-9007199254740993,null],"a":"ü"}'.encode()
LONGEST = json.dumps("x" * (VALUE_BYTES - 2)).encode()
EXPIRY = b"\xfc" + int(LATER).to_bytes(8, "little")
SNAPSHOT = snapshot(EXPIRY, document(b"text", TEXT), document(b"longest", LONGEST), SMALL.stored(b"small"),
                    document(b"cbor", b"\xa1\x61v\xd8\x48\x42\x01\xff", 4), EXPIRY, LARGE.stored(b"large"))

at_one_node = shapeless("only the tool decides this")


def assert_answers(client, key, model):
    assert client.do("BF.MEXISTS", key, *ITEMS) == [model.has(item) for item in ITEMS]
    assert client.do("BF.CARD", key) == model.count


def assert_has_snapshot(client):
    assert client.do_all(["JSON.GET text", "JSON.GET longest", "JSON.GET cbor"]) == [TEXT, LONGEST, b'{"v":[1,-1]}']
    assert client.do_all(["PEXPIRETIME text", "PEXPIRETIME large", "TTL small"]) == [int(LATER), int(LATER), -1]
    assert_answers(client, "small", SMALL)
    assert_answers(client, "large", LARGE)


def test_Snapshot_GivesTheSameAnswersAndMayBeRepeated(target, client):
    for options in (["--only-missing"], [], ["--only-missing"]):
        target.load(SNAPSHOT, *options)
        assert_has_snapshot(client)
    assert len(target.keys()) == 5


def test_AppendOnlyFile_HasChunksAndCommandsAcrossSlots(target, client):
    target.load(encoded(*LARGE.commands("large"), "JSON.MSET a $ [] b $ 2", "JSON.ARRAPPEND a $ 1"))
    assert_answers(client, "large", LARGE)
    assert client.do_all(["JSON.GET a", "JSON.GET b"]) == [b"[1]", b"2"]


def test_ExportsAndACopy_HaveTheSameValues(target, one_node, tmp_path):
    target.load(SNAPSHOT)
    target.client.must("BF.INSERT", "grown", "CAPACITY", 3, "ITEMS", *ITEMS)
    for name in ("resp", "rdb"):
        notices = target.run("export", *(["--format=rdb"] if name == "rdb" else []), "--output", tmp_path / name)
        assert "JSON module" in notices and "RedisBloom" in notices
    assert document(b"text", TEXT) in (tmp_path / "rdb").read_bytes()
    url = target.shape.nodes[0].url
    for origin in (tmp_path / "resp", tmp_path / "rdb", url):
        one_node.client.must("FLUSHALL")
        one_node.run("import", origin)
        assert_has_snapshot(one_node.client)
        assert "6 keys compared, 0 differences" in one_node.run("compare", url)
    one_node.client.must_all(["JSON.DEL text $.z", "JSON.SET text $.z [0.1,-9007199254740993,null]"])
    one_node.run("compare", url)
    one_node.client.must_all(["JSON.NUMINCRBY text $.z[1] 1", "BF.ADD large more"])
    assert " 2 differences" in one_node.run("compare", url, code=1)


def test_Follow_AppliesAlsoWhatAFullFilterHasRefused(target, client):
    with SearchSource([], {}) as source:
        follower = target.start("import", source.url, "--follow")
        follower.await_log("following at offset")
        source.replicate("BF.RESERVE f 0.001 1 NONSCALING", "BF.ADD f a", "BF.ADD f b", "JSON.MSET a $ {} b $ 1",
                         "MULTI", "JSON.SET a .n 1", "JSON.NUMINCRBY b $ 0.5", "EXEC", *LARGE.commands("large"),
                         "SET done 1")
        target.await_value("done", b"1")
        assert client.do_all(["BF.MEXISTS f a b", "JSON.GET a", "JSON.GET b"]) == [[1, 0], b'{"n":1}', b"1.5"]
        assert_answers(client, "large", LARGE)


@at_one_node
@pytest.mark.parametrize("settings, arguments, expansion", [
    ({"bf-initial-size": "5000", "bf-error-rate": "0.001", "bf-expansion-factor": "4"}, [], 4),
    ({}, ["ERROR_RATE", "0.001", "INITIAL_SIZE", "5000"], 2)], ids=["Redis 8", "Redis Stack"])
def test_SourceHasOtherDefaultsForFilters_TheyAreUsedAndNamed(one_node, settings, arguments, expansion):
    with SearchSource([], {}, REDIS_STACK_6_2) as source:
        source.settings, source.modules = settings, [["name", "bf", "ver", 20218, "args", arguments]]
        follower = one_node.start("import", source.url, "--follow")
        follower.await_log("following at offset")
        source.replicate("BF.ADD a x", "BF.MADD b x", "BF.INSERT c ITEMS x", "BF.RESERVE d 0.001 5000", "BF.ADD d x",
                         f"BF.INSERT wanted CAPACITY 5000 ERROR 0.001 EXPANSION {expansion} ITEMS x", "SET done 1")
        one_node.await_value("done", b"1")
    assert len({one_node.client.do("DUMP", key) for key in ("a", "b", "c", "d", "wanted")}) == 1
    assert "bf-initial-size is '5000'" in follower.log() and "bf-error-rate is '0.001'" in follower.log()


@at_one_node
def test_FilterOfValkey_IsLeftOutAndNotBegunAnew(one_node):
    with SearchSource([], {}, VALKEY) as source:
        follower = one_node.start("import", source.url, "--follow", "--leave-out-unsupported")
        follower.await_log("following at offset")
        source.replicate("BF.ADD seen x", "SET done 1")
        one_node.await_value("done", b"1")
    assert one_node.keys() == [b"done"] and "'seen'" in follower.log()


@at_one_node
def test_ArraysOfShortFloats_HaveTheDigitsThatRedisShows(one_node):
    single = b"\xd8\x55\x48" + struct.pack("<2f", 0.1, -3.14159)
    half = b"\xd8\x54\x48" + struct.pack("<4e", 0.1, -3.14159, 2048, 6e-8)
    brain = b"\xda\0\1\0\0\x42\xcd\x3d"
    one_node.load(snapshot(document(b"v", b"\x83" + single + half + brain, 4)))
    assert json.loads(one_node.client.do("JSON.GET", "v")) == [[0.1, -3.14159], [0.1, -3.14, 2048, 6e-8], [0.1]]


@at_one_node
def test_RecordOfAModule_PassesOnlyIfItIsEmpty(one_node):
    for fields in ([1], [0, b"a graph"]):
        assert "graphdata" in one_node.refused(snapshot(b"\xf7" + module_data("graphdata", 12, 1, *fields), GREETING))
    before, after = (b"\xf7" + module_data("graphdata", 12, when, 0) for when in (1, 2))
    assert "graph" not in one_node.load(snapshot(before, GREETING, after))


@at_one_node
def test_IndexesOfAFile_AreNamedAsLeftBehind(one_node):
    indexes = module_data("ft_index0", 24, 1, 2, b"books\0", 83, 1, b"title\0", 0, b"shelves\0", 83, 1, b"at\0")
    output = one_node.load(snapshot(b"\xf7" + indexes, GREETING))
    assert "('books', 'shelves')" in output and "FT.CREATE" in output
    assert "index" not in one_node.load(snapshot(b"\xf7" + module_data("ft_index0", 24, 1, 0), GREETING))
    assert "FT.CREATE" in one_node.load(snapshot(GREETING, b"\xf7" + module_data("Vk-Search", 1, 2, 1, 1, b"index")))


@at_one_node
@pytest.mark.parametrize("word, value", [
    ("old hashes", SMALL.stored(b"odd", options=0)), ("encoding 9", document(b"odd", b"{}", 9)),
    ("MBbloomCF", b"\7\3odd" + module_data("MBbloomCF", 4, 1))], ids=["filter", "document", "cuckoo"])
def test_OtherEncoding_IsRefusedByNameOrSkipped(one_node, word, value):
    content = snapshot(GREETING, value)
    for output in (one_node.refused(content), one_node.load(content, "--leave-out-unsupported")):
        assert word in output and "'odd'" in output
    assert one_node.keys() == [b"greeting"]


@at_one_node
def test_BadDocument_IsNamedAndNothingIsImported(one_node):
    # A CBOR array of 16,384 `false` values. It is within the value size limit as CBOR, but not as JSON text.
    falses = b"\x99\x40\x00" + b"\xf4" * 0x4000
    for content, version in ((b"[" + LONGEST + b"]", 3), (falses, 4), (b"{", 3), (b"[" * 200 + b"]" * 200, 3)):
        assert "'odd'" in one_node.refused(snapshot(GREETING, document(b"odd", content, version)))
