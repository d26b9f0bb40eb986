"""Tests how scripts/bench turns measurements into rounds, tables and a page."""

import json
from xml.etree import ElementTree

import pytest

import page
import picture
import timeline
from harness.marks import shapeless
from measuring import Cell, take_turns
from workloads import Failed

pytestmark = shapeless("no server runs")
FACTS = dict.fromkeys(("command", "date", "machine", "holdfast", "peer", "etcd", "rounds", "others"), "x")


def rounds(**figures):
    return [dict(zip(figures, values)) for values in zip(*figures.values())]


def result(failures=(), **found):
    return page.Result(FACTS, "Valkey", list(failures), {"throughput": {}, "workloads": {}, "memory": {}} | found)


def workload(ours, theirs):
    return {name: rounds(leader=times, follower=[1] * len(times), rate=[rate] * len(times))
            for name, times, rate in (("holdfast", ours, 50), ("peer", theirs, 100))}


class FakeSystem:
    """A leader and two followers, which answer the given numbers of operations in their turns."""

    def __init__(self, *answered):
        self.answered, self.seconds, self.elections = list(answered), [0, 0, 0], 0

    def cpu_s(self):
        return self.seconds

    def term(self):
        return self.elections

    def work(self, seconds):
        count = self.answered.pop(0)
        self.seconds = [old + count * micros / 1e6 for old, micros in zip(self.seconds, (8, 2, 4))]
        return {"seconds": seconds, "offered": count, "answered": count, "p50": 1, "p99": 2}


class Turns:
    def test_rounds_take_alternate_turns_after_the_first_and_share_a_drift(self):
        system = FakeSystem(1, 100, 200, 300, 200)
        found = take_turns([Cell("load", "holdfast", system, system.work)], 2, 2, 1, "rate")
        expected = {"rate": 200, "leader": 8, "follower": 3, "p50": 1, "p99": 2}
        assert found == {"load": {"holdfast": [expected, expected]}}

    def test_rounds_that_differ_go_on_until_they_agree_or_are_four_times_as_long(self):
        for answered, rates in (([100, 200, 200, 100], [150, 150]), ([100, 200] * 4, [100, 200])):
            system = FakeSystem(1, *answered, 7)
            found = take_turns([Cell("load", "holdfast", system, system.work)], 2, 1, 1, "rate")
            assert [each["rate"] for each in found["load"]["holdfast"]] == rates
            assert system.answered == [7]

    def test_rounds_that_differ_end_after_the_given_tries(self):
        system = FakeSystem(1, 100, 200, 7)
        take_turns([Cell("load", "holdfast", system, system.work)], 2, 1, 1, "rate", tries=1)
        assert system.answered == [7]

    def test_an_election_or_a_round_without_answers_fails(self):
        system = FakeSystem(1, 0, 1, 1)
        with pytest.raises(Failed, match="no operation"):
            take_turns([Cell("load", "holdfast", system, system.work)], 1, 1, 1, "rate")

        def elect(seconds):
            system.elections += 1
            return system.work(seconds)

        with pytest.raises(Failed, match="election"):
            take_turns([Cell("load", "holdfast", system, elect)], 1, 1, 1, "rate")


