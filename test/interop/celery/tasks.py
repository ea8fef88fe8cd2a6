"""A Celery application. Apart from the broker, the result backend and the queue, its settings are Celery's defaults."""

import os
import time

from celery import Celery

app = Celery("tasks", broker=f"amqp://guest:guest@127.0.0.1:{os.environ['AMQP_PORT']}//", backend="rpc://")
app.conf.task_default_queue = os.environ["QUEUE"]
if os.environ["QUEUE_TYPE"] == "quorum":
    # These are the settings that Celery's manual gives for quorum queues. Delayed tasks need an exchange that is not direct.
    app.conf.task_default_queue_type = "quorum"
    app.conf.task_default_exchange_type = "topic"
    app.conf.broker_transport_options = {"confirm_publish": True}


@app.task
def add(a, b):
    return a + b


@app.task
def now():
    return time.time()


@app.task(bind=True)
def succeed_at_third_attempt(self):
    if self.request.retries < 2:
        raise self.retry(countdown=1)
    return self.request.retries


@app.task(bind=True, acks_late=True)
def hang_once(self, marker):
    if os.path.exists(marker):
        return self.request.delivery_info["redelivered"]
    open(marker, "w").close()
    time.sleep(600)
