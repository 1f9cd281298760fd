// Positions in a retained bus: how to choose one, and the state and lag of a subscriber.
import { now } from "../api/session.js";
import { count, duration } from "./format.js";
import { field, input, required, select, variants } from "./forms.js";
import { timeInput } from "./period.js";

/** @typedef {"latest" | "start" | number} Point A time is in seconds. */
/** @typedef {Point | { sequence: number }} Position Where a subscriber starts or goes on. */

/**
 * @param {string} label
 * @param {Record<string, string>} options The labels of `latest`, `time`, `sequence` and `start`. The first is chosen.
 */
export function pointFields(label, options) {
  const menu = select("point", options);
  const time = timeInput("time", now() - 3600000);
  time.required = true;
  // With more digits, it would be rounded.
  const sequence = input("sequence", "", {
    pattern: "0*\\d{1,15}",
    title: "Digits",
    inputmode: "numeric",
    ...required,
  });
  const parts = {
    time: field("Time, on your clock", time),
    ...(options.sequence && { sequence: field("Sequence number", sequence, "This event is the first.") }),
  };
  return [field(label, menu), variants(menu, parts)];
}

/**
 * @param {import("./forms.js").Values} values
 * @returns {Point}
 */
export function pointOf({ point, time }) {
  if (point !== "time") return point === "start" ? "start" : "latest";
  const milliseconds = Date.parse(time);
  if (!(milliseconds <= now())) throw new Error("The time must be in the past.");
  return milliseconds / 1000;
}

/**
 * @param {import("./forms.js").Values} values
 * @returns {Position}
 */
export const positionOf = (values) =>
  values.point === "sequence" ? { sequence: Number(values.sequence) } : pointOf(values);

/** @type {Record<string, [Tone, string]>} */
const states = {
  running: ["good", "Running"],
  paused: ["plain", "Paused"],
  waiting: ["warn", "Waiting"],
  withdrawn: ["warn", "Not allowed"],
  ended: ["plain", "Ended"],
  revoked: ["bad", "Revoked"],
};

/**
 * @param {Fields} status As the subscriber or the owner of its bus sees it.
 * @returns {[Tone, string]}
 */
export function stateOf({ state, isReplaying, brokenFields, queue }) {
  if (state === "running" && queue?.isUnattended) return ["bad", "No consumer"];
  if (state === "running" && brokenFields) return ["warn", "Contract broken"];
  return state === "running" && isReplaying ? ["info", "Reading the past"] : (states[state] ?? ["plain", state]);
}

/** @param {Fields} status */
export const lagTime = ({ lagEvents, lagMilliseconds }) =>
  lagEvents && lagMilliseconds !== undefined ? duration(lagMilliseconds / 1000) : "–";

/** @param {Fields} status */
export function lagText(status) {
  const { state, lagEvents, lagMilliseconds } = status;
  if (lagEvents === undefined) return state === "revoked" ? "" : "Lag unknown";
  if (lagEvents === 0) return "No lag";
  return `${count(lagEvents, "event")}${lagMilliseconds === undefined ? "" : ` and ${lagTime(status)}`} behind`;
}
