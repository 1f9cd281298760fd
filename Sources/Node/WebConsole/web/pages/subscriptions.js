// The account's subscriptions: to classic buses of other accounts, and to retained buses.

import { call } from "../api/client.js";
import { narrow, readHealth } from "../api/health.js";
import { isDenied } from "../api/http.js";
import { readSubscribers } from "../api/retained.js";
import { tenant } from "../api/session.js";
import { isDeniedByResource } from "../subscriptions/calls.js";
import { changesDialog } from "../subscriptions/dialog.js";
import { partsOfInbox, prefix, readRule } from "../subscriptions/parts.js";
import { unsubscribe } from "../subscriptions/removal.js";
import { dialog } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { number } from "../ui/format.js";
import { attention, healthPart, severity } from "../ui/health.js";
import { lazy, live } from "../ui/live.js";
import { describe, href, resource, ruleOf, subscriptionUrl } from "../ui/names.js";
import { subscriberState } from "../ui/position.js";
import { isFound, searchBox, slice } from "../ui/search.js";
import { table } from "../ui/table.js";
import { actions, button, card, empty, facts, failure, heading, link, muted, notice, padded } from "../ui/widgets.js";
import { targetState } from "./subscribers.js";
import { editSubscription, presentValues } from "./subscription-form.js";

/** @typedef {import("../subscriptions/parts.js").Parts} Parts */

/**
 * @typedef {object} Subscription
 * @property {string} rule The ARN of its rule, or of its subscriber.
 * @property {Parts} [parts] Those on a classic bus, unless it was made by hand.
 * @property {string} [bus] Where the rule of one without parts sends to.
 * @property {Fields} [subscriber] On a retained bus.
 */

/**
 * @param {Parts} parts
 * @param {() => void} done
 * @param {() => void} [removed]
 */
function controls(parts, done, removed = done) {
  const edit = () =>
    presentValues(parts).then(
      (present) => editSubscription(present, done),
      (error) => dialog(`Subscription ${parts.outer.Name}`, failure(error)),
    );
  const remove = () =>
    changesDialog(`Unsubscribe ${parts.outer.Name}?`, {
      label: "Unsubscribe",
      style: "danger",
      fields: h("p", "", "No more events will arrive. Your queues, functions and dead letters stay."),
      run: (changes) => unsubscribe(changes, parts),
      done: removed,
    });
  return actions(button("Edit", edit), button("Unsubscribe", remove, "caution"));
}

/**
 * The records of both legs: from the owner's bus to the account, and from there to the receiver.
 * @param {Subscription} subscription
 * @returns {import("../ui/health.js").Scope}
 */
const aboutSubscription =
  ({ rule, parts }) =>
  (record) =>
    record.rule === rule || (parts && record.rule.includes(":rule/") && ruleOf(record.rule).busArn === parts.inbox);

/**
 * Asks the cell of the bus, which may also be in another region than the records of this one.
 * @param {Subscription} subscription
 * @param {Health} all
 */
async function readState(subscription, all) {
  const { rule } = subscription;
  const { records, gap } = narrow(all, aboutSubscription(subscription));
  try {
    /** @type {{ targets: Fields[] }} */
    const { targets } = await call("inspect", "DescribeSubscription", { rule }, undefined, rule.split(":")[3]);
    const told = targets.flatMap((target) => target.health ?? []);
    const health = {
      gap,
      records: [...told, ...records.filter((one) => one.rule !== rule || told.length === 0)],
    };
    const target = targets.find(({ state }) => state !== "active") ?? targets[0];
    return { target: target ?? { state: "unfinished", reason: "Edit and save it again." }, health };
  } catch (error) {
    const target = isDeniedByResource(error)
      ? { state: "withdrawn", reason: "The owner does not allow it." }
      : { state: "unknown", reason: /** @type {Error} */ (error).message };
    return { target: /** @type {Fields} */ (target), health: { records, gap } };
  }
}

/** @param {Subscription} subscription */
async function receiverOf({ parts, bus, subscriber }) {
  const arn = parts ? (await readRule(parts.inner))?.target?.Arn : (subscriber?.TargetArn ?? bus);
  return arn ? [resource(arn), h("small", "muted clamp", describe(arn).kind)] : muted("–");
}

/**
 * Those that the console or the command has made, and those that were made by hand and have a role binding or a health record.
 * @param {Health} health
 * @returns {Promise<Subscription[]>}
 */
async function readSubscriptions(health) {
  /** @type {Map<string, Subscription>} */
  const found = new Map();
  for (const { kind, rule, target } of health.records)
    if (kind === "subscription" && describe(rule).account !== tenant().account) found.set(rule, { rule, bus: target });
  /** @type {string | undefined} */
  let after;
  do {
    const page = await call("inspect", "ListRoleBindings", { after, limit: 100 }).catch((error) => {
      if (!isDenied(error)) throw error;
      return { bindings: [] };
    });
    for (const { rule, bus } of page.bindings) if (describe(bus).url) found.set(rule, { rule, bus });
    after = page.cursor;
  } while (after);
  do {
    const page = await call("events", "ListEventBuses", { NamePrefix: prefix, NextToken: after, Limit: 100 });
    for (const parts of page.EventBuses.map(partsOfInbox))
      if (parts) found.set(parts.rule, { rule: parts.rule, parts });
    after = page.NextToken;
  } while (after);
  return [...found.values()];
}

