"""AssumeRoleWithWebIdentity with issuers on loopback."""

import by_hand  # noqa: F401

# isort: split
import hmac
import json
import time

import cluster
import session_tools as tools
from botocore.exceptions import ClientError
from harness import A, B, check, equal, fails, part, until
from oidc_issuer import AUDIENCE, SUBJECT, Issuer, encode, openssl
from session_tools import WORK, assume_with, client

public, private, offline = Issuer(), Issuer(bearer="reader", host="127.0.0.2"), Issuer()
public.add_key("ES384")
public.add_key("rsa")
public.add_key("weak", bits=1024)
node = cluster.Node("home", "home-1", [A, B], extra={"audit": {"events": False}, "endpoints": {"authorities": public.authority}})
cluster._certificates("make-cluster-certs", "home/home-1=*")
url = f"http://127.0.0.1:{node.start().ports['api']}"
iam, sts = node.client("iam", A), node.client("sts", A)
role = tools.make_role(iam, "pod", public.register(iam), offline.register(iam))


def refused(token, text, code="InvalidIdentityToken", arn=role):
    fails(code, text, lambda: assume_with(sts, arn, token))


def is_accepted(token):
    try:
        return assume_with(sts, role, token)
    except ClientError as failure:
        check("no key matches" in str(failure), failure)
        return None


part("the address guards and the authorities apply")
refused(public.token(), "addressNotAllowed", "IDPCommunicationError")
for networks, keys_url, complaint in [
    ([], offline.keys_url, "discovery document failed (addressNotAllowed)"),
    (["127.0.0.1/32"], private.keys_url, "key set failed (addressNotAllowed)"),
    (["127.0.0.0/8"], offline.url + "/redirect", "status 302"),
]:
    node.extra["issuers"] = [{"url": offline.url, "authorities": offline.authority, "allowedNetworks": networks}]
    offline.keys_url = keys_url
    equal(node.ask_to_reload()[0], 0)
    refused(offline.token(), complaint, "IDPCommunicationError")
refused(public.token(), "addressNotAllowed", "IDPCommunicationError")
equal((public.requests, private.requests, offline.requests), (0, 0, 3))
offline.requests = 0
del node.extra["issuers"]
node.stop()
node.extra["endpoints"]["allowedNetworks"] = ["127.0.0.1/32"]
node.start()
refused(offline.token(), "handshake", "IDPCommunicationError")

part("the operator supplies an authority or the keys")
(WORK / "reader").write_text("reader\n")
for wrong, complaint in [({"keys": "{}"}, "Key Set"), ({"tokenFile": str(WORK / "reader")}, "authorities"), ({"authorities": "ca"}, "absolute")]:
    node.extra["issuers"] = [{"url": private.url, **wrong}]
    status, text = node.ask_to_reload()
    check(status == 1 and complaint in text, text)
node.extra["issuers"] = [
    {"url": private.url, "authorities": private.authority, "tokenFile": str(WORK / "reader"), "allowedNetworks": ["127.0.0.2"]},
    {"url": offline.url, "keys": offline.key_set()},
]
equal(node.ask_to_reload()[0], 0)
assume_with(sts, role, offline.token())
equal(offline.requests, 0)

part("valid tokens")
for key, algorithm in [("ES256", None), ("ES384", None), ("rsa", "RS256"), ("rsa", "RS384"), ("rsa", "RS512")]:
    client("events", url, assume_with(sts, role, public.token(key, algorithm))).list_rules()
assume_with(sts, role, public.token(aud="other", azp=AUDIENCE, padding="x" * 14_000))
equal(public.requests, 2)

part("refused tokens")
head, body, signature = public.token().split(".")
refused(f"{encode({'alg': 'none'})}.{body}.", "algorithm")
text = f"{encode({'alg': 'HS256', 'kid': 'rsa'})}.{body}"
refused(f"{text}.{encode(hmac.digest(openssl('pkey', '-in', str(public.folder / 'rsa'), '-pubout'), text.encode(), 'sha256'))}", "algorithm")
for key, algorithm in [("rsa", "ES256"), ("ES256", "RS256"), ("ES384", "ES256"), ("weak", "RS256")]:
    refused(public.token(key, algorithm), "no key matches")
