// The path of one event through buses, rules, attempts and other cells.

import { call } from "../api/client.js";
import { sampleOf } from "../api/samples.js";
import { tenant } from "../api/session.js";
import { wholeEventOf } from "../api/whole-events.js";
import { code } from "../ui/code.js";
import { fill, h } from "../ui/dom.js";
import { clock, count, date, sentence } from "../ui/format.js";
import { icon } from "../ui/icons.js";
import { repeat } from "../ui/live.js";
import { describe, href, resource } from "../ui/names.js";
import {
  actions,
  badge,
  button,
  card,
  disclosure,
  facts,
  heading,
  link,
  muted,
  notice,
  padded,
} from "../ui/widgets.js";
import { diagnosis } from "./diagnosis.js";
import { makeRuleButton } from "./rule-fields.js";

const arrived = ["consumed", "received", "inQueue", "delivered"];
const pending = ["underWay", "targetFailing", "throttled", "cellAway", "nodeProblem", "keyUnavailable", "ordered"];
/** The nearest misses that are not folded away. Up to two more are shown rather than folded. */
const shownMisses = 3;

/** @type {Record<string, [Tone, string]>} */
export const outcomes = {
  matched: ["good", "Matched"],
  unmatched: ["plain", "Did not match"],
  disabled: ["warn", "Disabled"],
  delivered: ["good", "Delivered"],
  waiting: ["warn", "Waiting"],
  deadLettered: ["bad", "Dead-lettered"],
  kept: ["warn", "Kept"],
  keptGone: ["bad", "No longer kept"],
  letterGone: ["plain", "Letter removed"],
  dropped: ["bad", "Lost"],
  discarded: ["warn", "Discarded"],
  unknown: ["plain", "No outcome yet"],
};

/**
 * @param {Tone} tone
 * @param {Content} title
 * @param {Content[]} body
 */
const step = (tone, title, ...body) =>
  h("li", "", h("span", `dot ${tone}`, icon(tone)), h("div", "", h("div", "actions", title), body));

/** @param {string} time ISO 8601 with milliseconds. */
const instant = (time) => h("time", { class: "muted", title: time }, clock(time) + time.slice(19, 23));

/** @param {string} arn */
function owner(arn) {
  const { account } = describe(arn);
  return account && account !== tenant().account && muted(`of ${account}`);
}

/** @param {string[]} [lines] */
const otherCell = (lines) => lines && [muted("Beyond this point"), code(lines.join("\n"))];

/** @param {Fields} target */
function targetStep(target) {
  /**
   * Each begins with its time, if it has one.
   * @type {string[]}
   */
  const notes = [
    ...target.attempts.map(
      (/** @type {Fields} */ { time, error, milliseconds }, /** @type {number} */ index) =>
        `${time} Attempt ${index + 1} ${error ? "failed" : "succeeded"} after ${milliseconds} ms. ${error ?? ""}`,
    ),
    ...target.received.map((/** @type {string} */ time) => `${time} A consumer received the message`),
    target.deleted && `${target.deleted} A consumer deleted the message`,
    target.nextAttempt && `${target.nextAttempt} Next attempt`,
    ...target.notes,
    target.kept?.isGone === false &&
      `The letter is kept until ${target.kept.until ? date(target.kept.until) : "it is redriven or purged"}`,
  ];
  const entries = notes.filter(Boolean).map((note) => note.match(/^(?:(\d\S+Z) )?(.*)$/s) ?? []);
  entries.sort((left, right) => (left[1] ?? "z").localeCompare(right[1] ?? "z"));
  const [tone, label] = outcomes[target.kept ? (target.kept.isGone ? "keptGone" : "kept") : target.outcome];
  const { kind, account } = describe(target.arn);
  return step(
    tone,
    [account && muted(kind), resource(target.arn), owner(target.arn), badge(tone, label)],
    entries.map(([, time, text]) => h("p", "entry", time && instant(time), sentence(text))),
    otherCell(target.otherCell),
  );
}

/**
 * @param {Fields} rule
 * @param {string} bus
 * @param {string} id
 */
function ruleStep(rule, bus, id) {
  const [tone, label] = outcomes[rule.outcome];
  const { name, url } = describe(bus);
  const title = url ? link(href(["buses", name, "rules", rule.name], { event: id }), rule.name) : rule.name;
  return step(
    tone,
    [muted("Rule"), title, badge(tone, label)],
    rule.reasons.map((/** @type {string} */ reason) => h("code", "reason", reason)),
    h("ol", "timeline", rule.targets.map(targetStep)),
  );
}

