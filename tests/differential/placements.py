"""Says in which databases and slots the commands of a comparison have their keys."""

from redis.crc import key_slot

from differential.arguments import tagged
from differential.differences import WITH_SHARDS
from harness.wire import parse

WITH_TWO_DATABASES = (b"copy", b"move", b"swapdb")


class Anywhere:
    """The commands stay as they are, and none may be refused because of shards."""

    database = 0
    differences = ()  # further intended differences, which leave all servers with the same data

    def adapt(self, batch):
        return batch

    def is_rightly_refused(self, args, reply, redis):
        return False


class WholeDatabases(Anywhere):
    """The commands stay out of database 0, so their keys may span slots in a store with shards."""

    database = 1
    differences = WITH_SHARDS

    def adapt(self, batch):
        return [args for args in batch if args[0].lower() not in (b"select", *WITH_TWO_DATABASES) or b"0" not in args]


class OneSlot(Anywhere):
    """The commands stay in the sharded database, and their keys get a hash tag."""

    differences = WITH_SHARDS

    def adapt(self, batch):
        return [tagged(args) for args in batch if args[0].lower() != b"select"]

    def is_rightly_refused(self, args, reply, redis):
        """Tells whether sharding justifies the error `reply`.

        A corrupted command may have any word in the place of a key, so Redis is asked which words are keys.
        """
        if not reply.startswith((b"-CROSSSLOT ", b"-ERR on several shards, ")):
            return False
        if b"between database 0 and another one" in reply:
            return args[0].lower() in WITH_TWO_DATABASES
        patterns = [arg for arg in args[2:] if b"*" in arg] if args[0].lower().startswith(b"sort") else []
        keys = parse(redis.ask("COMMAND", "GETKEYS", *args))
        return isinstance(keys, list) and len({key_slot(word) for word in keys + patterns}) > 1
