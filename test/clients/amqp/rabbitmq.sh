#!/usr/bin/env bash
# Starts or stops a real RabbitMQ to compare with. It listens on 127.0.0.1 only; the user is guest with the password guest.
#
#   rabbitmq.sh start FOLDER          installs RabbitMQ from conda-forge into FOLDER/env unless it is there, and starts it without data
#   rabbitmq.sh stop FOLDER
#   rabbitmq.sh ctl FOLDER ARGUMENTS  runs rabbitmqctl
#
# AMQP is on RABBITMQ_PORT (25672) and the management API on the next port. Erlang takes the two ports after those.
set -euo pipefail
version=4.2.5
if (($# < 2)); then sed -n '2,/^set/s/^# \?//p' "$0" && exit 2; fi
verb=$1
mkdir -p "$2"
folder=$(readlink -f "$2")
shift 2
port=${RABBITMQ_PORT:-25672}
state=$folder/node-$port

export PATH=$folder/env/lib/rabbitmq/sbin:$folder/env/bin:$PATH
export RABBITMQ_NODENAME=peer$port@localhost RABBITMQ_DIST_PORT=$((port + 2)) ERL_EPMD_PORT=$((port + 3)) ERL_EPMD_ADDRESS=127.0.0.1
export RABBITMQ_CONFIG_FILE=$state/rabbitmq.conf RABBITMQ_ENABLED_PLUGINS_FILE=$state/enabled_plugins
export RABBITMQ_MNESIA_BASE=$state/data RABBITMQ_LOG_BASE=$state/log
# Schedulers that wait busily would take the processors from the broker that is compared.
export RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS='+sbwt none +sbwtdcpu none +sbwtdio none -start_epmd false -kernel inet_dist_use_interface {127,0,0,1}'
export RABBITMQ_CTL_ERL_ARGS='-start_epmd false -kernel inet_dist_use_interface {127,0,0,1}'

is_running() { # name of a file with a process id
  [[ -f $state/$1 ]] && grep -qzxF "RABBITMQ_LOG_BASE=$state/log" "/proc/$(< "$state/$1")/environ" 2> /dev/null
}

stop() {
  local file
  for file in server.pid epmd.pid; do
    # The data is not used again, so there is no need for a slow, orderly shutdown. Each process leads a group of its own.
    if is_running $file; then kill -KILL -- "-$(< "$state/$file")"; fi
    while is_running $file; do sleep 0.1; done
  done
}

start() {
  if is_running server.pid; then echo "RabbitMQ already runs on port $port" && return; fi
  stop
  if [[ ! -x $folder/env/lib/rabbitmq/sbin/rabbitmq-server ]]; then
    command -v micromamba > /dev/null || { echo 'cannot install RabbitMQ: micromamba is not installed' >&2 && exit 3; }
    micromamba create --quiet --yes --prefix "$folder/env" --channel conda-forge "rabbitmq-server=$version" >&2 || exit 3
  fi
  rm -rf "$state"
  mkdir -p "$state"
  printf '%s\n' "listeners.tcp.1 = 127.0.0.1:$port" 'management.tcp.ip = 127.0.0.1' "management.tcp.port = $((port + 1))" \
    'log.file.level = warning' > "$RABBITMQ_CONFIG_FILE"
  echo '[rabbitmq_management,rabbitmq_consistent_hash_exchange].' > "$RABBITMQ_ENABLED_PLUGINS_FILE"
  set -m
  epmd < /dev/null > /dev/null 2>&1 &
  echo $! > "$state/epmd.pid"
  HOME=$state rabbitmq-server < /dev/null > "$state/output.txt" 2>&1 &
  echo $! > "$state/server.pid"
  set +m
  # AMQP is the last listener that opens.
  until (: < "/dev/tcp/127.0.0.1/$port") 2> /dev/null; do
    if ! is_running server.pid || ((SECONDS > 900)); then tail -n 40 "$state/output.txt" >&2 && stop && exit 1; fi
    sleep 0.5
  done
  echo "RabbitMQ runs on port $port"
}

case $verb in
  start | stop) "$verb" ;;
  ctl) HOME=$state rabbitmqctl "$@" ;;
  *) echo "unknown command $verb: use start, stop or ctl" >&2 && exit 2 ;;
esac
