"""Runs `busbar stack` in an account, and lists the resources that the account has."""

import functools
import json
import os
import subprocess

import boto3
import harness
from cluster import BUSBAR

# Service, operation, the field with the items, and the field that names one.
LISTINGS = [
    ("events", "list_event_buses", "EventBuses", "Name"),
    ("events", "list_archives", "Archives", "ArchiveName"),
    ("events", "list_connections", "Connections", "Name"),
    ("events", "list_api_destinations", "ApiDestinations", "Name"),
    ("scheduler", "list_schedule_groups", "ScheduleGroups", "Name"),
    ("scheduler", "list_schedules", "Schedules", "Arn"),
    ("pipes", "list_pipes", "Pipes", "Name"),
    ("iam", "list_roles", "Roles", "RoleName"),
    ("lambda", "list_functions", "Functions", "FunctionName"),
    ("lambda", "list_event_source_mappings", "EventSourceMappings", "UUID"),
    ("logs", "describe_log_groups", "logGroups", "logGroupName"),
    ("logs", "describe_resource_policies", "resourcePolicies", "policyName"),
    ("kms", "list_aliases", "Aliases", "AliasName"),
]


class Stacks:
    """The stacks of an account of a `cluster.Node`. Commands have no terminal, as in CI."""

    def __init__(self, node, account, region=harness.REGION):
        self._connect(f"http://127.0.0.1:{node.ports['api']}", f"AKIATEST{account}", f"a-secret-of-forty-characters-{account}", region)

    @classmethod
    def at(cls, endpoint, key, secret):
        stacks = cls.__new__(cls)
        stacks._connect(endpoint, key, secret)
        return stacks

    def _connect(self, endpoint, key, secret, region=harness.REGION):
        self.endpoint = endpoint
        self.variables = {
            "AWS_ENDPOINT_URL": endpoint, "AWS_ACCESS_KEY_ID": key, "AWS_SECRET_ACCESS_KEY": secret, "AWS_REGION": region,
        }
        self.client = functools.cache(
            lambda service: boto3.client(
                service, endpoint_url=endpoint, region_name=region, aws_access_key_id=key, aws_secret_access_key=secret,
                config=harness._once,
            )
        )

    def start(self, *arguments, stdin=subprocess.DEVNULL, **variables):
        return subprocess.Popen(
            [BUSBAR, "stack", *map(str, arguments)], stdin=stdin, stdout=subprocess.PIPE, stderr=subprocess.PIPE, encoding="utf-8",
            env=os.environ | self.variables | variables,
        )

    def run(self, *arguments, status=0, **options):
        """Runs a command, which must end with `status` unless that is None. Options in capitals are variables of its environment."""
        with self.start(*arguments, **options) as process:
            output, errors = process.communicate()
        harness.check(status in (None, process.returncode), arguments, f"ended with {process.returncode}:\n{output}{errors}")
        return subprocess.CompletedProcess(process.args, process.returncode, output, errors)

    def json_lines(self, *arguments, **options):
        return [json.loads(line) for line in self.run(*arguments, "--json", **options).stdout.splitlines()]

    def json(self, *arguments, **options):
        (only,) = self.json_lines(*arguments, **options)
        return only

    def deploy(self, path, *arguments, **options):
        """Returns the outputs of all stacks."""
        reports = self.json_lines("deploy", path, *arguments, **options)
        return {name: value for report in reports for name, value in report["outputs"].items()}

    def assert_no_changes(self, path, *arguments, **options):
        self.run("diff", path, *arguments, **options)

    def delete(self, name, *arguments, **options):
        return self.run("delete", name, "--yes", *arguments, **options)

    def _items(self, service, operation, field, **arguments):
        client = self.client(service)
        if client.can_paginate(operation):
            pages = client.get_paginator(operation).paginate(**arguments)
        else:
            pages = [getattr(client, operation)(**arguments)]
            while token := pages[-1].get("NextToken"):
                pages.append(getattr(client, operation)(**arguments, NextToken=token))
        return [item for page in pages for item in page.get(field, [])]

    def inventory(self, services=("events", "scheduler", "pipes", "iam", "lambda", "logs", "kms")):
        """Names all queues and the resources of these services, except keys, which cannot be deleted at once."""
        found = {f"queue {url.rpartition('/')[2]}" for url in self._items("sqs", "list_queues", "QueueUrls", MaxResults=1000)}
        for service, operation, field, name in LISTINGS:
            if service in services:
                found |= {f"{field} {item[name]}" for item in self._items(service, operation, field)}
        if "iam" in services:
            found |= {f"policy {item['Arn']}" for item in self._items("iam", "list_policies", "Policies", Scope="Local")}
        for bus in self._items("events", "list_event_buses", "EventBuses") if "events" in services else []:
            found |= {f"rule {rule['Arn']}" for rule in self._items("events", "list_rules", "Rules", EventBusName=bus["Name"])}
            policy = self.client("events").describe_event_bus(Name=bus["Name"]).get("Policy")
            found |= {f"policy of {bus['Name']} {policy}"} if policy else set()
        return found
