// The account's subscriptions: to classic buses of other accounts, and to retained buses.

import { call } from "../api/client.js";
import { account } from "../ui/accounts.js";
import { h } from "../ui/dom.js";
import { number, relative } from "../ui/format.js";
import { live } from "../ui/live.js";
import { describe, resource, subscriptionUrl } from "../ui/names.js";
import { isFound, searchBox, slice } from "../ui/search.js";
import { table } from "../ui/table.js";
import { lagCell, verdictOf, verdictState } from "../ui/verdict.js";
import { button, card, empty, heading, link, muted } from "../ui/widgets.js";
import { editSubscription } from "./subscription-form.js";

/** @param {AbortSignal} signal */
async function readAll(signal) {
  /** @type {Fields[]} */
  const all = [];
  /** @type {string | undefined} */
  let after;
  do {
    const page = await call("inspect", "ListSubscriptions", { after }, signal);
    all.push(...page.subscriptions);
    after = page.cursor;
  } while (after);
  return all;
}

/** @param {Fields} one */
const rank = (one) => ["bad", "warn", "plain", "info", "good"].indexOf(verdictOf(one)[0]);

/** @type {Column<Fields>[]} */
const columns = [
  { title: "Name", cell: (one) => link(subscriptionUrl(one.arn), one.name) },
  {
    title: "Bus",
    cell: ({ bus }) => [resource(bus), h("small", "muted line", account(describe(bus).account))],
  },
  {
    title: "Delivers to",
    cell: ({ receivers: [arn, ...more] }) =>
      arn
        ? [resource(arn), h("small", "muted line", describe(arn).kind, more.length > 0 && ` and ${more.length} more`)]
        : muted("–"),
  },
  { title: "State", cell: verdictState },
  { title: "Lag", isNumber: true, cell: lagCell },
  { title: "Letters", isNumber: true, cell: (one) => (one.letterCount > 0 ? number(one.letterCount) : muted("0")) },
  { title: "Last match", isNumber: true, cell: (one) => muted(relative(one.lastMatch)) },
];

/** @param {View} view */
export async function subscriptionsPage(view) {
  const list = async () => {
    const all = await readAll(view.signal);
    const found = all.filter((one) => isFound(view, one.arn, one.bus));
    found.sort((left, right) => rank(left) - rank(right) || left.name.localeCompare(right.name));
    const page = slice(view, found);
    const none =
      all.length > 0
        ? empty("Nothing found", "No name or bus contains this.")
        : empty("No subscriptions", "The owner of a bus must allow you first.");
    return [table(page.rows, columns) ?? none, page.footer];
  };
  return [
    heading(
      "Subscriptions",
      "Receive events from a retained bus, or from a classic bus of another account.",
      button("Subscribe", () => editSubscription({}, view.reload), "primary"),
    ),
    card("Subscriptions", live(view.signal, list, 15), searchBox(view)),
  ];
}
