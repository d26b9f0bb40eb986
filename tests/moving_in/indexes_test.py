"""Imports and exports the definitions and aliases of search indexes."""

import pytest

from backup.commands import do
from harness import Error, wait_until
from harness.marks import shapeless
from moving_in.search_source import REDIS_STACK_6_2, VALKEY, SearchSource, description

BOOKS = description(
    "books", "$.title title TEXT WEIGHT 2.5 SORTABLE NOSTEM", "$.tags[*] tag TAG SEPARATOR  CASESENSITIVE",
    "$.year year NUMERIC SORTABLE UNF", "$.v v VECTOR algorithm HNSW data_type FLOAT64 dim 3 distance_metric IP "
    "M 8 ef_construction 50 ef_runtime 10 INDEXMISSING",
    rule="key_type JSON default_score 0.5 indexes_all false", prefixes=["book:", "old:"], stop_words=["der", "die"])
CREATE_BOOKS = ("FT.CREATE books ON JSON PREFIX 2 book: old: SCORE 0.5 STOPWORDS 2 der die SCHEMA $.title AS title "
                "TEXT NOSTEM WEIGHT 2.5 SORTABLE $.tags[*] AS tag TAG CASESENSITIVE $.year AS year NUMERIC SORTABLE "
                "$.v AS v VECTOR HNSW 10 DIM 3 TYPE FLOAT64 DISTANCE_METRIC IP M 8 EF_CONSTRUCTION 50 INDEXMISSING")
SHELVES = description("shelves", "at at GEO", "by by TAG SEPARATOR ; INDEXEMPTY", stop_words=[],
                      rule="key_type HASH language_field __language default_score 1 score_field __score")
CREATE_SHELVES = "FT.CREATE shelves STOPWORDS 0 SCHEMA at GEO by TAG SEPARATOR ; INDEXEMPTY"

at_one_node = shapeless("only the tool decides this")


@pytest.fixture
def source():
    with SearchSource([BOOKS, SHELVES], {"current": "books"}) as server:
        yield server


def names_in(target):
    return sorted(command[1] for command in target.shape.ask("FT._DEFINITIONS"))


def test_Copy_GivesTheIndexesOfTheOriginalCommandsAndMayBeRepeated(source, target, client):
    do(client, "SELECT 1", CREATE_BOOKS, CREATE_SHELVES, "FT.ALIASADD current books")
    wanted = do(client, "FT._DEFINITIONS")
    do(client, "FLUSHDB", "SELECT 0")
    for options in ([], [], ["--only-missing"]):
        target.run("import", source.url, *options)
        assert do(client, "FT._DEFINITIONS") == wanted
    assert " 0 differences" in target.run("compare", source.url)


def test_Follow_AppliesTheChangesThatRedisReplicates(source, target, client):
    follower = target.start("import", source.url, "--follow")
    follower.await_log("following at offset")
    assert names_in(target) == ["books", "current", "shelves"]
    assert "READONLY" in str(client.do("FT.DROPINDEX", "books"))
    source.replicate("_FT._CREATEIFNX books SCHEMA repeated TAG", "_FT._ALTERIFNX gone SCHEMA ADD n TAG",
                     "_FT._ALIASADDIFNX late gone", "_FT._DROPINDEXIFX gone _FORCEKEEPDOCS",
                     "FT._CREATEIFNX people PREFIX 1 p: SCHEMA name TAG", "HSET p:1 age 7", "HSET p:2 age 8",
                     "_FT._ALTERIFNX people SCHEMA ADD age NUMERIC", "_FT.ALIASUPDATE current people",
                     "_FT._ALIASADDIFNX brief books", "_FT._ALIASDELIFX brief",
                     "MULTI", "DEL p:2", "_FT._DROPINDEXIFX shelves _FORCEKEEPDOCS", "EXEC")
    wait_until("the changes arrive", lambda: names_in(target) == ["books", "current", "people"]
               and client.do("FT.SEARCH", "current", "@age:[0 9]", "NOCONTENT") == [1, b"p:1"])
    source.replicate("FLUSHALL")
    wait_until("the flush arrives", lambda: names_in(target) == [])
    assert follower.is_running() and "fail" not in follower.log()


@at_one_node
def test_StopWordsInAnotherOrder_AreNoDifference(source, one_node):
    do(one_node.client, CREATE_BOOKS.replace("der die", "die der"))
    one_node.run("import", source.url)
    assert " 0 differences" in one_node.run("compare", source.url)


