"""The application for Celery. application.py describes its roles."""

import os

from celery import Celery
from kombu.transport.redis import QoS

import common

app = Celery("jobs", broker=";".join(f"sentinel://{host}:{port}" for host, port in common.SENTINELS))
app.conf.broker_transport_options = {"master_name": "mymaster", "sentinel_kwargs": common.SENTINEL_OPTIONS,
                                     "socket_timeout": 2, **common.KEEPALIVE}
app.conf.task_publish_retry = os.environ["RESENDS"] == "1"
task = app.task(name="perform")(common.perform)


def push(job: str) -> None:
    task.apply_async([job], task_id=job)


def work() -> None:
    jobs = {}  # by delivery tag
    common.observe(QoS, "append", lambda _, message, tag: jobs.update({tag: message.headers.get("id")}), is_before=True)
    common.observe(QoS, "ack", lambda _, tag, result: common.note("finished", jobs.pop(tag, None)))
    app.worker_main(["--quiet", "worker", f"--concurrency={os.environ['CONCURRENCY']}", f"--hostname={os.getpid()}",
                     "--loglevel=WARNING", "--without-gossip", "--without-mingle", "--without-heartbeat"])


def recover() -> int:
    """Restores the messages in `unacked`, as a worker does after the visibility timeout of one hour."""
    with app.connection_for_write() as connection:
        channel = connection.default_channel
        tags = channel.client.zrange(channel.unacked_index_key, 0, -1)
        for tag in tags:
            channel.qos.restore_by_tag(tag)
        return len(tags) + int(channel.client.llen("celery"))


common.main(push, work, recover)
