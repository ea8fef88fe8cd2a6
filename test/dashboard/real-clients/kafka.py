"""Runs confluent-kafka for wires.ts: it reads one command from each line, and answers when that is done."""
import sys
from confluent_kafka import Consumer, Producer, TopicPartition

address, name = sys.argv[1:]
producer = Producer({'bootstrap.servers': address, 'client.id': name})
consumers = []

for line in sys.stdin:
    command, count = line.split()
    if command in ('send', 'lose'):
        for _ in range(int(count)):
            producer.produce(name if command == 'send' else 'locked', b'{}')
        producer.flush()
    else:
        consumer = Consumer({'bootstrap.servers': address, 'group.id': name, 'enable.auto.commit': False})
        consumers.append(consumer)
        consumer.assign([TopicPartition(name, 0, 0)])
        consumer.consume(int(count))
        consumer.commit(asynchronous=False)
    print('done', flush=True)
