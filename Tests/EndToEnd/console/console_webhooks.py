"""Webhooks, connections and MQTT destinations in Chromium. BUSBAR_SCREENSHOTS=DIRECTORY saves each view at three widths."""

import by_hand  # noqa: F401

# isort: split
import base64
import hmac
import io
import json
import os
import subprocess
import threading
import zipfile
from email.message import Message
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

import cluster
import harness
import mosquitto
from browser import SCOPE, Browser
from console_scene import Tenant, policy, start_node
from harness import A, B, check, equal, part, until

received: list[tuple[str, Message, bytes]] = []
token_requests: list[tuple[str, str]] = []


class Receiver(BaseHTTPRequestHandler):
    def do_POST(self) -> None:
        body = self.rfile.read(int(self.headers["Content-Length"]))
        if self.path == "/token":
            token_requests.append((self.headers["Authorization"], body.decode()))
        else:
            received.append((self.path, self.headers, body))
        response = b'{"access_token": "granted"}'
        self.send_response(200)
        self.send_header("Content-Length", str(len(response)))
        self.end_headers()
        self.wfile.write(response)

    def log_message(self, *_: object) -> None:
        pass


def look(name: str) -> None:
    """Neither the page nor its dialog may overflow."""
    browser.settle()
    for width, theme in ((360, "light"), (768, "dark"), (1440, "light")):
        browser.resize(width, 1100, theme)
        check(browser.evaluate(f"{SCOPE}.scrollWidth <= {SCOPE}.clientWidth"), name, "overflows at", width)
        if directory := os.environ.get("BUSBAR_SCREENSHOTS"):
            browser.screenshot(f"{directory}/{name}-{width}.png")


def value(name: str) -> str:
    return str(browser.evaluate(f"{SCOPE}.querySelector('[name={name}]').value"))


def save(label: str) -> None:
    """Submits the only dialog, and waits until it has closed."""
    browser.click(label)
    browser.wait("!document.querySelector('dialog')")
    browser.settle()


def act(label: str) -> None:
    browser.click(label)
    save(label)


def deliver() -> tuple[str, Message, bytes]:
    received.clear()
    a.put("shop", total=500, id="o-2")
    until("the webhook is called", lambda: received)
    return received[0]


def is_signed(secret: str, headers: Message, body: bytes) -> bool:
    content = f"{headers['webhook-id']}.{headers['webhook-timestamp']}.".encode() + body
    digest = hmac.digest(base64.b64decode(secret.removeprefix("whsec_")), content, "sha256")
    return headers["webhook-signature"] == f"v1,{base64.b64encode(digest).decode()}"


def basic(login: str) -> str:
    return f"Basic {base64.b64encode(login.encode()).decode()}"


def targets() -> list[dict[str, object]]:
    return list(a("events:ListTargetsByRule", Rule="large")["Targets"])


server = ThreadingHTTPServer(("127.0.0.1", 0), Receiver)
threading.Thread(target=server.serve_forever, daemon=True).start()
url = f"http://127.0.0.1:{server.server_port}"
broker = mosquitto.Broker(f"{harness.WORK}/broker", users={"busbar": "hush-broker"}).start()
node = start_node(endpoints={"allowedNetworks": ["127.0.0.1/32"]}, mqtt={"brokers": [{"url": broker.url, "accounts": [A]}]})
a, browser = Tenant(node, A), Browser()

part("a filtered, transformed event reaches a webhook, with only the console")
a.sign_in(browser)
browser.click("Destinations")
browser.see("No webhooks")
look("no-webhooks")
browser.click("Buses and rules")
browser.click("default")
browser.click("Create rule")
browser.type(Name="large", pattern='{"source": ["shop"], "detail": {"total": [{"numeric": [">", 100]}]}}')
browser.click("Review and save")
browser.click("Save rule")
browser.click("Add target")
browser.choose(targetKind="Webhook")
browser.click("New webhook…")
browser.type(name="shipping", url=f"{url}/orders/*")
look("new-webhook")
browser.click("New connection…")
browser.type(name="shop")
browser.click("Generate")
secret = value("signingSecret")
browser.click("Show aws command")
browser.see('"ApiKeyValue":"SECRET"')
look("new-connection")
browser.click("Create connection")
browser.wait(f"{SCOPE}.querySelector('[name=connection]')?.value")
browser.click("Create webhook")
browser.wait(f"{SCOPE}.querySelector('[name=arn]')?.value")
browser.see("The account has no roles")
browser.choose(kind="Transformer")
browser.type(paths='{"order": "$.detail.id", "total": "$.detail.total"}', template='{"ship": <order>, "insure": <total>}')
browser.click("Headers, query and path")
browser.click("Add parameter")
browser.type(parameter0Key="X-Source", parameter0Value="$.source", pathValues="$.detail.id")
look("new-target")
save("Save target")
for detail in ('{"id": "o-0", "total": 5}', '{"id": "o-1", "total": 250}'):
    browser.go("events")
    browser.type(source="shop", detail=detail)
    browser.click("Send event")
    browser.click("Show its path")
    browser.see("Delivered" if "o-1" in detail else "detail.total")
