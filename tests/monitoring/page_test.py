"""Tests in Chromium that the status page is true about refusals and memory, and helps with logins and dead nodes."""

import json
import re
from collections import abc

import pytest

from harness import Cluster, Error, Node, Store, wait_until
from harness.marks import shapeless
from monitoring.auditing import Audit
from monitoring.watching import Browser, get, url
from tiering.values import SMALL, await_figure, in_batches, load, mount_tmpfs, value_of

pytestmark = shapeless("the tests fill the memory or the disks of certain nodes, or kill them")
MIB = 1 << 20
HEALTHY = "All 3 voters are up: the cluster survives the loss of one node."
TIERED = ("--data-tiering=yes", "--snapshot-log-bytes=4mb", "--segment-bytes=1mb")


@pytest.fixture
def page(tmp_path) -> abc.Iterator[Browser]:
    with Browser() as browser:
        browser.folder = tmp_path
        yield browser
        assert browser.errors() == []


@pytest.fixture
def start(holdfast, cleanup) -> abc.Callable[..., Cluster]:
    def started(size: int, *options: str) -> Cluster:
        cluster = cleanup.enter_context(Cluster(holdfast, size, options, listeners=["http"]))
        if "--data-tiering=yes" in options:
            await_figure(cluster[1], "data_tiering", bool)
        return cluster

    return started


def look(page: Browser, name: str) -> None:
    """Checks that the page fits a desktop and a phone, and leaves a screenshot of each in the test's folder."""
    for width in 1040, 360:
        page.send("Emulation.setDeviceMetricsOverride",
                  {"width": width, "height": 1500, "deviceScaleFactor": 1, "mobile": False})
        page.screenshot(str(page.folder / f"{name}-{width}.png"))
        assert page.value("document.documentElement.scrollWidth") == width


def shown(page: Browser, selector: str) -> bool:
    return page.value(f"document.querySelector({json.dumps(selector)}).checkVisibility()")


def card_rows(page: Browser) -> dict[str, str]:
    return dict(page.value("[...document.querySelectorAll('#node-1 dt')]"
                           ".map((name) => [name.textContent, name.nextSibling.textContent])"))


def sizes_in(text: str) -> list[float]:
    units = {"": 1, "Ki": 1 << 10, "Mi": MIB, "Gi": 1 << 30, "Ti": 1 << 40}
    return [float(number) * units[unit] for number, unit in re.findall(r"([\d.]+) (\wi|)B", text)]


def write_until_refused(node: Node, write: abc.Callable[[int], tuple]) -> Error:
    with node.connect(binary=True) as client:
        replies = (client.do_all([write(number) for number in batch])[-1] for batch in in_batches(range(10**6)))
        return next(reply for reply in replies if isinstance(reply, Error))


def await_refusal(page: Browser, cluster: Cluster, words: str, write: abc.Callable[[], object]) -> None:
    """Keeps writing, as an application would, until the headline, an event and the doctor all have the words."""
    def is_said() -> bool:
        write()
        doctor = cluster.tool.run("doctor")
        return (words in page.text("[data-state=degraded] #summary") and words in page.text("#events") and
                doctor.returncode == 1 and words in doctor.stdout.split("\n\n")[0])
    page.value("events.showsAll = true")
    wait_until(f"'{words}'", is_said)


