"""Signals that a node gets before it serves: SIGHUP has it read its files again later, and SIGTERM and SIGINT end it at once."""

import os
import signal

import cluster
from harness import check, equal, part, until

READ_AGAIN = "the files of the node are read again"


def launch_and_signal(number):
    """Sends a signal when the process remembers hang-ups and has not written to its log yet, long before the node serves."""

    def is_early():
        """Starts the node, and stops its process, so that nothing happens before the signal. Ends it if that was too late."""
        node.launch()
        while not node.handles(signal.SIGHUP):
            check(node.process.poll() is None, "the process has ended")
        node.signal(signal.SIGSTOP)
        os.waitid(os.P_PID, node.process.pid, os.WSTOPPED)
        return node.log() == [] or node.kill()

    until("the process is stopped early", is_early)
    node.signal(number)
    node.signal(signal.SIGCONT)


node = cluster.Node("shop", "shop-1", ["111122223333"])
for end in signal.SIGTERM, signal.SIGINT, signal.SIGTERM:
    part("SIGHUP")
    launch_and_signal(signal.SIGHUP)
    until("the node serves", node._is_serving, 60)
    until("the files are read again", lambda: any(line["message"] == READ_AGAIN for line in node.log()))
    node.stop()

    part(end.name)
    launch_and_signal(end)
    equal(node.process.wait(60), -end, "status")
