"""The actions of the test of access that edit files, and go back to earlier ones."""

from access_model import Fact, Principal
from access_run import action, require
from access_site import (
    ACTIONS,
    CERTIFIED_USERS,
    DECLARED,
    FILE_NETWORKS,
    FILED,
    FORMER,
    OWNER,
    items,
    principals,
)

FILES = ("accounts", "settings", "identities")
WAYS = ("reload", "SIGHUP", "restart")
KEYS_PER_PRINCIPAL = 2


def editable(run):
    """An identity file cannot govern an account that has moved away."""
    return [name for name in FILES if name != "identities" or run.model.homes[FILED] == "west"]


def deploy(run, way, versions):
    """Puts versions of west's files in place, and lets the node read them. An edit that leads to an earlier version is a revert."""
    model, west = run.model, run.site.west
    is_new = any(version not in model.files[name].versions for name, version in versions.items())
    for name, version in versions.items():
        file = model.files[name]
        age = "new" if version not in file.versions else "newest" if version == file.newest else "earlier"
        run.note(f"the {age} file of {name}; compared with the newest, it")
        for verb, facts in (("has", version - file.newest), ("lacks", file.newest - version)):
            for fact in sorted(facts):
                run.note(f"    {verb} the {fact}")
        model.load(name, version)
    run.write_files()
    if way == "reload":
        is_plain = is_new and not any(file.is_stale or file.present & model.dead for file in model.files.values())
        run.operator(west, "config", "reload", succeeds=False if any(map(model.is_suspended, model.facts)) else is_plain or None)
    elif way == "SIGHUP":
        run.note("SIGHUP to west")
        west.hang_up()
    else:
        run.restart(run.pick(["stopped", "killed"]), west)


def basis(run, name):
    """What somebody edits: the newest version, or one that lacks what a stale file lacks."""
    file = run.model.files[name]
    quotas = {fact for fact in file.newest if fact.kind == "quota"}
    return set(run.random.choice([file.newest, file.newest & file.present | quotas])) - run.model.dead


def lacking(run, facts, kind, holder, choices):
    return run.pick(set(choices) - set(items(facts, kind, holder)) or choices)


def grown(run, name):
    facts = basis(run, name)
    if name == "settings":
        names = [lacking(run, facts, "network", Principal(OWNER), FILE_NETWORKS), f"unused-{next(run.site.numbers)}"]
        return frozenset(facts | {Fact("network", Principal(OWNER), each) for each in names})
    account = DECLARED if name == "accounts" else FILED
    user, root = Principal(account, "user", run.pick(CERTIFIED_USERS)), Principal(account)
    role = Principal(account, "role", "worker")
    facts |= {Fact("principal", user), Fact("principal", role), Fact("right", role, "send")}
    for holder in principals(facts, account):
        facts.add(Fact("right", holder, lacking(run, facts, "right", holder, ACTIONS)))
    if name == "accounts":
        facts.add(Fact("certificate", user))
    for holder in (user, root):
        if len(items(run.model.facts, "key", holder)) < KEYS_PER_PRINCIPAL and (holder == user or run.random.random() < 0.3):
            facts.add(run.site.declared_key(holder) if name == "accounts" else run.site.sealed_key(holder, run.site.west))
    [quota] = [fact for fact in facts if fact.kind == "quota"]
    return frozenset(facts - {quota} | {quota._replace(item=100 + next(run.site.numbers))})


def without(facts, *gone):
    leaving = {fact.holder for fact in gone if fact.kind == "principal"}
    return frozenset(fact for fact in facts if fact not in gone and fact.holder not in leaving)


def removable(run, facts):
    kept = run.site.anchors.values()
    return [fact for fact in sorted(facts) if fact.kind != "quota" and fact.item not in kept and fact != Fact("principal", Principal(fact.holder.account))]


@action("config reload", variants=WAYS)
def grant_in_files(run, way):
    deploy(run, way, {name: grown(run, name) for name in editable(run)})


