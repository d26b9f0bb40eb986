"""Tests that an argument is not mistaken for a subcommand of the same name, such as the key in `holdfast get status`.

The names of the subcommands are read from --help.
"""

import functools
import itertools
import re
import tempfile

import pytest

from harness import Cluster, Program
from harness.marks import shapeless

pytestmark = shapeless("the command line is read before any node is asked")
PLAIN = "plain-word"
# These are commands too, although the help does not list them.
UNLISTED = ["help", "version"]


@functools.cache
def commands_of(program, *path):
    """Maps each complete command, such as ("member", "add"), to the names of its positional arguments."""
    done = program.run(*path, "--help")
    assert done.returncode == 0, done
    if listed := re.search(r"(?ms)^Subcommands:\n(.*?)(\n\n|\Z)", done.stdout):
        return {words: arguments for name in re.findall(r"(?m)^  (\w[-\w]*)", listed[1])
                for words, arguments in commands_of(program, *path, name).items()}
    (usage,) = re.findall(r"(?m)^Usage: .*\[OPTIONS\](.*)", done.stdout)
    return {path: re.findall(r"\w+", usage)}


def names_in(commands):
    return sorted({*itertools.chain(*commands), *UNLISTED})


@pytest.fixture
def cluster(holdfast):
    with Cluster(holdfast, 1) as cluster:
        yield cluster


def differences(commands, outcome):
    """Runs each command with PLAIN as an argument, and then with a command's name instead. Yields the differences.

    Trying every name for every argument would need thousands of processes. So each argument gets only two values: the
    name of its own command, and one other name, chosen round-robin. Each command also gets one argument too many, which
    is the name of a sibling command.
    """
    names = itertools.cycle(names_in(commands))
    for command, arguments in commands.items():
        siblings = [other[len(command) - 1] for other in commands if other[:len(command) - 1] == command[:-1]]
        for place in range(len(arguments) + 1):
            def line(word):
                return [*command, *["1"] * place, word, *["1"] * (len(arguments) - place - 1)]

            tried = [siblings[siblings.index(command[-1]) - 1]]
            if place < len(arguments):
                tried = [command[-1], next(names)]
            usual = outcome(line(PLAIN))
            for name in tried:
                if (found := outcome(line(name))) != (expected := usual.replace(PLAIN, name)):
                    yield f"{' '.join(line(name))}\n  found:    {found!r}\n  expected: {expected!r}"


def outcome_in_new_folder(program, words):
    """Runs a command in an empty directory, and returns its exit code and output as one text.

    To make runs comparable, each number in the output becomes N, and stderr is ignored if the command succeeds.
    """
    with tempfile.TemporaryDirectory() as folder:
        done = program.run(*words, cwd=folder)
    return f"exit code {done.returncode}: " + re.sub(r"\d+", "N", done.stderr if done.returncode else done.stdout)


def test_AnyArgumentOfAnyCommand_IsReadLikeAPlainWord(holdfast, cluster):
    commands = dict(commands_of(holdfast))
    assert {("restore",), ("member", "replace"), ("shard", "move")} <= commands.keys()
    del commands["watch",], commands["local",]  # they run until they are stopped, and have their own tests
    client, tool = cluster[1].connect(), cluster.tool

    def outcome(words):
        client.must("FLUSHALL")
        return outcome_in_new_folder(tool, words)

    # Stop at the first difference, because another misparsed command line might start a server.
    assert not (difference := next(differences(commands, outcome), None)), difference


def test_AnyArgumentOfTheLab_IsReadLikeAPlainWord(holdfast):
    lab = Program(holdfast.path.with_name("holdfast-lab"))
    if not lab.path.exists():
        pytest.skip("there is no holdfast-lab beside the program")
    assert commands_of(lab)["check",] == ["FILE"]
    outcome = functools.partial(outcome_in_new_folder, lab)
    assert not (difference := next(differences(commands_of(lab), outcome), None)), difference


def test_KeysAndValues_ReachTheStore(holdfast, cluster):
    names, client = names_in(commands_of(holdfast)), cluster[1].connect()
    cluster.tool.must("put", "get", "del")
    cluster.tool.must("append", "get", "put")
    assert cluster.tool.must("get", "get") == "delput"
    with cluster.tool.start("watch", "get") as watch:
        watch.await_log("delput")
    client.must_all([("SET", name, "v") for name in names])
    assert cluster.tool.must("del", "missing", *names) == f"{len(names)}\n"


def test_FilesAndFolders_AreWrittenAndRead(holdfast, cluster, tmp_path):
    def must(*words):
        return cluster.tool.must(*words, cwd=tmp_path)

    cluster[1].connect().must("SET", "greeting", "hello")
    must("backup", "backup")
    must("verify", "backup")
    (tmp_path / "status").write_bytes(holdfast.must("export", "backup", cwd=tmp_path, binary=True))
    holdfast.must("restore", "backup", "--id", 1, "--data", "verify", cwd=tmp_path)
    must("log", "verify")
    for words in (["restore", "backup"], ["import", "status"]):
        cluster[1].connect().must("FLUSHALL")
        must(*words)
        assert cluster[1].ask("GET", "greeting") == "hello"


def test_SettingOfLocal_IsPassedToItsServers(holdfast, tmp_path):
    refused = holdfast.run("local", "--port=0", "--", "--maxmemory-policy", "backup", cwd=tmp_path)
    assert refused.returncode != 0
    assert "'backup'" in refused.stderr
