"""The tasks of the Celery workers that `workers.py` starts."""

import os
import random
import time

import celery

app = celery.Celery("tasks", broker=os.environ["BUSBAR_BROKER"])
app.conf.update(
    broker_transport_options={
        "region": "us-east-1", "is_secure": False, "visibility_timeout": 4, "wait_time_seconds": 2, "polling_interval": 0.1,
    },
    task_acks_late=True, task_reject_on_worker_lost=True, worker_prefetch_multiplier=1, worker_enable_remote_control=False,
    broker_connection_retry_on_startup=True,
)


@app.task(bind=True)
def work(self, number):
    """Writes the same lines as the workers of `workers.py`."""
    receipt = self.request.properties["delivery_info"]["sqs_message"]["Attributes"]["ApproximateReceiveCount"]
    log = os.open(os.environ["BUSBAR_TASKS"], os.O_WRONLY | os.O_APPEND)
    os.write(log, f"got {number} {receipt} {time.time()} {os.getpid()}\n".encode())
    time.sleep(random.uniform(0.1, 0.4))
    os.write(log, f"done {number} 0 {time.time()} {os.getpid()}\n".encode())
    os.close(log)


def send(count):
    for number in range(count):
        work.delay(number)
