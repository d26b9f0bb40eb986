"""Tests stores whose slots are spread over several shards, with redis-py, redis-cli and the tools."""

import pytest

from harness import Store


@pytest.fixture
def new_store(holdfast, cleanup):
    """Returns a function that starts the shards of a Store, without calling join().

    If `restore` is given, each node is first filled by running `holdfast restore` with those arguments.
    """
    def start(shards=3, nodes=1, options=(), restore=(), **setup):
        made = cleanup.push(Store(holdfast, [nodes] * shards, options, **setup))
        for number, shard in made.shards.items():
            for node in shard if restore else ():
                holdfast.must("restore", *restore, "--shard", number, "--id", node.id, "--data", node.data)
        made.start()
        return made
    return start


@pytest.fixture
def store(new_store):
    """A running store of three shards. Each shard has one node and a third of the slots."""
    return new_store(listeners=["http"]).join()


@pytest.fixture
def keys(store):
    """A dict from each shard's number to the name of a key that the shard owns."""
    return {number: store.key_of(number) for number in store.shards}
