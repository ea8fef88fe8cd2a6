"""Jobs of RabbitMQ's AMQP 1.0 client for Python, with its default settings. With an address as argument it is the worker that gets killed."""

import os
import subprocess
import sys
import time
from datetime import timedelta

import rabbitmq_amqp_python_client as amqp

NAME = os.environ["TOPIC"]
environment = amqp.Environment(f"amqp://guest:guest@127.0.0.1:{os.environ['AMQP_PORT']}/")


def connect():
    connection = environment.connection()
    connection.dial()
    return connection


class Done(Exception):
    pass


class Collector(amqp.AMQPMessagingHandler):
    """Accepts so many messages, after it has discarded the first ones."""

    def __init__(self, count, discards=0):
        super().__init__()
        self.count, self.discards, self.messages = count, discards, []

    def on_amqp_message(self, event):
        if self.discards > 0:
            self.discards -= 1
            self.delivery_context.discard(event)
            return
        self.delivery_context.accept(event)
        self.messages.append(event.message)
        if len(self.messages) == self.count:
            raise Done


class Holder(amqp.AMQPMessagingHandler):
    def on_amqp_message(self, event):
        print("holding", flush=True)
        time.sleep(120)


def collect(consumer):
    try:
        consumer.run()
    except Done:
        return consumer.handler.messages
    raise AssertionError("the consumer has ended early")


def consume(address, count, discards=0, options=None):
    return collect(connect().consumer(address, message_handler=Collector(count, discards), consumer_options=options))


if len(sys.argv) == 2:
    connect().consumer(sys.argv[1], message_handler=Holder()).run()
    sys.exit(1)

connection = connect()
management = connection.management()
declared = []


def declare(specification):
    management.declare_queue(specification)
    declared.append(specification.name)
    return amqp.AddressHelper.queue_address(specification.name)


def publish(address, count, **fields):
    publisher = connection.publisher(address)
    for i in range(count):
        message = amqp.Message(body=str(i).encode(), application_properties={"n": i}, **fields)
        assert publisher.publish(message).remote_state == amqp.OutcomeState.ACCEPTED
    publisher.close()


def worker_dies():
    work = declare(amqp.QuorumQueueSpecification(f"{NAME}-work"))
    management.declare_exchange(amqp.ExchangeSpecification(NAME, exchange_type=amqp.ExchangeType.topic))
    binding = management.bind(amqp.ExchangeToQueueBindingSpecification(NAME, f"{NAME}-work", "jobs.#"))
    publish(amqp.AddressHelper.exchange_address(NAME, "jobs.new"), 100)
    management.unbind(binding)
    management.delete_exchange(NAME)
    with subprocess.Popen([sys.executable, "-B", __file__, work], stdout=subprocess.PIPE, text=True) as process:
        line = process.stdout.readline()
        process.kill()
    assert line == "holding\n"
    failures = {message.application_properties["n"]: message.delivery_count for message in consume(work, 100)}
    assert (len(failures), failures[0], failures[99]) == (100, 1, 0), failures
    print("ok the jobs of a killed worker go to another")


def delayed_retries():
    work, wait = f"{NAME}-retried", f"{NAME}-wait"
    address = declare(amqp.QuorumQueueSpecification(work, dead_letter_exchange="", dead_letter_routing_key=wait))
    delay = timedelta(milliseconds=250)
    declare(amqp.ClassicQueueSpecification(wait, message_ttl=delay, dead_letter_exchange="", dead_letter_routing_key=work))
    publish(address, 1)
    start = time.monotonic()
    [message] = consume(address, 1, discards=2)
    assert message.annotations["x-first-death-reason"] == "rejected" and time.monotonic() - start >= 0.49
    print("ok delayed retries over dead letters")


def request_and_reply():
    address = declare(amqp.ClassicQueueSpecification(f"{NAME}-requests"))
    options = amqp.ConsumerOptions(settle_strategy=amqp.ConsumerSettleStrategy.DirectReplyTo)

    class Reply(Collector):
        def on_amqp_message(self, event):
            self.messages.append(event.message)
            raise Done

    requester = connect()
    replies = requester.consumer(message_handler=Reply(1), consumer_options=options)
    requester.publisher(address).publish(amqp.Message(body=b"ping", reply_to=replies.address, correlation_id="c1"))
    [request] = consume(address, 1)
    publish(request.reply_to, 1, correlation_id=request.correlation_id)
    assert collect(replies)[0].correlation_id == "c1"
    print("ok request and reply")


def stream():
    address = declare(amqp.StreamSpecification(f"{NAME}-stream"))
    publish(address, 100)
    options = amqp.StreamConsumerOptions(50, amqp.StreamFilterOptions(sql="n % 10 = 0"))
    assert [message.annotations["x-stream-offset"] for message in consume(address, 5, options=options)] == [50, 60, 70, 80, 90]
    print("ok stream with an offset and a filter")


for job in (worker_dies, delayed_retries, request_and_reply, stream):
    job()
for queue in declared:
    management.delete_queue(queue)
sys.stdout.flush()
# The consumers were left by an exception, and cannot be closed any more.
os._exit(0)
