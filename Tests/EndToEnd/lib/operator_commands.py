"""Runs the commands of an operator, and checks their exit status."""

import json
import subprocess

import cluster
from harness import check, equal, until


def run(node, *arguments, **options):
    address = ["--admin", node.admin_url] if node else []
    return subprocess.run([cluster.BUSBAR, *arguments, *address], capture_output=True, text=True, timeout=90, check=False, **options)


def busbar(node, *arguments, status=0, says="", **options):
    """Returns standard output. `says` must be on standard error."""
    result = run(node, *arguments, **options)
    check(result.returncode == status and says in result.stderr, f"expected {status} and {says!r}:", result)
    return result.stdout


def diagnose(node, *expected):
    """Waits until the doctor reports these findings, each as `SEVERITY CHECK SUBJECT`, or else no error. Returns its report."""
    report = {}

    def agrees():
        result = run(node, "doctor", "--json")
        report.update(json.loads(result.stdout))
        findings = report["findings"]
        check(all(finding["problem"] and finding["remedy"] for finding in findings), report)
        equal(result.returncode, int(any(finding["severity"] == "error" for finding in findings)), "the exit status")
        found = {"{severity} {check} {subject}".format(**finding) for finding in findings}
        return found >= set(expected) if expected else result.returncode == 0

    try:
        until(f"the doctor at {node.name} finds {expected}", agrees)
    except AssertionError as failure:
        raise AssertionError(f"{failure}: {report}") from None
    return report
