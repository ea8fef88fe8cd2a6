#!/usr/bin/env bash
# The command-line tools of rabbitmq-c.
set -euo pipefail
at=(--url "amqp://guest:guest@127.0.0.1:$AMQP_PORT")
queue=$TOPIC
folder=$(mktemp -d)
trap 'rm -rf "$folder"' EXIT

expect() { # what, expected, actual
  [[ $2 == "$3" ]] || { echo "$1: expected '$2', got '$3'" >&2 && exit 1; }
  echo "ok $1"
}

amqp-declare-queue "${at[@]}" --durable --queue "$queue" > /dev/null
seq 100 | amqp-publish "${at[@]}" --persistent --line-buffered --routing-key "$queue"
expect 'a worker gets 100 lines in order' "$(seq 100)" "$(timeout 60 amqp-consume "${at[@]}" --queue "$queue" --count 100 cat)"

head -c 3000000 /dev/urandom > "$folder/sent"
amqp-publish "${at[@]}" --persistent --routing-key "$queue" < "$folder/sent"
expect 'a body of 3 MB is unchanged' "$(cksum < "$folder/sent")" "$(timeout 60 amqp-consume "${at[@]}" --queue "$queue" --count 1 cat | cksum)"

amqp-publish "${at[@]}" --persistent --routing-key "$queue" --body job
# The command kills the consumer that started it, before the acknowledgement.
(timeout 60 amqp-consume "${at[@]}" --queue "$queue" -- sh -c 'kill -KILL $PPID' || true) 2> /dev/null
expect 'the job of a killed worker returns' job "$(timeout 60 amqp-consume "${at[@]}" --queue "$queue" --count 1 cat)"

status=0
amqp-get "${at[@]}" --queue "$queue" || status=$?
expect 'amqp-get finds the queue empty' 2 "$status"

# The subscriber does not say when it has bound its queue, so the publisher repeats itself.
timeout 60 amqp-consume "${at[@]}" --exchange amq.topic --routing-key "$queue.*" --count 1 cat > "$folder/news" 2> /dev/null &
while kill -0 $! 2> /dev/null; do
  amqp-publish "${at[@]}" --exchange amq.topic --routing-key "$queue.not.this" --body other
  amqp-publish "${at[@]}" --exchange amq.topic --routing-key "$queue.news" --body news
  sleep 0.1
done
expect 'a subscriber of amq.topic gets what matches' news "$(< "$folder/news")"

expect 'the queue is deleted' 0 "$(amqp-delete-queue "${at[@]}" --queue "$queue" --if-empty)"
