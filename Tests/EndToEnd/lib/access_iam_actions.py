"""The actions of the test of access that make roles for teams and from stacks."""

import json
import urllib.parse

from access_model import Fact, Key, Principal
from access_run import action, require
from access_site import FORMER, RESIDENT, rights_policy, session, trust_policy
from oidc_issuer import Issuer

PEOPLE, CLIENT = ("ada", "bob", "eve"), "console"
TEAM_ROLE = f"arn:aws:iam::{RESIDENT}:role/busbar-teams/shop"
STACK_ROLE = Principal(FORMER, "role", "stacked")


class Team:
    """One team. A session outlasts its person's membership, but not the team."""

    def __init__(self, run):
        self.site, issuer = run.site, Issuer()
        self.people, self.access, self.sessions, self.ended = frozenset(), None, [], []
        self.tokens = {person: issuer.token(sub=person, aud=CLIENT) for person in PEOPLE}
        entry = {"url": issuer.url, "authorities": issuer.authority, "allowedNetworks": ["127.0.0.1"], "console": {"clientId": CLIENT}}
        run.operator(run.site.east, "config", "set", "issuers", json.dumps([entry]))

    def sign_in(self, person):
        """Returns the session or None, and the response."""
        fields = {"Action": "AssumeRoleWithWebIdentity", "Version": "2011-06-15", "RoleArn": TEAM_ROLE, "RoleSessionName": person}
        body = urllib.parse.urlencode(fields | {"WebIdentityToken": self.tokens[person]})
        status, text = self.site.send(self.site.east, ("POST", "/", body, {"content-type": "application/x-www-form-urlencoded"}))
        return Key(0, *session(text)) if status == 200 else None, text

    def answers(self):
        for person in PEOPLE:
            key, text = self.sign_in(person)
            yield f"{person} can sign in", person in self.people, bool(key), text
        for number, key in enumerate(self.ended + self.sessions):
            is_open = key in self.sessions
            for operation, fields, expected in (
                ("events:ListEventBuses", {}, is_open),
                ("events:PutRule", {"Name": "probe", "EventPattern": '{"source": ["none"]}'}, is_open and self.access == "full"),
            ):
                status, text = self.site.attempt(self.site.east, key, operation, **fields)
                yield f"session {number} of the team may call {operation}", expected, status == 200, text


def put_team(run, *words, **options):
    run.operator(run.site.east, "iam", "team", "put", RESIDENT, "shop", *words, **options)


def subjects(people):
    return [word for person in sorted(people) for word in ("--subject", person)]


@action("iam team put", variants=("read-only", "full"))
def set_team_access(run, access):
    """The people stay. Further ones get full access only with consent."""
    team = run.part(Team)
    people = team.people or frozenset({run.pick(PEOPLE)})
    put_team(run, "--access", access, *subjects(people - team.people))
    team.people, team.access = people, access
    team.sessions.append(team.sign_in(run.pick(people))[0])
    run.compare()
    people = frozenset({run.pick(set(PEOPLE) - people)})
    if access == "full":
        put_team(run, *subjects(people), succeeds=False)
        run.compare()
    put_team(run, *subjects(people), *["--yes"] * (access == "full"))
    team.people = people


@action("iam team remove")
def remove_team(run):
    """A new team of that name revives no session."""
    require(Team in run.parts and run.part(Team).people)
    team = run.part(Team)
    run.operator(run.site.east, "iam", "team", "remove", RESIDENT, "shop")
    team.people, team.sessions, team.ended = frozenset(), [], team.ended + team.sessions
    run.compare()
    set_team_access(run, "full")


def deploy_stack(run, rights):
    properties = {"RoleName": STACK_ROLE.name, "AssumeRolePolicyDocument": json.loads(trust_policy(FORMER))}
    properties["Policies"] = [{"PolicyName": right, "PolicyDocument": json.loads(rights_policy([right]))} for right in sorted(rights)]
    template = run.site.scratch(json.dumps({"Resources": {"Role": {"Type": "AWS::IAM::Role", "Properties": properties}}}))
    run.note(f"a template with the rights {sorted(rights)}")
    run.command("stack", "deploy", template, "--name", "roles", "--yes", account=FORMER)


@action("stack deploy")
def change_stack(run):
    """A template takes away the right that it drops. One that was given outside the stack stays."""
    model, role = run.model, Fact("principal", STACK_ROLE)
    require(FORMER not in model.suspended_accounts)
    own, outside = Fact("right", STACK_ROLE, "archives"), Fact("right", STACK_ROLE, "replays")
    if role not in model.facts:
        # The record of a stack goes back in time, and its role does not.
        run.backups.clear()
    deploy_stack(run, {own.item, "send"})
    run.credentials.roles.add(STACK_ROLE)
    run.call(FORMER, "iam:PutRolePolicy", RoleName=STACK_ROLE.name, PolicyName="outside", PolicyDocument=rights_policy([outside.item]))
    text = run.call(FORMER, "sts:AssumeRole", RoleArn=str(STACK_ROLE), RoleSessionName="kept")
    model.add(role, own, outside, Fact("key", STACK_ROLE, Key(next(run.site.numbers), *session(text))))
    run.compare()
    deploy_stack(run, {"send"})
    model.remove(own)


@action("stack delete")
def delete_stack(run):
    role = Fact("principal", STACK_ROLE)
    require(role in run.model.facts and FORMER not in run.model.suspended_accounts)
    run.backups.clear()
    run.call(FORMER, "iam:DeleteRolePolicy", RoleName=STACK_ROLE.name, PolicyName="outside")
    run.command("stack", "delete", "roles", "--yes", account=FORMER)
    run.model.remove(role)
