// One subscription of either kind, over its whole way from the owner's bus to the receiver.
import { ownArn } from "../api/catalog.js";
import { call } from "../api/client.js";
import { now } from "../api/session.js";
import { account } from "../ui/accounts.js";
import { activityCard } from "../ui/activity.js";
import { code } from "../ui/code.js";
import { dialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { date, duration, number, relative } from "../ui/format.js";
import { attention } from "../ui/health.js";
import { live } from "../ui/live.js";
import { describe, lettersUrl, resource } from "../ui/names.js";
import { table } from "../ui/table.js";
import { behind, isLagKnown, verdictOf } from "../ui/verdict.js";
import {
  button,
  card,
  empty,
  facts,
  failure,
  heading,
  link,
  muted,
  notice,
  padded,
  stat,
  toast,
} from "../ui/widgets.js";
import { drawWay } from "./map.js";
import { retainedKind } from "./subscriber.js";
import { classicKind } from "./subscription-classic.js";

/**
 * @typedef {object} Kind What differs between the two kinds.
 * @property {Content} controls
 * @property {Content} removal
 * @property {Call[]} retries
 * @property {Record<string, Content>} details
 * @property {string} [letters] The page of its letters, while it has none.
 * @property {import("../ui/activity.js").Activity} [activity]
 */

const day = 86400000;

/** @type {Record<string, string>} */
const causes = {
  account: "It waits for your account",
  storage: "It waits for free storage",
  target: "It waits for its receiver",
  permission: "It waits for the owner's permission",
  key: "It waits for the key of the bus",
  bus: "Its bus has been deleted",
  owner: "It waits for the owner of the bus",
};

/** @type {Record<string, [Tone, string, string?]>} */
const stops = {
  ended: ["info", "It has reached its end point", "It reads no later events. You can rewind it."],
  revoked: ["bad", "The owner has revoked it", "It gets no more events, and can only be deleted."],
  withdrawn: ["bad", "It has lost the owner's permission"],
  guardrail: ["bad", "A guardrail stops its events"],
  void: ["bad", "Another account has changed its rule"],
  unbound: ["bad", "It is cancelled"],
  disabled: ["bad", "A rule is disabled, so nobody keeps its events"],
  unfinished: ["bad", "A part of it is missing"],
  unknown: ["info", "A part of its state is unknown"],
};

/** @param {Fields} subscription */
function notices({ verdict, reason, kind, isPaused, wait, expiry, state, records, queue }) {
  const [tone, title, text = reason] = stops[verdict] ?? [];
  const isUrgent = expiry - now() < day && (state !== "running" || queue?.isUnattended) && state !== "ended";
  const isRefused =
    ["void", "unbound", "unfinished"].includes(verdict) ||
    (verdict === "failing" &&
      records.some((/** @type {HealthRecord} */ one) => one.failure?.code === "NO_PERMISSIONS"));
  const repair =
    "Save the subscription again. That restores its role, its rules and their targets. Then redrive its letters.";
  const place = kind === "classic" ? "in your account, and do not expire" : "in the bus, within the retention";
  return [
    tone && notice(tone, title, text),
    wait && notice("warn", causes[wait.cause] ?? "It waits", wait.message),
    queue?.isUnattended && notice("bad", "Nobody receives from its queue", "Start its consumers, or unsubscribe."),
    isPaused && verdict !== "revoked" && notice("info", "It is paused", `Its events wait ${place}.`),
    isUrgent && notice("warn", "It is about to lose events", ["Its next event expires ", relative(expiry), "."]),
    kind === "classic" && isRefused && notice("info", "If a part was changed or deleted", repair),
  ];
}

/**
 * @param {Fields} subscription
 * @param {Kind} kind
 */
function figures(subscription, { letters }) {
  const { kind, verdict, nextSequence, waiting, retrying, letterCount, lastMatch, targets = [] } = subscription;
  const [tone, label] = verdictOf(subscription);
  const unknown =
    !isLagKnown(subscription) && (verdict === "revoked" ? "It reads no more" : "The owner has not told it");
  const atOwner = targets.reduce((/** @type {number} */ sum, /** @type {Fields} */ one) => sum + one.waiting, 0);
  const parts =
    kind === "classic"
      ? `${number(atOwner)} at the owner`
      : retrying > 0
        ? `${number(retrying)} of them have failed`
        : "Matching or not";
  /** @type {string | undefined} */
  const queue = subscription.records.flatMap((/** @type {HealthRecord} */ one) => one.letters ?? [])[0]?.queue;
  const url = (queue && lettersUrl(queue)) || letters;
  const place = nextSequence ? `At sequence ${number(nextSequence)}` : "Over its whole way";
  return h(
    "div",
    "stats",
    stat("State", label, place, (tone === "warn" || tone === "bad") && tone),
    stat("Lag in events", unknown ? "–" : number(waiting), unknown || parts),
    stat("Lag in time", !unknown && waiting === 0 ? "0 s" : behind(subscription) || "–", "The oldest that waits"),
    stat("Last match", relative(lastMatch), lastMatch ? date(lastMatch) : "None is known"),
    stat("Letters", number(letterCount), url && link(url, "Dead letters"), letterCount > 0 && "warn"),
  );
}

/**
 * Nothing unless it is a subscriber whose target is a queue that the user may see.
 * @param {Fields} subscription
 */
function queueFigures({ queue, target }) {
  if (!queue) return undefined;
  const { isPull, messages, oldestMilliseconds: oldest, idleMilliseconds: idle, isUnattended } = queue;
  const tone = isUnattended && "bad";
  const kind = isPull ? "Its unread events stay in the bus" : "It gets a copy of each event";
  return h(
    "div",
    "stats",
    stat(isPull ? "Pull queue" : "Queue", resource(target), kind),
    stat("Messages", number(messages), "Waiting and in flight"),
    stat("Oldest message", oldest === undefined ? "–" : duration(oldest / 1000), "Its age", tone),
    stat("Without a receive", duration(idle / 1000), "At most since the node's start", tone),
  );
}

/** @param {Fields} subscription */
function contractCard({ brokenFields = [] }) {
  const rows = table(/** @type {Fields[]} */ (brokenFields), [
    { title: "Field", cell: (row) => h("code", "", row.field) },
    { title: "Events", cell: (row) => [row.detailType ?? "Raw events", h("small", "muted line", row.source)] },
    { title: "Was", cell: (row) => row.was },
    { title: "Is now", cell: (row) => row.now },
    { title: "Changed", isNumber: true, cell: (row) => relative(row.since) },
  ]);
  const why = "The subscription reads these fields, and the publisher has changed them. It may be missing events.";
  return rows && card("Changed fields", [rows, h("footer", "muted", why)]);
}

/** @param {Fields} subscription */
function gapsCard({ gaps = [], targets = [] }) {
  /** @type {Fields[]} */
  const all = [...gaps, ...targets.flatMap((/** @type {Fields} */ one) => one.missing ?? [])];
  const rows = table(all, [
    {
      title: "Published",
      cell: (gap) => (gap.before ? `Before ${date(gap.before)}` : `${date(gap.from)} to ${date(gap.until)}`),
    },
    ...(gaps.length > 0
      ? [{ title: "From sequence", isNumber: true, cell: (/** @type {Fields} */ gap) => String(gap.firstSequence) }]
      : []),
    { title: "Events", isNumber: true, cell: (gap) => number(gap.count) },
  ]);
  const why =
    gaps.length > 0
      ? "It has missed these events: they had expired, could not be read, or were too costly to filter."
      : "These events were discarded. The owner of the bus can replay them from an archive.";
  return rows && card("Gaps", [rows, h("footer", "muted", why)]);
}

/** @param {Fields} answer Of ExplainSubscriber. */
const missesTable = ({ events }) =>
  table(/** @type {Fields[]} */ (events), [
    { title: "Event", cell: (one) => [one.detailType ?? "Raw event", h("small", "muted line", relative(one.time))] },
    { title: "Why not", cell: (one) => one.reasons.map((/** @type {string} */ text) => h("span", "line", text)) },
  ]) ?? empty("None", "The filter matches all of the latest events that you may see.");

/** @param {string} subscriber */
const showMisses = (subscriber) =>
  call("inspect", "ExplainSubscriber", { subscriber })
    .then(missesTable, failure)
    .then((content) => dialog("The latest events that did not match", content));

/** @param {Fields} subscription */
function patternCard({ kind, subscriber, pattern, metadataPattern, systemMetadataPattern, state }) {
  const scopes = {
    "The metadata must match": metadataPattern,
    "The system metadata must match": systemMetadataPattern,
  };
  const shown = [
    pattern && code(pattern),
    ...Object.entries(scopes).map(([title, text]) => text && [muted(title), code(text)]),
  ].filter(Boolean);
  const none =
    kind === "classic" && !state
      ? empty("Not known", "The owner's cell has not told it.")
      : empty("No pattern", "It gets every event that the owner shares.");
  const ask = subscriber && shown.length > 0 && button("Why no match?", () => showMisses(subscriber));
  return card("Pattern", shown.length > 0 ? padded(shown) : none, ask);
}

/**
 * A broken contract has a card of its own.
 * @param {HealthRecord} record
 */
const hasOwnRow = ({ state, letters = [], waiting }) => state !== "broken" || letters.length > 0 || waiting > 0;

/** @param {Call[]} calls */
const retry = (calls) =>
  Promise.all(calls.map(({ service, operation, input }) => call(service, operation, input))).then(
    () => toast("Waiting events are attempted again. Dead letters need a redrive"),
    (error) => dialog("Retry now", failure(error)),
  );

/**
 * @param {string} name Its name, or the ARN of its rule or subscriber.
 * @param {View} view
 */
async function page(name, { signal, reload }) {
  /** @returns {Promise<Fields>} */
  async function read() {
    /** @type {{ subscriptions: Fields[] }} */
    const { subscriptions } = await call("inspect", "ListSubscriptions", { name }, signal);
    const found = subscriptions.find(({ inbox }) => inbox?.endsWith(`/subscription-${name}`)) ?? subscriptions[0];
    if (!found) throw new Error(`You have no subscription ${describe(name).name}, or your policies hide it.`);
    return found;
  }
  const first = await read();
  const kind = first.kind === "classic" ? classicKind(first, reload) : await retainedKind(first, reload);
  const unread = [first];
  const state = live(signal, async () => {
    const present = unread.pop() ?? (await read());
    // The buttons belong to the state that the page was loaded with.
    const isChanged =
      present.isPaused !== first.isPaused || (present.verdict === "revoked") !== (first.verdict === "revoked");
    return [
      isChanged && notice("info", "Its state has changed since this page was loaded", "", button("Reload", reload)),
      notices(present),
      figures(present, kind),
      queueFigures(present),
      h("section", "card", drawWay(present)),
      attention({ records: present.records.filter(hasOwnRow) }),
      contractCard(present),
      gapsCard(present),
    ];
  }, [1, 3]);
  const bus = describe(first.bus);
  const mayRetry = kind.retries.length > 0 && !first.isPaused && first.verdict !== "revoked";
  const controls = [mayRetry && button("Retry now", () => retry(kind.retries)), kind.controls, kind.removal];
  const subtitle = [`Subscription to the ${first.kind} bus ${bus.name} of `, account(bus.account)];
  return [
    heading(first.name, subtitle, controls, link("#/subscriptions", "Subscriptions")),
    state,
    kind.activity && activityCard(kind.activity, signal),
    h("div", "columns", patternCard(first), card("Details", padded(facts(kind.details)))),
  ];
}

/** @param {View} view */
export const subscriptionPage = (view) => page(view.params[0], view);

/** @param {View} view */
export const subscriberPage = (view) => page(ownArn("events", `subscriber/${view.params.join("/")}`), view);
