"""`busbar stack` as people and CI use it."""

import configparser
import contextlib
import http.client
import http.server
import itertools
import json
import os
import pathlib
import pty
import signal
import threading
import urllib.request

import harness
import pages
import pytest
from botocore.auth import SigV4Auth
from botocore.awsrequest import AWSRequest
from botocore.credentials import Credentials
from cluster import BUSBAR
from harness import A, B
from stack_commands import Stacks

TEMPLATE = pathlib.Path(__file__).parents[3] / "deploy/examples/stacks/two_accounts.yaml"
ROUTE = (TEMPLATE, "--name", "route")
# It updates both rules, and replaces the queue.
CHANGE = ("--parameter", "Source=till", "--parameter", "QueueName=sales")
SERVICES = ("events", "iam")


class Proxy(http.server.ThreadingHTTPServer):
    """Passes the calls of a command to a node, and acts on the command between a call's effect and its response."""

    def __init__(self, stacks):
        super().__init__(("127.0.0.1", 0), Relay)
        self.stacks = stacks
        self.launch = threading.Lock()
        self.process = self.act = self.token = None
        self.calls = []

    def run(self, arguments, act):
        """`act` gets the process and its operations so far."""
        with self.launch:
            self.act, self.calls, self.token = act, [], None
            self.process = self.stacks.start(*arguments, AWS_ENDPOINT_URL=f"http://127.0.0.1:{self.server_port}")
        with self.process as process:
            process.wait()
            return process.returncode, process.stdout.read() + process.stderr.read()


class Relay(http.server.BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def handle(self):
        with contextlib.suppress(ConnectionError):
            super().handle()

    def do_GET(self):
        self.do_POST()

    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("content-length", 0)))
        with contextlib.closing(http.client.HTTPConnection(self.server.stacks.endpoint.removeprefix("http://"))) as upstream:
            upstream.request(self.command, self.path, body, dict(self.headers))
            response = upstream.getresponse()
            content = response.read()
        with self.server.launch:
            self.server.calls.append(self.headers.get("x-amz-target", "").rpartition(".")[2])
            if self.server.calls[-1] == "PutStack":
                self.server.token = json.loads(body)["LeaseToken"]
            self.server.act(self.server.process, self.server.calls)
        self.send_response(response.status)
        for name, value in response.getheaders():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(content)

    def log_message(self, *_):
        pass


@contextlib.contextmanager
def proxy_of(stacks):
    with Proxy(stacks) as proxy:
        threading.Thread(target=proxy.serve_forever, args=(0.05,), daemon=True).start()
        try:
            yield proxy
        finally:
            proxy.shutdown()


def record_call(stacks, operation, **fields):
    headers = {"content-type": "application/x-amz-json-1.1", "x-amz-target": f"BusbarStacks.{operation}"}
    request = AWSRequest("POST", stacks.endpoint + "/", headers, json.dumps(fields).encode())
    key = Credentials(stacks.variables["AWS_ACCESS_KEY_ID"], stacks.variables["AWS_SECRET_ACCESS_KEY"])
    SigV4Auth(key, "stacks", harness.REGION).add_auth(request)
    with urllib.request.urlopen(urllib.request.Request(request.url, request.body, dict(request.headers))) as response:
        return json.load(response)


def profile(dev, name):
    keys = configparser.ConfigParser()
    keys.read(dev.variables["AWS_SHARED_CREDENTIALS_FILE"])
    return Stacks.at(dev.endpoint, keys[name]["aws_access_key_id"], keys[name]["aws_secret_access_key"])


def assert_routes(shop, warehouse, queue, source):
    (sent,) = harness.put(shop.client("events"), harness.entry(1, source=source))
    assert json.loads(harness.receive(warehouse.client("sqs"), queue)["Body"])["id"] == sent


def at_a_terminal(stacks, answer, *arguments, status):
    keyboard, terminal = pty.openpty()
    try:
        os.write(keyboard, answer)
        return stacks.run(*arguments, stdin=terminal, status=status)
    finally:
        os.close(keyboard)
        os.close(terminal)


def interrupt_after_the_queue(process, calls):
    if calls[-1] == "CreateQueue":
        process.send_signal(signal.SIGINT)
        assert any("Stopping" in line for line in process.stderr)


