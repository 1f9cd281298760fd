// Shows health records. Every page with a target or its owner uses these parts, so that all tell the same.
import { letterCount, narrow, readHealth } from "../api/health.js";
import { h } from "./dom.js";
import { count, number, relative, sentence } from "./format.js";
import { live } from "./live.js";
import { describe, href, lettersUrl, resource, ruleOf, subscriptionUrl } from "./names.js";
import { table } from "./table.js";
import { badge, card, link, notice } from "./widgets.js";

/** @typedef {(record: HealthRecord) => unknown} Scope */

const shownRecords = 5;
const states = ["failing", "broken", "recovering", "letters", "holding", "paused"];

/** @type {Record<string, string>} */
const kinds = { schedule: "Schedules of", source: "MQTT source", reader: "Subscriber" };

const byDeleting = "they then become dead letters, or are lost if keeping is off and they have no dead-letter queue.";

const atNextRetry =
  "These become dead letters at their next retry, within ten minutes. They wait longer while the former target is paused or has no worker. With strictCompatibility, or if no letter could be stored, the retries go on.";

/**
 * How the events of anything but a rule get away from a former target, by its kind.
 * @type {Record<string, string>}
 */
const redirections = {
  Webhook: `To redirect them, edit the URL of the former webhook. Or delete it: ${byDeleting}`,
  Queue: `Repair the former queue, or delete it with its messages if nothing else needs it: ${byDeleting}`,
  Bus: `Repair the former bus, or delete it if nothing else needs it: ${byDeleting}`,
  Function: "To get them, start a worker under the former name. Deleting the function does not help.",
};

/**
 * The worst is 0, and what is fine comes last.
 * @param {Health} health
 */
export const severity = ({ records }) => Math.min(states.length, ...records.map(({ state }) => states.indexOf(state)));

/** @param {Health} health */
export const worst = (health) => health.records.find(({ state }) => states.indexOf(state) === severity(health));

/**
 * @param {HealthRecord} record
 * @returns {{ tone: Tone, label: string }}
 */
export function verdict(record) {
  if (record.state === "failing") return { tone: "bad", label: "Failing" };
  if (record.state === "paused") return { tone: "plain", label: "Paused" };
  if (record.state === "broken") return { tone: "bad", label: "Contract broken" };
  if (record.state === "holding") return { tone: "warn", label: "Holds the log" };
  if (record.state !== "letters") return { tone: "warn", label: sentence(record.state) };
  return { tone: "warn", label: letterCount(record) > 0 ? "Has letters" : "Lost events" };
}

/** @param {HealthRecord[]} records */
export function amounts(records) {
  /** @param {(record: HealthRecord) => number | undefined} figure */
  const total = (figure) => records.reduce((sum, record) => sum + (figure(record) ?? 0), 0);
  const [waiting, letters, lost] = [total((one) => one.waiting), total(letterCount), total((one) => one.discarded)];
  return [
    waiting > 0 && `${number(waiting)} waiting`,
    letters > 0 && count(letters, "letter"),
    lost > 0 && `${number(lost)} lost`,
  ].filter(Boolean);
}

/**
 * The records in which a resource is the owner, the target, or a former target. Versions of a function count for it.
 * @param {string} arn
 * @returns {Scope}
 */
export function about(arn) {
  /** @param {string} one */
  const identity = (one) => describe(one).url ?? one;
  const own = identity(arn);
  return ({ rule, target, former = [] }) =>
    [rule, target, ...former.map((one) => one.target)].some((one) => identity(one) === own);
}

/**
 * The records of the rules of a bus, and of what sends to it.
 * @param {string} arn
 * @returns {Scope}
 */
export const aboutBus = (arn) => (record) =>
  record.target === arn || (record.rule.includes(":rule/") && ruleOf(record.rule).busArn === arn);

/**
 * Of the targets of one kind.
 * @param {string} kind As `describe` names it.
 * @returns {Scope}
 */
export const aboutAll =
  (kind) =>
  ({ rule, target, former = [] }) =>
    [rule, target, ...former.map((one) => one.target)].some((one) => describe(one).kind === kind);

/**
 * The state of a resource. Its own badge stays green only if its targets are known to be fine.
 * @param {Health} health Narrowed to the resource.
 * @param {HTMLElement} [own] What it says of itself, such as Active.
 */
export function healthState(health, own = badge("good", "No failures")) {
  const record = worst(health);
  const other = !own.classList.contains("good") && [own, " "];
  if (!record) {
    if (!health.gap) return [own];
    return [other, h("span", { class: "badge plain", title: health.gap }, "Health unknown")];
  }
  const { tone, label } = verdict(record);
  const notes = [record.state === "failing" && record.failure?.code, ...amounts(health.records)].filter(Boolean);
  return [own.textContent !== label && other, badge(tone, label), h("small", "muted clamp", notes.join(" · "))];
}

/** @param {Content[]} content */
const below = (...content) => h("small", "muted clamp", content);

/** @param {HealthRecord} record */
function route({ kind, rule, target, id, account }) {
  // The rule behind a subscription has the name of its bus.
  const [, subscription] = (!account && rule.match(/:rule\/subscription-([^/]+)\/subscription-\1$/)) || [];
  if (subscription)
    return [
      resource(target),
      h("small", "muted line", "Subscription ", link(href(["subscriptions", subscription]), subscription)),
    ];
  const isSubscription = kind === "subscription" && !account && !describe(rule).url;
  const owner = isSubscription ? link(subscriptionUrl(rule), describe(rule).name) : resource(rule);
  const place = kind === "rule" && ruleOf(rule).bus !== "default" && ` on ${ruleOf(rule).bus}`;
  return [
    h("span", { title: id && `Target ${id}` }, resource(target)),
    h("small", "muted line", kinds[kind] ?? sentence(kind), " ", owner, place),
  ];
}

/** @param {HealthRecord} record */
function stateCell(record) {
  const { tone, label } = verdict(record);
  const pending = record.pendingNotices?.join(", ");
  return [
    badge(tone, label),
    record.since && h("small", "muted line", "Began ", relative(record.since)),
    record.reportedAt && h("small", "muted line", "Reported ", relative(record.reportedAt)),
    pending && below(`Notice not sent yet: ${pending}`),
  ];
}

/** @param {HealthRecord} record */
const brokenCell = ({ brokenFields = [] }) =>
  brokenFields.map(({ field, was, now, detailType }) =>
    h("span", "line", h("code", "", field), detailType && ` of ${detailType}`, ` was ${was}, and is ${now}`),
  );

/** @param {HealthRecord} record */
const causeCell = ({ failure }) =>
  failure && [
    h("span", { class: "clamp", title: failure.message }, failure.message),
    below(
      [failure.code, failure.count && count(failure.count, "failure")].filter(Boolean).join(" · "),
      " · ",
      relative(failure.time),
    ),
  ];

/** @param {HealthRecord} record */
const commandCell = ({ command }) => command && h("span", "line", "To free the log, run ", h("code", "", command));

/** @param {HealthRecord} record */
function waitingCell({ waiting, oldest, former = [] }) {
  const earlier = former.reduce((sum, one) => sum + one.waiting, 0);
  return (
    waiting > 0 && [
      number(waiting),
      oldest && h("small", "muted line", "Oldest ", relative(oldest)),
      earlier > 0 && h("small", "muted line", `${number(earlier)} for a former target`),
    ]
  );
}

/** @param {HealthRecord} record */
const lettersCell = ({ kind, rule, letters = [], discarded, account }) => [
  letters.map((one) => {
    const text = count(one.count, "letter");
    // The letters of the other kinds name a schedule or a version, not what the record names.
    const url = !account && lettersUrl(one.queue, kind === "rule" || kind === "subscription" ? rule : undefined);
    const expiry = one.expires && h("small", "muted line", "First expires ", relative(one.expires));
    return h("div", "", url ? link(url, text) : text, expiry);
  }),
  discarded ? h("div", "", badge("bad", `${count(discarded, "event")} lost`)) : undefined,
];

/** @param {HealthRecord} record */
const eventsCell = ({ kind, rule, id }) =>
  kind === "rule" &&
  describe(rule).url &&
  link(href(["history"], { bus: ruleOf(rule).bus, rule: ruleOf(rule).name, target: id }), "Past events");

/**
 * @param {HealthRecord[]} records
 * @param {Column<HealthRecord>[]} [leading] Further columns.
 */
export function healthTable(records, leading = []) {
  /** @type {(column: Column<HealthRecord>) => Column<HealthRecord>[]} */
  const ifUsed = (column) => (records.some((one) => [column.cell(one)].flat(2).some(Boolean)) ? [column] : []);
  const rows = table(records, [
    ...leading,
    { title: "Target", cell: route },
    { title: "Health", cell: stateCell },
    { title: "Last failure", cell: (record) => [causeCell(record), brokenCell(record), commandCell(record)] },
    ...ifUsed({ title: "Waiting", isNumber: true, cell: waitingCell }),
    ...ifUsed({ title: "Letters", isNumber: true, cell: lettersCell }),
    ...ifUsed({ title: "", cell: eventsCell }),
  ]);
  rows?.classList.add("health");
  return rows;
}

/** @param {HealthRecord[]} records */
export function tally(records) {
  const failing = records.filter(({ state }) => state === "failing").length;
  const paused = records.filter(({ state }) => state === "paused").length;
  const broken = records.filter(({ state }) => state === "broken").length;
  const others = records.length - broken - failing - paused;
  return [
    failing > 0 && badge("bad", `${number(failing)} failing`),
    broken > 0 && badge("bad", count(broken, "broken contract")),
    others > 0 && badge("warn", `${number(others)} with waiting, dead or lost events`),
    paused > 0 && badge("plain", `${number(paused)} paused`),
  ];
}

/** @param {Health} health */
export const gapNotice = ({ gap, records }) =>
  gap && notice("info", records.length > 0 ? "This list is not complete" : "Health unknown", gap);

/**
 * What still goes to earlier definitions of a target, and how it gets to the present one.
 * @param {HealthRecord} record
 */
const formerNotices = ({ kind, target, former = [] }) =>
  former.map((one) => {
    const isSame = one.target === target;
    const title = `${count(one.waiting, "event")} still ${one.waiting === 1 ? "goes" : "go"} to the former`;
    const isRemoved = !isSame && (kind === "rule" || kind === "subscription");
    const lines = [
      "An event keeps the target, input and role that it had when it was accepted.",
      !isSame && !isRemoved && redirections[describe(one.target).kind],
      isRemoved ? atNextRetry : "At their maximum age, they become dead letters by themselves.",
      "A redrive sends letters to the present target.",
    ];
    const name = [title, isSame ? " settings of " : " target ", resource(one.target)];
    return notice("warn", name, lines.filter(Boolean).join(" "));
  });

/**
 * Nothing if all is fine.
 * @param {Health} health
 * @param {number} [limit]
 */
export function attention(health, limit = shownRecords) {
  const { records } = health;
  if (records.length === 0) return gapNotice(health);
  const shown = records.slice(0, limit);
  const more = records.length > limit && link("#/health", `Show all ${number(records.length)}`, "button");
  const title = records.every(({ state }) => state === "paused") ? "Waiting" : "Needs attention";
  const notices = [shown.flatMap(formerNotices), gapNotice(health)];
  return card([title, tally(records)], [healthTable(shown), h("div", "part", notices)], more);
}

/**
 * The part of a page that shows what needs attention, and refreshes by itself.
 * @param {AbortSignal} signal
 * @param {Scope} scope
 */
export const healthPart = (signal, scope) => live(signal, async () => attention(narrow(await readHealth(), scope)));

/**
 * A state that refreshes by itself, for a heading or a row.
 * @param {AbortSignal} signal
 * @param {Scope} scope
 * @param {() => HTMLElement} own
 */
export const liveState = (signal, scope, own) =>
  live(signal, async () => healthState(narrow(await readHealth(), scope), own()));
