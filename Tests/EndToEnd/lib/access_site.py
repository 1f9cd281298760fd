"""The two cells of the test of access, with their files, commands and signed calls."""

import itertools
import json
import os
import re
import signal
import subprocess
import urllib.parse
from pathlib import Path

import cluster
import free_ports
import harness
import wire_client
from access_model import Fact, Key, Principal
from harness import check, until
from session_tools import policy
from webhook import Webhook

# The owner of the buses and networks, and an account that keeps the cell east from being empty. No step takes their keys.
OWNER, RESIDENT = "100000000001", "100000000002"
# Accounts of west's configuration, of west's identity file, of an identity file that 0.5.0 wrote in east, and of commands in east.
DECLARED, FILED, FORMER, PASSING = "200000000001", "300000000001", "400000000001", "500000000001"
ACTIONS = {
    "archives": ["events:ListArchives"],
    "replays": ["events:ListReplays"],
    "publish": ["events:PutEvents", "events:PutRawEvents"],
    "send": ["sqs:SendMessage"],
}
# Each entry of `networks` grants the port of one webhook.
FILE_NETWORKS, COMMAND_NETWORKS = ("erp", "crm"), ("lab",)
CERTIFIED_USERS = ("alice", "bob")
# The admin user whose token is rotated.
AUDITOR = "auditor"
TARGETS = {"events": "AWSEvents", "retained": "AWSEventsV2", "sqs": "AmazonSQS"}


def rights_policy(rights):
    return policy(*({"Action": ACTIONS[right], "Resource": "*"} for right in sorted(rights)))


def trust_policy(account):
    return policy(*({"Action": "sts:AssumeRole", "Principal": each} for each in ({"AWS": account}, {"Service": "events.amazonaws.com"})))


def items(facts, kind, holder):
    return sorted(fact.item for fact in facts if (fact.kind, fact.holder) == (kind, holder))


def session(text):
    """The credentials in a response of AssumeRole."""
    return [xml(text, name) for name in ("AccessKeyId", "SecretAccessKey", "SessionToken")]


def principals(facts, account):
    return sorted(fact.holder for fact in facts if fact.kind == "principal" and fact.holder.account == account and fact.holder.name)


def xml(text, name):
    return re.search(f"<{name}>([^<]*)<", text)[1]


class Node(cluster.Node):
    """A single node, or the only member of a replicated cell. It gets the variables of NAME.env, as from systemd."""

    def __init__(self, cell, account, is_member, number=1):
        super().__init__(cell, f"{cell}-{number}", [account], gossip={})
        self.folder = Path(self.directory)
        self.file, self.identities, self.sealing_key = (self.folder / name for name in ("busbar.yaml", "identities.json", "sealing.key"))
        self.sealing_key.touch(0o600)
        self.sealing_key.write_text(os.urandom(32).hex())
        self.extra = {"identities": {"file": str(self.identities), "sealingKeyFile": str(self.sealing_key)}}
        if is_member:
            self.extra["cell"] = {"name": cell, "members": {self.name: self.peer_address}}
        self.is_member, self.declared, self.variables = is_member, [], {}
        self.token_file = self.folder / "auditor.token"
        self.token_file.touch(0o600)
        self.token_file.write_text(os.urandom(32).hex())
        self.api_port = self.ports["api"]
        self.connection = wire_client.Connection(self.api_port)

    @property
    def configuration(self):
        value = super().configuration
        value["admin"]["users"].append({"name": AUDITOR, "role": "viewer", "tokenFile": str(self.token_file)})
        return value | {"accounts": value["accounts"] + self.declared}

    def write(self):
        self._write_configuration()
        (self.folder / "busbar.env").write_text("".join(f"{name}={value}\n" for name, value in self.variables.items()))

    def launch(self):
        self.connection.close()
        with harness.variables(**self.variables):
            super().launch()

    def _is_serving(self):
        """The log names the port of either listener."""
        is_serving = super()._is_serving()
        self.ports["api"] = self.api_port
        return is_serving

    def hang_up(self):
        """Sends SIGHUP, and waits for the reload."""

        def reloads():
            return Path(self.log_file).read_text().count("the files of the node are read again")

        before = reloads()
        until("the node traps SIGHUP", lambda: self.handles(signal.SIGHUP))
        self.signal(signal.SIGHUP)
        until("the node has reloaded", lambda: reloads() > before)


