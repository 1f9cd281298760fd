// Sends a test event, tails a bus, and finds an event by its ID.

import { call } from "../api/client.js";
import { readRetainedBuses } from "../api/retained.js";
import { maximumSamples, remember, samples, tail, toSample } from "../api/samples.js";
import { now, tenant } from "../api/session.js";
import { findWholeEvent } from "../api/whole-events.js";
import { code, editor } from "../ui/code.js";
import { fill, h } from "../ui/dom.js";
import { clock, count } from "../ui/format.js";
import { callForm, eventsCall, field, form, input, required } from "../ui/forms.js";
import { compact, detailOf, parseField, pretty } from "../ui/json.js";
import { lazy, repeat } from "../ui/live.js";
import { href, resource } from "../ui/names.js";
import {
  actions,
  badge,
  button,
  card,
  disclosure,
  empty,
  heading,
  link,
  muted,
  notice,
  padded,
} from "../ui/widgets.js";
import { makeRuleButton } from "./rule-fields.js";

/**
 * One line about an event, or the start of any other payload.
 * @param {string} text
 * @param {Fields} fields
 */
export function summary(text, { source, "detail-type": type }) {
  if (typeof source !== "string" || typeof type !== "string") return h("code", "grow muted", text.slice(0, 300));
  return [h("strong", "", type), muted(source), h("code", "grow muted", detailOf(text.slice(0, 2000)))];
}

/**
 * @param {Sample} sample
 * @param {Content} [controls]
 */
export const eventDetails = ({ text, fields }, controls) =>
  disclosure([h("time", "muted", clock(fields.time)), summary(text, fields)], () => [code(text), controls], "row");

/** @param {Sample} sample */
export const eventRow = (sample) =>
  eventDetails(
    sample,
    actions(
      sample.fields.id && link(href(["events", sample.fields.id]), "Show its path", "button"),
      makeRuleButton(sample),
    ),
  );

/**
 * @param {string} bus
 * @param {Sample} [former] A whole event to send again.
 */
function sendForm(bus, former) {
  const result = h("div", "part");
  /** @type {string[] | undefined} */
  const resources = former?.fields.resources?.length ? former.fields.resources : undefined;
  return callForm({
    label: "Send event",
    fields: [
      h(
        "div",
        "pair",
        field("Source", input("source", former?.fields.source ?? "console.test", required)),
        field("Detail type", input("type", former?.fields["detail-type"] ?? "Test event", required)),
      ),
      field("Detail", editor("detail", pretty(former ? detailOf(former.text) : '{"hello":"world"}')).element),
      result,
    ],
    request({ source, type, detail }) {
      parseField("The detail", detail);
      // Indentation could take an event beyond the limit of its size.
      const rest = former
        ? { Detail: compact(detail), Time: Date.parse(former.fields.time) / 1000 }
        : { Detail: detail };
      const entry = { EventBusName: bus, Source: source, DetailType: type, Resources: resources, ...rest };
      return eventsCall("PutEvents", { Entries: [entry] });
    },
    done({ Entries: [{ EventId: id }] }, { source, type, detail }) {
      const { account, region } = tenant();
      const time = former?.fields.time ?? new Date(now()).toISOString().replace(/\.\d+/, "");
      const envelope = {
        version: "0",
        id,
        "detail-type": type,
        source,
        account,
        time,
        region,
        resources: resources ?? [],
      };
      remember(bus, [toSample(`${JSON.stringify(envelope).slice(0, -1)},"detail":${detail}}`, "sent")]);
      fill(result, notice("good", "Accepted", id, link(href(["events", id]), "Show its path", "button")));
    },
  });
}

/**
 * @template Item
 * @param {object} source
 * @param {string} source.name Of the bus.
 * @param {() => Promise<{ events: Item[], lost: number, isAtHead?: boolean }>} source.next
 * @param {(event: Item) => HTMLElement} source.row
 * @param {Item[]} [source.known] The newest first.
 * @param {Content} [source.chooser]
 * @param {AbortSignal} signal
 */
