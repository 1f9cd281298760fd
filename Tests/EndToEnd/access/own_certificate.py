"""`busbar dev --certs` makes a certificate that clients can trust, and keeps it."""

import os
import re
import ssl
import stat
import subprocess
import urllib.request

WORK, BINARY = os.environ["BUSBAR_WORK"], os.environ["BUSBAR_BINARY"]
CERTS = os.path.join(WORK, "own-certificate")


def visit():
    """Starts a node, asks it over HTTPS, and returns its certificate."""
    command = [BINARY, "dev", "--data", os.path.join(WORK, "data"), "--port", "0", "--certs", CERTS]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as node:
        try:
            address = next(found for found in (re.search(r"https://localhost:\d+", line) for line in node.stdout) if found)
            context = ssl.create_default_context(cafile=os.path.join(CERTS, "ca.pem"))
            context.verify_flags |= ssl.VERIFY_X509_STRICT
            with urllib.request.urlopen(address.group() + "/readyz", context=context, timeout=60) as answer:
                assert answer.status == 200
        finally:
            node.terminate()
            node.communicate(timeout=30)
    with open(os.path.join(CERTS, "node.pem"), encoding="utf-8") as file:
        return file.read()


first = visit()
assert stat.S_IMODE(os.stat(os.path.join(CERTS, "node.key")).st_mode) == 0o600
assert visit() == first, "the second start made another certificate"
