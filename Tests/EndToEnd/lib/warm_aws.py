"""Runs the `aws` command in a fork of a process that has imported it, because the imports take most of a call's time.

The first call of a test starts that process, which ends with the test. Each fork runs the unmodified program once, with the caller's
arguments, variables, directory and standard streams. Every call imports this file, so it imports little itself.
"""

import _socket
import fcntl
import marshal
import os
import struct
import sys
import zlib

VARIABLE = "BUSBAR_WARM_AWS"
# The prefixes of the variables that take effect before or during the imports. Each set of values gets its own server.
_READ_AT_START = ("PYTHON", "LANG", "LC_", "TZ", "HOME", "AWS_DATA_PATH", "BOTO_", "OPENSSL_")
_STREAMS = (0, 1, 2)
# The path of a socket has at most 107 bytes.
_LONGEST_FOLDER = 98


def _folder():
    """It exists only for the user and the namespaces of the test."""
    spaces = [os.stat(f"/proc/thread-self/ns/{kind}").st_ino for kind in ("net", "mnt", "pid")]
    return f"{os.environ[VARIABLE]}/aws-{zlib.crc32(repr([os.geteuid(), *spaces]).encode()):x}"


def enable(directory):
    """Applies to the programs that this thread starts from now on."""
    os.environ[VARIABLE] = str(directory)
    os.mkdir(_folder(), 0o700)


def _can_delegate():
    """A fork cannot take over a terminal, further descriptors or a preloaded library."""
    if "LD_PRELOAD" in os.environ or any(map(os.isatty, _STREAMS)) or any("/fd/" in word for word in sys.argv):
        return False
    return os.path.isdir(_folder()) and len(os.fsencode(_folder())) <= _LONGEST_FOLDER


def _connect():
    key = [sys.executable, *sorted(item for item in os.environ.items() if item[0].startswith(_READ_AT_START))]
    path = f"{_folder()}/{zlib.crc32(repr(key).encode()):x}"
    connection = _socket.socket(_socket.AF_UNIX)
    with open(f"{path}.lock", "wb") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if connection.connect_ex(path) != 0:
            _start_server(path)
            connection.connect(path)
    return connection


def _start_server(path):
    import subprocess

    # The server of an earlier scenario of this test has ended with it.
    if os.path.exists(path):
        os.unlink(path)
    listener = _socket.socket(_socket.AF_UNIX)
    listener.bind(path)
    listener.listen()
    command = [sys.executable, os.path.join(os.path.dirname(__file__), "warm_aws_server.py")]
    with open(f"{path}.log", "ab") as log:
        subprocess.Popen(command, stdin=listener, stdout=log, stderr=log, cwd="/", start_new_session=True)
    listener.close()


def delegate():
    """Exits with the status of a fork that has run this process's command. Returns if the command must start as usual."""
    if not _can_delegate():
        return
    connection = _connect()
    try:
        connection.sendmsg([b"\0"], [(_socket.SOL_SOCKET, _socket.SCM_RIGHTS, struct.pack("3i", *_STREAMS))])
        connection.sendall(marshal.dumps([sys.argv, dict(os.environ), os.getcwd(), os.umask(0)]))
        [status] = connection.recv(1)
    except (OSError, ValueError) as error:
        print(f"the fork of aws has died ({error}); see the logs in {_folder()}", file=sys.stderr, flush=True)
        status = os.EX_SOFTWARE
    os._exit(status)
