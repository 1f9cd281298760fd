import { call } from "../api/client.js";
import { sampleArchive } from "../api/samples.js";
import { advice, onPattern } from "../ui/advice.js";
import { code } from "../ui/code.js";
import { destructive, dialog, formDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { bytes, count, number, relative, sentence } from "../ui/format.js";
import { eventsCall } from "../ui/forms.js";
import { lazy, live } from "../ui/live.js";
import { href, resource } from "../ui/names.js";
import { listCard } from "../ui/resources.js";
import { pager, pageSize, table } from "../ui/table.js";
import {
  actions,
  badge,
  button,
  card,
  empty,
  facts,
  heading,
  link,
  meter,
  muted,
  notice,
  padded,
} from "../ui/widgets.js";
import { editArchive } from "./archive-form.js";
import { eventRow } from "./events.js";
import { startReplay } from "./replay-form.js";

/** @type {Record<string, Tone>} */
const tones = { COMPLETED: "good", FAILED: "bad", CANCELLED: "plain" };

/** @param {string} name */
const showSample = (name) =>
  dialog(
    `Sample of ${name}`,
    lazy(async () => [
      h("div", "rows", (await sampleArchive(name)).reverse().map(eventRow)),
      empty("No events", "The archive is empty."),
    ]),
  );

const createButton = () =>
  button("Create archive", () => editArchive({}, (name) => location.assign(href(["archives", name]))), "primary");

/** @param {Fields} archive */
const retention = ({ RetentionDays: days }) => (days ? count(days, "day") : "Unlimited");

/**
 * @param {Fields} archive
 * @param {View} view
 */
const readers = (archive, view) => [
  button("Sample", () => showSample(archive.ArchiveName)),
  button("Replay…", () => startReplay(archive, view.reload)),
];

/** @param {View} view */
const archiveList = (view) =>
  listCard("Archives", view, {
    nameOf: (row) => row.ArchiveName,
    async load({ prefix, after, limit }) {
      const page = await call("events", "ListArchives", { NamePrefix: prefix, NextToken: after, Limit: limit });
      return [page.Archives, page.NextToken];
    },
    columns: [
      {
        title: "Name",
        cell: (row) => [
          link(href(["archives", row.ArchiveName]), row.ArchiveName),
          h("small", "muted clamp", row.StateReason),
        ],
      },
      { title: "Bus", cell: (row) => resource(row.EventSourceArn) },
      { title: "Retention", cell: retention },
      { title: "Events", isNumber: true, cell: (row) => number(row.EventCount) },
      { title: "Size", isNumber: true, cell: (row) => bytes(row.SizeBytes) },
      { title: "", cell: (row) => actions(readers(row, view)) },
    ],
    none: { title: "No archives", text: "An archive keeps the events of a bus from now on.", control: createButton },
    seconds: 15,
  });

/** @param {Fields} replay */
function progress({ State, EventStartTime: start, EventEndTime: end, EventLastReplayedTime: last = start }) {
  const fraction = State === "COMPLETED" ? 1 : Math.max(0, (last - start) / (end - start));
  return meter(fraction, `${Math.floor(100 * fraction)} %`, tones[State]);
}

/**
 * @param {View} view
 * @param {string} [EventSourceArn] Only those of this archive.
 */
async function replays(view, EventSourceArn) {
  const page = await call("events", "ListReplays", {
    EventSourceArn,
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
  heading("Archives", "Keep the events of a bus, search them, and replay them.", [
    link("#/search", "Search events", "button"),
    createButton(),
  ]),
  archiveList(view),
  card(
    "Replays",
    live(view.signal, () => replays(view), 3),
  ),
];

/** @param {View} view */
export async function archivePage(view) {
  const [ArchiveName] = view.params;
  const load = () => call("events", "DescribeArchive", { ArchiveName });
  const archive = await load();
  const controls = [
    link(href(["search"], { archive: ArchiveName }), "Search", "button"),
    readers(archive, view),
    destructive(
      "Delete archive",
      `All events in ${ArchiveName} will be deleted at once, and for good.`,
      eventsCall("DeleteArchive", { ArchiveName }),
      () => location.assign("#/archives"),
    ),
    button("Edit", () => editArchive(archive, view.reload), "primary"),
  ];
  const contents = async () => {
    const present = await load();
    const repair = () =>
      formDialog(`Repair ${ArchiveName}?`, {
        label: "Repair",
        fields: h("p", "", "This restores the rule that feeds the archive. Events that it missed are not added."),
        // Any update restores the rule.
        request: () => eventsCall("UpdateArchive", { ArchiveName, Description: present.Description ?? "" }),
        done: view.reload,
      });
    const remedy = present.State === "DISABLED" && button("Repair", repair);
    return [
      present.StateReason && notice("warn", "Needs attention", present.StateReason, remedy),
      facts({
        Bus: resource(present.EventSourceArn),
        Retention: retention(present),
        Events: number(present.EventCount),
        Size: bytes(present.SizeBytes),
        Key: present.KmsKeyIdentifier,
      }),
    ];
  };
  const pattern = archive.EventPattern
    ? [advice(onPattern("events"), archive.EventPattern), code(archive.EventPattern)]
    : muted("All events of the bus are kept.");
  return [
    heading(ArchiveName, archive.Description || archive.ArchiveArn, controls, link("#/archives", "Archives")),
    h(
      "div",
      "columns",
      card("Contents", padded(live(view.signal, contents, 15))),
      card("Event pattern", padded(pattern)),
    ),
    card(
      "Replays",
      live(view.signal, () => replays(view, archive.ArchiveArn), 3),
    ),
  ];
}
