"""The definitions and aliases of search indexes move in and out."""

import pytest

from backup.commands import do
from harness import wait_until
from harness.marks import shapeless
from moving_in.search_source import SearchSource, description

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
    assert word in one_node.run("import", source.url, "--skip-unsupported")
    assert names_in(one_node) == ["books", "current", "shelves"]
    assert word in one_node.run("compare", source.url, code=1)


@at_one_node
def test_SourceRefusesCommands_ImportSaysWhatIsMissing(source, one_node):
    source.refused = {"FT.INFO"}
    assert "+ft.info" in one_node.run("import", source.url, "--skip-unsupported")
    assert names_in(one_node) == []
    source.refused = {"PSYNC"}
    assert "FT.ALIASADD" in one_node.run("import", source.url)
    assert names_in(one_node) == ["books", "shelves"]
    source.refused, source.indexes = {"FT._LIST"}, {}
    assert "index" not in one_node.run("import", source.url)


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
