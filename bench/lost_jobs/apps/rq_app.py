"""The application for RQ. application.py describes its roles."""

from redis import Redis, Sentinel  # type: ignore[import]  # Debian's redis-py has no types.
from rq import Queue, SimpleWorker

import common


def connect() -> Redis:
    sentinel = Sentinel(common.SENTINELS, sentinel_kwargs=common.SENTINEL_OPTIONS)
    return sentinel.master_for("mymaster", **common.KEEPALIVE)


queue = Queue(connection=connect())


def push(job: str) -> None:
    queue.enqueue(common.perform, job, job_id=job, result_ttl=0)


def work() -> None:
    common.observe(SimpleWorker, "handle_job_success", lambda worker, result: common.note("finished", worker.job_id))
    common.observe(SimpleWorker, "execute_job", lambda worker, job, _: setattr(worker, "job_id", job.id),
                   is_before=True)
    SimpleWorker([queue.name], connection=connect()).work(logging_level="WARNING")


def recover() -> int:
    """Requeues the jobs in the registries of started and of failed jobs, as an operator does with `rq requeue`."""
    queue.started_job_registry.cleanup(float("inf"))  # This moves them to the failed ones, as their timeout would.
    failed = queue.failed_job_registry.get_job_ids()
    for job in failed:
        queue.failed_job_registry.requeue(job)
    return len(failed) + len(queue)


common.main(push, work, recover)
