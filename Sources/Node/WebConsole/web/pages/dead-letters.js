import { call } from "../api/client.js";
import { readHealth } from "../api/health.js";
import { isSubscription, LetterWalk } from "../api/letters.js";
import { activityCard, queueActivity } from "../ui/activity.js";
import { destructive, formDialog } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { bytes, count, duration, number, relative } from "../ui/format.js";
import { advanced, field, form, input } from "../ui/forms.js";
import { healthPart } from "../ui/health.js";
import { lazy } from "../ui/live.js";
import { describe, here, href, resource, subscriptionUrl } from "../ui/names.js";
import { periodIn, periodInput, periodOf } from "../ui/period.js";
import { isFound, searchBox, slice } from "../ui/search.js";
import { pageSize, table } from "../ui/table.js";
import {
  actions,
  badge,
  button,
  card,
  empty,
  facts,
  failure,
  heading,
  link,
  meter,
  muted,
  padded,
} from "../ui/widgets.js";
import { letterList, originOf } from "./letter-list.js";
import { sizeColumns } from "./queues.js";
import { purgeDialog, redriveDialog, sendDialog } from "./redrive.js";

/** Counting reads each letter, so a long queue is counted only on request. */
const pagesCountedAtOnce = 5;

/** @type {Record<string, string>} */
const reasonsNotToKeep = {
  account: "Off: this account has opted out",
  operator: "Off: the operator has turned it off",
  strictCompatibility: "Off: the node runs with strictCompatibility",
};

/** @param {View} view */
async function keeping({ reload }) {
  const state = await call("inspect", "GetLetterKeeping");
  /** @type {Call} */
  const change = { service: "inspect", operation: "SetLetterKeeping", input: { enabled: state.optedOut } };
  const loss = "Events that no dead-letter queue takes will be lost, in all regions. Existing letters stay.";
  const optIn = () =>
    formDialog("Keep letters?", {
      label: "Keep letters",
      fields: h("p", "", "Events that no dead-letter queue takes will be kept, if the operator allows it."),
      service: "inspect",
      request: () => change,
      done: reload,
    });
  const ownDays = state.ownRetentionSeconds === undefined ? "" : String(Math.ceil(state.ownRetentionSeconds / 86400));
  const setRetention = () =>
    formDialog("Retention of kept letters", {
      label: "Set retention",
      fields: [
        h("p", "", "Letters are deleted at this age, existing ones too. Leave it empty to let them stay."),
        field("Days", input("days", ownDays, { type: "number", min: "1", max: "3650" })),
      ],
      service: "inspect",
      request: ({ days }) => ({ ...change, input: { retentionSeconds: Number(days) * 86400 } }),
      done: reload,
    });
  return padded(
    facts({
      Keeping: state.enabled ? "On" : reasonsNotToKeep[state.disabledBy],
      Retention: state.retentionSeconds === undefined ? "Until redriven or purged" : duration(state.retentionSeconds),
      "In use": bytes(state.bytes),
      Limit: state.limitBytes === undefined ? "The account's storage" : bytes(state.limitBytes),
    }),
    actions(
      button("Set retention…", setRetention),
      state.optedOut ? button("Keep letters", optIn) : destructive("Stop keeping", loss, change, reload),
    ),
  );
}

/**
 * The letters of the account's subscriptions, as one queue for each.
 * @param {Health} health
 */
function subscriptionQueues({ records }) {
  /** @type {Map<string, QueueSize>} */
  const found = new Map();
  for (const { queue, count, oldest } of records.flatMap(({ letters = [] }) => letters)) {
    if (!isSubscription(queue)) continue;
    const { messages = 0, oldest: earlier = oldest } = found.get(queue) ?? {};
    found.set(queue, { queue, messages: messages + count, oldest: earlier && Math.min(earlier, oldest ?? earlier) });
  }
  return [...found.values()];
}

/**
 * Whose letters a kept queue has. Nothing for any other queue.
 * @param {string} name
 */