/**
 * @param {Fields} arrival
 * @param {Fields} story
 */
function arrivalStep(arrival, story) {
  const names = story.cause.textParts.filter(
    (/** @type {Fields} */ part) => part.arn && describe(part.arn).kind === "Rule",
  );
  const blamed = names[0]?.text;
  // The leader has put the nearest miss first.
  /** @param {Fields} rule */
  const rank = (rule) => (rule.name === blamed ? 0 : rule.outcome === "matched" ? 1 : 2);
  const rules = [...arrival.rules].sort((left, right) => rank(left) - rank(right));
  const shown = rules.filter((rule) => rule.outcome === "matched").length + shownMisses;
  const rest = rules.length > shown + 2 ? rules.splice(shown) : [];
  /** @param {Fields[]} some */
  const list = (some) =>
    h(
      "ol",
      "timeline",
      some.map((rule) => ruleStep(rule, arrival.bus, story.id)),
    );
  return step(
    "info",
    [muted("Bus"), resource(arrival.bus), owner(arrival.bus), arrival.time && instant(arrival.time)],
    h("p", "entry muted", `From ${arrival.sender}`),
    arrival.refusal && h("p", "entry", sentence(arrival.refusal)),
    arrival.newID && h("p", "entry", `In this region, its ID is ${arrival.newID}`),
    otherCell(arrival.otherCell),
    list(rules),
    rest.length > 0 && disclosure(`${count(rest.length, "more rule")} did not match`, () => list(rest)),
  );
}

/**
 * @param {Fields} story
 * @param {() => void} reload
 */
function storyView(story, reload) {
  const { kind } = story.cause;
  const isOpen = kind === "elsewhere" || kind === "unknown";
  const tone = arrived.includes(kind) ? "good" : pending.includes(kind) ? "warn" : isOpen ? "info" : "bad";
  const [first] = story.buses;
  const bus = first && describe(first.bus);
  const again =
    bus?.url &&
    story.wholeEvents[0] &&
    link(href(["events"], { bus: bus.name, again: story.id }), "Send again", "button");
  const sample = first && sampleOf(story, 0);
  const steps = story.buses.map((/** @type {Fields} */ arrival) => arrivalStep(arrival, story));
  return [
    diagnosis(tone, story, reload),
    story.notes.map((/** @type {string} */ note) => notice("info", note)),
    first &&
      h(
        "div",
        "columns with-aside",
        card("Timeline", padded(h("ol", "timeline", steps))),
        card(
          "Event",
          padded(
            facts({
              Source: first.event.source,
              Type: first.event["detail-type"],
              Accepted: first.time && date(first.time),
            }),
            first.event.source && code(story.excerpts[0]),
            h(
              "small",
              "muted",
              "The history keeps only the fields that rules read, and none if the bus has a KMS key.",
            ),
            bus.url &&
              !again &&
              h(
                "small",
                "muted",
                "It cannot be sent again from here, because the whole event was found neither in this tab nor in an archive.",
              ),
            sample && actions(makeRuleButton(sample, bus.url && bus.name)),
          ),
          again,
        ),
      ),
  ];
}

/** @param {View} view */
export async function timelinePage({ params: [id], signal, reload }) {
  async function load() {
    const told = await call("inspect", "ExplainEvent", { id }, signal);
    /** @type {Fields[]} */
    const remedies = told.cause.remedies ?? [];
    const wanted = remedies.filter(({ action }) => action === "sendAgain").map(({ resource }) => resource);
    /** @type {Fields[]} */
    const buses = told.buses;
    // The story is worth showing even if an archive cannot be searched.
    const wholeEvents = await Promise.all(
      buses.map(
        ({ bus }, index) => (index === 0 || wanted.includes(bus)) && wholeEventOf(told, index).catch(() => undefined),
      ),
    );
    return { ...told, wholeEvents };
  }
  let story = await load();
  const content = h("div", "part", storyView(story, reload));
  // A search of the history is costly, so only a delivery under way is followed, and only briefly.
  let rounds = 10;
  const problem = repeat(signal, 2, async () => {
    if (story.cause.kind !== "underWay" || rounds-- === 0) return false;
    story = await load();
    fill(content, storyView(story, reload));
    return true;
  });
  return [
    heading("Path of an event", h("code", "", id), button("Refresh", reload), link("#/history", "Past events")),
    problem,
    content,
  ];
}