[(path, headers, body)] = received
equal((path, headers["X-Source"], json.loads(body)), ("/orders/o-1", "shop", {"ship": "o-1", "insure": 250}))
check(is_signed(secret, headers, body))
equal(a.client("iam").list_roles()["Roles"], [])

part("an edit of a target loses nothing, and its role is narrow")
[target] = targets()
target |= {"RetryPolicy": {"MaximumRetryAttempts": 7}, "DeadLetterConfig": {"Arn": a.queue("dead")}}
a("events:PutTargets", Rule="large", Targets=[target])
browser.go("buses/default/rules/large")
browser.click("Edit target")
save("Save target")
equal(targets(), [target])
browser.click("Edit target")
browser.choose(role="Create a role for this")
browser.see("which may use only what this form names")
look("narrow-role")
save("Save target")
[role] = a.client("iam").list_roles()["Roles"]
equal(a.node.get(f"/iam/{a.account}")["placeholderRoles"], "any")
equal(targets(), [target | {"RoleArn": role["Arn"]}])
statements = a.client("iam").get_role_policy(RoleName=role["RoleName"], PolicyName="deliver")["PolicyDocument"]["Statement"]
equal(statements, [{"Effect": "Allow", "Action": "events:InvokeApiDestination", "Resource": target["Arn"]}])
deliver()

part("each kind of authorization keeps its secrets through an edit")
browser.go("connections/shop")
browser.click("Edit")
browser.type(description="Edited")
save("Save connection")
check(is_signed(secret, *deliver()[1:]))
browser.click("Edit")
browser.choose(authorization="API key")
browser.type(keyValue="hush-key")
browser.click("Parameters of each request")
browser.click("Add signature")
secret = value("parameter0Value")
save("Save connection")
equal(deliver()[1]["X-API-Key"], "hush-key")
browser.click("Edit")
browser.choose(authorization="User and password")
browser.type(username="ann", password="hush-password")
save("Save connection")
browser.click("Edit")
browser.type(username="bo")
browser.click("Parameters of each request")
browser.click("Add parameter")
browser.choose(parameter1Place="Query")
browser.type(parameter1Key="v", parameter1Value="2")
save("Save connection")
path, headers, body = deliver()
equal((path, headers["Authorization"], is_signed(secret, headers, body)), ("/orders/o-2?v=2", basic("bo:hush-password"), True))
browser.click("Edit")
browser.choose(authorization="OAuth client")
browser.type(tokenUrl=f"{url}/token", clientId="shop", clientSecret="hush-client")
browser.click("Parameters of the token request, such as scope")
browser.click("Add parameter")
browser.choose(token0Place="Body")
browser.type(token0Key="scope", token0Value="orders")
browser.click("Parameters of each request")
look("edit-connection")
save("Save connection")
browser.see("Authorized")
equal(deliver()[1]["Authorization"], "Bearer granted")
check(token_requests[0][0] == basic("shop:hush-client") and "scope=orders" in token_requests[0][1], token_requests)
look("connection")
check("hush" not in browser.evaluate("JSON.stringify([localStorage, sessionStorage, location.href, document.body.innerText])"))

part("a stale page does not undo a change of the authorization")
key = {"ApiKeyAuthParameters": {"ApiKeyName": "x-old", "ApiKeyValue": "v"}}
a("events:CreateConnection", Name="stale", AuthorizationType="API_KEY", AuthParameters=key)
browser.go("connections/stale")
browser.click("Edit")
browser.type(description="Edited")
key["ApiKeyAuthParameters"]["ApiKeyName"] = "x-new"
a("events:UpdateConnection", Name="stale", AuthorizationType="API_KEY", AuthParameters=key)
browser.click("Save connection")
browser.see("The connection has changed since this page was loaded")
browser.click("Close")
equal(a("events:DescribeConnection", Name="stale")["AuthParameters"]["ApiKeyAuthParameters"], {"ApiKeyName": "x-new"})
browser.go("connections/shop")
a("events:DeleteConnection", Name="stale")

part("an error stays in the form")
browser.click("shipping")
browser.see("Add it to a rule")
browser.click("Edit")
browser.type(url=f"{url}/moved/*", rate="2000000")
browser.click("Save webhook")
browser.see("That did not work")
browser.type(rate="50")
save("Save webhook")
browser.see("At most 50 requests")
check(deliver()[0].startswith("/moved/o-2"))

part("an MQTT destination")
messages = broker.subscribe("#")
browser.go("mqtt-destinations")
browser.click("Create destination")
browser.type(name="commands", topic="first", Url=broker.url, Username="busbar", Password="hush-broker")
look("new-mqtt")
save("Create destination")
browser.see("Connected")
browser.click("Edit")
browser.type(topic="orders/{$.detail.id}")
browser.click("Protocol, client id and certificates")
browser.choose(payloadFormat="Text: a string without its quotes", Dialect="Standard MQTT")
save("Save destination")
destination = a("sources:DescribeDestination", Name="commands")
equal([destination[field] for field in ("HasPassword", "PayloadFormat", "Dialect")], [True, "text", "standard"])
look("mqtt")
browser.go("buses/default/rules/large")
browser.click("Add target")
browser.choose(targetKind="MQTT destination", arn="commands", kind="Part of the event")
browser.see("Saving creates busbar-events-")
browser.type(path="$.detail.total")
save("Save target")
deliver()
equal(messages.wait_for(1), [("orders/o-2", b"500")])
for page in ("destinations", "connections", "mqtt-destinations"):
    browser.go(page)
    look(page)

