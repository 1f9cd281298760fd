import { call } from "../api/client.js";
import { sampleArchive } from "../api/samples.js";
import { now } from "../api/session.js";
import { destructive, dialog, formDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { bytes, count, number, relative, sentence } from "../ui/format.js";
import { eventsCall, field, input, required } from "../ui/forms.js";
import { lazy, live } from "../ui/live.js";
import { describe, resource } from "../ui/names.js";
import { pager, pageSize, position, prefixFilter, table } from "../ui/table.js";
import { actions, badge, button, card, empty, heading, meter, notice } from "../ui/widgets.js";
import { eventRow } from "./events.js";

/** @type {Record<string, Tone>} */
const tones = { COMPLETED: "good", FAILED: "bad", CANCELLED: "plain" };

/**
 * @param {string} name
 * @param {number} time
 */
function timeInput(name, time) {
  const local = new Date(time - new Date(time).getTimezoneOffset() * 60000).toISOString().slice(0, 16);
  return input(name, local, { type: "datetime-local", ...required });
}

/**
 * @param {Fields} archive
 * @param {() => void} done
 */
function startReplay({ ArchiveName, EventSourceArn: bus }, done) {
  // The field drops the seconds, which would leave out the latest events.
  const end = now() + 60000;
  formDialog(`Replay ${ArchiveName}`, {
    label: "Start replay",
    fields: [
      notice("warn", `All rules of the bus ${describe(bus).name} will get these events again.`),
      field("Name of the replay", input("name", "", required)),
      h("div", "pair", field("From", timeInput("from", now() - 3600000)), field("To", timeInput("to", end))),
    ],
    request: ({ name, from, to }) =>
      eventsCall("StartReplay", {
        ReplayName: name,
        EventSourceArn: bus.replace(/:event-bus\/.*/, `:archive/${ArchiveName}`),
        EventStartTime: Date.parse(from) / 1000,
        EventEndTime: Date.parse(to) / 1000,
        Destination: { Arn: bus },
      }),
    done,
  });
}

/** @param {string} name */
const showSample = (name) =>
  dialog(
    `Sample of ${name}`,
    lazy(async () => [
      h("div", "rows", (await sampleArchive(name)).reverse().map(eventRow)),
      empty("No events", "The archive is empty."),
    ]),
  );

/** @param {View} view */
async function archives(view) {
  const { prefix, after } = position(view);
  const page = await call("events", "ListArchives", { NamePrefix: prefix, NextToken: after, Limit: pageSize });
  /** @param {Fields} row */
  const controls = (row) =>
    actions(
      button("Sample", () => showSample(row.ArchiveName)),
      button("Replay…", () => startReplay(row, view.reload)),
    );
  const rows = table(page.Archives, [
    { title: "Name", cell: (row) => [h("strong", "", row.ArchiveName), h("small", "muted clamp", row.StateReason)] },
    { title: "Bus", cell: (row) => resource(row.EventSourceArn) },
    { title: "Retention", cell: (row) => (row.RetentionDays ? count(row.RetentionDays, "day") : "Unlimited") },
    { title: "Events", isNumber: true, cell: (row) => number(row.EventCount) },
    { title: "Size", isNumber: true, cell: (row) => bytes(row.SizeBytes) },
    { title: "", cell: controls },
  ]);
  return [
    rows ?? empty("No archives found", "Create one with aws events create-archive."),
    pager(view, page.NextToken),
  ];
}

/** @param {Fields} replay */
function progress({ State, EventStartTime: start, EventEndTime: end, EventLastReplayedTime: last = start }) {
  const fraction = State === "COMPLETED" ? 1 : Math.max(0, (last - start) / (end - start));
  return meter(fraction, `${Math.floor(100 * fraction)} %`, tones[State]);
}

/** @param {View} view */
async function replays(view) {
  const page = await call("events", "ListReplays", {
    NextToken: view.query.get("replays") ?? undefined,
    Limit: pageSize,
  });
  /** @param {Fields} replay */
  const cancel = ({ State, ReplayName }) =>
    ["STARTING", "RUNNING"].includes(State) &&
    destructive(
      "Cancel replay",
      `${ReplayName} cannot be resumed.`,
      eventsCall("CancelReplay", { ReplayName }),
      view.reload,
    );
  const rows = table(page.Replays, [
    { title: "Name", cell: (row) => [h("strong", "", row.ReplayName), h("small", "muted clamp", row.StateReason)] },
    { title: "Archive", cell: (row) => resource(row.EventSourceArn) },
    { title: "State", cell: (row) => badge(tones[row.State] ?? "info", sentence(row.State.toLowerCase())) },
    { title: "Progress", cell: progress },
    { title: "Started", isNumber: true, cell: (row) => relative(row.ReplayStartTime * 1000) },
    { title: "", cell: cancel },
  ]);
  return [
    rows ?? empty("No replays", "A replay sends archived events to their bus again."),
    pager(view, page.NextToken, "replays"),
  ];
}

/** @param {View} view */
export const archivesPage = async (view) => [
  heading("Archives", "Keep the events of a bus, and replay them."),
  card(
    "Archives",
    live(view.signal, () => archives(view), 15),
    prefixFilter(view),
  ),
  card(
    "Replays",
    live(view.signal, () => replays(view), 3),
  ),
];
