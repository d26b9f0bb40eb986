"""Checks edge cases that the random commands never produce. Redis 8 and Valkey 9 agree on all these replies.

The replies are hard-coded, so that Holdfast is also checked where neither server is installed.
"""

import shlex

from harness.wire import Connection

ABORTED = "-EXECABORT Transaction discarded because of: "
IN_SCRIPT = "-ERR ACL failure in script: "
# Pairs of a command and a substring of its expected reply.
DIALOGUE = [
    ("ZADD {t}five 5 m", ":1"),
    ("ZADD {t}endless inf m", ":1"),
    ("ZINTER 2 {t}five {t}endless WEIGHTS 1 0 WITHSCORES", "\n0\r"),
    ("ZINTER 2 {t}five {t}endless WEIGHTS 1 0 AGGREGATE MIN WITHSCORES", "\n5\r"),
    ("ZINTER 2 {t}five {t}endless WEIGHTS -1 0 AGGREGATE MAX WITHSCORES", "\n-5\r"),
    ("ZUNION 2 {t}five {t}endless WEIGHTS 1 0 WITHSCORES", "\n5\r"),
    ("ZINTERSTORE {t}both 2 {t}five {t}endless WEIGHTS 1 0", ":1"),
    ("ZSCORE {t}both m", "\n0\r"),
    ("MULTI", "+OK"),
    ("EXEC please", ABORTED + "wrong number of arguments for 'exec' command"),
    ("EXEC", "-ERR EXEC without MULTI"),
    ("CLIENT NO-EVICT ON", "+OK"),
    ("CLIENT NO-TOUCH ON", "+OK"),
    ("CLIENT INFO", " flags=eT "),
    ("WAIT 0 soon", "-ERR timeout is not an integer"),
    ("WAITAOF here 0 0", "-ERR value is not an integer"),
    ("SLOWLOG GET 1 2", "-ERR unknown subcommand or wrong number of arguments for 'GET'"),
    ("EVAL \"return type(redis.call('lastsave'))\" 0", "number"),
    ("ACL SETUSER bea reset on nopass ~own:* +get +publish +eval +multi +acl", "+OK"),
    ("ACL DRYRUN bea GET other", "User bea has no permissions to access the 'other' key"),
    ("AUTH bea any", "+OK"),
    ("DEL own:1", "-NOPERM User bea has no permissions to run the 'del' command"),
    ("GET other", "-NOPERM No permissions to access a key"),
    ("PUBLISH news 1", "-NOPERM No permissions to access a channel"),
    ("ACL LOG 1", "timestamp-last-updated"),
    ("EVAL \"return redis.pcall('get', 'other')\" 0", IN_SCRIPT + "No permissions to access a key"),
    ("EVAL \"return redis.pcall('info')\" 0", IN_SCRIPT + "User bea has no permissions to run the 'info' command"),
    ("MULTI", "+OK"),
    ("EXEC", ABORTED + "NOPERM User bea has no permissions to run the 'exec' command"),
    ("GET own:1", "$-1"),
]


def wrong_replies(name, server):
    """Returns a line of text for each reply that is not as in DIALOGUE."""
    server.ask("FLUSHALL")
    with Connection(server.socket.getpeername()[1]) as connection:
        replies = [connection.ask(*shlex.split(command)) for command, _ in DIALOGUE]
    server.ask("ACL", "DELUSER", "bea")
    return [f"{command}: {name} replies {reply[:200]!r}"
            for (command, part), reply in zip(DIALOGUE, replies) if part.encode() not in reply]