@at_one_node
def test_OtherIndexInTheCluster_StaysAndIsReported(source, one_node):
    do(one_node.client, "FT.CREATE books SCHEMA n TAG", "FT.CREATE own SCHEMA n TAG", "FT.ALIASADD current own")
    report = one_node.run("compare", source.url, code=1).replace('"', "'")
    for line in ("index 'books' differs", "'shelves' is missing", "'own' is only", "alias 'current' differs"):
        assert line in report
    assert "--replace" in one_node.run("import", source.url, "--follow", code=1)
    assert "Index already exists" in one_node.run("import", source.url, code=1)


@at_one_node
@pytest.mark.parametrize("word, index", [
    ("FILTER", description("odd", "n n NUMERIC", rule="key_type HASH filter @n>1")),
    ("GEOSHAPE", description("odd", "s s GEOSHAPE coord_system FLAT"))], ids=["option", "type"])
def test_UnsupportedIndex_IsRefusedByNameOrSkipped(source, one_node, word, index):
    source.indexes["odd"] = index
    assert word in one_node.run("import", source.url, code=1)
    assert names_in(one_node) == []
    assert word in one_node.run("import", source.url, "--leave-out-unsupported")
    assert names_in(one_node) == ["books", "current", "shelves"]
    assert word in one_node.run("compare", source.url, code=1)


@at_one_node
def test_SourceRefusesCommands_ImportSaysWhatIsMissing(source, one_node):
    source.refused = {"FT.INFO"}
    assert "+ft.info" in one_node.run("import", source.url, "--leave-out-unsupported")
    assert names_in(one_node) == []
    source.refused = {"PSYNC"}
    assert "FT.ALIASADD" in one_node.run("import", source.url)
    assert names_in(one_node) == ["books", "shelves"]
    source.refused, source.indexes = {"FT._LIST"}, {}
    assert "index" not in one_node.run("import", source.url)


def valkey_index(name, *attributes, rest=()):
    """Returns an FT.INFO reply in the format of valkey-search. Each attribute is [field name, type, options…]."""
    rows = [["identifier", "$." + field, "attribute", field, "user_indexed_memory", 8, "type", *options]
            for field, *options in attributes]
    return ["index_name", name, "index_definition", ["key_type", "JSON", "prefixes", [""], "default_score", "1"],
            "attributes", rows, "num_docs", 0, "state", "ready", *rest]


HNSW = ["name", "HNSW", "m", 8, "ef_construction", 50, "ef_runtime", 10]
NESTED_VECTOR = ["v", "VECTOR", "index", ["capacity", 10240, "dimensions", 2, "distance_metric", "L2", "size", "0",
                                          "data_type", "FLOAT32", "algorithm", HNSW]]
FLAT_VECTOR = ["v", "VECTOR", "algorithm", "HNSW", "data_type", "FLOAT32", "dim", 2, "distance_metric", "L2", "M", 8,
               "ef_construction", 50, "ef_runtime", 10, "capacity", 10240, "size", "0"]
USUAL_TEXT = ["punctuation", ",.<>{}[]\"':;!@#$%^&*()-+=~/\\|?", "with_offsets", "1", "min_stem_size", 4,
              "language", "english", "stop_words",
              ("a is the an and are as at be but by for if in into it no not of on or such that their then there "
               "these they this to was will with").split()]


@at_one_node
@pytest.mark.parametrize("flag, vector", [(["CASESENSITIVE"], NESTED_VECTOR), (["CASESENSITIVE", "1"], FLAT_VECTOR),
                                          (["CASESENSITIVE", "1"], NESTED_VECTOR)], ids=["1.0", "1.1", "1.2"])
def test_IndexOfValkey_EqualsTheOneMadeByHand(one_node, flag, vector):
    goods = valkey_index("goods", ["kind", "TAG", "SEPARATOR", "0", *flag, "size", "0"], ["n", "NUMERIC", "size", "1"],
                         ["t", "TEXT", "WITH_SUFFIX_TRIE", "0", "NO_STEM", "1", "WEIGHT", "1"], vector, rest=USUAL_TEXT)
    with SearchSource([goods], {}, VALKEY, database=3) as source:
        output = one_node.run("import", source.url)
        assert "alias" not in output and "left behind" not in output
        one_node.run("compare", source.url)
        do(one_node.client, "SELECT 3", "FT.DROPINDEX goods",
           "FT.CREATE goods ON JSON SCHEMA $.v AS v VECTOR HNSW 10 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2 M 8 "
           "EF_CONSTRUCTION 50 $.t AS t TEXT NOSTEM $.n AS n NUMERIC $.kind AS kind TAG SEPARATOR 0 CASESENSITIVE")
        one_node.run("compare", source.url)


