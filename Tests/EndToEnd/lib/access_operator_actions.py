"""The actions of the test of access that operators take with commands, and the calls of tenants that these commands meet."""

import json

from access_file_actions import KEYS_PER_PRINCIPAL
from access_model import ORGANIZATIONS, Fact, Guardrail, Key, Principal
from access_probes import ROLES, lending_policy
from access_run import action, require
from access_site import (
    ACTIONS,
    COMMAND_NETWORKS,
    DECLARED,
    FILED,
    FORMER,
    OWNER,
    PASSING,
    items,
    rights_policy,
    session,
    trust_policy,
    xml,
)
from session_tools import policy

# The principals of commands, and a user of IAM.
CAROL, WORKER, IVY = Principal(FORMER, "user", "carol"), ROLES[2], Principal(FORMER, "user", "ivy")
NETWORK = Fact("network", Principal(OWNER), COMMAND_NETWORKS[0])


def keys(run):
    """The access keys that an action may take away."""
    return [fact for fact in run.model.all("key") if not fact.item.token and fact.item not in run.site.anchors.values()]


def is_served(run, account):
    return account not in run.model.suspended_accounts


def change_key(run, verb, fact, state="running", command="key"):
    node = run.site.home(fact.holder.account)
    with run.node_is(state, node):
        run.operator(node, *command.split(), verb, fact.item.access_key)
    if verb == "delete":
        run.model.remove(fact)
    elif verb == "deactivate":
        run.model.inactive.add(fact)
    else:
        run.model.inactive.discard(fact)


def make_key(run, holder, state="running"):
    node = run.site.home(holder.account)
    with run.node_is(state, node):
        result = run.operator(node, "key", "create", "--principal", str(holder) if holder.name else holder.account, "--json")
    fact = run.site.printed_key(holder, result.stdout)
    run.note(f"that is the {fact}")
    run.model.add(fact)


@action("key create", variants=[("running", "user"), ("running", "root"), ("stopped", "user")])
def create_key(run, state, kind):
    model = run.model
    holders = [fact.holder for fact in model.all("principal") if fact.holder.kind == kind and fact.holder != IVY and model.holds(fact)]
    make_key(run, run.pick(each for each in holders if len(items(model.facts, "key", each)) < KEYS_PER_PRINCIPAL), state)


@action("key deactivate", "key delete", variants=[("deactivate", "running"), ("delete", "running"), ("delete", "stopped")])
def revoke_key(run, verb, state):
    change_key(run, verb, run.pick(fact for fact in keys(run) if fact.holder != IVY or state == "running"), state)


@action("key activate")
def activate_key(run):
    change_key(run, "activate", run.pick(fact for fact in keys(run) if fact in run.model.inactive and not run.model.is_suspended(fact)))


@action("key activate", "key deactivate")
def deactivate_key_after_crash(run):
    """A member has started with the key inactive, and crashes while the activation is only in its log."""
    found = [fact for fact in keys(run) if run.site.home(fact.holder.account).is_member]
    fact = run.pick(fact for fact in found if fact.holder != IVY and not run.model.is_suspended(fact))
    change_key(run, "deactivate", fact)
    run.restart("stopped", run.site.home(fact.holder.account))
    change_key(run, "activate", fact)
    change_key(run, "deactivate", fact, "killed")


@action("iam key")
def change_key_through_iam(run):
    fact = run.pick([fact for fact in keys(run) if fact.holder == IVY] or [fact for fact in keys(run) if not run.model.is_suspended(fact)])
    change_key(run, "activate" if fact in run.model.inactive else run.pick(["deactivate", "delete"]), fact, command="iam key")


def put_principal(run, principal, rights):
    model, site = run.model, run.site
    is_new = not model.has("principal", principal)
    words = ["--policy", site.scratch(rights_policy(rights))] if rights else ["--no-policies"]
    words += ["--trust", site.scratch(trust_policy(FORMER))] if is_new and principal.kind == "role" else []
    run.note(f"the rights {sorted(rights)}")
    run.operator(site.home(FORMER), "principal", "put", str(principal), *words)
    model.remove(*(Fact("right", principal, right) for right in ACTIONS))
    model.add(Fact("principal", principal), *(Fact("right", principal, right) for right in rights))
    if is_new and principal.kind == "user":
        make_key(run, principal)


