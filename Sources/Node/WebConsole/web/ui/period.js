// The fields for a period. It is part of the URL as `from` and `to`.
import { input } from "./forms.js";

/**
 * @param {string} name
 * @param {number} time NaN leaves the field empty.
 */
export function timeInput(name, time) {
  const local = new Date(time - new Date(time).getTimezoneOffset() * 60000);
  return input(name, local.toJSON()?.slice(0, 19), { type: "datetime-local", step: 1 });
}

/**
 * For the URL.
 * @param {Record<string, string>} values
 */
export function periodOf(values) {
  const [from, to] = [values.from, values.to].map((time) => new Date(time).toJSON());
  if (from && to && new Date(from) >= new Date(to)) throw new Error("The period must begin before it ends.");
  return { from, to };
}

/**
 * For a request, in seconds. A time that cannot be read is an error, because leaving it out would select more.
 * @param {URLSearchParams} query
 */
export function periodIn(query) {
  const [from, before] = ["from", "to"].map((name) => {
    const text = query.get(name);
    if (text && Number.isNaN(Date.parse(text))) throw new Error(`The link has an invalid time: ${text}`);
    return text ? Date.parse(text) / 1000 : undefined;
  });
  return { from, before };
}

/**
 * @param {URLSearchParams} query
 * @param {"from" | "to"} name
 */
export const periodInput = (query, name) => timeInput(name, Date.parse(query.get(name) ?? ""));
