// Recent events of each bus, for the tail and the rule editor. They stay in the memory of the page.
import { call } from "./client.js";
import { APIError, parseObject } from "./http.js";
import { now } from "./session.js";

export const maximumSamples = 100;
const maximumCharacters = 1 << 20;
/** @type {Map<string, Sample[]>} */
const byBus = new Map();

/**
 * The newest first.
 * @param {string} bus
 */
export const samples = (bus) => byBus.get(bus) ?? [];

/**
 * @param {string} text
 * @param {Sample["origin"]} origin
 * @returns {Sample}
 */
export function toSample(text, origin) {
  const fields = parseObject(text);
  // A pasted event is often an edited copy, which must not pass for its original.
  return { id: origin === "pasted" ? text : String(fields.id ?? text), text, fields, origin };
}

/**
 * @param {string} bus
 * @param {Sample[]} added The oldest first.
 */
export function remember(bus, added) {
  for (const sample of added) sample.bus = bus;
  const ids = new Set(added.map((sample) => sample.id));
  const all = [...added].reverse().concat(samples(bus).filter((sample) => !ids.has(sample.id)));
  let size = 0;
  const kept = all.filter((sample, index) => {
    size += sample.text.length;
    return size <= maximumCharacters || index === 0;
  });
  byBus.set(bus, kept.slice(0, maximumSamples));
}

/**
 * The whole event if this page has seen it, or else the history's excerpt.
 * @param {string} bus
 * @param {string} id
 */
export async function findSample(bus, id) {
  const known = samples(bus).find((sample) => sample.id === id);
  if (known) return known;
  /** @type {{ buses: Fields[] }} */
  const story = await call("inspect", "ExplainEvent", { id });
  return sampleOf(
    story,
    story.buses.findIndex((one) => one.bus.endsWith(`:event-bus/${bus}`)),
  );
}

/**
 * @param {string} text
 * @param {string} id
 * @param {string} [time]
 */
function excerptSample(text, id, time) {
  const recorded = parseObject(text);
  const missing = Object.entries({ id, time }).filter(([name, value]) => value && !recorded[name]);
  const added = missing.map(([name, value]) => `"${name}":${JSON.stringify(value)},`).join("");
  return toSample(`{${added}${text.slice(1)}`, "excerpt");
}

/**
 * The event of an arrival in a story.
 * @param {Fields} story
 * @param {number} index
 */
export function sampleOf({ id, buses, excerpts }, index) {
  const arrival = buses[index];
  const known = samples(arrival?.bus.split(":event-bus/")[1]).find((sample) => sample.id === id);
  if (known) return known;
  // The history has no excerpt for a bus with a KMS key.
  if (!arrival?.event.source) return undefined;
  return excerptSample(excerpts[index], id, arrival.time);
}

/**
 * Returns a function that waits for the next events of a bus. Its first call returns at once.
 * @param {string} bus
 * @param {AbortSignal} signal
 * @param {string} [pattern]
 */
export function tail(bus, signal, pattern) {
  /** @type {string | undefined} */
  let id;
  /** @returns {Promise<{ events: Sample[], lost: number }>} */
  return async function next() {
    const input = { EventBusName: bus, EventPattern: pattern, Tail: id, WaitSeconds: id ? 20 : 0 };
    try {
      /** @type {{ Tail: string, Events: string[], Lost: number }} */
      const page = await call("events", "TailEvents", input, signal);
      id = page.Tail;
      const events = page.Events.slice(-maximumSamples).map((text) => toSample(text, "tailed"));
      remember(bus, events);
      return { events, lost: page.Lost + page.Events.length - events.length };
    } catch (error) {
      // A tail ends while its tab is hidden, and with a failover.
      if (!(id && error instanceof APIError && error.code.includes("ResourceNotFound"))) throw error;
      id = undefined;
      return next();
    }
  };
}

/**
 * The excerpts of the latest events of a bus, those of a rule first.
 * @param {string} bus
 * @param {string} [rule]
 */
export async function sampleHistory(bus, rule) {
  const filters = rule ? [{ bus, rule }, { bus }] : [{ bus }];
  const pages = await Promise.all(filters.map((filter) => call("inspect", "ListEvents", { ...filter, limit: 20 })));
  /** @type {Map<string, Fields>} */
  const rows = new Map(pages.flatMap((page) => page.events).map((row) => [row.reference, row]));
  // The history has no excerpt for a bus with a KMS key.
  return [...rows.values()]
    .filter((row) => row.source && row.excerpt)
    .map((row) => excerptSample(row.excerpt, row.id ?? row.reference, new Date(row.time).toISOString()));
}

/**
 * Reads recent events, and looks further back while there are few.
 * @param {string} archive
 */
export async function sampleArchive(archive) {
  /** @type {string[]} */
  let events = [];
  for (const seconds of [60, 3600, 86400, Infinity]) {
    const from = Math.max(0, Math.floor(now() / 1000 - seconds));
    ({ events } = await call("inspect", "SampleArchive", { archive, from, limit: 50 }));
    if (events.length >= 20) break;
  }
  return events.map((text) => toSample(text, "archived"));
}

/**
 * The excerpts that stand for no known event. Most have no ID, so their source, type and second must do.
 * @param {Sample[]} excerpts
 * @param {Sample[]} known
 */
export function withoutKnown(excerpts, known) {
  /** @param {Sample} sample */
  const key = ({ fields }) => JSON.stringify([fields.source, fields["detail-type"], String(fields.time).slice(0, 19)]);
  const keys = known.filter(({ origin }) => origin !== "pasted").map(key);
  return excerpts.filter((excerpt) => {
    const index = keys.indexOf(key(excerpt));
    if (index >= 0) keys.splice(index, 1);
    return index < 0 && !known.some(({ id }) => id === excerpt.id);
  });
}

/**
 * @param {string} pattern
 * @param {Sample[]} events
 * @returns {Promise<{ problem?: string, results?: Verdict[], warnings?: { text: string }[] }>}
 */
export const testPattern = (pattern, events) =>
  call("inspect", "TestPattern", { pattern, events: events.map((sample) => sample.text) });
