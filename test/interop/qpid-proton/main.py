"""Jobs of Qpid Proton, with its default settings. With an address as argument it is the worker that gets killed."""

import os
import subprocess
import sys
import time
import uuid

from proton import Described, Message, symbol, ulong
from proton.reactor import AtMostOnce, Filter, LinkOption
from proton.utils import BlockingConnection, LinkDetached

NAME = os.environ["TOPIC"]
connection = BlockingConnection(f"amqp://guest:guest@127.0.0.1:{os.environ['AMQP_PORT']}", timeout=60)

if len(sys.argv) == 2:
    worker = connection.create_receiver(sys.argv[1], credit=10)
    worker.receive()
    print("holding", flush=True)
    time.sleep(120)
    sys.exit(1)


class Paired(LinkOption):
    def apply(self, link):
        link.properties = {symbol("paired"): True}
        link.source.address = link.target.address = "/management"


class Temporary(LinkOption):
    def apply(self, link):
        link.source.capabilities.put_array(False, link.source.capabilities.SYMBOL)
        link.source.capabilities.enter()
        link.source.capabilities.put_symbol("temporary-queue")


requests = connection.create_sender("/management", name="management", options=[Paired(), AtMostOnce()])
responses = connection.create_receiver("/management", name="management", credit=10, options=[Paired(), AtMostOnce()])


def request(method, path, body):
    requests.send(Message(id=str(uuid.uuid4()), address=path, subject=method, reply_to="$me", body=body))
    assert responses.receive().subject in ("200", "201")


def declare(suffix, **arguments):
    address = f"/queues/{NAME}-{suffix}"
    request("PUT", address, {"arguments": {f"x-{name.replace('_', '-')}": value for name, value in arguments.items()}})
    return address


def send(address, messages):
    sender = connection.create_sender(address)
    for message in messages:
        sender.send(message)
    sender.close()


def take(receiver):
    message = receiver.receive()
    receiver.accept()
    return message


def worker_dies():
    work = declare("work", queue_type="quorum")
    send(work, [Message(body={"job": i}, durable=True) for i in range(200)])
    with subprocess.Popen([sys.executable, "-B", __file__, work], stdout=subprocess.PIPE, text=True) as process:
        line = process.stdout.readline()
        process.kill()
    assert line == "holding\n"
    receiver = connection.create_receiver(work, credit=50)
    failures = {message.body["job"]: message.delivery_count for message in (take(receiver) for _ in range(200))}
    assert (len(failures), failures[0], failures[199]) == (200, 1, 0), failures
    receiver.close()
    print("ok the jobs of a killed worker go to another")


def retries():
    work = declare("retried", dead_letter_exchange="", dead_letter_routing_key=f"{NAME}-wait")
    declare("wait", message_ttl=100, dead_letter_exchange="", dead_letter_routing_key=f"{NAME}-retried")
    send(work, [Message(body="fails twice")])
    receiver = connection.create_receiver(work)
    for _ in range(2):
        receiver.receive()
        receiver.reject()
    deaths = take(receiver).annotations["x-opt-deaths"].elements
    assert [(death["reason"], death["count"]) for death in deaths] == [("expired", 2), ("rejected", 2)], deaths
    receiver.close()
    print("ok retries over dead letters")


def delayed_task():
    receiver = connection.create_receiver(declare("due"))
    held = declare("held", dead_letter_exchange="", dead_letter_routing_key=f"{NAME}-due")
    start = time.monotonic()
    send(held, [Message(body="task", ttl=0.5)])
    assert take(receiver).body == "task" and time.monotonic() - start >= 0.49
    receiver.close()
    print("ok delayed task")


def request_and_reply():
    address = declare("requests")
    server = connection.create_receiver(address)
    relay = connection.create_sender(None)
    replies = connection.create_receiver(None, dynamic=True, options=Temporary())
    for body in ["small", "large" * 200_000]:
        correlation_id = uuid.uuid4()
        relay.send(Message(address=address, reply_to=replies.remote_source.address, correlation_id=correlation_id, body=body))
        asked = take(server)
        relay.send(Message(address=asked.reply_to, correlation_id=asked.correlation_id, body=asked.body.upper()))
        reply = take(replies)
        assert (reply.correlation_id, reply.body) == (correlation_id, body.upper())
    server.close()
    print("ok request and reply")


def stream():
    address = declare("stream", queue_type="stream")
    send(address, [Message(body=i, properties={"n": i}) for i in range(100)])
    offset = symbol("rabbitmq:stream-offset-spec")
    filters = {offset: Described(offset, 50), symbol("sql-filter"): Described(ulong(0x120), "n % 10 = 0")}
    receiver = connection.create_receiver(address, options=Filter(filters))
    assert [take(receiver).annotations["x-stream-offset"] for _ in range(5)] == [50, 60, 70, 80, 90]
    receiver.close()
    print("ok stream with an offset and a filter")


def missing_queue():
    try:
        connection.create_receiver(f"/queues/{NAME}-missing")
    except LinkDetached as error:
        assert error.condition == "amqp:not-found", error
        print("ok a missing queue is refused at once")
    else:
        raise AssertionError("a missing queue got a consumer")


for job in (worker_dies, retries, delayed_task, request_and_reply, stream, missing_queue):
    job()
connection.close()