def test_the_guide_and_a_route_between_two_accounts(dev, workspace):
    shop, warehouse = profile(dev, "a"), profile(dev, "b")
    before = [shop.inventory(SERVICES), warehouse.inventory(SERVICES)]
    harness.part("the guide")
    setting_up = (f'eval "$({BUSBAR} env --data {dev.data})"\n', "")
    # test_sam.py follows the rest of the page.
    guide, _ = pages.read("docs/guides/stacks.md").split("\n## Deploy a SAM project\n")
    pages.follow([setting_up, *pages.steps(guide)], workspace.folder(), os.environ)

    harness.part("two accounts")
    queue = warehouse.deploy(*ROUTE)["QueueUrl"]
    assert shop.deploy(*ROUTE) == {}
    assert_routes(shop, warehouse, queue, "shop")

    harness.part("a replacement needs consent, and destroying messages needs more")
    assert "--yes" in warehouse.run("deploy", *ROUTE, *CHANGE, status=1).stderr
    warehouse.client("sqs").send_message(QueueUrl=queue, MessageBody="kept")
    assert "--delete-data" in warehouse.run("deploy", *ROUTE, *CHANGE, "--yes", status=1).stderr
    assert harness.receive(warehouse.client("sqs"), queue)["Body"] == "kept"
    queue = warehouse.deploy(*ROUTE, *CHANGE, "--yes")["QueueUrl"]
    shop.deploy(*ROUTE, *CHANGE)
    assert_routes(shop, warehouse, queue, "till")
    for account in (shop, warehouse):
        account.assert_no_changes(*ROUTE, *CHANGE)

    harness.part("nothing is left")
    warehouse.client("sqs").send_message(QueueUrl=queue, MessageBody="lost")
    warehouse.delete("route", "--delete-data")
    shop.delete("route")
    assert [shop.inventory(SERVICES), warehouse.inventory(SERVICES)] == before
    assert [record_call(account, "ListStacks")["Stacks"] for account in (shop, warehouse)] == [[], []]

    check_secrets_and_control_characters(shop, workspace.folder() / "template.yaml")
    check_code_without_secrets(shop, dev, workspace.folder())
    check_that_a_risk_needs_its_own_consent(shop, workspace.folder() / "template.yaml")


def check_that_a_risk_needs_its_own_consent(stacks, template):
    def buses():
        return {bus["Name"] for bus in stacks.client("events").list_event_buses(NamePrefix="risky")["EventBuses"]}

    template.write_text(
        """
        Parameters: {Name: {Type: String}}
        Resources:
          Bus: {Type: AWS::Events::EventBus, Properties: {Name: !Ref Name}}
          User:
            Type: AWS::IAM::User
            Properties:
              Policies:
                - PolicyName: limits
                  PolicyDocument: {Statement: [{Sid: NoEvents, Effect: Deny, Action: "events:PutEvents", Resource: !GetAtt Bus.Arn}]}
        """
    )
    stacks.deploy(template, "--name", "risky", "--parameter", "Name=risky-1")
    replacement = (template, "--name", "risky", "--parameter", "Name=risky-2")
    (risk,) = stacks.json("diff", *replacement, status=2)["risks"]
    refused = stacks.run("deploy", *replacement, "--yes", "--delete-data", status=1)
    assert "the Deny NoEvents of User" in risk
    assert f"Risk: {risk}" in refused.stdout and "--accept-risks" in refused.stderr
    assert buses() == {"risky-1"}
    stacks.deploy(*replacement, "--yes", "--accept-risks")
    assert buses() == {"risky-2"}
    stacks.deploy(template, "--name", "risky", "--parameter", "Name=risky-3", "--yes", "--accept", "Bus")
    assert buses() == {"risky-3"}


def check_code_without_secrets(stacks, dev, folder):
    (folder / "app.py").write_text("def handler(event, context): pass")
    (folder / "template.yaml").write_text(
        """
        Transform: AWS::Serverless-2016-10-31
        Parameters:
          Token: {Type: String, NoEcho: true}
        Resources:
          Function:
            Type: AWS::Serverless::Function
            Properties: {Runtime: python3.12, Handler: app.handler, CodeUri: .}
        """
    )
    stacks.deploy(folder, "--name", "code", "--parameter", "Token=hush")
    (folder / "state").symlink_to(dev.data)
    (folder / "values").write_text("Token: hush")
    (folder / "profiles").write_text("[other]")
    arguments = (folder, "--name", "code", "--parameters", folder / "values")
    unchanged = stacks.run("diff", *arguments, AWS_SHARED_CREDENTIALS_FILE=str(folder / "profiles"))
    assert all(f"{name} is left out" in unchanged.stderr for name in ("state", "values", "profiles")), unchanged.stderr


