import { call } from "../api/client.js";
import { h } from "../ui/dom.js";
import { number, sentence } from "../ui/format.js";
import { live } from "../ui/live.js";
import { resource } from "../ui/names.js";
import { pager, pageSize, table } from "../ui/table.js";
import { badge, card, empty, heading } from "../ui/widgets.js";
import { createPipeButton, pipeList } from "./pipes.js";

/** @type {Record<string, Parameters<typeof badge>[0]>} */
const tones = { blocked: "bad", failing: "warn", active: "good", idle: "good" };

/** @param {string} [text] */
const below = (text) => text && h("small", { class: "muted clamp", title: text }, text);

/** @type {Column<Fields>[]} */
const columns = [
  {
    title: "Route",
    cell: (row) => [
      h("strong", "", resource(row.queue), " → ", resource(row.target)),
      row.kind === "pipe" ? h("small", "muted clamp", "Pipe ", resource(row.arn)) : below(`Mapping ${row.name}`),
      below(row.lastFiltered && `Last filtered: ${row.lastFiltered.reason}`),
    ],
  },
  {
    title: "State",
    cell: (row) => [
      row.state === "stopped" ? badge("warn", "Paused") : badge(tones[row.state] ?? "plain", sentence(row.state)),
      below(row.error),
    ],
  },
  { title: "In flight", isNumber: true, cell: (row) => number(row.inFlight) },
  { title: "Succeeded", isNumber: true, cell: (row) => number(row.succeeded) },
  { title: "Failed", isNumber: true, cell: (row) => number(row.failed) },
  { title: "Filtered", isNumber: true, cell: (row) => number(row.filtered) },
];

/** @param {Fields[]} pollers */
export function failingPollersCard(pollers) {
  const rows = table(pollers.filter((row) => row.error).slice(0, 5), columns);
  return rows && card("Failing pipes and mappings", rows);
}

/** @param {View} view */
export async function pollersPage(view) {
  const list = live(view.signal, async () => {
    const page = await call("inspect", "ListPollers", {
      after: view.query.get("consumers") ?? undefined,
      limit: pageSize,
    });
    const none = empty("No pipes or mappings to show", "A mapping invokes a function with the messages of a queue.");
    return [table(page.pollers, columns) ?? none, pager(view, page.next, "consumers")];
  });
  return [
    heading(
      "Pipes and mappings",
      "Both read a queue. Counts begin at the last restart or failover.",
      createPipeButton(),
    ),
    pipeList(view),
    card("Activity", list),
  ];
}
