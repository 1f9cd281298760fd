// The account's subscriptions to buses of other accounts.
import { call } from "../api/client.js";
import { tenant } from "../api/session.js";
import { isDeniedByResource } from "../subscriptions/calls.js";
import { changesDialog } from "../subscriptions/dialog.js";
import { letterQueueOf, partsOf, partsOfInbox, prefix, readLocal, readRule, regionOf } from "../subscriptions/parts.js";
import { unsubscribe } from "../subscriptions/removal.js";
import { subscribe } from "../subscriptions/setup.js";
import { dialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { patternField } from "../ui/editing.js";
import { field, input, pair, required, select, variants } from "../ui/forms.js";
import { compact, parseField } from "../ui/json.js";
import { lazy } from "../ui/live.js";
import { describe, resource } from "../ui/names.js";
import { pager, pageSize, position, table } from "../ui/table.js";
import { actions, button, card, empty, failure, heading, muted, notice } from "../ui/widgets.js";
import { newSigningSecret as newSecret } from "./connection-form.js";
import { copyable } from "./source-forms.js";
import { targetState } from "./subscribers.js";

/** @typedef {import("../subscriptions/parts.js").Parts} Parts */
/** @typedef {import("../ui/forms.js").Values} Values */

/** @param {string} secret */
const showSecret = (secret) =>
  dialog(
    "Signing secret",
    notice("warn", "The secret is shown only this once", "The receiver verifies each request with it."),
    copyable("Secret", "Secret", secret),
  );

/**
 * @param {string} pattern
 * @param {string} title
 */
const shaped = (pattern, title) => ({ pattern, title });

/** @param {Partial<Values>} present */
function receiverFields({ queue, function: name, url, connection }) {
  const kinds = { queue: "Queue", webhook: "Webhook", function: "Function" };
  const menu = select("kind", kinds, (url && "webhook") || (name && "function") || "queue");
  const queueName = shaped("[\\w\\-]+(\\.fifo)?", "The name of a queue");
  const functionName = shaped("[\\w\\-]+(:[\\w$\\-]+)?", "The name of a function, optionally with :ALIAS");
  const parts = variants(menu, {
    queue: field("Queue", input("queue", queue, { ...queueName, ...required }), "It is created if it does not exist."),
    function: field("Function", input("function", name, { ...functionName, ...required })),
    webhook: pair(
      field("URL", input("url", url, { type: "url", placeholder: "https://", ...required })),
      field("Connection", input("connection", connection), "Without a name, a generated secret signs the requests."),
    ),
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
      const receiver = { queue, function: target, url, connection, newSecret, showSecret };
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
 */
function controls(parts, done) {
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
      done,
    });
  return actions(button("Edit", edit), button("Unsubscribe", remove, "caution"));
}

/** @param {Parts} parts */
async function stateOf({ rule, outer }) {
  try {
    const { targets } = await call("inspect", "DescribeSubscription", { rule }, undefined, regionOf(outer));
    return targetState(targets[0] ?? { state: "unfinished", reason: "Edit and save it again." });
  } catch (error) {
    if (isDeniedByResource(error)) return targetState({ state: "withdrawn", reason: "The owner does not allow it." });
    return targetState({ state: "unknown", reason: /** @type {Error} */ (error).message });
  }
}

/** @param {Parts} parts */
async function receiverOf({ inner }) {
  const arn = (await readRule(inner))?.target?.Arn;
  return arn ? [resource(arn), h("small", "muted clamp", describe(arn).kind)] : muted("–");
}

/** @param {View} view */
export async function subscriptionsPage(view) {
  const list = lazy(async () => {
    const input = { NamePrefix: prefix, NextToken: position(view).after, Limit: pageSize };
    const page = await call("events", "ListEventBuses", input);
    /** @type {Parts[]} */
    const all = page.EventBuses.flatMap((/** @type {Fields} */ bus) => partsOfInbox(bus) ?? []);
    const rows = table(all, [
      { title: "Name", cell: ({ outer }) => [outer.Name, h("small", "muted clamp", outer.EventBusName)] },
      { title: "Delivers to", cell: (parts) => lazy(() => receiverOf(parts)) },
      { title: "State", cell: (parts) => lazy(() => stateOf(parts)) },
      { title: "", cell: (parts) => controls(parts, view.reload) },
    ]);
    return [rows ?? empty("No subscriptions", "The owner of a bus must allow you first."), pager(view, page.NextToken)];
  });
  return [
    heading(
      "Subscriptions",
      "Receive events from the bus of another account.",
      button("Subscribe", () => editSubscription({}, view.reload), "primary"),
    ),
    card("Subscriptions", list),
  ];
}
