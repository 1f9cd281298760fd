import { h } from "./dom.js";
import { here } from "./names.js";
import { link } from "./widgets.js";

export const pageSize = 50;

/**
 * On a narrow screen, each row becomes a list.
 * @template Row
 * @param {Row[]} rows
 * @param {Column<Row>[]} columns
 */
export function table(rows, columns) {
  if (rows.length === 0) return undefined;
  /** @param {Column<Row>} column */
  const style = (column) => (column.isNumber || !column.title) && "number";
  /** @param {Row} row */
  const cells = (row) =>
    columns.map((column) =>
      h("td", { class: style(column), "data-title": column.title }, h("div", "", column.cell(row))),
    );
  const titles = columns.map((column) => h("th", { scope: "col", class: style(column) }, column.title));
  const body = h(
    "tbody",
    "",
    rows.map((row) => h("tr", "", cells(row))),
  );
  return h("div", "scroll", h("table", "", h("thead", "", h("tr", "", titles)), body));
}

/**
 * The filter and the page of a list, which are part of its URL.
 * @param {View} view
 */
export const position = ({ query }) => ({
  prefix: query.get("prefix") || undefined,
  after: query.get("after") || undefined,
});

/**
 * @param {View} view
 * @param {string} [next] The cursor of the next page.
 * @param {string} [key] Its name in the URL.
 */
export function pager({ query }, next, key = "after") {
  /**
   * @param {string} label
   * @param {string} [cursor]
   */
  const step = (label, cursor) => link(here({ ...Object.fromEntries(query), [key]: cursor }), label, "button");
  const first = query.has(key) && step("First page");
  return (first || next) && h("footer", "actions", first, next && step("Next page", next));
}
