"""usage: kafka_consumer.py GROUP HOST...

Consumes the topic `readings` with librdkafka. applications.ts describes the output.
"""

import json
import os
import sys

from confluent_kafka import Consumer

consumer = Consumer(
    {
        "bootstrap.servers": ",".join(f"{host}:9093" for host in sys.argv[2:]),
        "security.protocol": "SASL_SSL",
        "ssl.ca.location": os.environ["CA_FILE"],
        "sasl.mechanism": "PLAIN",
        "sasl.username": "analytics",
        "sasl.password": os.environ["PASSWORD"],
        "group.id": sys.argv[1],
        "auto.offset.reset": "earliest",
        # By default it would notice added partitions only after five minutes.
        "topic.metadata.refresh.interval.ms": 20_000,
    }
)
consumer.subscribe(["readings"])
print("ready", flush=True)
while True:
    for message in consumer.consume(1000, 0.2):
        if message.error():
            print(message.error(), file=sys.stderr)
        else:
            print("got", json.loads(message.value())["id"], f"{message.partition()}@{message.offset()}")
    sys.stdout.flush()
