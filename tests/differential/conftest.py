"""tests/differential sends the same commands to redis-server and to Holdfast, and compares the replies.

Half of the random commands are sent in RESP2 and half in RESP3. After a wrong reply, the test prints the seed, and a
short list of commands that reproduces the difference. Replies in which a server describes itself, such as INFO, are
compared only by their types and field names.

Further tests check that random ACL rules allow the same commands on both servers, that a node answers alike whether or
not it has loaded a snapshot, and that large inputs get the same replies.

  --commands N      the number of random commands (200,000); 0 leaves out all but the large inputs. A store with shards
                    gets a tenth of them in database 0, with a hash tag, and another tenth in the unsharded databases
  --seed S          the seed for the random commands (default: 1)
  --elements N      the size of large collections, transactions and scripts (100,000); 0 leaves them out
  --redis8 PROGRAM  also compare with this redis-server of version 8 ($HOLDFAST_REDIS8)
  --valkey PROGRAM  also compare with this valkey-server of version 9 ($HOLDFAST_VALKEY)
"""

import argparse
import os
import shutil

import pytest

from differential.placements import Anywhere
from differential.references import OLD, REDIS, VALKEY, Panel, reference_server
from harness.wire import Connection


def installed(program):
    if program and not shutil.which(program):
        raise argparse.ArgumentTypeError(f"there is no program '{program}'")
    return program


def pytest_addoption(parser):
    parser.addoption("--commands", type=int, default=200_000)
    parser.addoption("--seed", type=int, default=1)
    parser.addoption("--elements", type=int, default=100_000)
    parser.addoption("--redis8", type=installed, default=os.environ.get("HOLDFAST_REDIS8"))
    parser.addoption("--valkey", type=installed, default=os.environ.get("HOLDFAST_VALKEY"))


@pytest.fixture
def options(pytestconfig):
    return pytestconfig.option


@pytest.fixture
def new_panel(shape, cleanup, options):
    """Returns a function that starts the reference servers, and returns a Panel that compares Holdfast with them."""
    def make(*arguments):
        programs = {OLD: "redis-server", REDIS: options.redis8, VALKEY: options.valkey}
        references = {name: cleanup.enter_context(reference_server(program, arguments))
                      for name, program in programs.items() if program}
        return Panel(references, cleanup.enter_context(Connection(shape.entry.port)), Anywhere(), shape.await_move)

    return make
