"""Who has which access, according to the four rules of docs/concepts/access.md. It knows nothing of how a node stores that.

1. What a command does not name stays: a change here touches only its arguments.
2. Taking access away applies, or the command fails: there is no state between the two.
3. Nobody gains access as a side effect: `dead` only grows, and a gain without consent changes nothing.
4. A stale file suspends, and destroys nothing: `Model.load`.
"""

import dataclasses
import enum
from typing import NamedTuple

ORGANIZATIONS = ("o-acme", "o-shop")
SOURCES = frozenset({"red", "blue"})
FIELDS = frozenset({"email", "card", "total"})


class Principal(NamedTuple):
    account: str
    kind: str = "root"
    name: str = ""

    def __str__(self):
        return f"arn:aws:iam::{self.account}:{self.kind}" + f"/{self.name}" * bool(self.name)


class Key(NamedTuple):
    """An access key, or with a token a session. A replaced secret is another key with the same ID."""

    number: int
    access_key: str
    secret_key: str
    token: str = ""

    def __str__(self):
        return f"#{self.number} {self.access_key}"


class Fact(NamedTuple):
    """`kind` is principal, key, certificate, right, loan (of another account's queue), network or quota."""

    kind: str
    holder: Principal
    item: object = ""

    def __str__(self):
        return f"{self.kind} {self.item} of {self.holder}" if self.item else f"{self.kind} {self.holder}"


class Event(NamedTuple):
    """The source `all` matches every pattern."""

    number: int
    source: str


class Route(NamedTuple):
    """The way of events to one receiver. `kind` is retained or classic for a subscription, role or network for a rule."""

    kind: str
    account: str
    name: str = ""


class Stop(enum.Enum):
    """Why an event does not arrive: not yet, or not at all."""

    WAITS = enum.auto()
    REFUSED = enum.auto()


class Limit(NamedTuple):
    sources: frozenset = SOURCES
    shown: frozenset = FIELDS
    hidden: frozenset = frozenset()

    @property
    def fields(self):
        return self.shown - self.hidden

    def is_wider_than(self, other):
        return bool(self.sources - other.sources or self.fields - other.fields)


class Grants(NamedTuple):
    """The policy of a bus. `limits` has pairs of an account or organization and its `Limit`; all that apply hold together."""

    allowed: frozenset = frozenset()
    barred: frozenset = frozenset()
    limits: frozenset = frozenset()

    def allow(self, grantee):
        return self._replace(allowed=self.allowed | {grantee}, barred=self.barred - {grantee})

    def disallow(self, grantee):
        """An account stays out although an organization is allowed, until it is allowed by its own name."""
        is_barred = grantee not in ORGANIZATIONS and self.allowed.intersection(ORGANIZATIONS)
        return self._replace(allowed=self.allowed - {grantee}, barred=self.barred | {grantee} if is_barred else self.barred)

    def limit_of(self, grantee):
        return dict(self.limits).get(grantee, Limit())

    def limited(self, grantee, limit):
        return self._replace(limits=frozenset((dict(self.limits) | {grantee: limit}).items()))

    def restored(self, earlier):
        """The Allows of both times, and the Denies of either."""
        return Grants(self.allowed & earlier.allowed, self.barred | earlier.barred, self.limits | earlier.limits)


class Guardrail(NamedTuple):
    denied: frozenset = frozenset()
    attached: frozenset = frozenset()


@dataclasses.dataclass
class Subscription:
    sources: frozenset = SOURCES
    is_paused: bool = False
    # Revoked by the owner of a retained bus, or cancelled by the subscriber of a classic one.
    is_ended: bool = False


@dataclasses.dataclass
class File:
    """What a file declares. Each version is a frozen set of facts."""

    present: frozenset = frozenset()
    newest: frozenset = frozenset()
    versions: list = dataclasses.field(default_factory=list)

    @property
    def is_stale(self):
        return self.present != self.newest


class Model:
    def __init__(self):
        self.facts, self.dead, self.inactive = set(), set(), set()
        self.files = {"accounts": File(), "settings": File(), "identities": File()}
        # By account.
        self.homes, self.organizations, self.suspended_accounts = {}, {}, set()
        self.guardrails = {}
        self.grants = {"retained": Grants(), "classic": Grants()}
        self.subscriptions = {}
        # Every secret that the webhook source has had, and the present one.
        self.source_secrets, self.source_secret, self.is_source_paused = [], None, False

    # Changes

    def add(self, *facts):
        self.facts |= set(facts) - self.dead

    def remove(self, *facts):
        """A principal takes all that it has with it, whatever has made that. A root takes its account."""
        leaving = {fact.holder for fact in facts if fact.kind == "principal"}
        gone = {fact for fact in self.facts if fact in facts or fact.holder in leaving or Principal(fact.holder.account) in leaving}
        self.facts -= gone
        self.dead |= {fact for fact in gone if fact.kind == "key"}

    def load(self, name, version, is_confirmed=False):
        """A file that the cell has had before changes no fact, unless that is confirmed. It only suspends what it lacks."""
        file = self.files[name]
        file.present = version
        if version in file.versions and not is_confirmed:
            return
        self.remove(*file.newest - version)
        self.add(*version - file.newest)
        file.newest = version
        if version not in file.versions:
            file.versions.append(version)

    # Questions

    def all(self, kind):
        return sorted(fact for fact in self.facts if fact.kind == kind)

    def has(self, kind, holder, item=""):
        return Fact(kind, holder, item) in self.facts

    def is_suspended(self, fact):
        lacking = set().union(*(file.newest - file.present for file in self.files.values()))
        return fact.kind != "quota" and (fact in lacking or Fact("principal", fact.holder) in lacking)

    def holds(self, fact):
        return fact in self.facts and fact not in self.inactive and not self.is_suspended(fact)

    def works(self, fact):
        """Whether a key, a certificate or a role lets anybody in."""
        return self.holds(fact) and fact.holder.account not in self.suspended_accounts

    def names(self, account):
        """The names under which a guardrail or a grant can address an account."""
        return {account, self.organizations.get(account)}

    def may(self, principal, right):
        if any(right in each.denied and each.attached & self.names(principal.account) for each in self.guardrails.values()):
            return False
        return principal.kind == "root" or self.holds(Fact("right", principal, right))

    def is_admitted(self, kind, account):
        grants = self.grants[kind]
        return bool(grants.allowed & self.names(account)) and account not in grants.barred

    def outcome(self, route, event):
        """The fields with which an event arrives now, or a `Stop`."""
        if route.kind in self.grants:
            return self._subscribed(route, event)
        if route.kind == "role":
            needed = Fact("right", Principal(route.account, "role", route.name), "send")
        else:
            needed = Fact("network", Principal(route.account), route.name)
        if route.account in self.suspended_accounts:
            return Stop.WAITS
        if needed not in self.facts:
            return Stop.REFUSED
        return FIELDS if self.holds(needed) else Stop.WAITS

    def _subscribed(self, route, event):
        subscription = self.subscriptions.get(route)
        if not subscription or subscription.is_ended:
            return Stop.REFUSED
        if subscription.is_paused or route.account in self.suspended_accounts or not self.is_admitted(route.kind, route.account):
            return Stop.WAITS if route.kind == "retained" else Stop.REFUSED
        limits = [limit for grantee, limit in self.grants[route.kind].limits if grantee in self.names(route.account)]
        if event.source != "all" and event.source not in subscription.sources.intersection(*(limit.sources for limit in limits)):
            return Stop.REFUSED
        return FIELDS.intersection(*(limit.fields for limit in limits))
