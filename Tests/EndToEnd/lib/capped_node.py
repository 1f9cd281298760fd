"""A node with 1 GB for two accounts."""

import contextlib
import os
import re
import threading
from pathlib import Path

import cluster
import harness

CAP_KILOBYTES = 1 << 20
# Filling the default of 256 takes several times as long.
CATALOG_MEGABYTES = int(os.environ.get("BUSBAR_CATALOG_MEGABYTES", "64"))


class CappedNode(cluster.Node):
    """A node without peers that is killed when its resident memory exceeds the cap. A cgroup would need root."""

    def __init__(self, name, **extra):
        sealing = Path(harness.WORK, "sealing.key")
        sealing.write_text("07" * 32 + "\n")
        endpoints = {"sealingKeyFile": str(sealing), "allowedNetworks": ["127.0.0.1/32"]}
        extra |= {"memoryMegabytes": CAP_KILOBYTES >> 10, "endpoints": endpoints, "limits": {"catalogMegabytes": CATALOG_MEGABYTES}}
        super().__init__("main", name, [harness.A, harness.B], peers=False, extra=extra)

    @property
    def configuration(self):
        value = super().configuration
        del value["peers"], value["trustDomain"]
        return value

    def launch(self):
        super().launch()
        threading.Thread(target=self.enforce, args=[self.process], daemon=True).start()

    @staticmethod
    def peak(process):
        with open(f"/proc/{process.pid}/status") as file:
            found = re.search(r"VmHWM:\s*(\d+)", file.read())
        return int(found[1]) if found else 0

    def enforce(self, process):
        with contextlib.suppress(OSError):  # The process has ended.
            while process.poll() is None and self.peak(process) <= CAP_KILOBYTES:
                threading.Event().wait(0.02)
            process.kill()