@action("principal put", variants=("user", "role"))
def set_rights(run, kind):
    put_principal(run, CAROL if kind == "user" else WORKER, run.some(ACTIONS, least=0))


@action("principal put")
def tag_principal(run):
    principal = run.pick(each for each in (CAROL, WORKER) if run.model.has("principal", each))
    run.operator(run.site.home(FORMER), "principal", "put", str(principal), "--tag", f"step={len(run.steps)}")


@action("principal remove", variants=[("user", "stopped"), ("role", "running")])
def remove_principal(run, kind, state):
    principal, node = CAROL if kind == "user" else WORKER, run.site.home(FORMER)
    require(run.model.has("principal", principal))
    with run.node_is(state, node):
        run.operator(node, "principal", "remove", str(principal))
    run.model.remove(Fact("principal", principal))


@action()
def assume_roles(run):
    """The sessions are probed from now on."""
    roles = [role for role in ROLES if run.model.works(Fact("principal", role))]
    require(roles)
    for role in roles:
        text = run.call(role.account, "sts:AssumeRole", RoleArn=str(role), RoleSessionName="kept")
        key = Key(next(run.site.numbers), *session(text))
        run.model.add(Fact("key", role, key))


def make_user(run, user):
    if user == CAROL:
        return put_principal(run, user, {"send"})
    run.call(FORMER, "iam:CreateUser", UserName=user.name)
    run.call(FORMER, "iam:PutUserPolicy", UserName=user.name, PolicyName="own", PolicyDocument=rights_policy({"send"}))
    text = run.call(FORMER, "iam:CreateAccessKey", UserName=user.name)
    key = Key(next(run.site.numbers), xml(text, "AccessKeyId"), xml(text, "SecretAccessKey"))
    return run.model.add(Fact("principal", user), Fact("right", user, "send"), Fact("key", user, key))


def delete_user(run, user):
    if user == CAROL:
        run.operator(run.site.home(FORMER), "principal", "remove", str(user))
    else:
        for key in items(run.model.facts, "key", user):
            run.call(FORMER, "iam:DeleteAccessKey", UserName=user.name, AccessKeyId=key.access_key)
        run.call(FORMER, "iam:DeleteUserPolicy", UserName=user.name, PolicyName="own")
        run.call(FORMER, "iam:DeleteUser", UserName=user.name)
    run.model.remove(Fact("principal", user))


def put_loans(run):
    users = [fact.holder for fact in run.model.all("loan")]
    run.call(OWNER, "sqs:SetQueueAttributes", QueueUrl="lent", Attributes={"Policy": lending_policy(users)})


@action("principal put", "principal remove", variants=(CAROL.name, IVY.name))
def replace_user_with_namesake(run, name):
    """Another account's queue has a policy that names the first user."""
    user = Principal(FORMER, "user", name)
    require(is_served(run, FORMER))
    if not run.model.has("principal", user):
        make_user(run, user)
    run.model.add(Fact("loan", user))
    put_loans(run)
    run.compare()
    delete_user(run, user)
    make_user(run, user)


@action("tenant add")
def add_tenant(run):
    model, root = run.model, Principal(PASSING)
    require(not model.has("principal", root))
    organization = run.pick(ORGANIZATIONS)
    result = run.operator(run.site.east, "tenant", "add", PASSING, "--organization", organization, "--json")
    model.add(Fact("principal", root), run.site.printed_key(root, result.stdout))
    model.organizations[PASSING] = organization


@action("tenant remove", "account remove", variants=("tenant", "account"))
def remove_tenant(run, command):
    fact = Fact("principal", Principal(PASSING))
    require(fact in run.model.facts)
    run.operator(run.site.east, command, "remove", PASSING, "--yes")
    run.model.remove(fact)


@action("account put")
def change_organization(run):
    model = run.model
    account = run.pick(each for each in (FORMER, PASSING) if model.has("principal", Principal(each)))
    organization = run.pick(set(ORGANIZATIONS) - {model.organizations[account]})
    run.operator(run.site.home(account), "account", "put", account, "--organization", organization, "--yes")
    model.organizations[account] = organization


@action("tenant suspend")
def suspend_tenant(run):
    require(not run.model.suspended_accounts)
    account = run.pick([DECLARED, FILED, FORMER])
    run.operator(run.site.home(account), "tenant", "suspend", account, "--reason", "test")
    run.model.suspended_accounts.add(account)


