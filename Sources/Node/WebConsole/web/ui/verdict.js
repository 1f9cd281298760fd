// The state of a subscription of either kind, as ListSubscriptions has judged it.
import { h } from "./dom.js";
import { count, duration, sentence } from "./format.js";
import { badge } from "./widgets.js";

/**
 * Any other one stops all events.
 * @type {Record<string, [Tone, string]>}
 */
const verdicts = {
  running: ["good", "Running"],
  paused: ["plain", "Paused"],
  ended: ["plain", "Ended"],
  unknown: ["plain", "Unknown"],
  retrying: ["warn", "Retrying"],
  recovering: ["warn", "Recovering"],
  letters: ["warn", "Has letters"],
  gaps: ["warn", "Missed events"],
  broken: ["bad", "Contract broken"],
  unattended: ["bad", "No consumer"],
  withdrawn: ["bad", "Not allowed"],
};

/**
 * @param {Fields} subscription
 * @returns {[Tone, string]}
 */
export function verdictOf({ verdict, isReplaying, letterCount, queue, wait }) {
  // Its health record is failing too.
  if (verdict === "failing" && queue?.isUnattended && !wait) return verdicts.unattended;
  if (verdict === "running" && isReplaying) return ["info", "Reading the past"];
  if (verdict === "letters" && letterCount === 0) return verdicts.gaps;
  return verdicts[verdict] ?? ["bad", sentence(verdict)];
}

/** @param {Fields} subscription */
export const verdictState = (subscription) => [
  badge(...verdictOf(subscription)),
  h("small", "muted clamp", subscription.reason),
];

/**
 * The owner of a retained bus may not have told it.
 * @param {Fields} subscription
 */
export const isLagKnown = ({ kind, lagEvents }) => kind === "classic" || lagEvents !== undefined;

/** @param {Fields} subscription */
export const behind = ({ waiting, lagMilliseconds }) =>
  waiting > 0 && lagMilliseconds !== undefined && duration(lagMilliseconds / 1000);

/** @param {Fields} subscription */
export function lagCell(subscription) {
  if (!isLagKnown(subscription)) return "–";
  const age = behind(subscription);
  if (subscription.waiting === 0) return h("span", "muted", "None");
  return [count(subscription.waiting, "event"), age && h("small", "muted line", `${age} behind`)];
}