class Page:
    def test_workloads_have_ratios_of_medians_and_their_geometric_mean(self):
        text = page.text_of(result(workloads={"a": workload([39, 40, 41], [10] * 3), "b": workload([5] * 3, [5] * 3)}))
        assert "| a | 40.0 | 10.0 | **4.00** | 5% | 1.00 | 0.50 |" in text
        assert "| **geometric mean** |  |  | **2.00** |  |  | 0.50 |" in text
        assert "Every spread is below a tenth." in text

    def test_one_node_has_a_ratio_of_its_own_and_no_part_in_the_spread(self):
        found = workload([12] * 3, [10] * 3) | {"alone": rounds(leader=[5, 9, 20])}
        text = page.text_of(result(workloads={"a": found}))
        assert "| a | 12.0 | 10.0 | **1.20** | 0% | 0.90 | 1.00 | 0.50 |" in text

    def test_a_spread_of_a_tenth_is_marked_and_absent_systems_have_no_column(self):
        found = result(throughput={"a": {"holdfast": rounds(rate=[1000, 1099, 1000]),
                                         "peer": rounds(rate=[2000, 2200, 2000])}})
        assert ("| Holdfast | Valkey | ratio |\n|---|--:|--:|--:|\n| a | 1,000 (9%) | 2,000 (10%†) | **0.50** |"
                in page.text_of(found))
        assert "In 1 of 1 rows, a spread is a tenth or more" in page.for_terminal(found)

    def test_the_primary_has_its_time_and_a_ratio(self):
        found = workload([12], [10]) | {"primary": rounds(leader=[16])}
        assert "| a | 12.0 | 10.0 | **1.20** | 16.0 | 0.75 | 0% |" in page.text_of(result(workloads={"a": found}))

    def test_each_load_in_zones_has_its_rows_and_the_single_server_both_columns(self):
        quiet = {"peer in the client's zone": rounds(rate=[17000]), "peer": rounds(rate=[510])}
        busy = {"local": rounds(rate=[5100]), "local at a follower": rounds(rate=[2550])}
        assert ("| Valkey, which syncs on one disk | 3.00 | 100 |\n"
                "| Holdfast, `read-mode local`, with writes | 10.0 | 20.0 |\n"
                in page.text_of(result(zones={"a page": quiet, "a page, with writes": busy})))

    def test_latencies_of_a_system_that_falls_behind_are_lower_bounds(self):
        found = {name: rounds(p50=[1], p99=[2], p999=[30], offered=[1000], unsent=[unsent])
                 for name, unsent in (("holdfast", 1), ("etcd", 200))}
        text = page.text_of(page.together([result(), result(latency={"a": found})]))
        assert "| a | Holdfast | 1.00 | 2.00 | 30.0 |\n| a | etcd | over 1.00 | over 2.00 | over 30.0 |" in text

    def test_table_and_picture_have_the_slowest_write_of_each_chore_and_the_losses(self):
        latencies = [0.001] * (timeline.SECONDS * timeline.RATE)
        latencies[timeline.CHORES["leader killed"] * timeline.RATE - 1] = 1.5
        side = {"slices": timeline.slices_of(latencies), "writes": [{"acknowledged": 9000, "lost": 7}],
                "chores": [{"begin": at, "end": at + 1} for at in timeline.CHORES.values()]}
        found = {name: {"holdfast": figures, "peer": figures} for name, figures in side.items()}
        assert "| Valkey with Sentinel | 1.00 | 1,500 | 1.00 | 9,000 | 7 |" in page.text_of(result(timeline=found))
        labels = set(ElementTree.fromstring(picture.draw(found, "A & B")).itertext())
        assert {"7 lost", "leader killed: up to 1,500 ms", "A & B, two replicas and Sentinel"} <= labels

    def test_one_round_claims_no_steadiness(self):
        assert "the spreads tell nothing" in page.text_of(result(workloads={"a": workload([1], [1])}))

    def test_failures_and_figures_survive_their_file(self):
        shapes = {name: {"holdfast": rounds(bytes=[30]), "peer": rounds(bytes=[20])} for name in "ab"}
        text = page.text_of(page.Result(**json.loads(result(["it broke"], memory=shapes).as_json())))
        assert "- it broke\n" in text
        assert "| b | 30.0 | 20.0 | **1.50** |" in text

    def test_each_row_comes_from_the_last_run_that_has_it(self):
        old, new = workload([1], [1]), workload([2], [1])
        both = page.together([result(["it broke"], workloads={"a": old, "b": old}), result(workloads={"b": new})])
        assert both == result(["it broke"], workloads={"a": old, "b": new})

    def test_a_table_that_is_renewed_alone_names_its_own_build(self):
        def run(build, **found):
            return page.Result(FACTS | {"holdfast": build}, "Valkey", [], result(**found).found)

        zones = {"a page": {"local": rounds(rate=[5100])}}
        merged = run("first", throughput={"a": {"holdfast": rounds(rate=[1])}}, zones=zones,
                     workloads={"a": workload([1], [1])})
        for build in ("second", "third"):
            merged = page.Result(**json.loads(page.together([merged, run(build, zones=zones)]).as_json()))
        head, *sections = page.text_of(page.together([merged])).split("\n## ")
        assert "three nodes of first with" in head and "except for the tables that name another run" in head
        (renewed,) = (section for section in sections if "another run" in section)
        assert renewed.startswith("A page across three zones") and "measured **third** on" in renewed
