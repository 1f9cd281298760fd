// Forms that change a resource without touching what the user left alone.
import { advice, onPattern } from "./advice.js";
import { editor } from "./code.js";
import { formDialog } from "./dialog.js";
import { h } from "./dom.js";
import { field, input, valuesOf } from "./forms.js";
import { compact, pretty } from "./json.js";

/** @typedef {import("./forms.js").Values} Values */

/**
 * Controls alter what they show: they drop line breaks and seconds. So an untouched one submits its original instead.
 * @param {string} title
 * @param {Record<string, string | undefined>} originals By the name of the control.
 * @param {import("./forms.js").CallForm} options
 */
export function exactDialog(title, originals, { request, review, ...options }) {
  /** @param {Values} values */
  const exact = (values) =>
    Object.fromEntries(
      Object.entries(values).map(([name, value]) => [name, value === shown[name] ? (originals[name] ?? value) : value]),
    );
  const element = formDialog(title, {
    ...options,
    request: (values) => request(exact(values)),
    review: review && ((values) => review(exact(values))),
  });
  const shown = valuesOf(/** @type {HTMLFormElement} */ (element.querySelector("form")));
}

/**
 * @param {string} label
 * @param {string} name
 * @param {string | undefined} pattern
 * @param {string} [hint]
 * @param {"events" | "messages"} [subject]
 */
export function patternField(label, name, pattern, hint, subject = "events") {
  const { element, input } = editor(name, pretty(pattern ?? ""));
  return h("div", "stack", field(label, element, hint), advice(onPattern(subject), input));
}

/**
 * Indentation would count against the size limit.
 * @param {string} text
 * @param {string} [original]
 */
export const patternText = (text, original) => (text === original ? text : compact(text));

/**
 * @param {string} name
 * @param {number | undefined} value
 * @param {number} min
 * @param {number} max
 * @param {Fields} [attributes]
 */
export const numberInput = (name, value, min, max, attributes) =>
  input(name, value?.toString(), { type: "number", min, max, ...attributes });

/** @param {string} [text] */
export const optionalNumber = (text) => (text ? Number(text) : undefined);

/**
 * A time on the user's clock, in whole minutes.
 * @param {string} name
 * @param {number | string | undefined} time
 * @param {Fields} [attributes]
 */
export function timeInput(name, time, attributes) {
  const moment = new Date(time ?? 0);
  const local = new Date(+moment - moment.getTimezoneOffset() * 60000).toISOString().slice(0, 16);
  return input(name, time === undefined ? "" : local, {
    type: "datetime-local",
    max: "9999-12-31T23:59",
    ...attributes,
  });
}
