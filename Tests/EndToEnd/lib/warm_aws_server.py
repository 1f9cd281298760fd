"""The process that `warm_aws.py` starts. Its standard input is the listening socket."""

import functools
import gc
import importlib
import marshal
import os
import runpy
import socket
import sys
import threading
import traceback


def run_program():
    """Returns the status with which the interpreter would exit."""
    try:
        runpy.run_path(sys.argv[0], run_name="__main__")
    except SystemExit as ending:
        if not isinstance(ending.code, int | None):
            print(ending.code, file=sys.stderr)
            return 1
        return (ending.code or 0) % 256
    except Exception:  # noqa: BLE001 (as the interpreter does)
        traceback.print_exc()
        return 1
    return 0


def end_with_caller(connection):
    connection.recv(1)
    os._exit(1)


def run_call(connection, own_variables):
    _, streams, _, _ = socket.recv_fds(connection, 1, 3)
    for number, stream in enumerate(streams):
        os.dup2(stream, number)
        os.close(stream)
    sys.argv, variables, directory, mask = marshal.load(connection.makefile("rb"))
    os.environ.clear()
    os.environ.update(variables | own_variables)
    os.chdir(directory)
    os.umask(mask)
    threading.Thread(target=end_with_caller, args=[connection], daemon=True).start()
    status = run_program()
    sys.stdout.flush()
    sys.stderr.flush()
    connection.send(bytes([status]))
    os._exit(0)


def load():
    """Imports the command, and reads the index of the models, which each call would do."""
    for name in ("awscli.clidriver", "awscli.handlers", "pkgutil"):
        importlib.import_module(name)
    sessions = importlib.import_module("botocore.session")
    sessions.create_loader = functools.cache(sessions.create_loader)
    loader = sessions.create_loader(os.environ["AWS_DATA_PATH"])
    loader.load_data("endpoints")
    loader.list_available_services(type_name="service-2")
    for kind in ("service-2", "waiters-2", "paginators-1", "endpoint-rule-set-1"):
        loader.list_available_services(kind)


def serve():
    listener = socket.socket(fileno=os.dup(0))
    inherited = dict(os.environ)
    gc.disable()
    load()
    own_variables = dict(os.environ.items() - inherited.items())
    # The test reaps the forks after this process, and so counts their CPU time.
    while True:
        connection, _ = listener.accept()
        with connection:
            if os.fork() == 0:
                listener.close()
                run_call(connection, own_variables)


if __name__ == "__main__":
    serve()