part("each kind of target has its list")
a.client("logs").create_log_group(logGroupName="audit")
trust = policy({"Effect": "Allow", "Action": "sts:AssumeRole", "Principal": {"Service": "lambda.amazonaws.com"}})
role = a.client("iam").create_role(RoleName="pack", AssumeRolePolicyDocument=trust)["Role"]
code = io.BytesIO()
with zipfile.ZipFile(code, "w") as archive:
    archive.writestr("bootstrap", "")
a.client("lambda").create_function(FunctionName="pack", Role=role["Arn"], Runtime="provided", Handler="h", Code={"ZipFile": code.getvalue()})
browser.go("buses/default/rules/large")
browser.click("Add target")
for kind, name, end in (("Function", "pack", "function:pack"), ("Log group", "audit", "log-group:audit"), ("Bus", "default", "bus/default")):
    browser.choose(targetKind=kind, arn=name)
    check(value("arn").endswith(end), value("arn"))
browser.click("Close")

part("a user who may not list types the ARN")
browser.sign_out()
actions = ["events:DescribeRule", "events:ListTargetsByRule", "events:PutTargets"]
a.user("narrow", policy({"Effect": "Allow", "Action": actions, "Resource": "*"})).sign_in(browser)
browser.go("buses/default/rules/large")
browser.click("Add target")
browser.see("The list is not available without sqs:ListQueues")
browser.type(arn=harness.queue_arn(B, "theirs"))
look("denied")
save("Save target")
equal(targets()[2], {"Id": "3", "Arn": harness.queue_arn(B, "theirs")})
browser.go("destinations")
browser.see("Your policies do not allow this")
browser.sign_out()
check(all("status of 40" in error for error in browser.errors), browser.errors)
browser.errors.clear()
a("events:RemoveTargets", Rule="large", Ids=["3"])
a.sign_in(browser)

part("delivery settings are set, refused and reset")
browser.go("destinations/shipping")
browser.click("Change settings")
browser.type(TimeoutSeconds="61", RetryStatuses="404, 4xx", Concurrency="2")
browser.click("Save settings")
browser.see('not "4xx"')
browser.type(RetryStatuses="404 302")
browser.click("Save settings")
browser.see("the operator allows at most 60")
look("edit-settings")
[refusal] = browser.errors
check("status of 400" in refusal, refusal)
browser.errors.clear()
browser.type(TimeoutSeconds="30")
save("Save settings")
browser.see("At most 2 requests at a time")
look("settings")
browser.click("Change settings")
browser.type(Concurrency="")
save("Save settings")
equal(a("sources:DescribeApiDestinationSettings", Name="shipping")["Settings"], {"TimeoutSeconds": 30, "RetryStatuses": [302, 404]})

part("a pause keeps events")
for page in ("destinations/shipping", "connections/shop"):
    browser.go(page)
    act("Pause")
    browser.see("Events wait")
    look(f"paused-{page.partition('/')[2]}")
    received.clear()
    browser.go(f"events/{a.put('shop', total=500, id='o-3')}")
    browser.see("is paused")
    look("paused-event")
    equal(received, [])
    browser.go(page)
    act("Resume")
    until("the event arrives", lambda: received)
messages.wait_for(3)
browser.go("mqtt-destinations/commands")
act("Pause")
deliver()
equal(len(messages.messages()), 3)
act("Resume")
messages.wait_for(4)

part("so does the command")
variables = os.environ | {"AWS_ACCESS_KEY_ID": a.key[0], "AWS_SECRET_ACCESS_KEY": a.key[1]}
for kind, name, operation in (
    ("api", "shipping", "events:DescribeApiDestination"),
    ("connection", "shop", "events:DescribeConnection"),
    ("mqtt", "commands", "sources:DescribeDestination"),
):
    for verb in ("pause", "resume"):
        words = ["destination", verb, name, "--kind", kind, "--endpoint", a.origin, "--region", harness.REGION]
        subprocess.run([cluster.BUSBAR, *words], env=variables, check=True, timeout=60)
        equal(a(operation, Name=name).get("Paused", False), verb == "pause")

part("delete them")
act("Delete destination")
browser.see("No MQTT destinations")
browser.go("connections/shop")
act("Remove credentials")
browser.see("Deauthorized")
act("Delete connection")
browser.see("No connections")
browser.go("destinations/shipping")
browser.see("Inactive")
act("Delete webhook")
browser.see("No webhooks")
equal(a("events:ListApiDestinations")["ApiDestinations"], [])
equal(browser.errors, [])
browser.close()
node.stop()
