import { call } from "../api/client.js";
import { brokerFacts } from "../ui/broker-fields.js";
import { destructive, formDialog } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { date, number, relative, sentence } from "../ui/format.js";
import { eventsCall } from "../ui/forms.js";
import { healthPart, healthState } from "../ui/health.js";
import { lazy, live } from "../ui/live.js";
import { describe, href } from "../ui/names.js";
import { listCard, pauseButton } from "../ui/resources.js";
import { pager, pageSize, table } from "../ui/table.js";
import { badge, button, card, empty, facts, heading, link, notice, padded, stat } from "../ui/widgets.js";
import { createSource, editSource, kinds, rotateSecret, settingLabel, sourceCall } from "./source-forms.js";

const effects = {
  webhook: {
    paused: "Its URL responds with 503, and Busbar keeps nothing of these requests.",
    risk: "Some senders never retry, GitHub among them, and the others give up eventually. You must redeliver such events at the sender.",
    resume: "The URL accepts requests again. Redeliver at the sender what it has not retried.",
    deleted: "Its URL responds with 404, and its secret and the remembered delivery ids are lost.",
  },
  mqtt: {
    paused: "It is disconnected, and the broker keeps its messages with QoS 1 or 2.",
    risk: "Messages with QoS 0 are lost, and so are those beyond the broker's limit; Mosquitto's default is 1,000.",
    resume: "The source connects again, and takes the messages that the broker has kept.",
    deleted: "Its credentials are lost, and its session at the broker ends with the messages that wait there.",
  },
};

/** @param {Fields} source */
const effectsOn = (source) => effects[source.Kind === "mqtt" ? "mqtt" : "webhook"];

/**
 * @param {string} name
 * @returns {import("../ui/health.js").Scope}
 */
const aboutSource = (name) => (record) => record.kind === "source" && describe(record.rule).name === name;

/** @param {Fields} source */
function state({ Paused, Problems, State }) {
  if (Paused) return badge("warn", "Paused");
  if (Problems.length > 0) return badge("bad", "Problem");
  return badge(State === undefined || State === "subscribed" ? "good" : "warn", sentence(State ?? "ready"));
}

/**
 * A partner's source is accepted by creating its bus, or by activating it if the bus is left from an earlier time.
 * @param {string} Name
 * @param {() => unknown} done
 */
async function accept(Name, done) {
  const hasBus = await call("events", "DescribeEventBus", { Name }).then(Boolean, () => false);
  const text = hasBus
    ? `The partner's events reach the bus ${Name} and its rules again.`
    : `This creates the bus ${Name}. It drops the partner's events until a rule matches them.`;
  formDialog("Accept source?", {
    label: "Accept source",
    fields: h("p", "", text),
    request: () =>
      hasBus
        ? eventsCall("ActivateEventSource", { Name })
        : eventsCall("CreateEventBus", { Name, EventSourceName: Name }),
    done,
  });
}

/** @param {View} view */
async function partners(view) {
  const page = await call("events", "ListEventSources", {
    NextToken: view.query.get("partners") ?? undefined,
    Limit: pageSize,
  });
  const rows = table(page.EventSources, [
    { title: "Name", cell: (row) => (row.State === "PENDING" ? row.Name : link(href(["buses", row.Name]), row.Name)) },
    { title: "Partner", cell: (row) => row.CreatedBy },
    {
      title: "State",
      cell: (row) => badge(row.State === "ACTIVE" ? "good" : "warn", sentence(row.State.toLowerCase())),
    },
    { title: "", cell: (row) => row.State === "PENDING" && button("Accept…", () => accept(row.Name, view.reload)) },
  ]);
  const none = empty("No partner sources", "Sources that partners offer to this account appear here.");
  return [rows ?? none, pager(view, page.NextToken, "partners")];
}

/** @param {View} view */
export async function sourcesPage(view) {
  const create = (style = "") => button("Create source", () => createSource(view), style);
  const list = listCard("Webhooks and MQTT", view, {
    async load({ after, limit }) {
      const page = await call("sources", "ListSources", { NextToken: after, Limit: limit });
      return [page.Sources, page.NextToken];
    },
    scope: (row) => aboutSource(row.Name),
    columns: [
      { title: "Name", cell: (row) => link(href(["sources", row.Name]), row.Name) },
      { title: "Kind", cell: (row) => badge("plain", row.Kind) },
      { title: "Bus", cell: (row) => link(href(["buses", row.EventBusName]), row.EventBusName) },
      { title: "URL", cell: (row) => h("code", "muted", row.Url) },
      { title: "State", cell: (row) => healthState(row.health, state(row)) },
    ],
    none: { title: "No sources", text: "A source turns webhooks or MQTT messages into events.", control: create },
    hasPrefix: false,
  });
  return [
    heading("Sources", "Where events come in from outside.", create("primary")),
    list,
    card(
      "Partners",
      lazy(() => partners(view)),
    ),
  ];
}

