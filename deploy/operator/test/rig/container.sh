#!/usr/bin/env bash
# Becomes a container, in a mount namespace of its own: container.sh ROOT USER:GROUP [ro|rw SOURCE TARGET]... -- COMMAND...
set -euo pipefail
root=$1 user=$2
shift 2
mount -t tmpfs -o mode=755 none "$root"
mkdir "$root"/{dev,etc,proc}
mount --rbind /dev "$root/dev"
mount -t proc none "$root/proc"
echo 'hosts: files' > "$root/etc/nsswitch.conf"
while [[ $1 != -- ]]; do
  if [[ -d $2 ]]; then mkdir -p "$root$3"; else install -D /dev/null "$root$3"; fi
  mount -o "bind,$1" "$2" "$root$3"
  shift 3
done
shift
mount -o remount,ro "$root"
exec chroot --userspec="$user" "$root" "$@"
