import { call } from "../api/client.js";
import { isDenied, parseObject } from "../api/http.js";
import { readSubscribers } from "../api/retained.js";
import { tenant } from "../api/session.js";
import { activityCard, queueActivity } from "../ui/activity.js";
import { code } from "../ui/code.js";
import { destructive, formDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { bytes, duration, number, relative } from "../ui/format.js";
import { field, input, queueCall, required } from "../ui/forms.js";
import { about, aboutAll, healthPart, healthState } from "../ui/health.js";
import { lazy, live } from "../ui/live.js";
import { describe, href, resource } from "../ui/names.js";
import { listCard } from "../ui/resources.js";
import { pager, position } from "../ui/table.js";
import { actions, badge, button, card, disclosure, empty, facts, heading, link, notice, stat } from "../ui/widgets.js";
import { summary } from "./events.js";
import { policyCard } from "./policy.js";
import { makeRuleButton } from "./rule-fields.js";

const pullNote = "Pull queue. Its unread events are in the bus, and are not counted here";

/** @type {Column<Fields>[]} */
export const sizeColumns = [
  { title: "Messages", isNumber: true, cell: (row) => number(row.messages) },
  { title: "Size", isNumber: true, cell: (row) => bytes(row.bytes) },
  { title: "Oldest", isNumber: true, cell: (row) => relative(row.oldest) },
];

/**
 * @param {string} [proposed]
 * @param {() => void} [done] By default, the page of the queue opens.
 */
export const createQueue = (proposed, done) =>
  formDialog("New queue", {
    label: "Create queue",
    fields: field(
      "Name",
      input("name", proposed, { readonly: Boolean(proposed), ...required }),
      "A name that ends with .fifo makes a FIFO queue.",
    ),
    request({ name }) {
      const Attributes = name.endsWith(".fifo") ? { FifoQueue: "true" } : undefined;
      return queueCall("CreateQueue", { QueueName: name, Attributes });
    },
    done: done ?? ((_, { name }) => location.assign(href(["queues", name]))),
  });

/**
 * The targets that send to a queue, or whose letters are in it.
 * @param {string} arn
 * @returns {import("../ui/health.js").Scope}
 */
const aboutQueue = (arn) => (record) => about(arn)(record) || record.letters?.some(({ queue }) => queue === arn);

/** @param {View} view */
export async function queuesPage(view) {
  const list = listCard("Queues", view, {
    async load(range) {
      const page = await call("inspect", "ListQueueSizes", range);
      return [page.queues, page.cursor];
    },
    nameOf: (row) => describe(row.queue).name,
    scope: (row) => aboutQueue(row.queue),
    columns: [
      { title: "Name", cell: (row) => [resource(row.queue), row.isPull && h("small", "muted line", pullNote)] },
      { title: "Deliveries", cell: (row) => healthState(row.health) },
      ...sizeColumns,
    ],
    none: { title: "No queues found", text: "Create a queue, and make it the target of a rule." },
    seconds: 5,
  });
  return [
    heading(
      "Queues",
      "Messages wait here until a consumer deletes them.",
      button("Create queue", () => createQueue(), "primary"),
    ),
    healthPart(view.signal, aboutAll("Queue")),
    list,
  ];
}

/** @param {string} name */
export const queueUrl = (name) => `${location.origin}/${tenant().account}/${name}`;

/** @param {string} name */
const readQueue = (name) => call("sqs", "GetQueueAttributes", { QueueUrl: queueUrl(name), AttributeNames: ["All"] });

/**
 * @param {string} name
 * @returns {Promise<Record<string, string>>}
 */
export const readAttributes = async (name) => (await readQueue(name)).Attributes;

/**
 * Says where the unread events of a pull queue are.
 * @param {string} arn
 */
async function pullNotice(arn) {
  const all = await readSubscribers().catch((error) => (isDenied(error) ? undefined : Promise.reject(error)));
  const own = all?.find(({ TargetArn }) => TargetArn === arn);
  if (all && !own)
    return notice("warn", "This pull queue has no subscriber", "It gets events only as the target of a subscriber.");
  const place = own
    ? ["the bus ", resource(own.EventBusArn), ", behind the position of ", resource(own.SubscriberArn)]
    : "the bus of its subscriber";
  return notice("info", "This is a pull queue", ["Its unread events are in ", place, ". Nothing else can send to it."]);
}

/** @param {Fields} message */
const messageRow = ({ id, time, group, attributes, isReceived, body = "This message cannot be read." }) =>
  disclosure(
    [relative(time), isReceived && badge("info", "In flight"), summary(body, parseObject(body))],
    () => [
      facts({ "Message ID": id, "Message group": group, ...attributes }),
      code(body),
      actions(makeRuleButton(body)),
    ],
    "row",
  );

/**
 * @param {string} queue
 * @param {boolean} isPull
 * @param {View} view
 */
async function messages(queue, isPull, view) {
  const page = await call("inspect", "PeekMessages", { queue, after: position(view).after });
  const more = page.cursor && (await call("inspect", "PeekMessages", { queue, after: page.cursor, limit: 1 })).cursor;
  return [
    h("div", "rows", page.messages.map(messageRow)),
    isPull
      ? empty("No stored messages", "A pull queue stores only slow, failed and redriven messages.")
      : empty("No messages", "Nothing waits here."),
    pager(view, more && page.cursor),
  ];
}

/** @param {View} view */
export async function queuePage(view) {
  const [name] = view.params;
  const QueueUrl = queueUrl(name);
  const { Attributes, IsPull: isPull = false } = await readQueue(name);
  const { QueueArn, Policy } = Attributes;
  const purging = isPull
    ? `The subscriber skips all unread events, and the stored messages of ${name} will be deleted for good.`
    : `All messages in ${name} will be deleted for good.`;
  const deleting = `${name} and its ${isPull ? "stored " : ""}messages will be deleted for good.`;
  const controls = [
    !isPull && link(href(["history"], { target: QueueArn }), "Past events", "button"),
    button("Refresh", view.reload),
    destructive("Purge queue", purging, queueCall("PurgeQueue", { QueueUrl }), view.reload),
    destructive(
      "Delete queue",
      isPull
        ? `${deleting} Its subscriber then waits at its position, and still holds the events of the bus.`
        : deleting,
      queueCall("DeleteQueue", { QueueUrl }),
      () => location.assign("#/queues"),
    ),
  ];
  const stats = live(view.signal, async () => {
    const present = await readAttributes(name);
    return h(
      "div",
      "stats",
      stat("Available", number(+present.ApproximateNumberOfMessages), isPull && "With a filter, an estimate"),
      stat("In flight", number(+present.ApproximateNumberOfMessagesNotVisible)),
      stat("Delayed", number(+present.ApproximateNumberOfMessagesDelayed)),
      stat("Retention", duration(+present.MessageRetentionPeriod), isPull && "Of stored messages"),
    );
  });
  const read = () => readAttributes(name);
  /** @param {string} text */
  const put = (text) => queueCall("SetQueueAttributes", { QueueUrl, Attributes: { Policy: text } });
  return [
    heading(name, QueueArn, controls, link("#/queues", "Queues")),
    healthPart(view.signal, aboutQueue(QueueArn)),
    isPull && lazy(() => pullNotice(QueueArn)),
    stats,
    activityCard(queueActivity(name), view.signal),
    card(
      isPull ? "Stored messages" : "Messages",
      lazy(() => messages(name, isPull, view)),
      h("span", "muted", "Viewing leaves them in the queue"),
    ),
    policyCard(
      Policy,
      { Action: isPull ? "sqs:ReceiveMessage" : "sqs:SendMessage", Resource: QueueArn },
      { read, put },
      view.reload,
    ),
  ];
}