def check_secrets_and_control_characters(stacks, template):
    template.write_text(
        r"""
        Parameters:
          Key: {Type: String, NoEcho: true}
        Resources:
          Login:
            Type: AWS::Events::Connection
            Properties:
              AuthorizationType: API_KEY
              AuthParameters:
                ApiKeyAuthParameters: {ApiKeyName: key, ApiKeyValue: !Ref Key}
        Outputs:
          Text: {Value: "a\e[2J\nb"}
        """
    )
    arguments = (template, "--name", "login", "--parameter-env", "Key=SECRET")
    results = [
        stacks.run("deploy", *arguments, SECRET="hunter2-first"),
        stacks.run("diff", *arguments, SECRET="hunter2-second", status=2),
        stacks.run("show", "login"),
    ]
    shown = "".join(result.stdout + result.stderr for result in results)
    assert "hunter2" not in shown + json.dumps(record_call(stacks, "GetStack", Name="login"))
    assert "\x1b" not in shown and r"a\u001b[2J\nb" in shown


@pytest.mark.long
def test_a_person_interrupts_answers_and_looks(node):
    warehouse = Stacks(node, B)
    assert warehouse.json("list") == {"stacks": []}
    with proxy_of(warehouse) as proxy:
        status, output = proxy.run(["deploy", *ROUTE], interrupt_after_the_queue)
    assert status == 130 and "continues when it is repeated" in output, output
    assert "Waiting" not in warehouse.run("deploy", *ROUTE).stderr

    assert "nothing was changed" in at_a_terminal(warehouse, b"\n", "deploy", *ROUTE, *CHANGE, status=1).stderr
    assert "queue orders" in warehouse.inventory(())
    at_a_terminal(warehouse, b"y\n", "deploy", *ROUTE, *CHANGE, status=0)
    assert warehouse.inventory(()) == {"queue sales"}

    queue = warehouse.json("show", "route")["outputs"]["QueueUrl"]
    warehouse.client("sqs").set_queue_attributes(QueueUrl=queue, Attributes={"VisibilityTimeout": "77"})
    assert "Drift: Queue" in warehouse.run("deploy", *ROUTE).stdout
    plan = warehouse.json("diff", *ROUTE, status=2)
    assert (plan["changes"], plan["drift"]) == ([], [{"logicalId": "Queue", "properties": ["VisibilityTimeout"]}])
    warehouse.deploy(*ROUTE, "--accept-risks")
    warehouse.assert_no_changes(*ROUTE)

    warehouse.client("sqs").send_message(QueueUrl=queue, MessageBody="kept")
    assert "--delete-data and --yes" in warehouse.run("delete", "route", status=1).stderr
    assert "match nothing" in warehouse.delete("route", "--delete-data", "--abandon", "Qeueu", status=1).stderr
    warehouse.delete("route", "--abandon", "Queue")
    assert harness.receive(warehouse.client("sqs"), queue)["Body"] == "kept"
    assert "There is no stack route" in warehouse.delete("route").stderr


def kill_and_repeat(proxy, number, *arguments):
    """Returns whether the command has made that many calls."""
    status, output = proxy.run(arguments, lambda process, calls: len(calls) == number and process.kill())
    assert status in (0, -signal.SIGKILL), output
    if status == 0:
        return False
    # This saves the wait for the lease, which another test covers.
    for record in record_call(proxy.stacks, "ListStacks")["Stacks"]:
        if "Lease" in record:
            fields = {"ExpectedVersion": record["Version"], "LeaseToken": proxy.token, "LeaseSeconds": 0, "Holder": "test"}
            record_call(proxy.stacks, "PutStack", Name="route", **fields)
    proxy.stacks.run(*arguments)
    return True


