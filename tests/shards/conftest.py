"""Tests stores whose slots are spread over several shards, with redis-py, redis-cli and the tools."""

import pytest

from harness import Store


@pytest.fixture
def new_store(holdfast, cleanup):
    """Returns a function that starts unjoined shards. `restore` has arguments for `holdfast restore` to fill them."""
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
    """Three shards with one node and a third of the slots each."""
    return new_store(listeners=["http"]).join()


@pytest.fixture
def keys(store):
    """A key of each shard."""
    return {number: store.key_of(number) for number in store.shards}
