// What the pages of resources share: their lists, and pausing.
import { formDialog } from "./dialog.js";
import { h } from "./dom.js";
import { live } from "./live.js";
import { pager, position, prefixFilter, table } from "./table.js";
import { button, card, empty } from "./widgets.js";

/**
 * @typedef {object} List
 * @property {(position: { prefix?: string, after?: string }) => Promise<[rows: Fields[], next?: string]>} load
 * @property {Column<Fields>[]} columns
 * @property {{ title: string, text: string, control?: () => Content }} none What an account without any sees.
 * @property {boolean} [hasFilter] False if the API cannot filter by prefix.
 * @property {number} [seconds] Between refreshes.
 */

/**
 * A paged list that refreshes by itself.
 * @param {string} title
 * @param {View} view
 * @param {List} list
 */
export function listCard(title, view, { load, columns, none, hasFilter = true, seconds = 10 }) {
  const body = async () => {
    const [rows, next] = await load(position(view));
    const nothing = position(view).prefix
      ? empty("Nothing found", "No name begins like this.")
      : empty(none.title, none.text, none.control?.());
    return [table(rows, columns) ?? nothing, pager(view, next)];
  };
  return card(title, live(view.signal, body, seconds), hasFilter && prefixFilter(view));
}

/**
 * Pause or Resume, which say what follows before they call.
 * @param {boolean} isPaused
 * @param {{ pause: string, resume: string }} consequences
 * @param {Call} call The one that fits `isPaused`.
 * @param {() => unknown} done
 */
export function pauseButton(isPaused, consequences, call, done) {
  const label = isPaused ? "Resume" : "Pause";
  const fields = h("p", "", isPaused ? consequences.resume : consequences.pause);
  return button(label, () =>
    formDialog(`${label}?`, { label, fields, service: call.service, request: () => call, done }),
  );
}