/** @param {Fields} source */
function settingsCard(source) {
  const { DeadLetterQueue: queue, ...rest } = source.Settings;
  const given = Object.entries({ Sources: source.EventSources, ...rest }).map(([name, value]) => [
    settingLabel(name),
    name === "TrimNul"
      ? value && "Removed"
      : [value].flat().map((text) => h("div", "", h("code", "", text === " " ? "(space)" : text))),
  ]);
  const overlap = source.PreviousSecretExpirationTime;
  const entries = facts({
    URL: h("code", "", source.Url),
    State: source.State && sentence(source.State),
    Bus: link(href(["buses", source.EventBusName]), source.EventBusName),
    ...Object.fromEntries(given),
    ...(source.Kind === "mqtt" && brokerFacts(source)),
    "Session expiry": source.SessionExpirySeconds && `${source.SessionExpirySeconds} seconds after a disconnect`,
    "Dead-letter queue": queue && link(href(["queues", queue]), queue),
    Deduplication: source.Deduplicates === false && "None: a repeated request makes a second event",
    "Previous secret": overlap && `Works until ${date(overlap * 1000)}`,
    "Last event": source.LastEventId && link(href(["events", source.LastEventId]), source.LastEventId),
  });
  return card("Settings", padded(entries));
}

/** @param {Fields} source */
function details(source) {
  const isMQTT = source.Kind === "mqtt";
  const counters = isMQTT
    ? { Accepted: source.Accepted, Echoes: source.Echoes, "Dead letters": source.DeadLettered, Dropped: source.Dropped }
    : { Accepted: source.Accepted, Duplicates: source.Duplicates, Ignored: source.Ignored, Refused: source.Refused };
  const refusals = table(source.Refusals, [
    { title: "Cause", cell: (row) => badge("bad", row.Cause) },
    { title: "Last message", cell: (row) => row.Message },
    { title: "From", cell: (row) => row.Address ?? row.Topic },
    { title: "Count", isNumber: true, cell: (row) => number(row.Count) },
    { title: "When", isNumber: true, cell: (row) => relative(row.Time * 1000) },
  ]);
  const { paused, risk } = effectsOn(source);
  const undone =
    "The next time the edge applies a template, it undoes an edit, a rotation or a deletion. A pause stays.";
  return [
    source.Paused && notice("warn", "This source is paused", `${paused} ${risk}`),
    source.ManagedBy && notice("info", "A fleet template manages this source", undone),
    source.Problems.map((/** @type {string} */ problem) => notice("bad", sentence(problem))),
    h(
      "div",
      "stats",
      Object.entries(counters).map(([label, count]) => stat(label, number(count))),
    ),
    settingsCard(source),
    card(
      isMQTT ? "Unusable messages" : "Refused requests",
      refusals ?? empty("None", "Nothing was refused since the node started."),
    ),
  ];
}

/** @param {View} view */
export async function sourcePage({ params: [Name], signal, reload }) {
  const read = () => call("sources", "DescribeSource", { Name });
  let source = await read();
  const { paused, risk, resume, deleted } = effectsOn(source);
  const consequences = { pause: `${Name} takes no events until you resume it. ${paused} ${risk}`, resume };
  const pause = () =>
    pauseButton(
      source.Paused,
      consequences,
      sourceCall(source.Paused ? "ResumeSource" : "PauseSource", { Name }),
      reload,
    );
  const toggle = h("div", "part", pause());
  const content = live(signal, async () => {
    const wasPaused = source.Paused;
    source = await read();
    if (source.Paused !== wasPaused) fill(toggle, pause());
    return details(source);
  });
  const controls = [
    button("Edit", () => editSource(source, reload)),
    source.Kind !== "mqtt" && button("Rotate secret", () => rotateSecret(source, reload)),
    toggle,
    destructive(
      "Delete source",
      `This deletes ${Name}. ${deleted} Events that it has accepted are still delivered.`,
      sourceCall("DeleteSource", { Name }),
      () => location.assign("#/sources"),
    ),
  ];
  return [
    heading(Name, kinds[source.Kind]?.label ?? source.Kind, controls, link("#/sources", "Sources")),
    healthPart(signal, aboutSource(Name)),
    content,
  ];
}