@pytest.mark.long
@pytest.mark.deadline(1_200)
@pytest.mark.parametrize("side", ["shop", "warehouse"])
def test_a_command_that_is_killed_after_each_call_in_turn_is_continued(node, side):
    shop, warehouse = Stacks(node, A), Stacks(node, B)
    victim = shop if side == "shop" else warehouse
    # The shop's target needs the bus of the warehouse.
    warehouse.deploy(*ROUTE, *CHANGE)
    if victim is warehouse:
        shop.deploy(*ROUTE, *CHANGE)
        warehouse.run("delete", "route", "--yes")
    before = victim.inventory(SERVICES)
    with proxy_of(victim) as proxy:
        for number in itertools.count(1):
            print(f"call {number}")
            kills = []
            for options in ((), CHANGE):
                kills.append(kill_and_repeat(proxy, number, "deploy", *ROUTE, *options, "--yes"))
                victim.assert_no_changes(*ROUTE, *options)
            assert_routes(shop, warehouse, f"{warehouse.endpoint}/{B}/sales", "till")
            kills.append(kill_and_repeat(proxy, number, "delete", "route", "--yes"))
            assert (victim.inventory(SERVICES), record_call(victim, "ListStacks")["Stacks"]) == (before, [])
            if not any(kills):
                break
    assert number > 10


@pytest.mark.long
def test_the_lease_of_a_killed_command_is_waited_for(node):
    warehouse = Stacks(node, B)
    with proxy_of(warehouse) as proxy:
        status, _ = proxy.run(["deploy", *ROUTE, "--lease", "20"], lambda process, calls: calls[-1] == "CreateQueue" and process.kill())
    assert status == -signal.SIGKILL
    (stack,) = warehouse.json("list")["stacks"]
    assert stack["status"] == "deploying" and f"pid {proxy.process.pid}" in stack["lockedBy"]
    assert "Waiting up to" in warehouse.run("deploy", *ROUTE).stderr
    warehouse.assert_no_changes(*ROUTE)


@pytest.mark.long
def test_a_large_function_is_deployed_with_a_role_over_tls(workspace):
    dev = workspace.development_node(has_certificates=True)
    root, folder = profile(dev, "a"), workspace.folder()
    trust = {"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"AWS": A, "Service": "lambda.amazonaws.com"}}
    everything = json.dumps({"Version": "2012-10-17", "Statement": [{"Effect": "Allow", "Action": "*", "Resource": "*"}]})
    iam = root.client("iam")
    role = iam.create_role(RoleName="ci", AssumeRolePolicyDocument=json.dumps({"Version": "2012-10-17", "Statement": [trust]}))["Role"]["Arn"]
    iam.put_role_policy(RoleName="ci", PolicyName="all", PolicyDocument=everything)
    iam.create_user(UserName="ci")
    iam.put_user_policy(UserName="ci", PolicyName="all", PolicyDocument=everything)
    key = iam.create_access_key(UserName="ci")["AccessKey"]
    (folder / "config").write_text(
        f"[profile user]\naws_access_key_id = {key['AccessKeyId']}\naws_secret_access_key = {key['SecretAccessKey']}\n"
        f"[profile ci]\nrole_arn = {role}\nsource_profile = user\n"
    )
    (folder / "code").mkdir()
    (folder / "code/data").write_bytes(os.urandom(20 << 20))
    function = {"FunctionName": "large", "Role": role, "Runtime": "python3.12", "Handler": "app.handle", "Code": "code"}
    (folder / "template.json").write_text(json.dumps({"Resources": {"Large": {"Type": "AWS::Lambda::Function", "Properties": function}}}))
    arguments = (folder, "--name", "large", "--profile", "ci", "--endpoint", dev.variables["BUSBAR_SECURE_ENDPOINT"])
    config = {"AWS_CONFIG_FILE": str(folder / "config")}
    assert "--ca" in root.run("deploy", *arguments, status=1, **config).stderr
    root.deploy(*arguments, "--ca", dev.variables["BUSBAR_CA"], TZ="Asia/Tokyo", **config)
    assert root.client("lambda").get_function_configuration(FunctionName="large")["CodeSize"] > 20 << 20
    os.utime(folder / "code/data", (1, 1))
    root.assert_no_changes(folder, "--name", "large", TZ="America/New_York")
