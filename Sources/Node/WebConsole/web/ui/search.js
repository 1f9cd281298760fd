// Finds names that contain a text. The APIs filter only by prefix, so this reads their pages.
import { h } from "./dom.js";
import { count } from "./format.js";
import { here } from "./names.js";
import { pager, pageSize, position } from "./table.js";
import { empty, link, muted } from "./widgets.js";

const mostPages = 20;

/** @typedef {(position: { prefix?: string, after?: string, limit: number }) => Promise<[rows: Fields[], next?: string]>} Loader */

/**
 * @param {View} view
 * @param {string} [label]
 */
export function searchBox({ query }, label = "Search names") {
  const value = query.get("search") ?? query.get("prefix");
  const input = h("input", { type: "search", name: "search", placeholder: `${label}…`, "aria-label": label, value });
  /** @param {Event} event */
  const onsubmit = (event) => {
    event.preventDefault();
    const search = input.value.trim();
    location.hash = here({ ...Object.fromEntries(query), after: undefined, prefix: undefined, search });
  };
  return h("form", { role: "search", onsubmit }, input);
}

/**
 * Whether each word of the search is in one of the texts, whatever its case.
 * @param {View} view
 * @param {(string | undefined)[]} texts
 */
export function isFound({ query }, ...texts) {
  const all = texts.join(" ").toLowerCase();
  return (query.get("search") ?? "")
    .toLowerCase()
    .split(/\s+/)
    .every((word) => all.includes(word));
}

/**
 * A page of a list that is already in memory.
 * @template Row
 * @param {View} view
 * @param {Row[]} all
 */
export function slice(view, all) {
  const end = (Number(position(view).after) || 0) + pageSize;
  return { rows: all.slice(end - pageSize, end), footer: pager(view, end < all.length ? String(end) : undefined) };
}

/**
 * A page of the names that the view searches for.
 * @param {View} view
 * @param {Loader} load
 * @param {(row: Fields) => string} nameOf
 * @param {boolean} [hasPrefix] False if the API cannot filter by prefix.
 */
export async function searchPages(view, load, nameOf, hasPrefix = true) {
  const search = view.query.get("search");
  let { prefix, after } = position(view);
  /** @type {Fields[]} */
  const rows = [];
  let [searched, pages] = [0, 0];
  do {
    const [page, next] = await load({ prefix, after, limit: search ? 100 : pageSize });
    rows.push(...page.filter((row) => isFound(view, nameOf(row))));
    searched += page.length;
    after = next;
  } while (search && after && rows.length < pageSize && ++pages < mostPages && !view.signal.aborted);
  const shortcut =
    hasPrefix &&
    /^[\w./-]+$/.test(search ?? "") &&
    link(here({ prefix: search ?? "" }), "Only names that begin like this");
  const extent = search && after && h("footer", "actions", muted(`Searched ${count(searched, "name")}.`), shortcut);
  const none =
    (search || prefix) &&
    empty("Nothing found", `No name ${search ? "contains" : "begins with"} this${after ? " so far" : ""}.`);
  return { rows, none: none || undefined, footer: [extent, pager(view, after)] };
}