export function tailCard({ name, next, row, known = [], chooser }, signal) {
  const list = h("div", "rows", known.map(row));
  const state = h("span", "actions");
  let [isPaused, isBehind, skipped] = [false, false, 0];
  const showState = () =>
    fill(
      state,
      isPaused ? badge("plain", "Paused") : isBehind ? badge("warn", "Behind") : badge("good", "Live"),
      skipped > 0 && badge("warn", `${count(skipped, "event")} skipped`),
    );
  /** @param {boolean} value */
  function setPaused(value) {
    isPaused = value;
    pause.textContent = isPaused ? "Resume" : "Pause";
    showState();
  }
  const pause = button("Pause", () => setPaused(!isPaused));
  // A row must not scroll away while someone reads it.
  list.addEventListener("click", () => setPaused(true));
  /** @type {Item[]} */
  let held = [];
  const waiting = empty("Waiting for events", `Events appear here as the bus ${name} accepts them.`);
  const problem = repeat(signal, 1, async () => {
    if (!isPaused && held.length === 0) {
      const page = await next().catch((error) => {
        waiting.remove();
        fill(state);
        pause.disabled = true;
        throw error;
      });
      list.after(waiting);
      pause.disabled = false;
      held = page.events;
      skipped += page.lost;
      isBehind = page.isAtHead === false;
    }
    if (!isPaused) list.prepend(...held.splice(0).reverse().map(row));
    while (list.children.length > maximumSamples) list.lastChild?.remove();
    showState();
  });
  return card(["Tail", state], [chooser, problem, list], pause);
}

/**
 * @param {string} bus
 * @param {string} [pattern]
 */
function busChooser(bus, pattern) {
  const names = h("datalist", { id: "buses" });
  call("events", "ListEventBuses").then(
    (/** @type {{ EventBuses: Fields[] }} */ page) =>
      fill(
        names,
        page.EventBuses.map(({ Name }) => new Option(Name)),
      ),
    // Without suggestions, the name can still be typed.
    () => names.remove(),
  );
  const name = input("bus", bus, { list: "buses", ...required });
  const fields = [
    field("Bus", [name, names]),
    field("Tail only events that match", input("pattern", pattern, { placeholder: '{"source": ["shop"]}' })),
  ];
  const chooser = form(fields, { label: "Apply", style: "" }, async (values) =>
    location.assign(href(["events"], values)),
  );
  name.addEventListener("change", () => chooser.requestSubmit());
  return h("div", "inline", chooser);
}

async function retainedLinks() {
  // This is only a hint, and the list of buses reports a failure.
  const buses = await readRetainedBuses().catch(() => []);
  const links = buses.map((bus, index) => [index > 0 && ", ", resource(bus.EventBusArn)]);
  return buses.length > 0 && h("p", "muted", "The events of a retained bus are on its own page: ", links);
}

/** @param {View} view */
export async function eventsPage({ query, signal }) {
  const [bus, pattern, again] = [query.get("bus") || "default", query.get("pattern") || undefined, query.get("again")];
  const id = input("id", "", { placeholder: "Event ID", "aria-label": "Event ID", size: 36, ...required });
  const find = form(id, { label: "Find event", style: "" }, async () =>
    location.assign(href(["events", id.value.trim()])),
  );
  const send = lazy(async () => {
    const former = again ? await findWholeEvent(query.get("from") || bus, again) : undefined;
    if (!again || former) return sendForm(bus, former);
    const why = "Neither this tab nor an archive has the whole event. Its publisher must send it again.";
    return notice(
      "warn",
      "This event cannot be sent again",
      why,
      link(href(["events"], { bus }), "New event", "button"),
    );
  });
  const known = pattern ? [] : samples(bus).filter((one) => one.origin === "tailed");
  const tailed = tailCard({ name: bus, next: tail(bus, signal, pattern), row: eventRow, known }, signal);
  return [
    heading("Events", "Watch a bus, send a test event, or find out what became of one.", [
      h("div", "inline", find),
      link(href(["history"], { bus }), "Past events", "button"),
      link(href(["search"]), "Search archives", "button"),
    ]),
    busChooser(bus, pattern),
    h("div", "columns uneven", card(`Send to ${bus}`, padded(send)), tailed),
    lazy(retainedLinks),
  ];
}
