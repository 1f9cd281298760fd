"""The actions of the test of access that tenants take with commands: grants, subscriptions and a webhook source."""

import json

from access_model import FIELDS, SOURCES, Limit, Route, Subscription
from access_probes import CLASSIC_BUS, QUEUES, SUBSCRIBERS
from access_run import action, require
from access_site import OWNER

KINDS = ("retained", "classic")
GRANTEES = (*SUBSCRIBERS, "o-shop")


def bus(run, kind):
    return run.deliveries.retained_bus if kind == "retained" else CLASSIC_BUS


def name(route):
    return f"{route.kind}-{route.account}"


def pattern(sources):
    return json.dumps({"source": ["all", *sorted(sources)]})


def paths(option, fields):
    return [word for field in sorted(fields) for word in (option, f"detail.{field}")]


def grant(run, verb, kind, grantee, *words, **options):
    option = "--account" if grantee.isdigit() else "--organization"
    run.command("subscription", verb, bus(run, kind), option, grantee, *words, account=OWNER, **options)


def subscriptions(run, *kinds):
    """Those whose accounts can run commands."""
    return [route for route in run.model.subscriptions if route.kind in kinds and route.account not in run.model.suspended_accounts]


def readers(run, kind):
    """The accounts whose subscriptions get events now."""
    found = {route: run.model.subscriptions[route] for route in subscriptions(run, kind)}
    return {route.account for route, each in found.items() if not each.is_paused and not each.is_ended and run.model.is_admitted(kind, route.account)}


def watched_grantee(run):
    """A grantee whose limits show in the events of a subscriber."""
    return run.pick(run.model.grants["retained"].allowed & {each for account in readers(run, "retained") for each in run.model.names(account)})


def limit(run, grantee, new, *words, is_named=False):
    """A limit that lets more through needs consent, unless the command names that gain."""
    grants = run.model.grants["retained"]
    if new.is_wider_than(grants.limit_of(grantee)) and not is_named:
        grant(run, "allow", "retained", grantee, *words, succeeds=False)
        run.compare()
        words += ("--yes",)
    grant(run, "allow", "retained", grantee, *words)
    run.model.grants["retained"] = grants.limited(grantee, new)


@action("subscription allow", variants=[(kind, scope) for kind in KINDS for scope in ("account", "organization")])
def allow(run, kind, scope):
    grantee = run.pick(SUBSCRIBERS) if scope == "account" else "o-shop"
    grant(run, "allow", kind, grantee)
    run.model.grants[kind] = run.model.grants[kind].allow(grantee)


@action("subscription disallow", variants=KINDS)
def disallow_account(run, kind):
    """Its organization is allowed."""
    model = run.model
    account = run.pick(each for each in readers(run, kind) if model.organizations[each] in model.grants[kind].allowed)
    grant(run, "disallow", kind, account)
    model.grants[kind] = model.grants[kind].disallow(account)


@action("subscription disallow")
def disallow(run):
    kind, grantee = run.pick((kind, grantee) for kind in KINDS for grantee in run.model.grants[kind].allowed)
    grant(run, "disallow", kind, grantee)
    run.model.grants[kind] = run.model.grants[kind].disallow(grantee)


@action("subscription allow")
def hide_twice(run):
    grantee = watched_grantee(run)
    for field in run.shuffled(sorted(FIELDS))[:2]:
        former = run.model.grants["retained"].limit_of(grantee)
        limit(run, grantee, former._replace(hidden=former.hidden | {field}), *paths("--hide", [field]))


@action("subscription allow")
def hide_mistaken_path(run):
    grant(run, "allow", "retained", watched_grantee(run), "--hide", run.pick(["detail.emial", "detail.card.*.number", "detail.customer.email"]), succeeds=False)


@action("subscription allow")
def unhide(run):
    grantee = watched_grantee(run)
    former = run.model.grants["retained"].limit_of(grantee)
    field = run.pick(former.hidden & former.shown)
    limit(run, grantee, former._replace(hidden=former.hidden - {field}), *paths("--unhide", [field]), is_named=True)


@action("subscription allow")
def show_twice(run):
    grantee = watched_grantee(run)
    for field in run.shuffled(sorted(FIELDS))[:2]:
        former = run.model.grants["retained"].limit_of(grantee)
        limit(run, grantee, former._replace(shown=frozenset({field}), hidden=former.hidden - {field}), *paths("--show", ["number", field]))
        run.compare()


