// The account's subscriptions to buses of other accounts.

import { call } from "../api/client.js";
import { narrow, readHealth } from "../api/health.js";
import { isDenied } from "../api/http.js";
import { tenant } from "../api/session.js";
import { isDeniedByResource } from "../subscriptions/calls.js";
import { changesDialog } from "../subscriptions/dialog.js";
import { letterQueueOf, partsOf, partsOfInbox, prefix, readLocal, readRule } from "../subscriptions/parts.js";
import { unsubscribe } from "../subscriptions/removal.js";
import { subscribe } from "../subscriptions/setup.js";
import { dialog, secretDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { patternField } from "../ui/editing.js";
import { number } from "../ui/format.js";
import { field, input, pair, required, select, variants } from "../ui/forms.js";
import { attention, healthPart, severity } from "../ui/health.js";
import { compact, parseField } from "../ui/json.js";
import { lazy, live } from "../ui/live.js";
import { describe, href, resource, ruleOf, subscriptionUrl } from "../ui/names.js";
import { isFound, searchBox, slice } from "../ui/search.js";
import { table } from "../ui/table.js";
import { actions, button, card, empty, facts, failure, heading, link, muted, notice, padded } from "../ui/widgets.js";
import { newSigningSecret as newSecret } from "./connection-form.js";
import { copyable } from "./source-forms.js";
import { targetState } from "./subscribers.js";

/** @typedef {import("../subscriptions/parts.js").Parts} Parts */
/** @typedef {import("../ui/forms.js").Values} Values */
/** @typedef {{ rule: string, parts?: Parts, bus?: string }} Subscription One that was made by hand has no parts. */

/** @param {string} secret */
const showSecret = (secret) =>
  secretDialog(
    "Signing secret",
    notice("warn", "The secret is shown only this once", "The receiver verifies each request with it."),
    copyable("Secret", "Secret", secret),
  );

/**
 * @param {string} pattern
 * @param {string} title
 */
const shaped = (pattern, title) => ({ pattern, title });

/**
 * @param {string} [url]
 * @param {string} [connection]
 */
export const webhookFields = (url, connection) =>
  pair(
    field("URL", input("url", url, { type: "url", placeholder: "https://", ...required })),
    field("Connection", input("connection", connection), "Without a name, a generated secret signs the requests."),
  );

/** @param {Partial<Values>} values */
export const webhookReceiver = ({ url, connection }) => ({ url, connection, newSecret, showSecret });

/** @param {Partial<Values>} present */
function receiverFields({ queue, function: name, url, connection }) {
  const kinds = { queue: "Queue", webhook: "Webhook", function: "Function" };
  const menu = select("kind", kinds, (url && "webhook") || (name && "function") || "queue");
  const queueName = shaped("[\\w\\-]+(\\.fifo)?", "The name of a queue");
  const functionName = shaped("[\\w\\-]+(:[\\w$\\-]+)?", "The name of a function, optionally with :ALIAS");
  const parts = variants(menu, {
    queue: field("Queue", input("queue", queue, { ...queueName, ...required }), "It is created if it does not exist."),
    function: field("Function", input("function", name, { ...functionName, ...required })),
    webhook: webhookFields(url, connection),
  });
  return [field("Deliver to", menu), parts];
}

/**
 * @param {Partial<Values>} present Without a name for a new subscription.
 * @param {() => void} done
 */
function editSubscription(present, done) {
  const fixed = { readonly: Boolean(present.name), ...required };
  const name = shaped("[\\w.\\-]{1,51}", "Up to 51 letters, digits, dots, hyphens and underscores");
  const bus = shaped("arn:[a-z\\-]+:events:[a-z\\d\\-]+:\\d{12}:event-bus/[\\w.\\-\\/]+", "The ARN of a bus");
  changesDialog(present.name ? `Subscription ${present.name}` : "New subscription", {
    label: "Save subscription",
    fields: [
      field("Name", input("name", present.name, { ...name, ...fixed }), "Your rule on the owner's bus has this name."),
      field("ARN of the owner's bus", input("bus", present.bus, { ...bus, ...fixed })),
      patternField("Pattern", "pattern", present.pattern ?? '{"source": ["shop"]}'),
      receiverFields(present),
      field(
        "Dead-letter queue",
        input("letters", present.letters, shaped("[\\w\\-]+", "The name of a standard queue")),
        "Optional. It is created if it does not exist.",
      ),
    ],
    async run(changes, { name, bus, pattern, letters, queue, function: target, url, connection }) {
      parseField("The pattern", pattern);
      if (describe(bus).account === tenant().account)
        throw new Error("This is your own bus. Add a rule to it instead.");
      if (letters === queue) throw new Error("The dead-letter queue must be another queue.");
      const receiver = { queue, function: target, ...webhookReceiver({ url, connection }) };
      await subscribe(changes, partsOf(name, bus), { pattern: compact(pattern), receiver, letters });
    },
    done,
  });
}

/**
 * The values of the form for an existing subscription.
 * @param {Parts} parts
 * @returns {Promise<Partial<Values>>}
 */
async function presentValues(parts) {
  const [rule, local] = await Promise.all([readRule(parts.outer), readLocal(parts)]);
  const [, , service, , , ...rest] = (local.rule?.target?.Arn ?? "").split(":");
  const webhook = service === "events" ? local.destination : undefined;
  const connection = webhook?.ConnectionArn.split("/")[1];
  return {
    name: parts.outer.Name,
    bus: parts.outer.EventBusName,
    pattern: rule?.EventPattern ?? "",
    queue: service === "sqs" ? rest[0] : undefined,
    function: service === "lambda" ? rest.slice(1).join(":") : undefined,
    url: webhook?.InvocationEndpoint,
    connection: connection === parts.Name ? undefined : connection,
    letters: letterQueueOf(local.rule?.target),
  };
}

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
async function receiverOf({ parts, bus }) {
  const arn = parts ? (await readRule(parts.inner))?.target?.Arn : bus;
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

/** @param {View} view */
export async function subscriptionsPage(view) {
  const list = lazy(async () => {
    const health = await readHealth();
    const all = await readSubscriptions(health);
    /** @param {Subscription} one */
    const rank = (one) => severity(narrow(health, aboutSubscription(one)));
    const found = all.filter(({ rule }) => isFound(view, rule));
    found.sort(
      (left, right) => rank(left) - rank(right) || ruleOf(left.rule).name.localeCompare(ruleOf(right.rule).name),
    );
    const page = slice(view, found);
    /** @param {Subscription} one */
    const state = (one) => readState(one, health).then((known) => targetState(known.target, known.health));
    const rows = table(page.rows, [
      {
        title: "Name",
        cell: ({ rule }) => [
          link(subscriptionUrl(rule), ruleOf(rule).name),
          h("small", "muted clamp", ruleOf(rule).busArn),
        ],
      },
      { title: "Delivers to", cell: (one) => lazy(() => receiverOf(one)) },
      { title: "State", cell: (one) => lazy(() => state(one)) },
      { title: "", cell: ({ parts }) => (parts ? controls(parts, view.reload) : muted("Made by hand")) },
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
      "Receive events from the bus of another account.",
      button("Subscribe", () => editSubscription({}, view.reload), "primary"),
    ),
    healthPart(view.signal, ({ kind, rule }) =>
      kind === "subscription" ? describe(rule).account !== tenant().account : ruleOf(rule).bus.startsWith(prefix),
    ),
    card("Subscriptions", list, searchBox(view)),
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