@action("config reload", variants=WAYS)
def revoke_in_files(run, way):
    bases = {name: basis(run, name) for name in editable(run)}
    deploy(run, way, {name: without(facts, *run.shuffled(removable(run, facts))[: 1 + len(facts) // 8]) for name, facts in bases.items()})


@action("config reload", variants=("user", "role"))
def drop_principals_from_files(run, kind):
    """It prefers the users for which a command has made a key."""
    versions = {}
    for name in editable(run):
        facts = basis(run, name)
        found = [fact for fact in sorted(facts) if fact.kind == "principal" and fact.holder.kind == kind]
        if found:
            versions[name] = without(facts, max(found, key=lambda fact: len(items(run.model.facts - facts, "key", fact.holder))))
    require(versions)
    deploy(run, "reload", versions)


@action("config reload", variants=WAYS)
def grant_and_revert(run, way):
    before = {name: run.model.files[name].newest for name in editable(run)}
    grant_in_files(run, "reload")
    run.compare()
    deploy(run, way, before)


def ensure_stale_file(run):
    if not any(file.is_stale for file in run.model.files.values()):
        grant_and_revert(run, "reload")
        run.compare()


@action("config reload")
def deploy_stale_files(run):
    deploy(run, run.pick(WAYS[:2]), {name: run.random.choice(run.model.files[name].versions) for name in editable(run)})


@action("config reload")
def repeat_files(run):
    deploy(run, run.pick(WAYS[:2]), {})


@action("config reload", variants=WAYS)
def deploy_newest_files(run, way):
    ensure_stale_file(run)
    deploy(run, way, {name: file.newest for name, file in run.model.files.items() if file.is_stale})


@action("config reload")
def confirm_stale_files(run):
    """The command fails if a file has a deleted secret, and applies the rest."""
    model = run.model
    ensure_stale_file(run)
    has_dead_keys = any(file.present & model.dead for file in model.files.values())
    run.operator(run.site.west, "config", "reload", "--yes", succeeds=None if has_dead_keys else True)
    for name, file in model.files.items():
        model.load(name, file.present, is_confirmed=True)


@action("config reload")
def replace_secret_twice(run):
    """The second time, only NAME.env changes."""
    facts = basis(run, "accounts")
    key = run.pick(fact for fact in removable(run, facts) if fact.kind == "key" and fact not in run.model.inactive)
    for _ in range(2):
        deploy(run, "reload", {"accounts": frozenset(facts - {key} | {run.site.declared_key(key.holder, key.item.access_key)})})


@action("config reload", "account move")
def drop_key_of_moved_account(run):
    """The reload fails until the account is back."""
    model, site = run.model, run.site
    require(model.homes[FILED] == "east")
    newest = model.files["identities"].newest
    key = run.pick(fact for fact in removable(run, newest) if fact.kind == "key" and model.holds(fact))
    version = newest - {key} - model.dead
    require(version not in model.files["identities"].versions)
    run.note(f"the new file of identities lacks the {key}")
    site.write_files(model.files["accounts"].present, model.files["settings"].present, version)
    for _ in range(2):
        run.operator(site.west, "config", "reload", succeeds=False)
    run.compare()
    move(run, FILED)
    deploy(run, "reload", {"identities": version})


@action("config reload")
def drop_moved_account_from_file(run):
    """Its keys go on working in the other cell, so each reload fails, also a confirmed one."""
    files, west = run.model.files, run.site.west
    require(run.model.homes[FILED] == "east")
    run.note("the file of identities is empty")
    run.site.write_files(files["accounts"].present, files["settings"].present, frozenset())
    # A confirmation would also apply the other files.
    for consent in ([], [] if any(file.is_stale for file in files.values()) else ["--yes"]):
        run.operator(west, "config", "reload", *consent, succeeds=False)
    run.compare()
    deploy(run, "SIGHUP", {"identities": files["identities"].present})


@action("config reload")
def replace_former_file(run):
    """The accounts of the file that 0.5.0 has written go on working, so the reload fails."""
    run.note("an empty file replaces the identity file of 0.5.0, which is then put back")
    run.site.write_former_file(set())
    run.operator(run.site.east, "config", "reload", "--yes", succeeds=False)
    run.site.write_former_file(run.former_file)
    run.site.east.hang_up()


@action("config reload")
def drop_key_from_former_file(run):
    require(run.model.homes[FORMER] == "east")
    keys = [fact for fact in removable(run, run.former_file) if fact.kind == "key"]
    key = run.pick([fact for fact in keys if run.model.holds(fact)] or keys)
    run.note(f"the identity file of 0.5.0 lacks the {key}")
    run.former_file.remove(key)
    run.site.write_former_file(run.former_file)
    run.model.remove(key)
    run.operator(run.site.east, "config", "reload")


@action("account move", variants=(FILED, FORMER))
def move(run, account):
    """The file that has declared the account stays in its former cell."""
    model = run.model
    require(account != FILED or not model.files["identities"].is_stale)
    target = "east" if model.homes[account] == "west" else "west"
    run.operator(run.site.home(account), "account", "move", account, "--to", target)
    model.homes[account] = target
    run.backups.clear()