@action("subscription allow")
def share_pattern_twice(run):
    grantee = watched_grantee(run)
    for source in run.shuffled(sorted(SOURCES)):
        former = run.model.grants["retained"].limit_of(grantee)
        limit(run, grantee, former._replace(sources=frozenset({source})), "--pattern", pattern([source]))
        run.compare()


@action("subscription allow")
def share_everything(run):
    grantee = watched_grantee(run)
    require(run.model.grants["retained"].limit_of(grantee) != Limit())
    limit(run, grantee, Limit(), "--everything", is_named=True)


def create(run, route, *words, **options):
    run.backups.clear()
    run.command("subscription", "create", name(route), "--bus", bus(run, route.kind), "--queue", QUEUES[route.kind], *words, account=route.account, **options)


@action("subscription create", variants=[(kind, account) for kind in KINDS for account in SUBSCRIBERS])
def subscribe(run, kind, account):
    """It replaces the pattern of a subscription that exists, and binds a cancelled one again."""
    model, route = run.model, Route(kind, account)
    former = model.subscriptions.get(route, Subscription())
    require(model.is_admitted(kind, account) and account not in model.suspended_accounts and not (former.is_ended and kind == "retained"))
    sources = run.some(SOURCES)
    create(run, route, "--pattern", pattern(sources))
    model.subscriptions[route] = Subscription(sources, former.is_paused)


@action("subscription create", variants=KINDS)
def add_dead_letter_queue(run, kind):
    """The pattern stays."""
    route = Route(kind, run.pick(readers(run, kind)))
    if run.model.subscriptions[route].sources == SOURCES:
        run.model.subscriptions[route].sources = frozenset({run.pick(SOURCES)})
        create(run, route, "--pattern", pattern(run.model.subscriptions[route].sources))
    create(run, route, "--dead-letter-queue", f"dead-{kind}")


@action("subscription pause", "subscription resume", variants=("pause", "resume"))
def pause_or_resume(run, verb):
    found = {route: run.model.subscriptions[route] for route in subscriptions(run, "retained")}
    route = run.pick(route for route, each in found.items() if not each.is_ended and each.is_paused == (verb == "resume"))
    run.backups.clear()
    run.command("subscription", verb, name(route), account=route.account)
    found[route].is_paused = verb == "pause"


@action("subscription rewind")
def rewind(run):
    """The present limits govern the past."""
    route = Route("retained", run.pick(readers(run, "retained")))
    run.command("subscription", "rewind", name(route), "--to", "start", account=route.account)


@action("subscription revoke")
def revoke_subscriber(run):
    route = Route("retained", run.pick(readers(run, "retained")))
    [subscriber] = run.site.call(route.account, "retained:ListSubscribers")["Subscribers"]
    run.command("subscription", "revoke", subscriber["SubscriberArn"], "--bus", bus(run, "retained"), "--yes", account=OWNER)
    run.model.subscriptions[route].is_ended = True


@action("subscription cancel")
def cancel_subscription(run):
    route = Route("classic", run.pick(readers(run, "classic")))
    run.command("subscription", "cancel", name(route), account=route.account)
    run.model.subscriptions[route].is_ended = True


@action("subscription delete", variants=KINDS)
def delete_subscription(run, kind):
    found = [route for route in subscriptions(run, kind) if kind == "retained" or run.model.is_admitted(kind, route.account)]
    route = run.pick([route for route in found if run.model.subscriptions[route].is_ended] or found)
    run.backups.clear()
    run.command("subscription", "delete", name(route), "--yes", account=route.account)
    del run.model.subscriptions[route]


@action("source create", "source rotate", variants=("create", "rotate"))
def set_source_secret(run, verb):
    model = run.model
    require(bool(model.source_secret) == (verb == "rotate"))
    secret = f"the-secret-of-the-source-{next(run.site.numbers):08}"
    words = ["--kind", "bearer"] if verb == "create" else ["--overlap-seconds", "0"]
    run.command("source", verb, "hook", *words, "--secret-file", run.site.scratch(secret), account=OWNER)
    model.source_secrets.append(secret)
    model.source_secret = secret


@action("source update", "source pause", "source resume", "source delete", variants=("update", "pause", "resume", "delete"))
def change_source(run, verb):
    model = run.model
    require(model.source_secret)
    run.command("source", verb, "hook", *(["--detail-type", f"step-{len(run.steps)}"] if verb == "update" else []), account=OWNER)
    if verb != "update":
        model.is_source_paused = verb == "pause"
    if verb == "delete":
        model.source_secret = None