class TestRefusals:
    @pytest.mark.parametrize("options", [SMALL, ["--maxmemory=24mb"], ["--memory-limit=128mb"],
                                         ["--maxmemory=24mb", "--maxmemory-policy=volatile-lru"]],
                             ids=["tiering", "maxmemory", "memory-limit", "policy"])
    def test_MemoryIsFull_HeadlineEventAndDoctorSaySoUntilItIsFreed(self, start, page, options):
        cluster = start(3, *options)
        node = cluster[1]
        page.open(url(cluster[2]))
        page.wait_for("#summary", HEALTHY)

        def push() -> Error:
            return write_until_refused(node, lambda number: ("SADD", "set", value_of(number)))
        assert push().startswith("OOM")
        await_refusal(page, cluster, "writes with OOM, because the room in memory is full", push)
        # Buffers that are freed after a refusal make room for further writes.
        wait_until("the node says so", lambda: push() and "The room in memory is full" in node.ask("MEMORY", "DOCTOR"))
        look(page, "memory-is-full")
        node.ask("FLUSHALL")
        page.wait_for("#summary", HEALTHY)
        page.wait_for("#events", "No running node refuses requests any more.")

    def test_DataFillsItsRoomOnDisk_HeadlineEventAndDoctorSaySo(self, holdfast, cleanup, page):
        cluster = cleanup.push(Cluster(holdfast, 1, [*SMALL, "--disk-reserve=8mb"], listeners=["http"]))
        node = cluster[1]
        if not mount_tmpfs(node, 200, cleanup):
            pytest.skip("needs the right to mount a small file system")
        cleanup.callback(cluster.kill)
        cluster.start()
        await_figure(node, "tiered_data_bytes_max", bool)
        page.open(url(node))
        assert "fills the disk" in write_until_refused(node, lambda number: ("SET", number, value_of(number)))
        await_refusal(page, cluster, "Node 1 refuses writes with OOM, because the room on disk is full",
                      lambda: node.ask("SET", "more", "x" * 1000))
        assert card_rows(page)["Room on disk"].startswith("full")
        look(page, "disk-room-is-full")

    def test_AnotherShardIsFull_ThePageNamesThatShard(self, holdfast, cleanup, page):
        store = cleanup.enter_context(Store(holdfast, (1, 1), SMALL, listeners=["http"])).join()
        entry, key = store[1][1], store.key_of(2)
        await_figure(store[2][1], "data_tiering", bool)
        page.open(url(entry))
        await_refusal(page, store[1], "In shard 2, node 1 refuses writes with OOM, because the room in memory is full.",
                      lambda: write_until_refused(entry, lambda number: ("SADD", key, value_of(number))))
        look(page, "shard-is-full")

    def test_ScriptDoesNotFitIntoAnEmptyStore_ThePageSaysSoForAWhile(self, start, page):
        node = start(1, "--maxmemory=24mb")[1]
        page.open(url(node))
        page.wait_for("#summary", "single voter")
        script = "for i = 1, 30 do redis.call('SETRANGE', i, 1000000, 'x') end"
        wait_until("the event", lambda: node.ask("EVAL", script, 0).startswith("OOM") and
                   "Node 1 refuses some writes with OOM" in page.text("#events"))
        page.wait_for("#events", "No running node refuses requests any more.")


class TestSizes:
    @pytest.mark.parametrize("policy", ["noeviction", "allkeys-lru"])
    @pytest.mark.parametrize("limit", ["--memory-limit=128mb", "--maxmemory=17mb"])
    def test_TieredNodeHasMoreDataThanMemory_NoSizeExceedsItsLimit(self, start, page, limit, policy):
        node = start(1, *TIERED, limit, f"--maxmemory-policy={policy}")[1]
        load(node, range(9000))
        page.open(url(node))
        page.wait_for("#observer", "9,000 keys")
        rows = card_rows(page)
        assert limit.startswith("--maxmemory") or rows["Memory"].endswith(" MiB of 128 MiB")
        for name in "Memory", "Room in memory", "Room on disk":
            part, whole = sizes_in(rows[name])
            assert 0 < part <= whole, name
        assert "Caches" not in rows and ("Evictable" in rows) == (policy != "noeviction")
        assert "There is room in memory" in node.ask("MEMORY", "DOCTOR")
        look(page, "tiered")

    def test_TieredShardsDiffer_TheTableShowsTheirData(self, holdfast, cleanup, page):
        store = cleanup.enter_context(Store(holdfast, (1, 1), SMALL, listeners=["http"])).join()
        megabytes = {1: 10, 2: 80}
        for shard, amount in megabytes.items():
            node, tag = store[shard][1], store.key_of(shard)
            await_figure(node, "data_tiering", bool)
            with node.connect(binary=True) as client:
                for batch in in_batches(range(amount * 16), 16):
                    client.must_all([("SET", f"{{{tag}}}{number}", value_of(number) * 16) for number in batch])
        page.open(url(store[1][1]))
        expected = pytest.approx([amount * MIB for amount in megabytes.values()], rel=0.1)
        wait_until("the sizes", lambda: sizes_in(page.text("#shards td")) == expected)
        look(page, "shards")
        assert shown(page, "#shards td:nth-last-child(2)")
        assert page.value("document.querySelector('#shards').scrollWidth <= 340")

        store[1].kill()
        page.wait_for("#other-pages a", "Shard 2")
        assert page.value("document.querySelector('#other-pages a').href") == url(store[2][1])


