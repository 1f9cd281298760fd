// What the pages of resources share: their lists, and pausing.

import { narrow, readHealth } from "../api/health.js";
import { formDialog } from "./dialog.js";
import { h } from "./dom.js";
import { severity } from "./health.js";
import { live } from "./live.js";
import { searchBox, searchPages } from "./search.js";
import { table } from "./table.js";
import { button, card, empty } from "./widgets.js";

/**
 * @typedef {object} List
 * @property {import("./search.js").Loader} load
 * @property {(row: Fields) => string} [nameOf] By default, its `Name`.
 * @property {(row: Fields) => Promise<Fields>} [complete] Reads more about a row that is shown.
 * @property {(row: Fields) => import("./health.js").Scope} [scope] Gives each row its `health`, and puts the worst first.
 * @property {Column<Fields>[]} columns
 * @property {{ title: string, text: string, control?: () => Content }} none What an account without any sees.
 * @property {boolean} [hasPrefix] False if the API cannot filter by prefix.
 * @property {number} [seconds] Between refreshes.
 */

/**
 * A paged list that refreshes by itself.
 * @param {string} title
 * @param {View} view
 * @param {List} list
 */
export function listCard(title, view, list) {
  const { load, columns, none, nameOf = (row) => row.Name, complete, scope, hasPrefix, seconds = 10 } = list;
  const body = async () => {
    const [page, health] = await Promise.all([searchPages(view, load, nameOf, hasPrefix), scope && readHealth()]);
    const rows = complete ? await Promise.all(page.rows.map(complete)) : page.rows;
    if (scope && health) {
      for (const row of rows) row.health = narrow(health, scope(row));
      rows.sort((left, right) => severity(left.health) - severity(right.health));
    }
    return [table(rows, columns) ?? page.none ?? empty(none.title, none.text, none.control?.()), page.footer];
  };
  return card(title, live(view.signal, body, seconds), searchBox(view));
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
