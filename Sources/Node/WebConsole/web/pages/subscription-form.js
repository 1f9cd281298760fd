// The form of a subscription, to a bus of either kind.
import { call } from "../api/client.js";
import { isRetained } from "../api/retained.js";
import { now, tenant } from "../api/session.js";
import { read } from "../subscriptions/calls.js";
import { changesDialog } from "../subscriptions/dialog.js";
import { letterQueueOf, partsOf, readLocal, readRule } from "../subscriptions/parts.js";
import { subscribe } from "../subscriptions/setup.js";
import { pullQueueName, putSubscriber, subscriberParts } from "../subscriptions/subscriber.js";
import { secretDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { patternField } from "../ui/editing.js";
import { checkbox, field, input, pair, required, select, valuesOf, variants } from "../ui/forms.js";
import { compact, parseField } from "../ui/json.js";
import { describe } from "../ui/names.js";
import { pointFields, positionOf } from "../ui/position.js";
import { muted, notice } from "../ui/widgets.js";
import { newSigningSecret as newSecret } from "./connection-form.js";
import { busMenu, filterBuilder, matchPreview } from "./filter-builder.js";
import { copyable } from "./source-forms.js";

/** @typedef {import("../subscriptions/parts.js").Parts} Parts */
/** @typedef {import("../ui/forms.js").Values} Values */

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

/**
 * Only a retained bus has pull queues. There they are the default, until the user has chosen or named a receiver.
 * @param {HTMLSelectElement} menu
 * @param {HTMLInputElement} queue
 * @param {HTMLInputElement} bus
 */
function offerPullQueue(menu, queue, bus) {
  const option = new Option("Pull queue", "pull");
  let isChosen = false;
  const noteChoice = () => {
    isChosen = true;
  };
  const follow = () => {
    const isOffered = isRetained(bus.value);
    if (isOffered === menu.contains(option)) return;
    const kind = menu.value === "pull" ? "queue" : menu.value;
    if (isOffered) menu.prepend(option);
    else option.remove();
    menu.value = isOffered && !isChosen && !queue.value ? "pull" : kind;
    menu.removeEventListener("input", noteChoice);
    menu.dispatchEvent(new Event("input"));
    menu.addEventListener("input", noteChoice);
  };
  menu.addEventListener("input", noteChoice);
  bus.addEventListener("input", follow);
  follow();
}

/**
 * @param {Partial<Values>} present
 * @param {HTMLInputElement} bus
 */
function receiverFields({ queue, function: name, url, connection }, bus) {
  const kinds = { queue: "Queue", webhook: "Webhook", function: "Function" };
  const menu = select("kind", kinds, (url && "webhook") || (name && "function") || "queue");
  const queueName = shaped("[\\w\\-]+(\\.fifo)?", "The name of a queue");
  const functionName = shaped("[\\w\\-]+(:[\\w$\\-]+)?", "The name of a function, optionally with :ALIAS");
  const queueInput = input("queue", queue, { ...queueName, ...required });
  const parts = variants(menu, {
    pull: muted("Your consumers read the bus through an SQS queue with the name of the subscription."),
    queue: field("Queue", queueInput, "It gets a copy of each event, and is created if it does not exist."),
    function: field("Function", input("function", name, { ...functionName, ...required })),
    webhook: webhookFields(url, connection),
  });
  offerPullQueue(menu, queueInput, bus);
  return [field("Deliver to", menu), parts];
}

/**
 * A subscriber of a retained bus keeps its receiver. Only a webhook can get another URL or connection.
 * @param {Partial<Values>} present
 */
function fixedReceiver({ queue, function: name, url, connection }) {
  if (!queue && !name) return webhookFields(url, connection);
  const control = input(queue ? "queue" : "function", queue ?? name, { readonly: true });
  return field(queue ? "Queue" : "Function", control, "For another receiver, create another subscription.");
}

/**
 * The fields that appear once the ARN is that of a retained bus.
 * @param {HTMLInputElement} bus
 */
function startFields(bus) {
  const start = pointFields("Start", {
    latest: "Now",
    week: "A week ago",
    time: "At a time",
    sequence: "At a sequence number",
    start: "At the beginning",
  });
  const part = h("fieldset", "stack", pair(start), checkbox("ordered", "Keep the order of each group"));
  const show = () => {
    part.hidden = part.disabled = !isRetained(bus.value);
  };
  bus.addEventListener("input", show);
  show();
  return part;
}

/** @param {Values} values */
const startOf = (values) => (values.point === "week" ? Math.floor(now() / 1000) - 7 * 86400 : positionOf(values));

/**
 * @param {Partial<Values>} present Without a name for a new subscription. That to a retained bus has its `subscriber`.
 * @param {() => void} done
 */
export function editSubscription(present, done) {
  const fixed = { readonly: Boolean(present.name), ...required };
  const name = shaped("[\\w.\\-]{1,51}", "Up to 51 letters, digits, dots, hyphens and underscores");
  const arn = shaped("arn:[a-z\\-]+:events:[a-z\\d\\-]+:\\d{12}:event-bus(v2)?/[\\w.\\-\\/]+", "The ARN of a bus");
  const bus = input("bus", present.bus, { ...arn, ...fixed });
  const hint = "On a retained bus, it cannot have wildcards. Leave it empty there to get every event.";
  const patternPart = patternField("Pattern", "pattern", present.pattern ?? '{"source": ["shop"]}', hint);
  const pattern = /** @type {HTMLTextAreaElement} */ (patternPart.querySelector("textarea"));
  const startTime = () => {
    const start = startOf(valuesOf(/** @type {HTMLFormElement} */ (bus.form)));
    return typeof start === "number" ? start : undefined;
  };
  changesDialog(present.name ? `Subscription ${present.name}` : "New subscription", {
    label: "Save subscription",
    fields: [
      field("Name", input("name", present.name, { ...name, ...fixed }), "The owner of the bus sees this name."),
      !present.name && busMenu(bus),
      field("ARN of the owner's bus", bus),
      !present.name && startFields(bus),
      filterBuilder(bus, pattern),
      patternPart,
      matchPreview(bus, pattern, startTime),
      present.subscriber && muted("A changed pattern applies from the present position on."),
      present.subscriber ? fixedReceiver(present) : receiverFields(present, bus),
      field(
        "Dead-letter queue",
        input("letters", present.letters, shaped("[\\w\\-]+", "The name of a standard queue")),
        "Optional. It is created if it does not exist.",
      ),
    ],
    async run(changes, values) {
      const { name, bus, letters, function: target, url, connection } = values;
      const isPull = values.kind === "pull";
      const queue = isPull ? pullQueueName(name, Boolean(values.ordered)) : values.queue;
      if (values.pattern.trim() || !isRetained(bus)) parseField("The pattern", values.pattern);
      if (letters === queue) throw new Error("The dead-letter queue must be another queue.");
      const receiver = { queue, isPull, function: target, ...webhookReceiver({ url, connection }) };
      const wanted = { pattern: compact(values.pattern), receiver, letters };
      if (isRetained(bus)) {
        const source = { bus, start: startOf(values), isOrdered: Boolean(values.ordered) };
        return putSubscriber(changes, subscriberParts(name), { ...wanted, ...source }, present.subscriber);
      }
      if (describe(bus).account === tenant().account)
        throw new Error("This is your own bus. Add a rule to it instead.");
      await subscribe(changes, partsOf(name, bus), wanted);
    },
    done,
  });
}

/**
 * @param {string} arn
 * @param {Fields | undefined} destination The webhook that was made for the subscription.
 * @param {string} ownConnection
 */
function receiverValues(arn, destination, ownConnection) {
  const [, , service, , , ...rest] = arn.split(":");
  const webhook = service === "events" ? destination : undefined;
  const connection = webhook?.ConnectionArn.split("/")[1];
  return {
    queue: service === "sqs" ? rest[0] : undefined,
    function: service === "lambda" ? rest.slice(1).join(":") : undefined,
    url: webhook?.InvocationEndpoint,
    connection: connection === ownConnection ? undefined : connection,
  };
}

/**
 * The values of the form for a subscription to a classic bus.
 * @param {Parts} parts
 * @returns {Promise<Partial<Values>>}
 */
export async function presentValues(parts) {
  const [rule, local] = await Promise.all([readRule(parts.outer), readLocal(parts)]);
  return {
    name: parts.outer.Name,
    bus: parts.outer.EventBusName,
    pattern: rule?.EventPattern ?? "",
    ...receiverValues(local.rule?.target?.Arn ?? "", local.destination, parts.Name),
    letters: letterQueueOf(local.rule?.target),
  };
}

/**
 * The values of the form for a subscription to a retained bus.
 * @param {Fields} subscriber
 * @returns {Promise<Partial<Values>>}
 */
export async function subscriberValues({ SubscriberArn }) {
  const present = await call("eventbridgev2", "DescribeSubscriber", { SubscriberArn });
  const [{ Name }, target] = [subscriberParts(present.Name), present.InvokeConfiguration.TargetArn];
  const isWebhook = describe(target).kind === "Webhook";
  const destination = isWebhook ? await read("events", "DescribeApiDestination", { Name }) : undefined;
  /** @type {Fields[]} */
  const filters = present.FilterConfiguration?.Filters ?? [];
  return {
    subscriber: SubscriberArn,
    name: present.Name,
    bus: present.EventBusArn,
    pattern: filters.find(({ Scope }) => Scope === "DATA")?.Pattern ?? "",
    ...receiverValues(target, destination, Name),
    letters: letterQueueOf({ DeadLetterConfig: present.OnFailureConfiguration }),
  };
}
