"""usage: clients.py KAFKA_ADDRESS AMQP_URL

Starts Kafka producers, consumer groups and AMQP connections that are used once and never again, until it is killed. It prints one
line for each, with its kind. Any error ends the program.
"""

import itertools
import os
import sys
import threading
import time
import traceback
import warnings

import pika
from confluent_kafka import Consumer, Producer

KAFKA = {"bootstrap.servers": sys.argv[1]}
AMQP = pika.URLParameters(sys.argv[2])
TOPIC = "events"
PAYLOAD = b"x" * 200
TIMEOUT_SECONDS = 60
STARTED = time.monotonic()

warnings.filterwarnings("ignore", "BlockingConnection is deprecated")


def produce(producer):
    errors = []
    for key in range(20):
        producer.produce(TOPIC, PAYLOAD, str(key), on_delivery=lambda error, _: error and errors.append(error))
    assert producer.flush(TIMEOUT_SECONDS) == 0 and not errors, errors


def idempotent_producer(_number):
    produce(Producer({**KAFKA, "enable.idempotence": True}))


def transactional_producer(number):
    producer = Producer({**KAFKA, "transactional.id": f"job-{number}"})
    producer.init_transactions(TIMEOUT_SECONDS)
    producer.begin_transaction()
    produce(producer)
    if number % 4 == 0:
        producer.abort_transaction(TIMEOUT_SECONDS)
    else:
        producer.commit_transaction(TIMEOUT_SECONDS)


def consumer_group(number):
    protocol = "consumer" if number % 2 else "classic"
    consumer = Consumer({**KAFKA, "group.id": f"report-{number}", "group.protocol": protocol})
    consumer.subscribe([TOPIC])
    messages = consumer.consume(20, TIMEOUT_SECONDS)
    assert len(messages) == 20 and not any(message.error() for message in messages), [message.error() for message in messages]
    consumer.close()  # This commits the offsets.


def temporary_queues(number):
    with pika.BlockingConnection(AMQP) as connection:
        channel = connection.channel()
        channel.confirm_delivery()
        exclusive = channel.queue_declare("", exclusive=True).method.queue
        channel.queue_bind(exclusive, "amq.topic", f"replies.{number}")
        channel.queue_declare(f"once-{number}", durable=True, auto_delete=True)
        channel.basic_consume(f"once-{number}", lambda *_: None)
        channel.queue_declare(f"expiring-{number}", durable=True, arguments={"x-expires": 20_000})
        for queue in (exclusive, f"once-{number}", f"expiring-{number}"):
            channel.basic_publish("", queue, PAYLOAD, pika.BasicProperties(delivery_mode=2), mandatory=True)


def repeat(work, numbers, per_second):
    try:
        for number in numbers:
            time.sleep(max(0, STARTED + number / per_second - time.monotonic()))
            work(number)
            os.write(1, f"{work.__name__}\n".encode())
    except BaseException:
        traceback.print_exc()
        os._exit(1)


# Each kind has its number of threads, and of clients per second. Threads that fall behind catch up later.
PACES = {idempotent_producer: (10, 4.5), transactional_producer: (5, 2.5), consumer_group: (14, 2.5), temporary_queues: (3, 2.5)}
for work, (threads, per_second) in PACES.items():
    numbers = itertools.count()
    for _ in range(threads):
        threading.Thread(target=repeat, args=(work, numbers, per_second)).start()
