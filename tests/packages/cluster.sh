# shellcheck shell=bash
# Functions for the checks that run in a bare system, which has no Python and no redis-cli.

trap 'echo "$0: failed at line $LINENO: $BASH_COMMAND" >&2; tail -n 5 /tmp/node*.log >&2 2>/dev/null' ERR
set -Eeuo pipefail

[[ $HOME/holdfast -ef . && $PPID -le 1 ]] || {
  echo "$0 changes the system; run it through scripts/check-chroot" >&2
  exit 2
}

# Use a random loopback subnet, because other servers on the host may use the same ports at 127.0.0.1.
network=127.$((RANDOM % 200 + 20)).$((RANDOM % 250))
endpoints=--endpoints=$network.1:16001,$network.2:16001,$network.3:16001
pids=()
export DEBIAN_FRONTEND=noninteractive

wait_until() { # COMMAND…
  local end=$((SECONDS + 120))
  until "$@" >/dev/null 2>&1; do
    ((SECONDS < end))
    sleep 0.2
  done
}

# Writes /etc/holdfast/nodeID.toml from the package's configuration file. It uncomments and fills in the cluster
# settings, as an operator would on each of three machines.
configure_node() { # ID PACKAGED_FILE
  sed -E "s/^#id = 1/id = $1/; s/^#(cluster|password-file|cluster-secret-file) /\1 /
          s/127\.0\.0\.1:/$network.$1:/; s/10\.0\.0\./$network./g; s/:6379/:16001/; s/:16379/:16002/g; s/:26379/:16003/
          s|^data = \"(.*)\"|data = \"\1/$1\"|" "$2" >"/etc/holdfast/node$1.toml"
}

start_node() { # ID
  setpriv --reuid holdfast --regid holdfast --clear-groups \
    holdfast server --config "/etc/holdfast/node$1.toml" 2>>"/tmp/node$1.log" &
  pids[$1]=$!
}

# Starts three nodes, and checks that the data survives the death of each.
try_cluster() { # PACKAGED_FILE
  local id
  export HOLDFAST_PASSWORD=of-the-clients
  echo "$HOLDFAST_PASSWORD" >/etc/holdfast/password
  echo of-the-nodes-of-this-cluster >/etc/holdfast/cluster-secret
  for id in 1 2 3; do
    configure_node "$id" "$1"
    HOLDFAST_PASSWORD='' start_node "$id"
  done
  for id in 1 2 3; do
    wait_until holdfast status "$endpoints"
    kill -KILL "${pids[id]}"
    wait "${pids[id]}" 2>/dev/null || true
    holdfast append "$endpoints" killed "$id" >/dev/null
    HOLDFAST_PASSWORD='' start_node "$id"
  done
  wait_until holdfast status "$endpoints"
  [[ $(holdfast get "$endpoints" killed) == 123 ]]
  holdfast status "$endpoints"
  for id in 1 2 3; do
    kill "${pids[id]}"
    wait "${pids[id]}"
  done
}
