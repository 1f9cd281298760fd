// What each account has used of this cell in a month, for chargeback.

import { admin } from "../api/client.js";
import { now } from "../api/session.js";
import { chart } from "../ui/chart.js";
import { h } from "../ui/dom.js";
import { bytes, count, number } from "../ui/format.js";
import { lazy } from "../ui/live.js";
import { here } from "../ui/names.js";
import { isFound, searchBox, slice } from "../ui/search.js";
import { table } from "../ui/table.js";
import { actions, card, empty, heading, link, muted, notice, prose, stat } from "../ui/widgets.js";

/** @type {{ key: string, title: string, format: (value: number) => string }[]} */
const figures = [
  { key: "events", title: "Events", format: number },
  { key: "deliveries", title: "Deliveries", format: number },
  { key: "messages", title: "Messages", format: number },
  { key: "bytes", title: "Bytes", format: bytes },
  { key: "storedByteHours", title: "Stored byte-hours", format: (value) => `${bytes(value)}·h` },
];

/**
 * Joins all pages of a month.
 * @param {View} view
 * @returns {Promise<Fields>}
 */
async function readUsage({ query, signal }) {
  const parameters = new URLSearchParams([...query].filter(([name]) => name === "month" || name === "account"));
  const usage = await admin(`/usage?${parameters}`);
  parameters.set("month", usage.month);
  while (usage.next && !signal.aborted) {
    parameters.set("after", usage.next);
    const page = await admin(`/usage?${parameters}`);
    usage.accounts.push(...page.accounts);
    usage.unreadable.push(...page.unreadable);
    for (const [index, day] of page.days.entries()) for (const { key } of figures) usage.days[index][key] += day[key];
    usage.next = page.next;
  }
  return usage;
}

/**
 * This page with another choice, from its first row.
 * @param {View} view
 * @param {Fields} change
 */
const choosing = ({ query }, change) => here({ ...Object.fromEntries(query), after: undefined, ...change });

/**
 * @param {View} view
 * @param {Fields} usage
 */
function monthChoice(view, usage) {
  const months = [...new Set([...usage.months, usage.presentMonth, usage.month])].sort().reverse();
  const options = months.map((month) => h("option", { selected: month === usage.month }, month));
  const select = h("select", { "aria-label": "Month" }, options);
  select.addEventListener("change", () => {
    location.hash = choosing(view, { month: select.value });
  });
  return select;
}

/**
 * @param {View} view
 * @param {Fields[]} accounts
 * @param {string} key The figure by which they are sorted.
 */
function accountsCard(view, accounts, key) {
  accounts.sort((left, right) => right[key] - left[key]);
  const found = accounts.filter((row) => isFound(view, row.account, row.name));
  const page = slice(view, found);
  /** @type {Column<Fields>[]} */
  const columns = [
    { title: "Account", cell: (row) => link(choosing(view, { account: row.account }), row.account) },
    { title: "Name", cell: (row) => row.name ?? "–" },
  ];
  for (const figure of figures) {
    columns.push({ title: figure.title, isNumber: true, cell: (row) => figure.format(row[figure.key]) });
  }
  const rows = table(page.rows, columns);
  const none =
    accounts.length > 0
      ? empty("Nothing found", "No ID or name contains this.")
      : empty("No usage", "This cell has recorded none in this month.");
  const controls = [muted(count(found.length, "account")), searchBox(view, "Search tenants")];
  return card("Accounts", [rows ?? none, page.footer], controls);
}

/** @param {View} view */
export async function usagePage(view) {
  const account = view.query.get("account");
  const shown = figures.find(({ key }) => key === view.query.get("figure")) ?? figures[0];
  const content = lazy(async () => {
    const usage = await readUsage(view);
    const today = new Date(now()).toISOString().slice(0, 10);
    /** @type {Fields[]} */
    const all = usage.days;
    // A month that has not begun keeps its first day, so that there is something to plot.
    const days = all.filter(({ day }, index) => day <= today || index === 0);
    /** @param {string} key */
    const total = (key) => all.reduce((sum, day) => sum + day[key], 0);
    const totals = figures.map(({ key, title, format }) =>
      stat(
        title,
        format(total(key)),
        key === shown.key ? "Plotted below" : link(choosing(view, { figure: key }), "Plot"),
      ),
    );
    const plot = chart(
      [{ values: days.map((day) => day[shown.key]) }],
      { time: (index) => days[index].day.slice(5), format: shown.format, isOpen: days.at(-1)?.day === today },
      `${shown.title} per day: ${shown.format(total(shown.key))} in ${usage.month}`,
    );
    const everyone = account && link(choosing(view, { account: undefined }), "All accounts", "button");
    return [
      usage.unreadable.length > 0 &&
        notice("bad", "Usage is missing", `It is corrupt for ${usage.unreadable.join(", ")}.`),
      !usage.isSaved && notice("warn", "The latest figures are not saved", "A crash would lose them."),
      h("div", "stats", totals),
      card(
        `${shown.title} per day${account ? ` of ${account}` : ""}`,
        plot,
        actions(everyone, monthChoice(view, usage)),
      ),
      accountsCard(view, usage.accounts, shown.key),
    ];
  });
  const subtitle =
    "What the accounts have used of this cell, by UTC day. The command `busbar tenant usage` adds up cells.";
  return [heading("Usage", prose(subtitle)), content];
}
