"""People sign in through oidc-provider-mock, at a standby of a gateway, to teams of two cells. The argument is the mock's Python."""

import by_hand  # noqa: F401

# isort: split
import atexit
import json
import ssl
import subprocess
import sys
import urllib.request
from pathlib import Path

import cluster
import harness
import session_tools as tools
from browser import Browser
from cell_members import Cell
from harness import A, B, check, equal, part, until
from oidc_issuer import openssl
from operator_commands import busbar

authority, key, secret = (Path(harness.WORK, name) for name in ("provider.pem", "provider.key", "client.secret"))
openssl(
    "req", "-x509", "-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=provider",
    "-addext", "subjectAltName=IP:127.0.0.1", "-keyout", key, "-out", authority,
)
with Path(harness.WORK, "provider.log").open("w") as log:
    provider = subprocess.Popen(
        [sys.argv[1], Path(__file__).parents[1] / "lib/oidc_provider.py", authority, key], stdout=subprocess.PIPE, stderr=log, text=True
    )
atexit.register(provider.kill)
HOST = f"127.0.0.1:{int(provider.stdout.readline())}"


def tell_provider(method, path, **fields):
    request = urllib.request.Request(f"https://{HOST}{path}", json.dumps(fields).encode(), {"Content-Type": "application/json"}, method=method)
    with urllib.request.urlopen(request, timeout=60, context=ssl.create_default_context(cafile=authority)) as response:
        return json.loads(response.read() or "{}")


def prepare(node, scope):
    node.extra |= {"audit": {"events": True}, "console": {"sessionMinutes": 60}}
    Path(cluster.CERTS, f"{node.name}.pem").unlink(missing_ok=True)
    cluster._certificates("make-cluster-certs", f"{node.cell}/{node.name}={scope}")


def authorize(subject):
    browser.wait(f"location.host === '{HOST}' && document.readyState === 'complete'")
    browser.type(sub=subject)
    browser.click("Authorize")


def expect_account(account):
    browser.wait(f"document.querySelector('.identity')?.innerText.includes('{account}')")
    browser.settle()


def new_tab(path=""):
    browser.open(f"{origin}/console/#/sign-in")
    browser.evaluate("sessionStorage.clear()")
    browser.send("Page.navigate", url="about:blank")
    browser.wait("location.href === 'about:blank'")
    browser.send("Page.navigate", url=f"{origin}/console/{path}")


def join(team):
    browser.see("Choose a team")
    browser.evaluate(f"[...document.querySelectorAll('.team')].find(e => e.innerText.startsWith('{team}')).click()")


east = cluster.Node("east", "east-1", [B], gossip={})
prepare(east, B)
east.start()
cell = Cell()
for member in cell.members:
    prepare(member, "*+gateway")
    member.accounts = [A]
    ring = Path(member.directory, "gossip.keys")
    ring.write_text("07" * 32)
    member.extra["gossip"] = {"port": 0, "preset": "local", "keyRing": str(ring), "seeds": [east.peer_address]}
    member.extra["gateway"] = {"enabled": True}
leader = cell.start().await_whole()
until("the cells know each other", lambda: east.states().get(leader.name) == "alive" == leader.states().get("east-1"), 60)
origin = cell.others(leader)[0].api_url

part("one setting, and one command for each team")
busbar(leader, "iam", "team", "put", A, "shop", "--group", "shop", status=1, says="config set issuers")
client = tell_provider("POST", "/oauth2/clients", redirect_uris=[f"{origin}/console/"])
secret.write_text(client["client_secret"] + "\n")
secret.chmod(0o600)
console = {"clientId": client["client_id"], "clientSecretFile": str(secret)}
issuers = [{"url": f"https://{HOST}", "authorities": str(authority), "allowedNetworks": ["127.0.0.1"], "console": console}]
for node in (leader, east):
    busbar(node, "config", "set", "issuers", json.dumps(issuers))
