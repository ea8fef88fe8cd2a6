#!/usr/bin/env bash
# Runs a command, as root, with a network, mounts and process ids of its own. It can reach nothing outside, may use any port, and leaves no
# process behind.
set -euo pipefail
if (($$ != 1)); then
  RIG_FOLDER=$(mktemp -d)
  export RIG_FOLDER
  trap 'kill -KILL "$!" 2> /dev/null && wait; rm -rf "$RIG_FOLDER"' EXIT
  unshare --net --mount --pid --fork --kill-child --mount-proc "$0" "$@" &
  wait "$!"
  exit
fi
echo '127.0.0.1 localhost' > "$RIG_FOLDER/hosts"
mount --bind "$RIG_FOLDER/hosts" /etc/hosts
echo 'hosts: files' > "$RIG_FOLDER/nsswitch.conf"
mount --bind "$RIG_FOLDER/nsswitch.conf" /etc/nsswitch.conf
mkdir -p /run/netns
mount -t tmpfs none /run/netns
ip link set lo up
ip link add name pods address 02:00:00:00:00:01 type bridge
ip address add 10.244.0.1/16 dev pods
ip link set pods up
"$@"
