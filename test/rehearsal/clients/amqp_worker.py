"""usage: amqp_worker.py HOST...

Works off a quorum queue that is bound to the readings, and connects to the next host when it loses its connection or channel.
applications.ts describes the output.
"""

import itertools
import json
import os
import ssl
import sys
import time

import pika
from pika.adapters.utils.connection_workflow import AMQPConnectorException

CREDENTIALS = pika.PlainCredentials("worker", os.environ["PASSWORD"])
TLS = ssl.create_default_context(cafile=os.environ["CA_FILE"])


def on_message(channel, method, _properties, body):
    print("got", json.loads(body)["id"], flush=True)
    channel.basic_ack(method.delivery_tag)


def work(host):
    parameters = pika.ConnectionParameters(host, 5671, credentials=CREDENTIALS, ssl_options=pika.SSLOptions(TLS, host))
    with pika.BlockingConnection(parameters) as connection:
        channel = connection.channel()
        channel.queue_declare("work", durable=True, arguments={"x-queue-type": "quorum"})
        channel.queue_bind("work", "amq.topic", "devices.*.readings")
        channel.basic_qos(prefetch_count=100)
        channel.basic_consume("work", on_message)
        print("ready", flush=True)
        channel.start_consuming()


for host in itertools.cycle(sys.argv[1:]):
    try:
        work(host)
    except (pika.exceptions.AMQPError, AMQPConnectorException, OSError) as error:
        print(host, repr(error), file=sys.stderr)
    time.sleep(1)
