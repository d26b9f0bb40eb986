"""The part of bench/search that compares vector searches: Holdfast, hnswlib, and the vector sets of Redis 8."""

import importlib
import statistics
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from typing import Any

from harness import Redis, Server
from servers import PATIENT, fill, holdfast

Array = Any  # numpy is optional, so it is imported only when it is needed
Found = list[set[int]]
NEIGHBOURS = 10
WANTED_RECALL = 0.999
EFFORTS = (10, 50, 100, 200, 400, 800, 1600, 3200)  # the values of a graph's `ef` that are tried
EXACT_QUERIES = 30  # an exact scan is slow, and can't miss a neighbour
GRAPH_QUERIES = 1000


@dataclass
class Result:
    system: str
    query_ms: float
    recall: float
    queries: int
    build_s: float
    memory_bytes: int = 0


def embeddings(count: int, dimensions: int) -> Array:
    """Returns unit vectors that resemble text embeddings: they gather around topics of uneven size, vary mostly in a
    few directions, and share one direction."""
    numpy = importlib.import_module("numpy")
    chance = numpy.random.default_rng(dimensions)
    variances = (numpy.arange(dimensions, dtype="f") + 8) ** -1.2

    def unit(vectors: Array) -> Array:
        return vectors / numpy.linalg.norm(vectors, axis=-1, keepdims=True)

    def around(parents: Array, children: int, spread: float) -> Array:
        sizes = (numpy.arange(len(parents)) + 5.0) ** -0.8
        vectors = chance.standard_normal((children, dimensions), dtype="f")
        vectors *= numpy.sqrt(spread * variances / variances.sum())
        vectors += parents[chance.choice(len(parents), children, p=sizes / sizes.sum())]
        return vectors

    fields = around(numpy.zeros((1, dimensions), dtype="f"), 60, 0.15)
    common = unit(chance.standard_normal(dimensions, dtype="f"))
    return unit(unit(around(around(fields, 3000, 0.25), count, 0.6)) + common / 2)


class Comparison:
    def __init__(self, count: int, queries: int, dimensions: int) -> None:
        vectors = embeddings(count + queries, dimensions)
        self.dimensions, self.stored, self.queries = dimensions, vectors[:count], vectors[count:]
        # For each query, the cosine of its last true neighbour.
        self.limits: list[float] = []
        for first in range(0, queries, 250):
            cosines = self.queries[first:first + 250] @ self.stored.T
            cosines.partition(-NEIGHBOURS, axis=1)
            self.limits += cosines[:, -NEIGHBOURS].tolist()

    def recall(self, found: Found) -> float:
        """Returns the share of the true neighbours that were found. A tie, within the rounding of floats, counts."""
        return statistics.mean(int((self.stored[list(numbers)] @ query >= limit - 1e-6).sum()) / NEIGHBOURS
                               for numbers, query, limit in zip(found, self.queries, self.limits))

    def measure(self, system: str, build_s: float, count: int, cpu_s: Callable[[], float],
                search: Callable[[Array], Any]) -> Result:
        before = cpu_s()
        found = [search(query) for query in self.queries[:count]]
        query_ms = (cpu_s() - before) * 1000 / len(found)
        return Result(system, query_ms, self.recall([set(map(int, numbers)) for numbers in found]), len(found), build_s)

    def tune(self, system: str, build_s: float, cpu_s: Callable[[], float],
             search: Callable[[Array, int], Any]) -> Result:
        """Returns the result of the least effort that reaches the wanted recall, or else that of the most."""
        for effort in EFFORTS:
            result = self.measure(f"{system}, `ef` {effort}", build_s, GRAPH_QUERIES, cpu_s,
                                  lambda query: search(query, effort))
            if result.recall >= WANTED_RECALL:
                break
        return result

    def of_holdfast(self, binary: str) -> Iterator[Result]:
        with holdfast(binary, *PATIENT) as node:
            fill(node, (("HSET", number, "v", vector.tobytes()) for number, vector in enumerate(self.stored)))
            for algorithm, count in (("FLAT", EXACT_QUERIES), ("HNSW", len(self.queries))):
                yield self.of_index(node, algorithm, count)

    def of_index(self, node: Server, algorithm: str, count: int) -> Result:
        client = node.connect()

        def search(query: Array) -> Any:
            return client.must("FT.SEARCH", algorithm, f"*=>[KNN {NEIGHBOURS} @v $q]", "NOCONTENT",
                               "PARAMS", 2, "q", query.tobytes())[1:]

        before = node.cpu_s()
        client.must("FT.CREATE", algorithm, "SCHEMA", "v", "VECTOR", algorithm, 6, "TYPE", "FLOAT32",
                    "DIM", self.dimensions, "DISTANCE_METRIC", "COSINE")
        assert client.must("FT.SEARCH", algorithm, "*", "LIMIT", 0, 0) == [len(self.stored)]
        result = self.measure(f"Holdfast, `{algorithm}`", node.cpu_s() - before, count, node.cpu_s, search)
        result.memory_bytes = int(client.info("memory")["used_memory"])
        client.must("FT.DROPINDEX", algorithm)
        return result

    def of_hnswlib(self) -> Result:
        graph = importlib.import_module("hnswlib").Index(space="ip", dim=self.dimensions)
        graph.init_index(len(self.stored), M=16, ef_construction=200)  # the defaults of Redis
        before = time.thread_time()
        graph.add_items(self.stored, num_threads=1)

        def search(query: Array, effort: int) -> Any:
            graph.set_ef(effort)
            return graph.knn_query(query, NEIGHBOURS, num_threads=1)[0][0]

        return self.tune("hnswlib", time.thread_time() - before, time.thread_time, search)

    def of_redis(self, program: str) -> Result:
        with Redis(program=program) as redis:
            client, before = redis.connect(), redis.cpu_s()
            fill(redis, (("VADD", "v", "FP32", vector.tobytes(), number, "NOQUANT")
                         for number, vector in enumerate(self.stored)))

            def search(query: Array, effort: int) -> Any:
                return client.must("VSIM", "v", "FP32", query.tobytes(), "COUNT", NEIGHBOURS, "EF", effort, "NOTHREAD")

            return self.tune(f"Redis {redis.info()['redis_version']}", redis.cpu_s() - before, redis.cpu_s, search)