refused(public.token("rsa", "RS256", {"alg": "RS512"}), "signature")
refused(f"{head}.{public.token(extra=1).split('.')[1]}.{signature}", "signature")
refused(f"{head}.{body}.{encode(bytes(64))}", "signature")
refused(f"{head}.{body}.", "signature")
refused(offline.token(iss=public.url, header={"jwk": offline.keys["ES256"]}), "signature")
refused(public.token(header={"crit": ["b64"]}), "critical")
refused(public.token(iss=public.url + "/other"), "No OpenIDConnect provider")
refused(public.token(), "No OpenIDConnect provider", arn=role.replace(A, B))
for claims in ({"aud": "other"}, {"aud": None}, {"azp": "other"}):
    refused(public.token(**claims), "audience")
refused(public.token(exp=int(time.time()) - 1), "Token expired", "ExpiredTokenException")
refused(public.token(exp=None), "exp")
refused(public.token(nbf=int(time.time()) + 3_000), "not valid yet")
refused(public.token(sub="somebody else"), "Not authorized", "AccessDenied")
refused(public.token(**{"https://aws.amazon.com/roles": [role + "x"]}), "Not authorized", "AccessDenied")
refused(public.token(), "Not authorized", "AccessDenied", tools.make_role(iam, "users", A))
trust = iam.get_role(RoleName="pod")["Role"]["AssumeRolePolicyDocument"]["Statement"][0]
refused(public.token(), "Not authorized", "AccessDenied", tools.make_role(iam, "denied", trust, trust | {"Effect": "Deny"}))
refused("not a token", "JSON Web Token")
refused("x" * 20_001, "20000", "ValidationError")

part("the issuer sets tags, and the caller cannot")
condition = {"StringEquals": {"aws:PrincipalTag/team": "shop", f"{public.name}:sub": SUBJECT}}
iam.put_role_policy(RoleName="pod", PolicyName="all", PolicyDocument=tools.allow(Condition=condition))
tagged = public.token(**{"https://aws.amazon.com/tags": {"principal_tags": {"team": ["shop"]}}})
client("events", url, assume_with(sts, role, tagged)).list_rules()
tagging = node.client("sts", A)
tagging.meta.events.register("before-call", lambda params, **_: params["body"].update({"Tags.member.1.Key": "team", "Tags.member.1.Value": "shop"}))
fails("AccessDeniedException", "", client("events", url, assume_with(tagging, role, public.token())).list_rules)
records = tools.audit(node, "AssumeRoleWithWebIdentity")
equal(records[-1]["userIdentity"]["userName"], SUBJECT)
check(tagged.rpartition(".")[2] not in json.dumps(records))

part("the guide's recipe, with a token file")
commands = tools.recipe("iam.md", "sh", "Use a role from Kubernetes or CI").replace("kubernetes.default.svc.cluster.local", private.name)
tools.run(["sh", "-ec", commands], tools.environment(url, AWS_ACCESS_KEY_ID=f"AKIATEST{A}", AWS_SECRET_ACCESS_KEY=f"a-secret-of-forty-characters-{A}"))
(WORK / "token").write_text(private.token() + "\n")
variables = tools.environment(
    url, AWS_ROLE_ARN=f"arn:aws:iam::{A}:role/worker", AWS_WEB_IDENTITY_TOKEN_FILE=str(WORK / "token"), AWS_ROLE_SESSION_NAME="pod"
)
equal(tools.identities(variables), {f"arn:aws:sts::{A}:assumed-role/worker/pod"})

part("a worker reads the file again for each renewal")
(WORK / "token").write_text(private.token(**{"https://aws.amazon.com/session_duration": 8}))
tools.start_worker(variables)
tools.expect_echo(node.client("lambda", A))
(WORK / "token").write_text(private.token(**{"https://aws.amazon.com/role_session_name": "renewed"}))
until("the worker renews its session", lambda: "worker/renewed" in json.dumps(tools.audit(node, "AssumeRoleWithWebIdentity")), 60)
tools.expect_echo(node.client("lambda", A))

part("an outcome waits for the renewal of a revoked session")
trust = iam.get_role(RoleName="worker")["Role"]["AssumeRolePolicyDocument"]["Statement"][0]
iam.delete_role_policy(RoleName="worker", PolicyName="run")
iam.delete_role(RoleName="worker")
tools.make_role(iam, "worker", trust)
tools.expect_echo(node.client("lambda", A))

part("the issuer rotates its keys")
public.add_key("ES512")
del public.keys["ES256"]
token = public.token("ES512")
until("the new key is fetched", lambda: is_accepted(token))
refused(public.token(), "no key matches")