def test_NodeIsKilled_ItsPageLinksToTheOtherMembers(start, page):
    node, *others = start(3)
    page.open(url(node))
    wait_until("all reports", lambda: page.text("#members dt").count("Memory") == 3)
    node.kill()
    page.wait_for("#summary", "Node 1 does not answer.")
    assert page.value("[...document.querySelectorAll('#verdict a')].map((a) => a.href)") == list(map(url, others))
    look(page, "killed")
    elsewhere = page.value("pageItem('Node 2', new URL('http://127.0.0.1:8379/'), '10.0.0.2:6379').innerHTML")
    assert elsewhere == "Node 2, only on its machine 10.0.0.2: 127.0.0.1:8379"
    node.start()
    wait_until("the links are gone", lambda: page.text("#verdict a") == "")


class TestLogins:
    def test_StoreWithoutAPasswordIsOpenedByName_ThePageSaysWhatToDo(self, start, page):
        node = start(1)[1]
        by_name = f"http://store.localhost:{node.ports['http']}/"  # Chromium resolves this name to loopback by itself
        page.open(by_name)
        page.wait_for("#login-note", "Open the page by the node's IP address")
        assert page.value("document.querySelector('#login-note a').href") == url(node) and not shown(page, "#login")
        assert "IP address" in get(node, "/keys", headers={"Host": "store.localhost"})[1]
        look(page, "host-name")

        node.ask("ACL", "SETUSER", "ann", "on", ">secret", "~*", "+@all")
        page.open(by_name)
        wait_until("the form", lambda: shown(page, "#login"))
        page.log_in("ann", "secret")
        page.wait_for("#keys-note", "There are none.")

    @pytest.fixture
    def guarded(self, holdfast, cleanup, tmp_path) -> tuple[Node, Audit]:
        cluster = Cluster(holdfast, 1, listeners=["http"], password="secret")
        audit = Audit(cluster, tmp_path)
        node = cleanup.enter_context(cluster)[1]
        node.connect().must_all(["SET planted 1", "ACL SETUSER ann<b> on >first ~* +@all"])
        return node, audit

    def open_as_ann(self, page: Browser, node: Node) -> None:
        page.open(url(node))
        page.wait_for("#login-note", "need a login")
        page.log_in("ann<b>", "first")
        page.wait_for("#largest td", "planted")

    def test_PageStaysOpen_IsOneLoginUntilTheLogout(self, guarded, page):
        node, audit = guarded

        def logins() -> list[str]:
            audit.settle()
            return [line["outcome"] for line in audit.lines(event="login", via="http", user="ann<b>")]
        self.open_as_ann(page, node)
        assert page.text("#user") == "Logged in as ann<b>" and not shown(page, "#login")
        wait_until("several polls", lambda: page.requests().count(url(node) + "keys") >= 4)
        assert logins() == ["ok"]
        look(page, "logged-in")

        page.clickOn("#logout")
        page.wait_for("#login-note", "need a login")
        assert page.text("#keys td") == "" and not shown(page, "#visitor")
        look(page, "logged-out")
        page.log_in("ann<b>", "wrong")
        page.wait_for("#login-note", "The user or the password is wrong.")
        page.log_in("ann<b>", "first")
        page.wait_for("#largest td", "planted")
        assert get(node, "/keys", login="ann<b>:first")[0] == 200
        assert logins() == ["ok", "denied", "ok", "ok"]

    @pytest.mark.parametrize("rules, note", [("resetpass >second", "The login has ended"),
                                             ("off", "The login has ended"), ("-scan", "as another user")])
    def test_UserChanges_TheOpenPageLosesItsKeys(self, guarded, page, rules, note):
        node, _ = guarded
        self.open_as_ann(page, node)
        node.ask("ACL", "SETUSER", "ann<b>", *rules.split())
        page.wait_for("#login-note", note)
        assert page.text("#keys td") == "" and shown(page, "#login")
        assert shown(page, "#visitor") == (rules == "-scan")
