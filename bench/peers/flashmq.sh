#!/usr/bin/env bash
# Starts FlashMQ as the peer of `robust-bench compare`: one thread, no storage, and four listeners on 127.0.0.1.
#
#   flashmq.sh PROGRAM [PORT]   TCP on PORT (21883), and TLS, WebSocket and WSS on the next three ports
#
# The script becomes the broker, so that $! is the process for --peer-pid and for kill. It needs openssl for a self-signed certificate.
# To build the program: git clone https://github.com/halfgaar/FlashMQ, then cmake -DCMAKE_BUILD_TYPE=Release and make.
set -euo pipefail
program=${1:-}
port=${2:-21883}
if [[ $# -gt 2 || -z $program || ! $port =~ ^[1-9][0-9]{0,4}$ ]]; then sed -n '2,/^set/s/^# \?//p' "$0" >&2 && exit 2; fi
if ! command -v "$program" > /dev/null; then echo "flashmq.sh: $program is not an executable program" >&2 && exit 2; fi
work=$(mktemp -d)
# No trap survives exec, so another process deletes the folder when the broker has ended.
(trap '' INT && tail --pid=$$ -f /dev/null && rm -rf "$work") > /dev/null 2>&1 &

# The key has the same curve as RobustMQ's development certificate.
openssl req -x509 -subj /CN=localhost -newkey ec -pkeyopt ec_paramgen_curve:prime256v1 -nodes \
  -keyout "$work/server.key" -out "$work/server.crt" 2> "$work/openssl.log" || { cat "$work/openssl.log" >&2 && exit 1; }

listener() { # the port, the protocol, and further settings
  printf '%s\n' 'listen {' "port $1" "protocol $2" 'inet_protocol ip4' 'inet4_bind_address 127.0.0.1' 'tcp_nodelay true' "${@:3}" '}'
}
certificate=("fullchain $work/server.crt" "privkey $work/server.key")

{
  cat << 'END'
thread_count 1
allow_anonymous true
log_level error
# With its default limits, FlashMQ drops messages when a subscriber falls behind.
max_qos_msg_pending_per_client 65535
max_qos_bytes_pending_per_client 1073741824
client_max_write_buffer_size 16777216
max_packet_size 65536
END
  listener "$port" mqtt
  listener $((port + 1)) mqtt "${certificate[@]}"
  listener $((port + 2)) websockets
  listener $((port + 3)) websockets "${certificate[@]}"
} > "$work/flashmq.conf"

exec "$program" --config-file "$work/flashmq.conf"
