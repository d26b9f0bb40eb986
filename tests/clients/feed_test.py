"""Reads feeds with redis-py and with `holdfast watch`, at different nodes and through failures."""

import contextlib
import json
import queue
import signal
import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

import redis

from cluster import HOST, wait_until

cluster = None  # set by `run`
PATIENCE = 120


def client(node=1, **options):
    return redis.Redis(host=HOST, port=cluster.ports[node], decode_responses=True, **options)


def feeds(connection):
    return [feed[1] for feed in connection.execute_command("FEED", "LIST")]


def watch_words(*words, node=1):
    return [cluster.binary, "watch", f"--endpoints={HOST}:{cluster.ports[node]}", *words]


class Watch:
    def __init__(self, *words, node=1):
        self.process = subprocess.Popen(watch_words(*words, node=node), stdout=subprocess.PIPE,
                                        stderr=subprocess.PIPE, encoding="utf-8")
        self.lines = queue.Queue()
        self.reader = threading.Thread(target=lambda: [self.lines.put(line[:-1]) for line in self.process.stdout])
        self.reader.start()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.process.kill()
        self.reader.join()
        self.process.__exit__(None, None, None)

    def take(self, count):
        return [self.lines.get(timeout=PATIENCE) for _ in range(count)]

    def interrupt(self):
        """Returns the exit code and the notices."""
        self.process.send_signal(signal.SIGINT)
        return self.process.wait(PATIENCE), self.process.stderr.read()


