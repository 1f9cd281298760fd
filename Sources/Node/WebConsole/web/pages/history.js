// Past events and their deliveries. The filters are part of the URL, so other pages link to them.

import { call } from "../api/client.js";
import { isUnknownOperation } from "../api/health.js";
import { h } from "../ui/dom.js";
import { clock, count, date, relative } from "../ui/format.js";
import { field, form, input, select } from "../ui/forms.js";
import { detailOf } from "../ui/json.js";
import { lazy } from "../ui/live.js";
import { describe, href, resource } from "../ui/names.js";
import { periodIn, periodInput, periodOf } from "../ui/period.js";
import { pager, pageSize, position, table } from "../ui/table.js";
import { actions, badge, button, card, empty, heading, link, muted, notice, padded } from "../ui/widgets.js";
import { redriveDialog } from "./redrive.js";
import { outcomes } from "./timeline.js";

/** A call has a budget, so a page may need several. */
const mostCalls = 5;
const shownDeliveries = 3;
const choices = {
  "": "Any",
  delivered: "Delivered",
  waiting: "Waiting",
  deadLettered: "Dead-lettered",
  dropped: "Lost",
  discarded: "Discarded",
  unmatched: "Matched no rule",
};

/** @param {View} view */
function filters({ query, reload }) {
  /**
   * @param {string} name
   * @param {string} placeholder
   */
  const text = (name, placeholder) => input(name, query.get(name) ?? "", { placeholder });
  const fields = h(
    "div",
    "filters",
    field("Bus", text("bus", "All")),
    field("Rule", text("rule", "All")),
    field("Target", text("target", "Its ID or ARN")),
    field("Outcome", select("outcome", choices, query.get("outcome") ?? "")),
    field("From", periodInput(query, "from")),
    field("To", periodInput(query, "to")),
    h("div", "wide", field("Recorded fields", text("fields", "source=shop; order.id=17"))),
  );
  const extra = String(query) && link(href(["history"]), "Clear", "button quiet");
  return form(fields, { label: "Search", extra }, async (values) => {
    const trimmed = Object.fromEntries(Object.entries(values).map(([name, value]) => [name, value.trim()]));
    const url = href(["history"], { ...trimmed, ...periodOf(values) });
    if (url === location.hash) await reload();
    else location.assign(url);
  });
}

/** @param {URLSearchParams} query */
function request(query) {
  const named = ["bus", "rule", "target", "outcome"].map((name) => [name, query.get(name) || undefined]);
  // A semicolon that no further field follows belongs to the value.
  const fields = query
    .get("fields")
    ?.split(/;\s*(?=[^;=]+=)/)
    .map((one) => one.trim().replace(/\s*=\s*/, "="));
  return { ...Object.fromEntries(named), ...periodIn(query), fields };
}

/**
 * @param {Fields} delivery
 * @param {Fields} event
 * @param {() => void} reload
 */
function deliveryLine({ rule, target, outcome, attempts, failure, isRedriven, letter }, { id }, reload) {
  const [tone, label] = outcomes[letter?.isGone ? "letterGone" : outcome] ?? outcomes.unknown;
  const queue = letter && !letter.isGone && describe(letter.queue);
  const redrive = () => redriveDialog({ queue: queue.name, rule, target, eventIds: [id] }, reload);
  const notes = [isRedriven && "Redriven", attempts > 1 && count(attempts, "attempt"), failure?.message];
  return h(
    "li",
    "",
    actions(
      badge(tone, label),
      target ? h("span", "", resource(rule), muted(" → "), resource(target)) : muted("A deleted target"),
      id && queue?.url && button("Redrive…", redrive, "small"),
    ),
    h("small", { class: "muted clamp", title: failure?.message }, notes.filter(Boolean).join(" · ")),
  );
}

/** @param {Fields} event */
function recorded({ excerpt = "{}" }) {
  const text = detailOf(excerpt);
  return text !== "{}" && h("code", { class: "clamp excerpt", title: "The recorded fields of its detail" }, text);
}

/**
 * @param {Fields[]} events
 * @param {() => void} reload
 */
function eventTable(events, reload) {
  /** @param {Fields} event */
  const path = ({ id, reference }) => href(["events", id ?? reference]);
  /** @param {Fields} event */
  function deliveries(event) {
    if (event.deliveryCount === 0) return badge("plain", "No rule with a target matched");
    /** @type {Fields[]} */
    const all = event.deliveries;
    const isDone = (/** @type {Fields} */ one) => Number(one.outcome === "delivered");
    const shown = [...all].sort((left, right) => isDone(left) - isDone(right)).slice(0, shownDeliveries);
    const rest = event.deliveryCount - shown.length;
    return h(
      "ul",
      "deliveries",
      shown.map((one) => deliveryLine(one, event, reload)),
      rest > 0 && h("li", "", link(path(event), `And ${rest} more`)),
    );
  }
  return table(events, [
    {
      title: "Accepted",
      cell: ({ time, isFromLetter }) => [
        h("time", { title: date(time) }, clock(time)),
        h("small", "muted line", isFromLetter && "Failed ", relative(time)),
      ],
    },
    {
      title: "Event",
      cell: (event) => [
        link(path(event), event.detailType ?? "Event"),
        event.source && muted(" ", event.source),
        h("code", "muted line", event.id ?? event.reference),
        recorded(event),
      ],
    },
    { title: "Bus", cell: (event) => resource(event.bus) },
    { title: "Deliveries", cell: deliveries },
  ]);
}

/** @param {View} view */
async function results(view) {
  /** @type {Fields[]} */
  const events = [];
  /** @type {Map<string, string>} */
  const gaps = new Map();
  /** @type {Fields} */
  let page = { cursor: position(view).after };
  let [calls, searched] = [0, 0];
  do {
    const fields = { ...request(view.query), after: page.cursor, limit: pageSize - events.length };
    page = await call("inspect", "ListEvents", fields, view.signal);
    events.push(...page.events);
    searched += page.searched;
    for (const { text, kind } of page.gaps ?? []) gaps.set(text, kind);
  } while (page.cursor && events.length < pageSize && ++calls < mostCalls);
  const [notes, warnings] = [true, false].map((isNote) =>
    [...gaps].filter(([, kind]) => (kind === "begins") === isNote),
  );
  const none = page.cursor
    ? empty("Nothing found so far", "The next page goes further back.")
    : empty("No events found", "The history has none that pass these filters.");
  const extent = page.cursor && page.reached && `Searched ${count(searched, "event")}, back to ${date(page.reached)}.`;
  return [
    warnings.map(([text]) => notice("warn", "The history has a gap", text)),
    eventTable(events, view.reload) ?? none,
    [extent, ...notes.map(([text]) => text)].map((text) => text && h("footer", "muted", text)),
    pager(view, page.cursor),
  ];
}

/** @param {View} view */
export async function historyPage(view) {
  const list = lazy(() =>
    results(view).catch((error) => {
      if (!isUnknownOperation(error)) throw error;
      return notice("info", "This node's version cannot list past events", "Find an event by its ID under Events.");
    }),
  );
  const subtitle =
    "What the buses have accepted, the newest first. The history records only the fields that rules read.";
  return [
    heading("Past events", subtitle, link(href(["search"]), "Search archives", "button")),
    h("section", "card", padded(filters(view))),
    card("Events", list),
  ];
}
