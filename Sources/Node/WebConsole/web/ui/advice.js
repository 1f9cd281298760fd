// Warns of the likely mistakes in patterns and policies.
import { call } from "../api/client.js";
import { isDenied } from "../api/http.js";
import { h } from "./dom.js";
import { compact } from "./json.js";
import { debounced } from "./live.js";
import { notice } from "./widgets.js";

/** @typedef {(text: string) => Promise<{ warnings?: { text: string }[] }>} Adviser */

/** @param {{ text: string }[]} [warnings] */
export const warningNotices = (warnings = []) => warnings.map(({ text }) => notice("warn", "A likely mistake", text));

/**
 * @param {"events" | "messages"} subject
 * @returns {Adviser}
 */
export const onPattern = (subject) => (text) => call("inspect", "TestPattern", { pattern: compact(text), subject });

/**
 * A queue's policy has the fewest rules, so a stored policy of any resource passes as one.
 * @type {Adviser}
 */
export const onPolicy = (text) => call("inspect", "TestPolicy", { policy: compact(text), kind: "queue" });

/**
 * The warnings about a stored text, or about that of an editor while it is typed. A caller who may not ask gets none.
 * @param {Adviser} adviser
 * @param {string | HTMLTextAreaElement} source
 */
export function advice(adviser, source) {
  const part = h("div", "part");
  const update = debounced(part, async () => {
    const text = typeof source === "string" ? source : source.value;
    if (!text.trim()) return undefined;
    try {
      return warningNotices((await adviser(text)).warnings);
    } catch (error) {
      if (isDenied(error)) return undefined;
      throw error;
    }
  });
  if (typeof source !== "string") source.addEventListener("input", update);
  update();
  return part;
}