class Feeds(unittest.TestCase):
    def setUp(self):
        self.client = client()
        self.client.flushall()

    def tearDown(self):
        cluster.start_all()
        for key in feeds(client()):
            client().execute_command("FEED", "DROP", key)
        client().acl_deluser("app")

    def test_ClientsWaitAtAllNodes_AreWoken(self):
        self.client.execute_command("FEED", "CREATE", "feed", "cfg:", "VALUES", 9)
        self.client.xgroup_create("feed", "group")
        with ThreadPoolExecutor() as pool:
            waits = [pool.submit(client(node).xread, {"feed": 0}, block=PATIENCE * 1000) for node in (1, 2)]
            waits.append(pool.submit(client(3).xreadgroup, "group", "me", {"feed": ">"}, block=PATIENCE * 1000))
            wait_until("all to wait", lambda: all(client(node).info()["blocked_clients"] for node in (1, 2, 3)))
            self.client.set("cfg:a", "1")
            entries = [wait.result()[0][1] for wait in waits]
        fields = {"key": "cfg:a", "event": "set", "type": "string", "value": "1", "more": "0",
                  "revision": str(self.client.execute_command("REVISION", "cfg:a"))}
        self.assertEqual([[found for _, found in some] for some in entries], [[fields]] * 3)

    def test_UserLacksRights_CanNeitherCreateNorSeeAFeed(self):
        self.client.execute_command("FEED", "CREATE", "secret", "")
        self.client.execute_command("ACL", "SETUSER", "app", "on", ">pw", "+@all", "~app:*", "%R~cfg:*", "~one",
                                    "%W~in:*", "~two\\*", "~*:end")
        wait_until("the user at node 2", lambda: client(2).exists("x") == 0 and "app" in client(2).acl_users())
        app = client(2, username="app", password="pw")
        refused = [("CREATE", "app:feed", prefix) for prefix in ("", "cfg", "one", "in:", "two*", "a:end")]
        for words in [*refused, ("CREATE", "cfg:feed", "cfg:"), ("DROP", "secret"), ("DROP", "missing")]:
            with self.subTest(words), self.assertRaises(redis.exceptions.NoPermissionError):
                app.execute_command("FEED", *words)
        app.execute_command("FEED", "CREATE", "app:feed", "cfg:db:")
        self.assertEqual(feeds(app), ["app:feed"])
        login = ("--user=app", "--password=pw")
        done = subprocess.run(watch_words("cfg:", *login, node=2), capture_output=True, text=True, timeout=PATIENCE)
        self.assertEqual(done.returncode, 1)
        self.assertIn("--feed", done.stderr)
        with Watch("cfg:db:", "--feed=app:feed", *login, node=2) as watch:
            self.assertEqual(watch.take(1), ["ready"])

    def test_Watch_PrintsStateAndChangesAsText(self):
        self.client.mset({"c[*]:a": "grün\n", "c*:other": 1, b"c[*]: \xff\x1b": ""})
        self.client.hset("c[*]:h", "f", "v")
        with Watch("c[*]:") as text, Watch("c[*]:", "--json", node=2) as objects:
            self.assertEqual(text.take(4), ['state "c[*]: \\xff\\x1b" ""', 'state c[*]:a "grün\\n"',
                                            'state c[*]:h (hash) "f" "v"', "ready"])
            state = list(map(json.loads, objects.take(4)))
            self.assertEqual([(line.get("key"), line.get("value")) for line in state],
                             [({"hex": b"c[*]: \xff\x1b".hex()}, ""), ("c[*]:a", "grün\n"),
                              ("c[*]:h", ["f", "v"]), (None, None)])
            self.client.pipeline().set("c[*]:a", "x" * 5000).delete("c[*]:h").execute()
            self.assertEqual(text.take(2), [f'set c[*]:a "{"x" * 5000}"', "del c[*]:h"])
            self.assertEqual([json.loads(line)["more"] for line in objects.take(2)], [1, 0])
            self.client.pipeline().flushdb().set("c[*]:b", 2).execute()
            self.assertEqual(text.take(3), ["reset", 'state c[*]:b "2"', "ready"])
            code, notices = text.interrupt()
            self.assertEqual((code, objects.interrupt()[0]), (0, 0))
            self.assertIn("flushed", notices)
        self.assertEqual(feeds(self.client), [])

    def test_WatchMissesEntries_BeginsAgainWithTheState(self):
        self.client.execute_command("FEED", "CREATE", "feed", "", "MAXLEN", 1)
        with Watch("cfg:", "--feed=feed") as watch:
            self.assertEqual(watch.take(1), ["ready"])
            self.client.mset({"cfg:a": 1, "b": 2, "c": 3})
            self.assertEqual(watch.take(3), ["reset", 'state cfg:a "1"', "ready"])
            self.assertIn("changes are missing", watch.interrupt()[1])
        self.assertEqual(feeds(self.client), ["feed"])

    def test_OutputIsClosed_WatchEndsAndDropsItsFeed(self):
        with subprocess.Popen(watch_words("cfg:"), stdout=subprocess.PIPE) as watch:
            self.assertEqual(watch.stdout.readline(), b"ready\n")
            watch.stdout.close()
            self.assertEqual(watch.wait(PATIENCE), 0)
        self.assertEqual(feeds(self.client), [])

    def test_LeadersAreKilled_WatchPrintsEachChangeOnce(self):
        stop = threading.Event()

        def count():
            while not stop.is_set():
                for node in cluster.ports:
                    with contextlib.suppress(redis.RedisError):
                        client(node).incr("cfg:n")

        self.client.set("cfg:n", 0)
        writer = threading.Thread(target=count)
        writer.start()
        self.addCleanup(stop.set)
        with Watch("cfg:", node=cluster.leader()) as watch:
            state, ready = watch.take(2)
            self.assertEqual(ready, "ready")
            lines = []
            for _ in range(2):
                cluster.kill(cluster.leader())
                lines += watch.take(50)
                cluster.start_all()
            stop.set()
            writer.join()
            numbers = range(int(state.split('"')[1]) + 1, int(client(cluster.leader()).get("cfg:n")) + 1)
            lines += watch.take(len(numbers) - len(lines))
            self.assertEqual(lines, [f'incrby cfg:n "{number}"' for number in numbers])