def test_FollowValkey_AsksForTheIndexesAfterEachChange(target):
    def tags(name):
        return valkey_index(name, ["t", "TAG", "SEPARATOR", ",", "CASESENSITIVE", "0", "size", "0"])

    with SearchSource([tags("early"), tags("dropped")], {}, VALKEY) as source:
        follower = target.start("import", source.url, "--follow")
        follower.await_log("following at offset")
        source.indexes["late"] = tags("late")
        source.replicate("FT.CREATE early ON JSON SCHEMA $.t AS t TAG", "FT.CREATE late ON JSON SCHEMA $.t AS t TAG",
                         "SET step 1")
        target.await_value("step", b"1")
        assert names_in(target) == ["dropped", "early", "late"]
        del source.indexes["dropped"]
        source.replicate("FT.INTERNAL_UPDATE dropped entry header", "DEL step")
        target.await_value("step", None)
        assert " 0 differences" in target.run("compare", source.url)


@at_one_node
@pytest.mark.parametrize("hnsw", [[1, 1, 3, 1, 1024], [1, 1, 3, 1, 0, 1024], [2, 1, 1024, 1, 3, 1, 0, 1024]],
                         ids=["2.4", "2.6", "2.8"])
def test_OldRediSearchHidesOptions_TheyAreReadFromTheSnapshot(one_node, hnsw):
    do(one_node.client, "FT.CREATE old SCHEMA path AS t TAG CASESENSITIVE "
                        "v VECTOR HNSW 10 TYPE FLOAT64 DIM 3 DISTANCE_METRIC IP M 8 EF_CONSTRUCTION 50")
    wanted = do(one_node.client, "FT._DEFINITIONS")
    do(one_node.client, "FLUSHALL")
    with SearchSource([description("old", "path t TAG SEPARATOR ,", "v v VECTOR")], {}, REDIS_STACK_6_2) as source:
        source.record = [b"old\0", 83, 2, b"t\0", 1, b"path\0", 8, 0, 0, 3, b",",
                         b"v\0", 0, 16, 0, 0, 24, *hnsw, 8, 50, 10, b"HASH\0"]
        one_node.run("import", source.url)
        assert do(one_node.client, "FT._DEFINITIONS") == wanted
        one_node.run("compare", source.url)
        source.refused = {"PSYNC"}
        assert "FT.INFO does not show" in one_node.run("import", source.url, code=1)


@at_one_node
def test_OptionsOfAnIndex_ArriveIfTheClusterTakesThem(source, one_node):
    cases = [(f"{option} SCHEMA t TEXT", description("odd", "t t TEXT", options=[option]))
             for option in ("NOOFFSETS", "NOHL", "NOFREQS", "NOFIELDS", "MAXTEXTFIELDS")]
    cases += [(f"SCHEMA t TEXT {option}", description("odd", f"t t TEXT WEIGHT 1 {option}"))
              for option in ("NOINDEX", "WITHSUFFIXTRIE")]
    cases += [("LANGUAGE german SCHEMA t TEXT",
               description("odd", "t t TEXT", rule="key_type HASH default_language german default_score 1"))]
    for words, index in cases:
        source.indexes, source.aliases = {"odd": index}, {}
        is_refused = isinstance(one_node.client.do("FT.CREATE", "odd", *words.split()), Error)
        wanted = do(one_node.client, "FT._DEFINITIONS")
        do(one_node.client, "FLUSHALL")
        one_node.run("import", source.url, code=int(is_refused))
        assert do(one_node.client, "FT._DEFINITIONS") == wanted
        do(one_node.client, "FLUSHALL")


def test_TargetDatabase_GetsTheIndexes(source, target, client):
    target.run("import", source.url, "--target-database=2")
    assert (names_in(target), len(do(client, "SELECT 2", "FT._DEFINITIONS"))) == ([], 3)
    target.run("compare", source.url, "--target-database=2")


def test_ExportAndCopyOfHoldfast_HaveTheIndexesOfAllDatabases(target, client, one_node, tmp_path):
    do(client, CREATE_BOOKS, "FT.ALIASADD current books", "SELECT 4", CREATE_SHELVES)
    url = f"redis://{target.shape.nodes[0].address}"
    target.run("export", "--output", tmp_path / "commands")
    for origin in (tmp_path / "commands", url):
        do(one_node.client, "FLUSHALL")
        assert " 3 differences" in one_node.run("compare", url, code=1)
        one_node.run("import", origin)
        one_node.run("compare", url)
    warnings = target.run("export", "--format=rdb", "--output", tmp_path / "rdb")
    assert "books" in warnings and "shelves" in warnings and "not exported to an RDB file" in warnings