function keptFor(name) {
  const [, kind] = name.match(/^kept:([a-z-]+)\//) ?? [];
  return kind && `Kept letters of a ${kind.replace("-", " ")}`;
}

/** @param {Fields} row */
function queueName({ queue }) {
  const { name, account } = describe(queue);
  const [place, note] = isSubscription(queue) ? [queue, `Subscription to a bus of ${account}`] : [name, keptFor(name)];
  return [link(href(["dead-letters", place]), name), h("small", "muted clamp", note)];
}

/** @param {View} view */
export async function deadLetterQueuesPage(view) {
  const list = lazy(async () => {
    /** @type {[{ queues: QueueSize[], keptQueues?: QueueSize[], isCut: boolean, isKeptCut?: boolean }, Health]} */
    const [{ queues, keptQueues = [], isCut, isKeptCut }, health] = await Promise.all([
      call("inspect", "ListDeadLetterQueues"),
      readHealth(),
    ]);
    const all = [...queues, ...keptQueues, ...subscriptionQueues(health)];
    const found = all.filter(({ queue }) => isFound(view, describe(queue).name));
    found.sort((left, right) => (right.messages ?? 0) - (left.messages ?? 0));
    const { rows, footer } = slice(view, found);
    const none =
      all.length > 0
        ? empty("Nothing found", "No name contains this.")
        : empty("No dead-letter queues", "No target has one, and there are no kept letters that you may read.");
    return [
      table(rows, [{ title: "Name", cell: queueName }, ...sizeColumns]) ?? none,
      (isCut || isKeptCut) && h("footer", "muted", "There are more queues than can be listed."),
      footer,
    ];
  });
  return [
    heading(
      "Dead letters",
      "Events that could not be delivered. Fix the cause, then redrive them.",
      button("Refresh", view.reload),
    ),
    healthPart(view.signal, ({ letters, discarded }) => letters?.length || discarded),
    card("Dead-letter queues", list, searchBox(view)),
    card(
      "Letters that no dead-letter queue takes",
      lazy(() => keeping(view)),
    ),
  ];
}

/**
 * @param {Fields} choice
 * @param {View} view
 */
async function causes(choice, { signal, reload }) {
  const walk = new LetterWalk("GetDeadLetterCauses", choice);
  const isOwn = !isSubscription(choice.queue);
  const part = h("div", "part");
  const countAll = button("Count all", () => {
    countAll.disabled = true;
    walk.run(signal, show).catch((error) => part.append(failure(error, reload)));
  });
  /** @param {LetterGroup} group */
  const remedies = ({ reason, rule, target }) =>
    actions(
      button("Redrive…", () => redriveDialog({ ...choice, reason, target, ...(isOwn && { rule }) }, reload)),
      isOwn && button("Send…", () => sendDialog({ ...choice, reason, rule, target }, reload)),
    );
  function show() {
    const [groups, total] = [walk.groups, walk.count()];
    const rows = table(groups.slice(0, pageSize), [
      { title: "Cause", cell: (group) => badge("bad", group.reason) },
      { title: "Origin", cell: (group) => originOf(group.rule) },
      { title: "Target", cell: (group) => resource(group.target) },
      { title: "Letters", cell: (group) => meter(group.count / total, number(group.count)) },
      { title: "Oldest", isNumber: true, cell: (group) => relative(group.oldest) },
      { title: "", cell: remedies },
    ]);
    fill(
      part,
      rows ?? empty("No dead letters", "No failed delivery of your rules or schedules was found."),
      groups.length > pageSize && h("footer", "muted", `And ${count(groups.length - pageSize, "smaller group")}.`),
      walk.others > 0 && h("footer", "muted", `${count(walk.others, "message")} came from other queues or accounts.`),
      walk.withheld > 0 && h("footer", "muted", `Your policies hide ${count(walk.withheld, "letter")}.`),
      !walk.isComplete && h("footer", "actions", muted(`These are the oldest ${number(total)} letters.`), countAll),
    );
  }
  await walk.run(signal, show, pagesCountedAtOnce);
  return part;
}

/** @param {View} view */
function filters({ query }) {
  const rule = query.get("rule") ?? undefined;
  const fields = h(
    "div",
    "filters",
    h("div", "wide", field("Event ID", input("event", query.get("event") ?? ""))),
    field("Failed from", periodInput(query, "from")),
    field("To", periodInput(query, "to")),
  );
  const extra = [
    String(query) && link(here({}), "Show all letters", "button quiet"),
    rule && muted("Only those of ", originOf(rule)),
  ];
  const element = form(fields, { label: "Filter", style: "", extra }, async (values) =>
    location.assign(here({ rule, event: values.event.trim(), ...periodOf(values) })),
  );
  const details = advanced("Filter by event or period", element);
  details.open = ["rule", "event", "from", "to"].some((name) => query.has(name));
  return details;
}

/** @param {View} view */
export async function deadLettersPage(view) {
  const [queue] = view.params;
  const isOwn = !isSubscription(queue);
  const isQueue = isOwn && !queue.startsWith("kept:");
  const [rule, event] = ["rule", "event"].map((name) => view.query.get(name) || undefined);
  const filter = { rule: isOwn ? rule : undefined, eventIds: event && [event], ...periodIn(view.query) };
  const choice = { queue, ...filter };
  const which = Object.values(filter).some((value) => value !== undefined) ? "these" : "all";
  // A subscriber can only peek by the ID of an event. The rows then have their own actions.
  const isCountable = isOwn || !event;
  const controls = [
    isQueue && link(href(["queues", queue]), "Open queue", "button"),
    !isOwn && link(subscriptionUrl(queue), "Open subscription", "button"),
    isOwn && button("Send elsewhere…", () => sendDialog(choice, view.reload)),
    isOwn && button(`Purge ${which}…`, () => purgeDialog(choice, view.reload), "caution"),
    isCountable && button(`Redrive ${which}…`, () => redriveDialog(choice, view.reload), "primary"),
  ];
  /** @type {import("../ui/health.js").Scope} */
  const isHere = (record) =>
    (!rule || record.rule === rule) &&
    record.letters?.some((one) =>
      isOwn ? !isSubscription(one.queue) && describe(one.queue).name === queue : one.queue === queue,
    );
  const { name, account } = describe(queue);
  const way = queue.startsWith("kept:queue/")
    ? "Messages that have expired in their queue. A redrive puts them back."
    : "A redrive sends each letter to its own target again.";
  const subtitle = isOwn
    ? [keptFor(queue), way].filter(Boolean).join(". ")
    : `Events that did not get from the bus of ${account} to your account. A redrive sends them again.`;
  return [
    heading(isOwn ? queue : `Subscription ${name}`, subtitle, controls, link("#/dead-letters", "Dead letters")),
    healthPart(view.signal, isHere),
    h("section", "card", padded(filters(view))),
    isCountable &&
      card(
        "By cause",
        lazy(() => causes(choice, view)),
      ),
    card(
      "Letters",
      lazy(() => letterList(choice, view)),
    ),
    isQueue && activityCard(queueActivity(queue), view.signal),
  ];
}
