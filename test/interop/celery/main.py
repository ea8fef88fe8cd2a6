"""Celery with workers of its own, first on a classic and then on a quorum queue."""

import os
import signal
import subprocess
import sys
import tempfile
import time

WAIT_SECONDS = 90

if len(sys.argv) == 1:
    for queue_type in ("classic", "quorum"):
        environment = {**os.environ, "QUEUE_TYPE": queue_type, "QUEUE": f"{os.environ['TOPIC']}-{queue_type}"}
        subprocess.run([sys.executable, "-B", __file__, queue_type], env=environment, check=True)
    sys.exit()

from celery import chain
from tasks import add, app, hang_once, now, succeed_at_third_attempt


def wait_for(condition, what):
    deadline = time.monotonic() + WAIT_SECONDS
    while not condition():
        assert time.monotonic() < deadline, f"timed out while waiting for {what}"
        time.sleep(0.1)


def start_worker(name):
    command = [sys.executable, "-B", "-m", "celery", "--app", "tasks", "worker", "--concurrency", "2", "--hostname", name]
    workers.append(subprocess.Popen(command, stdout=sys.stderr, start_new_session=True))
    wait_for(lambda: app.control.ping([name], timeout=1), f"worker {name}")


def kill_worker():
    worker = workers.pop()
    os.killpg(worker.pid, signal.SIGKILL)
    worker.wait()


def ok(what):
    print(f"ok {sys.argv[1]}: {what}", flush=True)


workers = []
first, second = (f"{name}@{os.environ['QUEUE']}" for name in ("first", "second"))
signal.signal(signal.SIGTERM, lambda *_: sys.exit(1))
try:
    start_worker(first)
    queues = app.control.inspect([first], timeout=WAIT_SECONDS).active_queues()
    assert [queue["name"] for queue in queues[first]] == [os.environ["QUEUE"]], queues
    ok("a worker answers remote control")

    results = [add.delay(number, number) for number in range(200)]
    assert [result.get(WAIT_SECONDS) for result in results] == [2 * number for number in range(200)]
    assert chain(add.s(1, 2), add.s(3), add.s(4))().get(WAIT_SECONDS) == 10
    ok("200 tasks and a chain return their results")

    sent_at = time.time()
    delay = now.apply_async(countdown=3).get(WAIT_SECONDS) - sent_at
    assert delay >= 2, delay  # Delays on quorum queues are rounded down to seconds.
    ok("a delayed task waits")

    assert succeed_at_third_attempt.delay().get(WAIT_SECONDS) == 2
    ok("a task is retried")

    with tempfile.TemporaryDirectory() as folder:
        marker = os.path.join(folder, "started")
        interrupted = hang_once.delay(marker)
        wait_for(lambda: os.path.exists(marker), "the task to start")
        kill_worker()
        waiting = add.delay(20, 22)
        start_worker(second)
        assert interrupted.get(WAIT_SECONDS) is True
        assert waiting.get(WAIT_SECONDS) == 42
    ok("another worker finishes the task of one that was killed")
finally:
    while workers:
        kill_worker()
with app.connection() as connection:
    assert connection.channel().queue_delete(os.environ["QUEUE"]) in (0, 1)  # The last acknowledgement may have died with its worker.
