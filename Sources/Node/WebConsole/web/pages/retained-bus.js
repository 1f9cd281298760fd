// The retained buses of the account, and the page of one.

import { ownArn } from "../api/catalog.js";
import { call } from "../api/client.js";
import { narrow, readHealth } from "../api/health.js";
import { policyCall, readPolicy, readRetainedBuses, retainedCall } from "../api/retained.js";
import { tenant } from "../api/session.js";
import { account } from "../ui/accounts.js";
import { activityCard, retainedBusActivity } from "../ui/activity.js";
import { confirm, destructive, formDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { numberInput } from "../ui/editing.js";
import { bytes, count, date, number, relative } from "../ui/format.js";
import { field, input, required, select, variants } from "../ui/forms.js";
import { aboutBus, healthPart, healthState } from "../ui/health.js";
import { lazy, live } from "../ui/live.js";
import { describe, resource } from "../ui/names.js";
import { lagTime, stateOf } from "../ui/position.js";
import { isFound } from "../ui/search.js";
import { pager, pageSize, position, table } from "../ui/table.js";
import { badge, button, card, empty, heading, link, muted, notice, stat } from "../ui/widgets.js";
import { policyCard } from "./policy.js";
import { eventsPart, publishCard } from "./retained-events.js";
import { sharingCard } from "./sharing.js";
import { allowedCard } from "./subscribers.js";
import { editSubscription } from "./subscription-form.js";

/** @typedef {import("../ui/forms.js").Values} Values */

/**
 * @param {string} kind `days`, `default`, or empty to make the user choose.
 * @param {number} [days]
 */
function retentionFields(kind, days = 30) {
  const kinds = { days: "For a number of days", default: "Until every subscriber has them" };
  const menu = select("retention", kind ? kinds : { "": "Choose…", ...kinds }, kind);
  menu.required = true;
  const lost = "A subscriber that stays behind for longer gets a notice, and then loses events.";
  const parts = variants(menu, {
    days: field("Days", numberInput("days", days, 1, 365, required), lost),
    default: muted("At least a day. A forgotten subscriber can fill your storage, and then publishers are refused."),
  });
  return [field("Keep events", menu), parts];
}

/** @param {Values} values */
const daysOf = ({ days }) => (days ? Number(days) : undefined);

export function createRetainedBus() {
  const name = { pattern: "[A-Za-z\\d][\\w.\\-]*", title: "Letters, digits, dots, hyphens and underscores" };
  formDialog("New retained bus", {
    label: "Create bus",
    fields: [
      muted("It keeps its events. Each subscriber can start in the past, pause and rewind."),
      field("Name", input("name", "", { ...name, maxlength: 256, ...required })),
      field("Description", input("description")),
      retentionFields(""),
    ],
    request: (values) =>
      retainedCall("CreateEventBus", {
        Name: values.name,
        Description: values.description || undefined,
        StorageConfiguration: values.days ? { RetentionPeriodInDays: daysOf(values) } : undefined,
      }),
    done: ({ EventBusArn }) => location.assign(describe(EventBusArn).url ?? "#/buses"),
  });
}

/**
 * Nothing if the account has none. It can have 100, so there are no pages.
 * @param {View} view
 */
export const retainedBusesPart = (view) =>
  lazy(async () => {
    const found = (await readRetainedBuses()).filter((bus) => isFound(view, bus.Name));
    const rows = table(found, [
      { title: "Name", cell: (bus) => resource(bus.EventBusArn) },
      { title: "Description", cell: (bus) => h("span", "muted clamp", bus.Description || "–") },
      { title: "Created", isNumber: true, cell: (bus) => relative(bus.CreationTime * 1000) },
    ]);
    return rows && card("Retained buses", rows);
  });

/** @param {Fields} bus */
const retentionOf = ({ StorageConfiguration: storage }) =>
  storage.IsDefault ? undefined : storage.RetentionPeriodInDays;

/**
 * @param {Fields} bus
 * @param {() => void} done
 */
function editBus(bus, done) {
  const { Name, EventBusArn, Description = "" } = bus;
  const former = retentionOf(bus);
  formDialog(`Edit ${Name}`, {
    label: "Save bus",
    fields: [
      field("Description", input("description", Description)),
      retentionFields(former ? "days" : "default", former),
    ],
    // Only what the user has changed, so that it undoes nobody else's change.
    request: (values) =>
      retainedCall("UpdateEventBus", {
        EventBusArn,
        Description: values.description === Description.replace(/[\r\n]/g, "") ? undefined : values.description,
        StorageConfiguration: daysOf(values) === former ? undefined : { RetentionPeriodInDays: daysOf(values) },
      }),
    async review(values) {
      const days = daysOf(values);
      if (days === former || (days && former && days > former)) return true;
      const text = days
        ? `Events older than ${count(days, "day")} will be deleted, also if a subscriber has not read them.`
        : "Events older than a day will be deleted once every subscriber has them.";
      return confirm("Delete older events?", h("p", "", text), "Change the retention");
    },
    done,
  });
}

/** @param {Fields} log */
function figures({ events, firstSequence, lastSequence, oldest, newest, bytes: size, retentionDays, ...log }) {
  return [
    log.keyProblem && notice("bad", "Its key cannot be used, so publishers are refused", log.keyProblem),
    h(
      "div",
      "stats",
      stat("Events", number(events), events > 0 && `Sequence ${number(firstSequence)} to ${number(lastSequence)}`),
      stat("Oldest", relative(oldest), oldest && date(oldest)),
      stat("Newest", relative(newest), newest && date(newest)),
      stat("Size", bytes(size), "As stored"),
      retentionDays
        ? stat("Retention", count(retentionDays, "day"), ["Its window began ", relative(log.windowStart)])
        : stat("Retention", "Until read", "And at least a day"),
    ),
  ];
}

/**
 * The owner does not learn how the receivers of other accounts fare.
 * @param {Fields} row
 * @param {Health} health
 */
function stateCell(row, health) {
  const own = badge(...stateOf(row));
  const { records, gap } = narrow(health, ({ rule }) => rule === row.subscriber);
  const known = { records: records.map((one) => ({ ...one, waiting: 0 })), gap };
  return [
    row.account === tenant().account || records.length > 0 ? healthState(known, own) : own,
    row.withdrawnSince && h("small", "muted line", "Began ", relative(row.withdrawnSince)),
  ];
}

/**
 * @param {View} view
 * @param {string} bus
 */
function subscribersCard(view, bus) {
  /** @param {Fields} row */
  const revoke = ({ subscriber: Arn, account: id }) =>
    destructive(
      "Revoke",
      `The subscriber ${describe(Arn).name} of account ${id} gets no more events. This cannot be undone. The account can create another one for as long as it may subscribe.`,
      retainedCall("RevokeResource", { Arn }),
      view.reload,
    );
  const body = live(view.signal, async () => {
    const input = { bus, after: position(view).after, limit: pageSize };
    const [page, log, health] = await Promise.all([
      call("inspect", "ListBusSubscribers", input, view.signal),
      call("eventbridgev2", "DescribeEventBus", { EventBusArn: bus }, view.signal),
      readHealth(),
    ]);
    /** @param {Fields} row */
    const holds = (row) => !retentionOf(log) && row.isHolding && row.lagMilliseconds > 86400000;
    const rows = table(/** @type {Fields[]} */ (page.subscribers), [
      {
        title: "Subscriber",
        cell: (row) => [resource(row.subscriber), h("small", "muted line", account(row.account))],
      },
      {
        title: "Delivers to",
        cell: (row) => [resource(row.target), h("small", "muted line", describe(row.target).kind)],
      },
      { title: "State", cell: (row) => [stateCell(row, health), holds(row) && badge("warn", "Holds old events")] },
      { title: "Last match", isNumber: true, cell: (row) => relative(row.lastMatch) },
      { title: "Lag in events", isNumber: true, cell: (row) => number(row.lagEvents) },
      { title: "Lag in time", isNumber: true, cell: lagTime },
      { title: "", cell: (row) => row.state !== "revoked" && revoke(row) },
    ]);
    const note = "The lag counts all events behind a position, matching or not. It can be 15 s old.";
    return [
      rows ? [rows, h("footer", "muted", note)] : empty("No subscribers", "One that comes later can read the past."),
      pager(view, page.cursor),
    ];
  });
  return card("Subscribers", body);
}

/**
 * @param {string} arn
 * @param {() => void} done
 */
async function accessCards(arn, done) {
  const bus = await readPolicy(arn);
  const owner = { read: () => readPolicy(arn), put: (/** @type {string} */ text) => policyCall(bus, text) };
  return [
    h("div", "columns", allowedCard(bus, done), sharingCard(bus, done)),
    policyCard(bus.Policy, { Action: "events:PutEvents", Resource: arn }, owner, done),
  ];
}

/** @param {View} view */
export async function retainedBusPage(view) {
  const { params, signal, reload } = view;
  const arn = ownArn("events", `event-busv2/${params.join("/")}`);
  const bus = await call("eventbridgev2", "DescribeEventBus", { EventBusArn: arn });
  const controls = [
    button("Edit", () => editBus(bus, reload)),
    destructive(
      "Delete bus",
      `All events of ${bus.Name} will be deleted. This cannot be undone.`,
      retainedCall("DeleteEventBus", { EventBusArn: arn }),
      () => location.assign("#/buses"),
    ),
    button("Subscribe", () => editSubscription({ bus: arn, pattern: "" }, reload), "primary"),
  ];
  const subtitle = [badge("info", "Retained"), " ", bus.Description && [bus.Description, h("br")], arn];
  return [
    heading(bus.Name, subtitle, controls, link("#/buses", "Buses")),
    live(signal, async () => figures(await call("inspect", "GetRetainedBus", { bus: arn }, signal))),
    healthPart(signal, aboutBus(arn)),
    activityCard(retainedBusActivity(bus.Name), signal),
    subscribersCard(view, arn),
    h("div", "columns uneven", publishCard(arn), eventsPart(arn, signal)),
    lazy(() => accessCards(arn, reload)),
  ];
}
