"""The programs and privileges that some tests need. A test that lacks one is skipped with the reason."""

import functools
import os
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

LIBRARIES = Path(__file__).resolve().parent
ROOT = LIBRARIES.parents[2]
TOOLS = ROOT / ".build-tools"
PYTHON = os.environ.get("BUSBAR_PYTHON") or sys.executable
AWS = os.environ.get("BUSBAR_AWS") or str(Path(sys.executable).with_name("aws"))
SYSTEM_PYTHON = "/usr/bin/python3"


def _program(installed, variable="", name=""):
    candidates = [os.environ.get(variable), TOOLS / installed, shutil.which(name)]
    return next((str(path) for path in candidates if path and os.access(path, os.X_OK)), None)


def _succeeds(*words):
    return subprocess.run(["env", *words], capture_output=True, check=False).returncode == 0


def _old_aws():
    """The words that run Debian 12's `aws` command."""
    folder = TOOLS / "debian-aws/usr"
    words = ["/usr/bin/env", f"PYTHONPATH={LIBRARIES}:{folder}/lib/python3/dist-packages", SYSTEM_PYTHON, f"{folder}/bin/aws"]
    return _succeeds(*words, "--version") and words


def _postgresql():
    """The folder of the server's programs."""
    found = [*Path("/usr/lib/postgresql").glob("*/bin/initdb"), *TOOLS.glob("postgresql/usr/lib/postgresql/*/bin/initdb")]
    return found and found[0].parent


def _terraform():
    """The program, and a filesystem mirror with its AWS provider."""
    if "BUSBAR_CLOCK_AHEAD_DAYS" in os.environ:
        pytest.skip("terraform bypasses the C library's clock, and so BUSBAR_CLOCK_AHEAD_DAYS")
    folders = [
        os.environ.get("BUSBAR_TERRAFORM_MIRROR"),
        "/opt/tf-plugins",
        "/usr/share/terraform/plugins",
        "/usr/local/share/terraform/plugins",
        os.path.expanduser("~/.terraform.d/plugins"),
    ]
    mirror = next((folder for folder in folders if folder and Path(folder, "registry.terraform.io/hashicorp/aws").exists()), None)
    program = shutil.which("terraform")
    return program and mirror and [program, mirror]


_PROBES = {
    "mounts": (lambda: _succeeds("unshare", "--mount", "mount", "-t", "tmpfs", "probe", "/tmp"), "needs the privilege to mount filesystems"),
    "networks": (
        lambda: _succeeds("unshare", "--net", "ip", "link", "add", "probe", "type", "bridge"),
        "needs the ip command and the privilege to create network namespaces",
    ),
    "users": (
        lambda: _succeeds("setpriv", "--reuid", "61001", "--regid", "61001", "--clear-groups", os.environ["BUSBAR_BINARY"], "version"),
        "needs setpriv, the privilege to change the user, and a program that other users can run",
    ),
    "old aws": (_old_aws, "the aws command of Debian 12 is not here: deploy/test fetches it"),
    "old boto3": (lambda: _program("old-boto3/bin/python3"), "no Python with the boto3 of Debian 12: deploy/test installs one"),
    "terraform": (_terraform, "terraform, or a local mirror of its AWS provider, is not on this machine"),
    "systemd-analyze": (lambda: shutil.which("systemd-analyze"), "needs systemd-analyze"),
    "moto": (lambda: _program("moto/bin/moto_server", "BUSBAR_MOTO", "moto_server"), "no moto_server: deploy/test installs one"),
    "lambda": (lambda: _program("lambda/bin/python3", "BUSBAR_LAMBDA_PYTHON"), "no Python with awslambdaric: deploy/test installs one"),
    "celery": (lambda: _program("celery/bin/python3", "BUSBAR_CELERY_PYTHON"), "no Python with Celery"),
    "stacks": (lambda: _program("stacks/bin/python3"), "no Python with the CDK and the translator of SAM: deploy/test --long installs one"),
    "recipes": (lambda: _program("recipes/bin/python3"), "no Python with the libraries of the recipes: deploy/test --long installs one"),
    "oidc": (lambda: _program("oidc/bin/python3"), "no oidc-provider-mock: deploy/test --long installs one"),
    "postgresql": (_postgresql, "no PostgreSQL server: deploy/test --long unpacks one"),
    "arm64": (
        lambda: Path("/usr/aarch64-linux-gnu/include/c++").exists() and shutil.which("qemu-aarch64"),
        "no qemu-user and libraries for arm64: deploy/test --long installs them on amd64",
    ),
    "cloudevents": (lambda: _program("cloudevents/bin/python3"), "no CloudEvents SDK: deploy/test installs one"),
    "openapi": (lambda: _program("moto/bin/python3"), "no validators of OpenAPI: deploy/test installs them with moto"),
    "webhooks": (lambda: _program("webhooks/bin/python3"), "no webhook libraries and Powertools: deploy/test installs them"),
    "minio": (lambda: _program("minio/bin/minio", "BUSBAR_MINIO"), "no MinIO: set BUSBAR_MINIO, or install micromamba"),
    "seaweedfs": (lambda: _program("weed/bin/weed", "BUSBAR_SEAWEEDFS"), "no SeaweedFS: set BUSBAR_SEAWEEDFS, or install micromamba"),
    "vault": (lambda: _program("vault/bin/vault", "BUSBAR_VAULT"), "no Vault: set BUSBAR_VAULT, or install micromamba"),
    "rabbitmq": (lambda: _program("rabbitmq-server/bin/rabbitmq-server"), "no RabbitMQ: install micromamba"),
    "nats": (lambda: _program("nats-server/usr/sbin/nats-server"), "no NATS: deploy/test --long unpacks it"),
    "helm": (lambda: _program("helm/bin/helm"), "no Helm: install micromamba"),
    "kubernetes": (lambda: _program("kube-apiserver/bin/kube-apiserver"), "no Kubernetes: install micromamba"),
    "reverse proxies": (lambda: _program("reverse-proxies/usr/sbin/haproxy"), "no nginx and HAProxy: deploy/test unpacks them"),
    "tinyproxy": (lambda: _program("tinyproxy/usr/bin/tinyproxy"), "no tinyproxy: deploy/test unpacks one"),
    "promtool": (lambda: _program("prometheus/usr/bin/promtool", "BUSBAR_PROMTOOL", "promtool"), "no promtool: deploy/test installs one"),
}


@functools.cache
def need(name):
    """Returns the path of a program, or the words that run it. Skips the test if the prerequisite is missing."""
    probe, reason = _PROBES[name]
    return probe() or pytest.skip(reason)


def last_release():
    """The program of the last release."""
    assert os.environ.get("BUSBAR_FORMER_BINARY"), "BUSBAR_FORMER_BINARY is not set"
    return os.environ["BUSBAR_FORMER_BINARY"]
