"""Python imports this at the start of every program that has this folder on its PYTHONPATH: the scenarios, and the `aws` command."""

import _socket
import atexit
import gc
import os
import sys

AWS_DOMAINS = (".amazonaws.com", ".amazonaws.com.cn", ".amazon.com", ".aws")
METADATA_NETWORKS = ("169.254.", "fd00:ec2:")


def refusing_aws(resolve):
    """A client that lacks the endpoint of its node must not fall back to AWS, also where tests get no network namespace."""

    def resolve_others(host, *arguments, **options):
        if isinstance(host, str) and (host.endswith(AWS_DOMAINS) or host.startswith(METADATA_NETWORKS)):
            raise RuntimeError(f"a test must not reach {host}")
        return resolve(host, *arguments, **options)

    return resolve_others


_socket.getaddrinfo = refusing_aws(_socket.getaddrinfo)

# Searching botocore's modules and models for garbage, above all at the exit, takes a fifth of the time of an `aws` command.
gc.set_threshold(20_000)
atexit.register(gc.freeze)

if "BUSBAR_WARM_AWS" in os.environ and os.path.basename(sys.argv[0]) == "aws":
    import warm_aws

    warm_aws.delegate()