@action("tenant resume")
def resume_tenant(run):
    account = run.pick(run.model.suspended_accounts)
    run.operator(run.site.home(account), "tenant", "resume", account)
    run.model.suspended_accounts.remove(account)


@action("network put", "config set", variants=("network", "config"))
def grant_network(run, command):
    require(NETWORK not in run.model.facts)
    entry = run.site.network(NETWORK.item)
    put = ["put", NETWORK.item, "--to", OWNER, "--network", *entry["networks"], "--port", str(*entry["ports"])]
    run.operator(run.site.west, command, *(put if command == "network" else ["set", f"networks.{NETWORK.item}", json.dumps(entry)]))
    run.model.add(NETWORK)


@action("network remove", "config unset", variants=("network", "config"))
def withdraw_network(run, command):
    require(NETWORK in run.model.facts)
    words = ["remove", NETWORK.item] if command == "network" else ["unset", f"networks.{NETWORK.item}", "--yes"]
    run.operator(run.site.west, command, *words)
    run.model.remove(NETWORK)


def put_guardrail(run, guardrail, *words, **options):
    """Each cell keeps its own guardrails. The Deny of PutEvents names no retained action, and spares the test's own events."""
    users = {"Condition": {"ArnLike": {"aws:PrincipalArn": "arn:aws:iam::*:user/*"}}}
    statements = [
        {"Effect": "Deny", "Action": ACTIONS[right][0], "Resource": "*", **(users if right == "publish" else {})} for right in sorted(guardrail.denied)
    ]
    run.note(f"a policy that denies {sorted(guardrail.denied)}")
    for node in run.site.nodes.values():
        hosted = [fact.holder.account for fact in run.model.all("principal") if run.site.home(fact.holder.account) is node]
        # An attachment that binds no account of the cell may be a typo.
        consent = ["--yes"] if words[:1] == ("--attach",) and not any(words[1] in run.model.names(account) for account in hosted) else []
        run.operator(node, "guardrail", "put", "rail", run.site.scratch(policy(*statements)), *words, *consent, **options)


@action("guardrail put", variants=("first", "again"))
def attach_guardrail(run, variant):
    former = run.model.guardrails.get("rail", Guardrail())
    require(former.attached or variant == "first")
    target = run.pick({*ORGANIZATIONS, DECLARED, FILED, FORMER} - former.attached)
    guardrail = Guardrail(former.denied | run.some(set(ACTIONS) - {"send"}), former.attached | {target})
    put_guardrail(run, guardrail, "--attach", target)
    run.model.guardrails["rail"] = guardrail


@action("guardrail put")
def detach_guardrail(run):
    former = run.model.guardrails.get("rail", Guardrail())
    target = run.pick(former.attached)
    put_guardrail(run, former, "--detach", target)
    run.model.guardrails["rail"] = former._replace(attached=former.attached - {target})


@action("guardrail put")
def weaken_guardrail(run):
    former = run.model.guardrails.get("rail", Guardrail())
    lifted = run.pick(former.denied)
    guardrail = former._replace(denied=run.some(set(ACTIONS) - {"send", lifted}))
    put_guardrail(run, guardrail, succeeds=False)
    run.compare()
    put_guardrail(run, guardrail, "--yes")
    run.model.guardrails["rail"] = guardrail


@action("guardrail remove")
def remove_guardrail(run):
    require(run.model.guardrails)
    for node in run.site.nodes.values():
        run.operator(node, "guardrail", "remove", "rail")
    run.model.guardrails.clear()


@action()
def crash(run):
    run.restart("killed", run.site.nodes[run.pick(run.site.nodes)])


@action("guardrail place")
def place_hosted_account(run):
    """A declaration is for accounts elsewhere. It must not take one out of the guardrails of its own cell."""
    account = run.pick([DECLARED, FILED, FORMER])
    other, node = run.pick(set(ORGANIZATIONS) - {run.model.organizations[account]}), run.site.home(account)
    if run.operator(node, "guardrail", "place", account, other, "--yes", succeeds=None).returncode == 0:
        run.compare()
        run.operator(node, "guardrail", "place", account, "--forget", "--yes")