busbar(leader, "iam", "team", "put", A, "shop", status=64, says="--group or --subject")
busbar(leader, "iam", "team", "put", A, "shop", "--group", "shop", "--access", "full")
busbar(leader, "iam", "team", "put", A, "shop", "--subject", "u-eve", status=64, says="Gain: subject u-eve gets full access")
busbar(leader, "iam", "team", "put", A, "shop", "--session-hours", "1", says="with full access")
equal(leader.get(f"/iam/{A}")["placeholderRoles"], "any")
busbar(east, "iam", "team", "put", B, "billing", "--group", "finance", "--subject", "u-ada")
equal([team["subjects"] for team in json.loads(busbar(east, "iam", "team", "list", B, "--json"))["teams"]], [["u-ada"]])
tell_provider("PUT", "/users/u-ada", email="ada@example.com", groups=["staff", "shop"])
tell_provider("PUT", "/users/u-bob", email="bob@example.com", groups=["finance"])
tell_provider("PUT", "/users/u-eve", email="eve@example.com", groups=["staff"])

part("a new tab goes through the provider, and to the page of its link")
browser = Browser()
browser.send("Security.setIgnoreCertificateErrors", ignore=True)
new_tab("#/queues")
authorize("u-ada")
browser.see("Choose a team")
equal(browser.texts(".team strong"), ["billing", "shop"])
browser.look("teams")
join("shop")
expect_account(A)
equal(browser.evaluate("location.search + location.hash"), "#/queues")
equal(browser.evaluate("[document.cookie, localStorage.length, Object.keys(sessionStorage)]"), ["", 0, ["session"]])
browser.look("signed-in")

part("the audit log names the person")
create = "import('./api/client.js').then(m => m.call('events', 'CreateEventBus', {Name: 'made'})).then(() => 'made', e => e.code)"
equal(browser.evaluate(create), "made")
record = until("the record", lambda: tools.audit(leader, "CreateEventBus"))[-1]["userIdentity"]
equal(record["arn"], f"arn:aws:sts::{A}:assumed-role/shop/ada@example.com")
check(record["sessionContext"]["assumedBy"].startswith("u-ada of "), record)

part("a switch to a team of another cell, which may only read")
browser.evaluate("{const menu = document.querySelector('[name=team]'); menu.selectedIndex = 0; menu.dispatchEvent(new Event('change'))}")
authorize("u-ada")
expect_account(B)
check("AccessDenied" in browser.evaluate(create))

part("an expired session is renewed, also by a new leader")
browser.go("buses")
leader.kill()
leader = cell.await_active()
until("the new leader knows the other cell", lambda: leader.states().get("east-1") == "alive", 60)
browser.evaluate("sessionStorage.setItem('session', JSON.stringify({...JSON.parse(sessionStorage.getItem('session')), expires: 1}))")
authorize("u-ada")
expect_account(B)
equal(browser.evaluate("location.hash"), "#/buses")

part("a sign-out lasts, and the next person gets their own team")
browser.sign_out()
browser.see(f"Sign out of {HOST} too")
browser.look("signed-out")
browser.click(f"Sign in with {HOST}")
browser.wait("location.search.includes('prompt=login')")
authorize("u-bob")
expect_account(B)
browser.see("bob@example.com")

part("a stray response leaves the session alone, and removing the team ends it")
browser.open(f"{origin}/console/?code=stolen&state=guessed")
browser.see("belongs to no sign-in of this tab")
browser.click("Go back")
expect_account(B)
busbar(east, "iam", "team", "remove", B, "billing")
browser.send("Page.reload")
browser.see("Your session has ended")

part("a person without a team, a refusal, and a provider that is down")
new_tab()
authorize("u-eve")
browser.see("You are in no team")
browser.see("u-eve")
browser.look("no-team")
browser.click("Sign in again")
browser.click("Deny")
browser.see("The provider has refused the sign-in")
provider.kill()
until("the node notices", lambda: browser.evaluate("fetch('sign-in', {method: 'POST'}).then(r => r.json())").get("fault"), 30)
new_tab()
browser.see(f"{HOST} is not available")
browser.look("provider-down")
browser.click("I have an access key")
browser.type(keyId=f"AKIATEST{A}", secret=f"a-secret-of-forty-characters-{A}")
browser.click("Sign in")
expect_account(A)
equal([error for error in browser.errors if "Failed to load resource" not in error], [])
browser.close()
