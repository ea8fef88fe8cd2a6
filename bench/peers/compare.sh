#!/usr/bin/env bash
# Compares RobustMQ on three shards with another broker. It starts and stops both brokers.
#
#   compare.sh rocketmq   sends a second, against Apache RocketMQ with SYNC_FLUSH
#   compare.sh amqp       confirmed and consumed messages a second, and the p99 of a confirm at 5,000/s, against RabbitMQ
#   compare.sh kafka      MiB a second and CPU for a record, without and with consumers, against Apache Kafka
#   compare.sh blocks     the same for single records, against a RobustMQ with kafka.partition_blocks = false
#
# The first two use the peer's own Java client, and the others `robust-bench kafka`. SHARDS changes the number of shards.
# It needs Java 17 and Maven, and micromamba for RabbitMQ. The first run installs the peer into PEERS (~/.cache/robustmq-peers).
# The brokers take 20 ports from PORT (22400). ROUND_SECONDS changes the length of a round. Apache RocketMQ's replication port
# listens on all interfaces, for which it has no setting.
set -euo pipefail
here=$(dirname "$(readlink -f "$0")")
root=$here/../..
peers=${PEERS:-${XDG_CACHE_HOME:-$HOME/.cache}/robustmq-peers}
port=${PORT:-22400}
protocol=${1:-}
kafka_version=4.4.0
if [[ ! $protocol =~ ^(rocketmq|amqp|kafka|blocks)$ ]]; then sed -n '2,/^set/s/^# \?//p' "$0" && exit 2; fi
work=$(mktemp -d)
pids=()

rabbitmq() { RABBITMQ_PORT=$((port + 10)) "$root/test/clients/amqp/rabbitmq.sh" "$1" "$peers/rabbitmq"; }

clean_up() {
  if ((${#pids[@]} > 0)); then kill -KILL "${pids[@]}" || true; fi
  wait
  if [[ $protocol == amqp ]]; then rabbitmq stop; fi
  rm -rf "$work"
}
trap 'clean_up 2> /dev/null' EXIT

serve() { # the text that the server prints when it is ready, and its command
  local log=$work/${#pids[@]}.log
  "${@:2}" > "$log" 2>&1 < /dev/null &
  pids+=($!)
  until grep -qs "$1" "$log"; do
    if ! kill -0 $! 2> /dev/null; then tail "$log" >&2 && exit 1; fi
    sleep 0.2
  done
}

robustmq() { # the name of its files, its Kafka, AMQP and name server ports, and further settings
  printf '%s\n' "data_path = \"$work/$1\"" "runtime.shards = ${SHARDS:-3}" "kafka.tcp.port = $2" "amqp.tcp.port = $3" \
    "rocketmq.name_server.port = $4" {mqtt.{tcp,tls,ws,wss},amqp.management,rocketmq.{broker,grpc},http,grpc}'.port = 0' "${@:5}" \
    > "$work/$1.toml"
  serve server.ready "$root/bin/robust-server" start --foreground "$work/$1.toml"
}

# Kafka keeps its defaults, so it acknowledges before it flushes. It only deletes the files of old topics sooner, to spare the disk.
apache_kafka() {
  local jars=$peers/kafka-$kafka_version
  if [[ ! -d $jars ]]; then
    mvn -B -q -f "$root/test/interop/apache-kafka/pom.xml" -Dkafka.version=$kafka_version dependency:copy-dependencies \
      -DoutputDirectory="$jars.new"
    mv "$jars.new" "$jars"
  fi
  printf '%s\n' process.roles=broker,controller node.id=0 "controller.quorum.voters=0@127.0.0.1:$((port + 11))" \
    controller.listener.names=CONTROLLER "listeners=PLAINTEXT://127.0.0.1:$((port + 10)),CONTROLLER://127.0.0.1:$((port + 11))" \
    "log.dirs=$work/kafka" offsets.topic.replication.factor=1 log.segment.delete.delay.ms=1000 > "$work/kafka.properties"
  java -cp "$jars/*" kafka.tools.StorageTool format --cluster-id cm9idXN0LWJlbmNoLXBlZQ --config "$work/kafka.properties" \
    > "$work/format.log" 2>&1 || { tail "$work/format.log" >&2 && exit 1; }
  serve 'Kafka Server started' java -Xms1G -Xmx1G -XX:+UseG1GC -XX:MaxGCPauseMillis=20 -XX:InitiatingHeapOccupancyPercent=35 \
    -cp "$jars/*" kafka.Kafka "$work/kafka.properties"
}

kafka_load() { # further options
  "$root/bin/robust-bench" kafka --port $((port + 2)) --pid "${pids[0]}" --against "127.0.0.1:$((port + 10))" --against-pid "${pids[1]}" \
    --partitions 8 --producers 8 --batch 64 --size 1KiB --duration "${ROUND_SECONDS:-3}s" "$@"
}

robustmq ours $((port + 2)) "$port" $((port + 1))

# The runs without output let both brokers compile their code.
if [[ $protocol == kafka ]]; then
  apache_kafka
  kafka_load --consumers 4 --rounds 2 > /dev/null
  kafka_load
  kafka_load --consumers 4
  exit
elif [[ $protocol == blocks ]]; then
  robustmq unblocked $((port + 10)) 0 0 'kafka.partition_blocks = false'
  kafka_load --batch 1 --window 1 --rounds 2 > /dev/null
  kafka_load --batch 1 --window 1
  exit
fi

if [[ ! -d $peers/jars ]]; then
  mvn -B -q -f "$here/pom.xml" dependency:copy-dependencies -DoutputDirectory="$peers/jars.new"
  mv "$peers/jars.new" "$peers/jars"
fi
javac -J-XX:TieredStopAtLevel=1 -proc:none -cp "$peers/jars/*" -d "$work/classes" "$here"/*.java
java=(java -XX:+UseG1GC -Duser.home="$work" -cp "$peers/jars/*:$work/classes")

if [[ $protocol == amqp ]]; then
  rabbitmq start >&2
  "${java[@]}" AmqpConfirms "${ROUND_SECONDS:-3}" "RobustMQ=$port:${pids[0]}" \
    "RabbitMQ=$((port + 10)):$(< "$peers/rabbitmq/node-$((port + 10))/server.pid")"
else
  export ROCKETMQ_HOME=$work
  printf '%s\n' bindAddress=127.0.0.1 "listenPort=$((port + 10))" > "$work/names.conf"
  printf '%s\n' bindAddress=127.0.0.1 brokerIP1=127.0.0.1 "listenPort=$((port + 15))" "haListenPort=$((port + 16))" \
    "namesrvAddr=127.0.0.1:$((port + 10))" brokerName=broker-a flushDiskType=SYNC_FLUSH > "$work/broker.conf"
  serve 'boot success' "${java[@]}" -Xmx128M -XX:TieredStopAtLevel=1 org.apache.rocketmq.namesrv.NamesrvStartup -c "$work/names.conf"
  serve 'boot success' "${java[@]}" -Xmx1G --add-opens=java.base/{java.nio,sun.nio.ch,jdk.internal.ref}=ALL-UNNAMED \
    org.apache.rocketmq.broker.BrokerStartup -c "$work/broker.conf"
  "${java[@]}" RocketMqSends "${ROUND_SECONDS:-5}" "RobustMQ=$((port + 1)):${pids[0]}" "RocketMQ=$((port + 10)):${pids[2]}" |
    grep --line-buffered -v '|-' # The client's logger describes its own setup.
fi
