"""Adapts the test commands to a store with shards, by restricting which databases and slots they use."""

from redis.crc import key_slot

from differential.arguments import tagged
from differential.differences import WITH_SHARDS
from harness.wire import parse

WITH_TWO_DATABASES = (b"copy", b"move", b"swapdb")


class Anywhere:
    """The base placement: it leaves the commands unchanged, and tolerates no sharding error such as CROSSSLOT."""

    database = 0
    # The intended differences from Redis that apply only to this placement. They affect replies, but never the data.
    differences = ()

    def adapt(self, batch):
        return batch

    def is_rightly_refused(self, args, reply, redis):
        return False


class WholeDatabases(Anywhere):
    """Keeps the commands out of database 0. Only that database is sharded, so elsewhere keys may span slots."""

    database = 1
    differences = WITH_SHARDS

    def adapt(self, batch):
        return [args for args in batch if args[0].lower() not in (b"select", *WITH_TWO_DATABASES) or b"0" not in args]


class OneSlot(Anywhere):
    """Keeps the commands in the sharded database 0, and gives all keys the same hash tag, so that they share a slot."""

    differences = WITH_SHARDS

    def adapt(self, batch):
        return [tagged(args) for args in batch if args[0].lower() != b"select"]

    def is_rightly_refused(self, args, reply, redis):
        """Tells whether `reply` is an error that a store with shards must give, such as CROSSSLOT.

        Some random commands are deliberately malformed, so a word without the hash tag may end up as a key. Therefore
        this asks Redis which words are keys.
        """
        if not reply.startswith((b"-CROSSSLOT ", b"-ERR on several shards, ")):
            return False
        if b"between database 0 and another one" in reply:
            return args[0].lower() in WITH_TWO_DATABASES
        patterns = [arg for arg in args[2:] if b"*" in arg] if args[0].lower().startswith(b"sort") else []
        keys = parse(redis.ask("COMMAND", "GETKEYS", *args))
        return isinstance(keys, list) and len({key_slot(word) for word in keys + patterns}) > 1