/** @param {Subscription} subscription */
const busOf = ({ rule, subscriber }) => subscriber?.EventBusArn ?? ruleOf(rule).busArn;

/** @param {Subscription} subscription */
const urlOf = ({ rule, subscriber }) => (subscriber && describe(rule).url) || subscriptionUrl(rule);

/**
 * @param {Subscription} subscription
 * @param {() => void} done
 */
function rowControls(subscription, done) {
  if (subscription.subscriber) return actions(link(urlOf(subscription), "Manage", "button"));
  return subscription.parts ? controls(subscription.parts, done) : muted("Made by hand");
}

/** @param {View} view */
export async function subscriptionsPage(view) {
  const problem = h("div", "part");
  const list = lazy(async () => {
    const health = await readHealth();
    const retained = await readSubscribers().catch((error) => {
      fill(problem, failure(error));
      return [];
    });
    /** @type {Subscription[]} */
    const all = [
      ...(await readSubscriptions(health)),
      ...retained.map((subscriber) => ({ rule: subscriber.SubscriberArn, subscriber })),
    ];
    /** @param {Subscription} one */
    const rank = (one) => severity(narrow(health, aboutSubscription(one)));
    const found = all.filter((one) => isFound(view, one.rule, busOf(one)));
    found.sort(
      (left, right) => rank(left) - rank(right) || describe(left.rule).name.localeCompare(describe(right.rule).name),
    );
    const page = slice(view, found);
    /** @param {Subscription} one */
    const state = (one) =>
      one.subscriber
        ? call("inspect", "GetSubscriberStatus", { subscriber: one.rule }).then(subscriberState)
        : readState(one, health).then((known) => targetState(known.target, known.health));
    const rows = table(page.rows, [
      {
        title: "Name",
        cell: (one) => [link(urlOf(one), describe(one.rule).name), h("small", "muted clamp", busOf(one))],
      },
      { title: "Delivers to", cell: (one) => lazy(() => receiverOf(one)) },
      { title: "State", cell: (one) => lazy(() => state(one)) },
      { title: "", cell: (one) => rowControls(one, view.reload) },
    ]);
    const none =
      all.length > 0
        ? empty("Nothing found", "No name or bus contains this.")
        : empty("No subscriptions", "The owner of a bus must allow you first.");
    return [rows ?? none, page.footer];
  });
  return [
    heading(
      "Subscriptions",
      "Receive events from a retained bus, or from a classic bus of another account.",
      button("Subscribe", () => editSubscription({}, view.reload), "primary"),
    ),
    healthPart(view.signal, ({ kind, rule }) =>
      kind === "subscription"
        ? describe(rule).account !== tenant().account
        : kind === "subscriber" || ruleOf(rule).bus.startsWith(prefix),
    ),
    card("Subscriptions", [problem, list], searchBox(view)),
  ];
}

/** @param {View} view */
export async function subscriptionPage({ params: [rule], signal, reload }) {
  const { name, busArn } = ruleOf(rule);
  const { EventBuses } = await call("events", "ListEventBuses", { NamePrefix: prefix + name, Limit: 1 });
  const made = EventBuses[0] && partsOfInbox(EventBuses[0]);
  /** @type {Subscription} */
  const subscription = { rule, parts: made?.rule === rule ? made : undefined };
  const { parts } = subscription;
  const content = live(signal, async () => {
    const { target, health } = await readState(subscription, await readHealth());
    const details = facts({
      State: targetState(target, health),
      "Owner's bus": busArn,
      "Arrives on": target.target && resource(target.target),
      "Delivers to": parts && (await receiverOf(subscription)),
      "Waiting at the owner": number(target.waiting),
      "Dead-letter queue": target.deadLetterQueue && resource(target.deadLetterQueue),
    });
    const isRefused =
      ["void", "unbound"].includes(target.state) ||
      health.records.some(({ state, failure }) => state === "failing" && failure?.code === "NO_PERMISSIONS");
    const repair =
      "Choose Edit, and save the subscription. That restores its role, its rules and their targets. Then redrive its letters.";
    return [
      attention(health),
      parts && isRefused && target.state !== "withdrawn" && notice("info", "If a part was changed or deleted", repair),
      card("Details", padded(details)),
    ];
  });
  const buttons = [
    link(href(["dead-letters", rule]), "Letters at the owner", "button"),
    parts && link(href(["history"], { bus: parts.Name }), "Past events", "button"),
    parts && controls(parts, reload, () => location.assign("#/subscriptions")),
  ];
  return [heading(name, "Subscription", buttons, link("#/subscriptions", "Subscriptions")), content];
}
