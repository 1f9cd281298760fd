import { call } from "../api/client.js";
import { h } from "../ui/dom.js";
import { number, relative, sentence } from "../ui/format.js";
import { lazy, live } from "../ui/live.js";
import { href } from "../ui/names.js";
import { pager, pageSize, position, table } from "../ui/table.js";
import { badge, card, empty, facts, heading, link, notice, padded, stat } from "../ui/widgets.js";

/** @param {{ Problems: string[], State?: string }} source */
function state({ Problems, State }) {
  if (Problems.length > 0) return badge("bad", "Problem");
  return badge(State === undefined || State === "subscribed" ? "good" : "warn", sentence(State ?? "ready"));
}

/** @param {View} view */
async function sources(view) {
  const page = await call("sources", "ListSources", { NextToken: position(view).after, Limit: pageSize });
  const rows = table(page.Sources, [
    { title: "Name", cell: (row) => link(href(["sources", row.Name]), row.Name) },
    { title: "Kind", cell: (row) => badge("plain", row.Kind) },
    { title: "Bus", cell: (row) => link(href(["buses", row.EventBusName]), row.EventBusName) },
    { title: "URL", cell: (row) => h("code", "muted", row.Url) },
    { title: "State", cell: state },
  ]);
  return [rows ?? empty("No sources", "Create one with busbar source create."), pager(view, page.NextToken)];
}

/** @param {View} view */
async function partners(view) {
  const page = await call("events", "ListEventSources", {
    NextToken: view.query.get("partners") ?? undefined,
    Limit: pageSize,
  });
  const rows = table(page.EventSources, [
    { title: "Name", cell: (row) => row.Name },
    { title: "Partner", cell: (row) => row.CreatedBy },
    {
      title: "State",
      cell: (row) => badge(row.State === "ACTIVE" ? "good" : "warn", sentence(row.State.toLowerCase())),
    },
  ]);
  const none = empty("No partner sources", "Sources that partners offer to this account appear here.");
  return [rows ?? none, pager(view, page.NextToken, "partners")];
}

/** @param {View} view */
export const sourcesPage = async (view) => [
  heading("Sources", "Where events come in from outside."),
  card(
    "Webhooks and MQTT",
    lazy(() => sources(view)),
  ),
  card(
    "Partners",
    lazy(() => partners(view)),
  ),
];

/** @param {View} view */
export async function sourcePage({ params: [name], signal }) {
  const content = live(signal, async () => {
    const source = await call("sources", "DescribeSource", { Name: name });
    const isMQTT = source.Kind === "mqtt";
    const counters = isMQTT
      ? {
          Accepted: source.Accepted,
          Echoes: source.Echoes,
          "Dead letters": source.DeadLettered,
          Dropped: source.Dropped,
        }
      : { Accepted: source.Accepted, Duplicates: source.Duplicates, Ignored: source.Ignored, Refused: source.Refused };
    const queue = source.Settings.DeadLetterQueue;
    const refusals = table(source.Refusals, [
      { title: "Cause", cell: (row) => badge("bad", row.Cause) },
      { title: "Last message", cell: (row) => row.Message },
      { title: "From", cell: (row) => row.Address ?? row.Topic },
      { title: "Count", isNumber: true, cell: (row) => number(row.Count) },
      { title: "When", isNumber: true, cell: (row) => relative(row.Time * 1000) },
    ]);
    return [
      source.Problems.map((/** @type {string} */ problem) => notice("bad", sentence(problem))),
      h(
        "div",
        "stats",
        Object.entries(counters).map(([label, count]) => stat(label, number(count))),
      ),
      card(
        "Settings",
        padded(
          facts({
            URL: h("code", "", source.Url),
            Kind: source.Kind,
            State: source.State && sentence(source.State),
            Topics: isMQTT && h("code", "", source.Settings.Topics.join(", ")),
            Protocol: source.Protocol,
            "Client id": source.ClientId,
            "Dead-letter queue": queue && link(href(["queues", queue]), queue),
            Bus: link(href(["buses", source.EventBusName]), source.EventBusName),
            "Last event": source.LastEventId && link(href(["events", source.LastEventId]), source.LastEventId),
          }),
        ),
      ),
      card(
        isMQTT ? "Unusable messages" : "Refused requests",
        refusals ?? empty("None", "Nothing was refused since the node started."),
      ),
    ];
  });
  return [heading(name, "Source", undefined, link("#/sources", "Sources")), content];
}
