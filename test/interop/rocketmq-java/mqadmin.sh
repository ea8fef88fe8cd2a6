#!/usr/bin/env bash
# mqadmin's commands, each with a text that it must print. It ends with 0 even when a command fails.
set -euo pipefail
libraries=$1
topic=$TOPIC-admin
group=$topic
export ROCKETMQ_HOME=$libraries

admin() { # pattern, command, arguments...
  output=$(java -XX:TieredStopAtLevel=1 -Duser.home="$libraries" -cp "$libraries/*" org.apache.rocketmq.tools.command.MQAdminStartup "${@:2}" -n "$NAMESRV_ADDR" 2>&1)
  if [[ ! $output =~ $1 || $output == *'command failed'* ]]; then
    printf 'mqadmin %s did not print /%s/:\n%s\n' "${*:2}" "$1" "$output"
    exit 1
  fi
  echo "ok mqadmin $2"
}

admin 'DefaultCluster +broker-a +0 +([0-9.:]+) +V5' clusterList
broker=${BASH_REMATCH[1]}
admin 'brokerVersionDesc +: V5' brokerStatus -b "$broker"
admin 'maxMessageSize += +4194304' getBrokerConfig -b "$broker"
admin 'success' updateTopic -c DefaultCluster -t "$topic" -r 1 -w 1 -a +message.type=NORMAL
admin '"writeQueueNums": ?1' topicRoute -t "$topic"
admin "$topic" topicList
admin 'SEND_OK +([0-9A-F]+)' sendMessage -t "$topic" -p hello -k order-7 -c paid
id=${BASH_REMATCH[1]}
admin 'broker-a +0 +0 +1 +20' topicStatus -t "$topic"
admin "$id +0 +0" queryMsgByKey -t "$topic" -k order-7
admin 'Keys: +\[order-7\]' queryMsgByUniqueKey -t "$topic" -i "$id"
admin 'OffsetID: +([0-9A-F]+)' queryMsgByOffset -t "$topic" -b broker-a -i 0 -o 0
admin 'Tags: +\[paid\]' queryMsgById -t "$topic" -i "${BASH_REMATCH[1]}"
admin 'BODY: hello' printMsg -t "$topic"
admin 'success' updateSubGroup -c DefaultCluster -g "$group" -r 3
admin 'retryMaxTimes += +3' getConsumerConfig -g "$group"
admin 'broker-a +0 +0' resetOffsetByTime -g "$group" -t "$topic" -s 1
admin 'Diff Total: 1' consumerProgress -g "$group" -t "$topic"
admin 'broker-a +0 +1' resetOffsetByTime -g "$group" -t "$topic" -s now
admin 'Diff Total: 0' consumerProgress -g "$group" -t "$topic"
admin 'success' deleteSubGroup -c DefaultCluster -g "$group" -r true
admin 'from NameServer success' deleteTopic -c DefaultCluster -t "$topic"
