"""usage: writer.py KEY SENTINEL_PORT…  Adds numbers to a set, and prints those that were acknowledged."""

import itertools
import sys
import time

import redis
from redis.sentinel import Sentinel

key, *ports = sys.argv[1:]
sentinel = Sentinel([("127.0.0.1", int(port)) for port in ports], socket_timeout=0.5)
master = sentinel.master_for("mymaster", socket_timeout=1)
for number in itertools.count():
    try:
        master.sadd(key, number)
        print(number, flush=True)
    except redis.RedisError:
        pass
    time.sleep(0.01)