class Site:
    def __init__(self, model, replicated):
        self.model = model
        self.west, self.east = Node("west", OWNER, replicated == "west"), Node("east", RESIDENT, replicated == "east")
        self.nodes = {"west": self.west, "east": self.east}
        self.west.gossip["seeds"], self.east.gossip["seeds"] = [self.east.peer_address], [self.west.peer_address]
        self.webhooks = {name: Webhook() for name in FILE_NETWORKS + COMMAND_NETWORKS}
        self.numbers = itertools.count(1)
        # The entries of identity files by key, and the root key with which the test acts for each account.
        self.sealed, self.anchors = {}, {}
        self.in_environment = set()
        self.clients, self.tls_port = Path(harness.WORK, "clients"), free_ports.reserve()
        cluster._certificates("make-cluster-certs", "west/west-1=*@*", "east/east-1=*@*")
        tool = Path(__file__).parents[3] / "certs/make-dev-certs"
        subprocess.run([tool, self.clients, *(f"{DECLARED}/{user}" for user in CERTIFIED_USERS)], check=True, capture_output=True)
        files = {"certificate": "node.pem", "key": "node.key", "clientAuthorities": "ca.pem"}
        tls = {key: str(self.clients / name) for key, name in files.items()}
        self.west.extra["listeners"] = [{"port": self.west.api_port}, {"port": self.tls_port, "tls": tls}]

    def close(self):
        for webhook in self.webhooks.values():
            webhook.shutdown()
            webhook.server_close()

    def home(self, account):
        return self.nodes[self.model.homes[account]]

    def start(self, *nodes):
        cluster.start_all(nodes)
        until("the cells know each other", lambda: all(map(self._sees_both, self.nodes.values())))

    def _sees_both(self, node):
        states = node.states()
        return all(states.get(each.name) == "alive" for each in self.nodes.values())

    @property
    def member(self):
        return self.west if self.west.is_member else self.east

    def scratch(self, text):
        """The path of a new file."""
        path = Path(harness.WORK, f"file-{next(self.numbers)}.json")
        path.write_text(text)
        return str(path)

    # Commands

    def busbar(self, *words, account=None):
        """Runs a command, for a tenant if `account` is given."""
        variables = dict(os.environ)
        if account:
            key, endpoint = self.anchors[account], f"http://127.0.0.1:{self.home(account).api_port}"
            variables.update(AWS_ACCESS_KEY_ID=key.access_key, AWS_SECRET_ACCESS_KEY=key.secret_key, AWS_REGION=harness.REGION)
            words += ("--endpoint", endpoint)
        return subprocess.run([cluster.BUSBAR, *words], env=variables, stdin=subprocess.DEVNULL, capture_output=True, text=True, check=False)

    def printed_key(self, holder, output):
        printed = json.loads(output)
        return Fact("key", holder, Key(next(self.numbers), printed["accessKeyId"], printed["secretAccessKey"]))

    # Files

    def declared_key(self, holder, key_id=None):
        """A key for the configuration. A new secret for an existing ID is kept in NAME.env."""
        number = next(self.numbers)
        key = Key(number, key_id or f"AKIADECLARED{number:08}", f"the-secret-of-the-key-{number:08}")
        if key_id:
            self.in_environment.add(key)
        return Fact("key", holder, key)

    def sealed_key(self, holder, node):
        """A key for the identity file of a node."""
        empty = {"version": 1, "accounts": [{"id": holder.account, "keys": [], "principals": []}]}
        file = self.scratch(json.dumps(empty))
        options = ["--identities", file, "--sealing-key-file", node.sealing_key, "--json"]
        result = self.busbar("key", "create", "--principal", holder.account, *options)
        check(result.returncode == 0, result)
        fact = self.printed_key(holder, result.stdout)
        [self.sealed[fact.item]] = json.loads(Path(file).read_text())["accounts"][0]["keys"]
        return fact

    def write_files(self, accounts, settings, identities):
        """Writes west's files with these facts."""
        self.west.variables = {fact.item.access_key: fact.item.secret_key for fact in accounts if fact.item in self.in_environment}
        self.west.declared = [self._declared_account(accounts)]
        self.west.extra["networks"] = {name: self.network(name) for name in items(settings, "network", Principal(OWNER))}
        self.west.write()
        self.west.identities.write_text(json.dumps({"version": 1, "accounts": self._filed(FILED, identities)}))

    def write_former_file(self, facts):
        """Writes east's identity file, as a member of 0.5.0 has left it. Without facts, it is an empty file of the operator."""
        mark = {"cellVersion": "1"} if facts else {}
        self.east.identities.write_text(json.dumps({"version": 1, **mark, "accounts": self._filed(FORMER, facts)}))

    def network(self, name):
        """An entry `unused-PORT` only makes a version of the settings new."""
        port = self.webhooks[name].port if name in self.webhooks else int(name.removeprefix("unused-"))
        return {"accounts": [OWNER], "networks": ["127.0.0.1/32"], "ports": [port]}

    def _declared_account(self, facts):
        def secret(key):
            return {"secretEnvironment": key.access_key} if key in self.in_environment else {"secret": key.secret_key}

        def keys(holder):
            return [{"id": key.access_key, **secret(key)} for key in items(facts, "key", holder)]

        root = Principal(DECLARED)
        account = {"id": DECLARED, "keys": keys(root), "users": [], "roles": [], "organization": {"id": self.model.organizations[DECLARED]}}
        account["quotas"] = {"queues": items(facts, "quota", root)[0]}
        for each in principals(facts, DECLARED):
            entry = {"name": each.name, "policies": [{"document": rights_policy([right])} for right in items(facts, "right", each)]}
            if each.kind == "role":
                account["roles"].append(entry | {"trust": {"document": trust_policy(DECLARED)}})
                continue
            names = [f"spiffe://{cluster.DOMAIN}/account/{DECLARED}/user/{each.name}" for _ in items(facts, "certificate", each)]
            account["users"].append(entry | {"keys": keys(each), "certificates": names})
        return account

    def _filed(self, account, facts):
        """The accounts of an identity file. Here all rights of a principal are in one policy, and in the configuration each has its own."""

        def keys(holder):
            return [self.sealed[key] for key in items(facts, "key", holder)]

        def entry(each):
            rights = items(facts, "right", each)
            trust = {"trust": trust_policy(account)} if each.kind == "role" else {}
            policies = [rights_policy(rights)] if rights else []
            return {"kind": each.kind, "name": each.name, "path": "/", "tags": {}, "policies": policies, "keys": keys(each), **trust}

        root = Principal(account)
        value = {"id": account, "keys": keys(root), "principals": list(map(entry, principals(facts, account)))}
        value["organization"] = {"id": "o-shop", "paths": []}
        for number in items(facts, "quota", root):
            value["quotas"] = {"queues": number}
        return [value] if facts else []

    # Calls

    def send(self, node, request, key=None, service=None):
        """Returns the status and the text of the response. It repeats a request while another cell is not linked yet."""
        last = None

        def is_decided():
            nonlocal last
            node.connection.send(wire_client.message(node.api_port, request, key, service))
            last = node.connection.receive()
            return last[0] and (last[0] < 500 or not key)

        try:
            until("a response", is_decided)
        except AssertionError:
            raise AssertionError(f"{node.cell} does not decide {request}: {last}") from None
        return last

    def attempt(self, node, key, operation, **fields):
        """Calls `service:Operation`. The service `retained` is `eventbridgev2`."""
        service, name = operation.split(":")
        if service in TARGETS:
            body = json.dumps(fields)
            headers = {"content-type": f"application/x-amz-json-1.{int(service != 'sqs')}", "x-amz-target": f"{TARGETS[service]}.{name}"}
        else:
            body = urllib.parse.urlencode({"Action": name, "Version": "2010-05-08" if service == "iam" else "2011-06-15", **fields})
            headers = {"content-type": "application/x-www-form-urlencoded"}
        if key.token:
            headers["x-amz-security-token"] = key.token
        return self.send(node, ("POST", "/", body, headers), key, "events" if service == "retained" else service)

    def call(self, account, operation, **fields):
        """A call of an account's root, which must succeed. Returns parsed JSON, or the text of XML."""
        status, text = self.attempt(self.home(account), self.anchors[account], operation, **fields)
        check(status == 200, operation, "of", account, status, text)
        if text.startswith("<"):
            return text
        response = json.loads(text or "{}")
        check(not response.get("FailedEntryCount") and not response.get("Failed"), operation, "of", account, text)
        return response
