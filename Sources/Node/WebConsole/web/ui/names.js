// The URLs of pages, and short names for ARNs.
import { currentSession } from "../api/session.js";
import { h } from "./dom.js";

/** The kind and the section, by the type in the ARN. */
const endpoints = new Map([
  ["api-destination", ["Webhook", "destinations"]],
  ["connection", ["Connection", "connections"]],
  ["mqtt-destination", ["MQTT destination", "mqtt-destinations"]],
]);

/**
 * @param {string[]} parts
 * @param {Record<string, string | undefined>} [query]
 */
export function href(parts, query = {}) {
  const search = new URLSearchParams(Object.entries(query).flatMap(([key, value]) => (value ? [[key, value]] : [])));
  return `#/${parts.map(encodeURIComponent).join("/")}${String(search) && `?${search}`}`;
}

/**
 * The present page with another query.
 * @param {Record<string, string | undefined>} query
 */
export const here = (query) => (location.hash.split("?")[0] || "#/") + href([], query).slice(2);

/**
 * @param {string} arn
 * @returns {{ name: string, kind: string, account: string, icon: import("./icons.js").IconName, url?: string }}
 */
export function describe(arn) {
  const [, , service, region, account = "", ...rest] = arn.split(":");
  const session = currentSession();
  const isOwn = session?.kind === "tenant" && session.account === account && session.region === region;
  const [type, ...path] = rest.join("/").split("/");
  const name = path.join("/") || type || arn;
  /** @param {string[]} parts */
  const page = (...parts) => (isOwn ? href(parts) : undefined);
  if (service === "sqs" && type === "kept" && rest.length > 1) {
    const queue = rest.join(":");
    return { name: queue, account, kind: "Kept queue", icon: "queue", url: page("dead-letters", queue) };
  }
  if (service === "sqs") return { name, account, kind: "Queue", icon: "queue", url: page("queues", name) };
  if (type === "event-bus") return { name, account, kind: "Bus", icon: "bus", url: page("buses", name) };
  if (type === "event-busv2")
    return { name: path[0] ?? name, account, kind: "Retained bus", icon: "log", url: page("retained-buses", ...path) };
  if (type === "subscriber")
    return { name: path[0] ?? name, account, kind: "Subscriber", icon: "rule", url: page("subscribers", ...path) };
  if (type === "rule") {
    const rule = ruleOf(arn);
    return { name: rule.name, account, kind: "Rule", icon: "rule", url: page("buses", rule.bus, "rules", rule.name) };
  }
  if (type === "schedule" && service === "scheduler")
    return { name: path[1] ?? name, account, kind: "Schedule", icon: "clock", url: page("schedules", ...path) };
  if (type === "schedule-group")
    return { name, account, kind: "Schedule group", icon: "clock", url: page("schedules", name) };
  if (type === "mqtt-source")
    return { name: path[0] ?? name, account, kind: "Source", icon: "source", url: page("sources", path[0] ?? name) };
  if (service === "pipes") return { name, account, kind: "Pipe", icon: "target", url: page("pipes", name) };
  if (type === "archive") return { name, account, kind: "Archive", icon: "archive", url: page("archives", name) };
  if (service === "events" && !account) return { name: "Archive", account, kind: "Managed", icon: "archive" };
  const [kind, section] = endpoints.get(type) ?? [];
  if (kind && path[0]) return { name: path[0], account, kind, icon: "send", url: page(section, path[0]) };
  if (type === "event-source-mapping") return { name, account, kind: "Mapping", icon: "target", url: page("pollers") };
  if (service === "lambda")
    return { name, account, kind: "Function", icon: "function", url: page("functions", path[0] ?? name) };
  return { name, account, kind: service, icon: "target" };
}

/**
 * The short name, as a link if the console has a page for it.
 * @param {string} arn
 */
export function resource(arn) {
  const { name, url } = describe(arn);
  return h(url ? "a" : "span", { href: url, title: arn }, name);
}

/** @param {string} arn Of a rule. */
export function ruleOf(arn) {
  const [, ...path] = arn.split("/");
  const name = path.pop() ?? "";
  const bus = path.join("/") || "default";
  return { name, bus, busArn: `${arn.split(":").slice(0, 5).join(":")}:event-bus/${bus}` };
}

/** @param {string} arn Of a rule on another account's bus, or of a subscriber. */
export const subscriptionUrl = (arn) => describe(arn).url ?? href(["subscriptions", arn]);

/**
 * The page with the letters of a queue. Nothing for a queue of another account or region.
 * @param {string} queue Its ARN, or that of a subscription's rule.
 * @param {string} [rule] Only the letters of this one.
 */
export function lettersUrl(queue, rule) {
  const { kind, name, url } = describe(queue);
  return kind === "Rule" ? href(["dead-letters", queue]) : url && href(["dead-letters", name], { rule });
}
