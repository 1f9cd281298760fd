import { call } from "../api/client.js";
import { narrow, readHealth } from "../api/health.js";
import { h } from "../ui/dom.js";
import { number, sentence } from "../ui/format.js";
import { healthPart, healthState } from "../ui/health.js";
import { live } from "../ui/live.js";
import { resource } from "../ui/names.js";
import { pager, pageSize, table } from "../ui/table.js";
import { badge, card, empty, heading } from "../ui/widgets.js";
import { createPipeButton, pipeList } from "./pipes.js";

/** @type {Record<string, Parameters<typeof badge>[0]>} */
const tones = { blocked: "bad", failing: "warn", active: "good", idle: "good" };

/** @param {string} [text] */
const below = (text) => text && h("small", { class: "muted clamp", title: text }, text);

/**
 * @param {Fields} poller
 * @returns {import("../ui/health.js").Scope}
 */
const aboutPoller = (poller) => (record) => record.rule === poller.arn;

/**
 * @param {Health} health
 * @returns {Column<Fields>[]}
 */
const columns = (health) => [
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
      healthState(
        narrow(health, aboutPoller(row)),
        row.state === "stopped" ? badge("warn", "Paused") : badge(tones[row.state] ?? "plain", sentence(row.state)),
      ),
      below(row.error),
    ],
  },
  { title: "In flight", isNumber: true, cell: (row) => number(row.inFlight) },
  { title: "Succeeded", isNumber: true, cell: (row) => number(row.succeeded) },
  { title: "Failed", isNumber: true, cell: (row) => number(row.failed) },
  { title: "Filtered", isNumber: true, cell: (row) => number(row.filtered) },
];

/**
 * Those whose error is in no health record.
 * @param {Fields[]} pollers
 * @param {Health} health
 */
export function failingPollersCard(pollers, health) {
  const failing = pollers.filter((row) => row.error && !health.records.some(aboutPoller(row)));
  const rows = table(failing.slice(0, 5), columns(health));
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
    return [table(page.pollers, columns(await readHealth())) ?? none, pager(view, page.next, "consumers")];
  });
  return [
    heading(
      "Pipes and mappings",
      "Both read a queue. Counts begin at the last restart or failover.",
      createPipeButton(),
    ),
    healthPart(view.signal, ({ kind }) => kind === "pipe" || kind === "mapping"),
    pipeList(view),
    card("Activity", list),
  ];
}
