// Numbers and times for people. A missing value is a dash.
import { now } from "../api/session.js";
import { h } from "./dom.js";

const numbers = new Intl.NumberFormat("en", { maximumFractionDigits: 1 });
const shortNumbers = new Intl.NumberFormat("en", { notation: "compact", maximumSignificantDigits: 3 });
const dates = new Intl.DateTimeFormat("en", { dateStyle: "medium", timeStyle: "short", hourCycle: "h23" });

/** @param {number} [value] */
export const number = (value) => (value === undefined ? "–" : numbers.format(value));

/** @param {number} value */
export const shortNumber = (value) => shortNumbers.format(value);

/**
 * @param {number} value
 * @param {string} noun
 */
export const count = (value, noun) => `${number(value)} ${noun}${value === 1 ? "" : "s"}`;

/** @param {number} [value] */
export function bytes(value) {
  if (value === undefined) return "–";
  const power = Math.min(4, Math.floor(Math.log2(Math.max(1, value)) / 10));
  return `${number(value / 1024 ** power)} ${["B", "KB", "MB", "GB", "TB"][power]}`;
}

/** @param {number} seconds */
export function duration(seconds) {
  if (seconds < 120) return `${Math.round(seconds)} s`;
  if (seconds < 7200) return `${Math.round(seconds / 60)} min`;
  return seconds < 172800 ? `${Math.round(seconds / 3600)} h` : count(Math.round(seconds / 86400), "day");
}

/** @param {number | string} time Milliseconds, or ISO 8601. */
export const date = (time) => dates.format(new Date(time));

/** @param {number | string} time */
export const clock = (time) => (Number.isNaN(+new Date(time)) ? "–" : new Date(time).toTimeString().slice(0, 8));

/** @param {number | string} [time] */
export function relative(time) {
  if (!time) return "–";
  const seconds = (+new Date(time) - now()) / 1000;
  const text = seconds > 0 ? `in ${duration(seconds)}` : `${duration(-seconds)} ago`;
  return h("time", { title: date(time) }, Math.abs(seconds) < 2 ? "just now" : text);
}

/** @param {string} text */
export const sentence = (text) => text.charAt(0).toUpperCase() + text.slice(1);
