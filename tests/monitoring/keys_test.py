"""The survey of the keys at /keys: its numbers, and what each user may see of them."""

import json
import unittest

from watching import Watched, wait_until
from cluster import ask

FILL = """
for i = 1, 300 do redis.call('SET', string.format('user:%03d:name', i), 'ab') end
for i = 1, 900 do redis.call('SET', string.format('{one}:%03d', i), '') end
for i = 1, 30 do redis.call('RPUSH', 'app:queue:mail', i) redis.call('XADD', 'app:orders', i .. '-0', 'n', i) end
redis.call('RPUSH', 'app:queue:sms', 1)
redis.call('SET', 'plain', string.rep('x', 50000))
redis.call('XGROUP', 'CREATE', 'app:orders', 'audit', '27')
redis.call('XGROUP', 'CREATE', 'app:orders', 'billing', '0')
redis.call('XREADGROUP', 'GROUP', 'billing', 'worker', 'COUNT', 4, 'STREAMS', 'app:orders', '>')
redis.call('SELECT', 3)
redis.call('SET', 'app:elsewhere', 'abc')
return 1
"""


def survey(cluster, login=None, holds=lambda report: True):
    def whole():
        code, body = cluster.get(1, "/keys", login=login)
        assert code == 200, (code, body)
        report = json.loads(body)
        return report["share"] == 1 and holds(report) and report
    return wait_until("a whole survey", whole)


def amounts(report):
    return {(row["database"], row["prefix"]): (row["keys"], row["bytes"]) for row in report["prefixes"]}


def names(rows):
    return [row["key"] for row in rows]


class Survey(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Watched(1))
        cls.cluster.wait_until_ready()
        cls.port = cls.cluster.ports[1]
        assert ask(cls.port, "EVAL", FILL, 0) == b":1\r\n"

    def user(self, name, rules):
        self.assertEqual(ask(self.port, "ACL", "SETUSER", name, "reset", "on", ">pw", *rules.split()), b"+OK\r\n")
        return f"{name}:pw"

    def test_WholeSurvey_CountsEachKeyOnceAndRanksThem(self):
        report = survey(self.cluster)
        found = amounts(report)
        self.assertEqual(found.pop((0, "app:"))[0], 3)
        self.assertEqual(found, {(0, ""): (1, 50005), (0, "{one}:"): (900, 8100), (0, "user:"): (300, 4500),
                                 (3, "app:"): (1, 16)})
        self.assertEqual([part["prefix"] for row in report["prefixes"] for part in row.get("parts", [])],
                         ["app:queue:"])
        self.assertEqual(report["largest"][0], {"database": 0, "key": "plain", "type": "string", "bytes": 50005})
        self.assertEqual([(row["key"], row["length"]) for row in report["lists"] + report["streams"]],
                         [("app:queue:mail", 30), ("app:queue:sms", 1), ("app:orders", 30)])
        self.assertEqual(report["streams"][0]["groups"], [{"name": "billing", "lag": 26, "pending": 4, "consumers": 1},
                                                          {"name": "audit", "lag": 3, "pending": 0, "consumers": 0}])
        self.assertFalse(report["restricted"])

    def test_UserWithoutTheCommands_IsRefused(self):
        for rules in ("~* +@all -scan", "~* +@all -memory|usage", "~* +slowlog|get"):
            self.assertEqual(self.cluster.get(1, "/keys", login=self.user("few", rules)),
                             (403, "this user may not run SCAN and MEMORY USAGE\n"))
        self.assertEqual(self.cluster.get(1, "/keys", login="few:wrong")[0], 401)
        self.assertEqual(self.cluster.get(1, "/keys", headers={"Host": "a.example:80"})[0], 401)

    def test_RestrictedUser_SeesOnlyWhatItsCommandsWouldShow(self):
        survey(self.cluster)
        report = survey(self.cluster, self.user("app", "~app:* +@read"))
        self.assertEqual((list(amounts(report)), report["other_keys"], report["restricted"]), ([(0, "app:")], 0, True))
        self.assertEqual(sorted(names(report["largest"])), ["app:orders", "app:queue:mail", "app:queue:sms"])
        self.assertEqual(report["streams"][0]["group_count"], 2)

        # The survey for the user's earlier rights is not shown any more.
        login = self.user("app", "%W~app:o* ~app:queue:* ~app:e* +@read -llen +select|3")
        report = survey(self.cluster, login)
        self.assertEqual((set(amounts(report)), report["lists"]), ({(0, "app:"), (3, "app:")}, []))
        self.assertEqual(report["streams"][0].keys() & {"length", "groups", "group_count"}, {"length"})

    def test_RoutesWithoutALogin_NameNoKey(self):
        survey(self.cluster)
        for path in ("/status", "/history", "/events", "/metrics"):
            code, body = self.cluster.get(1, path)
            self.assertEqual((code, "app:" in body), (200, False), path)


class Changes(unittest.TestCase):
    def test_OddAndManyNames_StayWithinLimitsAndTheNextSurveyFollows(self):
        with Watched(1) as cluster:
            port = cluster.ports[1]
            self.assertEqual(survey(cluster)["largest"], [])
            ask(port, "MSET", b"\xff\x00\x1b:" + b"k" * 1000, "", "", "x" * 100,
                *(word for i in range(600) for word in (f"{i}:k", "")))
            report = survey(cluster, holds=lambda report: report["largest"])
            self.assertEqual(names(report["largest"])[:2], ["\\xff\\x00\\x1b:" + "k" * 196 + "…", ""])
            self.assertEqual((len(report["prefixes"]), report["other_keys"]), (10, 592))
            ask(port, "FLUSHALL")
            self.assertEqual(survey(cluster)["largest"], [])
            survey(cluster, holds=lambda report: not report["prefixes"])
