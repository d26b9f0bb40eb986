# Three nodes, which clients on this machine reach at 127.0.0.1:7001, 7002 and 7003, and whose
# pages, probes and metrics are at the ports 7401 to 7403:
#
#   HOLDFAST_PASSWORD=… HOLDFAST_CLUSTER_SECRET=… docker compose up --wait

x-node: &node
  build: .
  init: true
  restart: unless-stopped

x-settings: &settings
  HOLDFAST_CLUSTER: 1=node1:16379,2=node2:16379,3=node3:16379
  # Each published port is a single Redis. A Redis Cluster would send clients to the names below.
  HOLDFAST_REDIS_MODE: standalone
  # Other services of this file find sentinels at node1:26379, node2:26379 and node3:26379.
  HOLDFAST_SENTINEL_LISTEN: 0.0.0.0:26379
  HOLDFAST_REPLICA_LISTEN: 0.0.0.0:6380
  HOLDFAST_HTTP_LISTEN: 0.0.0.0:8379
  HOLDFAST_PASSWORD: ${HOLDFAST_PASSWORD:?set HOLDFAST_PASSWORD to the password for clients}
  HOLDFAST_CLUSTER_SECRET: ${HOLDFAST_CLUSTER_SECRET:?set HOLDFAST_CLUSTER_SECRET to a secret that only the nodes know}

services:
  node1:
    <<: *node
    environment:
      <<: *settings
      HOLDFAST_ID: "1"
      HOLDFAST_ADVERTISE: node1:6379
    ports: ["127.0.0.1:7001:6379", "127.0.0.1:7401:8379"]
    volumes: ["node1:/var/lib/holdfast"]
  node2:
    <<: *node
    environment:
      <<: *settings
      HOLDFAST_ID: "2"
      HOLDFAST_ADVERTISE: node2:6379
    ports: ["127.0.0.1:7002:6379", "127.0.0.1:7402:8379"]
    volumes: ["node2:/var/lib/holdfast"]
  node3:
    <<: *node
    environment:
      <<: *settings
      HOLDFAST_ID: "3"
      HOLDFAST_ADVERTISE: node3:6379
    ports: ["127.0.0.1:7003:6379", "127.0.0.1:7403:8379"]
    volumes: ["node3:/var/lib/holdfast"]

volumes:
  node1:
  node2:
  node3:
