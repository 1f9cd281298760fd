// Draws accounts, buses, rules and targets. Each bus is a tree, so CSS lays it out and no lines cross.

import { call } from "../api/client.js";
import { narrow } from "../api/health.js";
import { tenant } from "../api/session.js";
import { prefix } from "../subscriptions/parts.js";
import { named } from "../ui/accounts.js";
import { code } from "../ui/code.js";
import { dialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { count, number, sentence } from "../ui/format.js";
import { aboutBus, amounts, severity, verdict, worst } from "../ui/health.js";
import { icon } from "../ui/icons.js";
import { lazy } from "../ui/live.js";
import { describe, href, ruleOf, subscriptionUrl } from "../ui/names.js";
import { lagText, stateOf } from "../ui/position.js";
import { verdictOf } from "../ui/verdict.js";
import { empty, link, notice } from "../ui/widgets.js";
import { grants } from "./sharing.js";

/** @typedef {Map<string, number>} Rates Events a minute, by ARN. Empty if the metrics cannot be read. */

const maximumSenders = 5;

/**
 * Nothing if it is not known.
 * @param {number | undefined} rate
 * @param {string} noun
 */
const perMinute = (rate, noun) =>
  rate !== undefined && `${rate > 0 && rate < 10 ? rate.toFixed(1) : number(Math.round(rate))} ${noun}/min`;

/**
 * @param {{ name: string, label?: Content, icon: import("../ui/icons.js").IconName, url?: string }} place
 * @param {Content} note
 * @param {string | false} [style]
 */
const node = (place, note, style) =>
  h(
    place.url ? "a" : "div",
    { class: `node ${style || ""}`, href: place.url, title: place.name },
    icon(place.icon),
    h("div", "", h("strong", "", place.label ?? place.name), h("small", "", note)),
  );

/** @param {Content[]} parts Those without a value are left out. */
const dotted = (...parts) => parts.filter(Boolean).flatMap((part, index) => (index > 0 ? [" · ", part] : [part]));

/**
 * @param {string} id
 * @param {Content} note
 * @param {{ url?: string, style?: string }} options
 */
const accountNode = (id, note, { url, style } = {}) =>
  node(
    { name: id, label: named(id, (name) => (name ? [name, " ", h("small", "", id)] : id)), icon: "account", url },
    note,
    style,
  );

/**
 * Nothing for this account.
 * @param {string} id
 */
const other = (id) => id && id !== tenant().account && named(id, (name) => (name ? `${name} (${id})` : id));

/**
 * @param {string} title
 * @param {() => Content} body
 */
const shield = (title, body) =>
  h("button", { class: "shield", title, "aria-label": title, onclick: () => dialog(title, body()) }, icon("shield"));

/**
 * The accounts that the policy of a bus lets put events, with their statements, and those whose events it gets by a subscription.
 * @param {Pick<MapBus, "name" | "arn" | "policy" | "subscriptions">} bus
 * @param {Health} health
 */
function senders(bus, health) {
  const records = health.records.filter(({ kind, target }) => kind === "subscription" && target === bus.arn);
  const rules = [...new Set([...records.map(({ rule }) => rule), ...(bus.subscriptions ?? [])])];
  const isInbox = rules.length > 0 && bus.name.startsWith(prefix);
  const subscriptions = rules.slice(0, maximumSenders).map((rule) => {
    const record = records.find((one) => one.rule === rule);
    const note = dotted(
      `Its bus ${ruleOf(rule).bus}`,
      record && verdict(record).label,
      ...amounts(record ? [record] : []),
    );
    const options = { url: subscriptionUrl(rule), style: record && verdict(record).tone };
    return h("li", record?.state === "failing" ? "broken" : "", accountNode(describe(rule).account, note, options));
  });
  /** @type {Map<string, Fields[]>} */
  const found = new Map();
  for (const { name, statement } of grants(bus.policy)) found.set(name, [...(found.get(name) ?? []), statement]);
  const shown = [...found].slice(0, maximumSenders).map(([name, statements]) =>
    h(
      "li",
      "",
      accountNode(name, statements.every((one) => one.Condition) ? "With conditions" : "By bus policy"),
      shield(`Policy from ${name} to ${bus.name}`, () => statements.map((one) => code(JSON.stringify(one)))),
    ),
  );
  const rest = found.size - shown.length;
  return h(
    "ul",
    "senders",
    !isInbox && h("li", "own", accountNode(tenant().account, "This account")),
    subscriptions,
    shown,
    rest > 0 && h("li", "", link(describe(bus.arn).url ?? "#/buses", count(rest, "more account"), "node more")),
  );
}

/**
 * @param {MapRule} rule
 * @param {string} target
 */
async function linkPolicy(rule, target) {
  const { verdict, lines, statement } = await call("inspect", "GetLinkPolicy", {
    bus: rule.bus,
    rule: rule.name,
    target,
  });
  const tone = verdict === "allowed" ? "good" : verdict === "denied" ? "bad" : "info";
  return [notice(tone, sentence(verdict), lines.join("\n")), statement && code(JSON.stringify(statement))];
}

/**
 * @param {MapRule} rule
 * @param {Health} health
 * @param {Rates} rates
 */
function ruleBranch(rule, health, rates) {
  const rate = rates.get(rule.arn);
  const own = narrow(health, (one) => one.rule === rule.arn);
  const targets = rule.targets.map((target) => {
    const place = describe(target.arn);
    const { records } = narrow(own, (one) => (one.id ? one.id === target.id : one.target === target.arn));
    const record = worst({ records });
    const isFailing = record?.state === "failing";
    const notes = [
      isFailing ? (record.failure?.code ?? "Failing") : place.kind,
      other(place.account),
      ...amounts(records),
    ];
    return h(
      "li",
      isFailing ? "broken" : rate ? "flowing" : "",
      place.account &&
        shield(`Policy from ${rule.name} to ${place.name}`, () => lazy(() => linkPolicy(rule, target.id))),
      node(place, dotted(...notes), record && verdict(record).tone),
    );
  });
  return h(
    "li",
    rate ? "flowing" : "",
    node(
      describe(rule.arn),
      dotted(other(rule.createdBy) && "Subscription", rule.isEnabled ? perMinute(rate, "matches") : "Disabled"),
      !rule.isEnabled && "off",
    ),
    h("ul", "branches targets", targets),
  );
}

/**
 * @param {MapBus} bus
 * @param {TenantMap} map
 * @param {Health} health
 * @param {Rates} rates
 */
function busTree(bus, map, health, rates) {
  /** @param {MapRule} rule */
  const rank = (rule) => severity(narrow(health, (one) => one.rule === rule.arn));
  const rules = map.rules.filter((rule) => rule.bus === bus.name);
  rules.sort((left, right) => rank(left) - rank(right) || left.name.localeCompare(right.name));
  const rest = bus.rules - rules.length;
  const rate = rates.get(bus.arn);
  return h(
    "div",
    "tree",
    senders(bus, health),
    node(describe(bus.arn), rate === undefined ? count(bus.accepted, "event") : perMinute(rate, "events"), "info"),
    h(
      "ul",
      "branches rules",
      rules.map((rule) => ruleBranch(rule, health, rates)),
      rest > 0 && h("li", "", link(href(["buses", bus.name]), count(rest, "more rule"), "node more")),
      bus.rules === 0 && h("li", "", link(href(["buses", bus.name, "new-rule"]), "Create a rule", "node more")),
    ),
  );
}

/**
 * @param {Fields} status As the subscriber or the owner of its bus sees it.
 * @param {Health} health
 * @param {number} [rate] Of its bus.
 */
function subscriberBranch(status, health, rate) {
  const [place, target] = [describe(status.subscriber), describe(status.target)];
  const [tone, label] = stateOf(status);
  const record = worst(narrow(health, ({ rule }) => rule === status.subscriber));
  const notes = [label, lagText(status)];
  // A subscriber also fails while it waits for the owner, which is no fault of its target.
  const isBroken = record?.state === "failing" && (status.wait?.cause ?? "target") === "target" && tone !== "bad";
  const faults = [
    isBroken ? (record.failure?.code ?? "Failing") : target.kind,
    other(place.account),
    ...(record ? amounts([{ ...record, waiting: 0 }]) : []),
  ];
  const style = tone === "plain" ? "off" : (tone === "warn" || tone === "bad") && tone;
  const targetStyle = isBroken ? "bad" : Boolean(record && record.state !== "failing") && "warn";
  const wire = rate && tone === "good" ? "flowing" : "";
  return h(
    "li",
    wire,
    node(place, notes.filter(Boolean).join(" · "), style),
    h("ul", "branches targets", h("li", isBroken ? "broken" : wire, node(target, dotted(...faults), targetStyle))),
  );
}

/**
 * @param {RetainedMap["buses"][number]} bus
 * @param {Health} health
 * @param {Rates} rates
 */
function retainedTree({ arn, log, policy, subscribers, hasMore }, health, rates) {
  const place = describe(arn);
  const rate = rates.get(arn);
  const notes = [
    log?.keyProblem ? "Its key cannot be used" : log ? `${count(log.events, "event")} retained` : "Retained bus",
    rate !== undefined && perMinute(rate, "events"),
  ];
  const owner = h("ul", "senders", h("li", "", accountNode(place.account, "Owner of the bus")));
  const page = place.url ?? "#/subscriptions";
  return h(
    "div",
    "tree",
    place.url ? senders({ name: place.name, arn, policy }, health) : owner,
    node(
      place,
      notes.map((note) => note && h("span", "line", note)),
      log?.keyProblem ? "bad" : "info",
    ),
    h(
      "ul",
      "branches rules",
      subscribers?.map((one) => subscriberBranch(one, health, rate)),
      hasMore && h("li", "", link(page, "More subscribers", "node more")),
      !subscribers?.length &&
        h("li", "", link(page, subscribers && place.url ? "No subscribers" : "Unknown", "node more")),
    ),
  );
}

/** @param {RetainedMap} retained */
function omissions({ moreBuses, hasMoreSubscribers, problem }) {
  const links = [
    moreBuses > 0 && link("#/buses", `${moreBuses} more retained ${moreBuses === 1 ? "bus" : "buses"}`),
    hasMoreSubscribers && link("#/subscriptions", "All subscriptions"),
  ];
  return [
    problem && notice("info", "The map may lack retained buses or subscribers", problem),
    links.some(Boolean) && h("footer", "actions", links),
  ];
}

/**
 * @param {TenantMap} map
 * @param {Health} health
 * @param {Rates} rates
 * @param {RetainedMap} [retained]
 */
export function drawMap(map, health, rates, retained) {
  const logs = retained?.buses ?? [];
  if (map.buses.length + logs.length === 0)
    return empty("No buses to show", "The map needs events:ListRules on a bus.");
  /**
   * An order that does not change with the rates.
   * @param {MapBus} bus
   */
  const rank = (bus) => 2 * severity(narrow(health, aboutBus(bus.arn))) + (bus.rules ? 0 : 1);
  const buses = [...map.buses].sort((left, right) => rank(left) - rank(right) || left.name.localeCompare(right.name));
  const legend = h(
    "div",
    "tree legend",
    ["Accounts", "Buses", logs.length > 0 ? "Rules and subscribers" : "Rules", "Targets"].map((title) =>
      h("span", "", title),
    ),
  );
  const trees = buses.map((bus) => busTree(bus, map, health, rates));
  // Retained buses come before the classic ones that have no rules.
  const used = buses.map((bus) => bus.rules > 0).lastIndexOf(true) + 1;
  trees.splice(used, 0, ...logs.map((bus) => retainedTree(bus, health, rates)));
  return [h("div", "map", legend, trees), retained && omissions(retained)];
}

/**
 * The way of one subscription, with the part that fails.
 * @param {Fields} subscription From ListSubscriptions.
 */
export function drawWay(subscription) {
  const [bus, [tone, label]] = [describe(subscription.bus), verdictOf(subscription)];
  /** @type {HealthRecord[]} */
  const own = subscription.records.filter((/** @type {HealthRecord} */ one) => one.kind !== "subscription");
  const isOfTarget = (subscription.wait?.cause ?? "target") === "target";
  const receivers = subscription.receivers.map((/** @type {string} */ arn) => {
    const records = isOfTarget ? own.filter(({ target }) => target === arn) : [];
    const record = worst({ records });
    const isFailing = record?.state === "failing";
    const note = dotted(describe(arn).kind, isFailing && (record.failure?.code ?? "Failing"), ...amounts(records));
    return h("li", isFailing ? "broken" : "", node(describe(arn), note, record && verdict(record).tone));
  });
  const isAtReceiver = subscription.verdict === "failing" && isOfTarget && own.some(({ state }) => state === "failing");
  const isStopped = tone === "bad" && !isAtReceiver;
  const style = tone === "plain" ? "off" : isStopped && "bad";
  const branch = h(
    "li",
    isStopped ? "broken" : "",
    node({ name: subscription.name, icon: "rule" }, dotted("Subscription", style && label), style),
    h("ul", "branches targets", receivers),
  );
  return h(
    "div",
    "map",
    h(
      "div",
      "tree",
      h("ul", "senders", h("li", "", accountNode(bus.account, "Owner of the bus"))),
      node(bus, bus.kind, "info"),
      h("ul", "branches rules", branch),
    ),
  );
}
