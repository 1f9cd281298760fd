// The live and past events of a retained bus, and a test event.
import { parseObject } from "../api/http.js";
import { logReader, retainedCall } from "../api/retained.js";
import { code, editor } from "../ui/code.js";
import { fill, h } from "../ui/dom.js";
import { clock, count, date } from "../ui/format.js";
import { callForm, field, form, input, pair, required } from "../ui/forms.js";
import { compact, memberOf, parseField, pretty } from "../ui/json.js";
import { pointFields, pointOf } from "../ui/position.js";
import { badge, button, card, disclosure, empty, failure, muted, notice, padded } from "../ui/widgets.js";
import { summary, tailCard } from "./events.js";

const pageSize = 50;
/** With a rare pattern, one click searches only this many parts of the log. */
const mostCalls = 20;

/** @param {string} text An event with `Data`, and with its metadata unless a policy hides fields. */
function parse(text) {
  const { SystemMetadata: system, Data } = parseObject(text);
  const isEnvelope = !system || system.ContentType === "application/eventbridge+json";
  return { system: system ?? {}, envelope: (isEnvelope && Data) || {}, isEnvelope };
}

/** @param {string} text */
export function eventRow(text) {
  const { system, envelope, isEnvelope } = parse(text);
  const time = system["aws:IngestionTime"] ?? envelope.time;
  const line = () => summary(memberOf(text.slice(0, 8000), "Data"), envelope);
  return disclosure(
    [h("time", "muted", clock(time)), !isEnvelope && h("strong", "", system.ContentType), line()],
    () => code(text),
    "row",
  );
}

/**
 * @param {ReturnType<typeof logReader>} next
 * @param {Content} chooser
 */
function pastCard(next, chooser) {
  const [list, rest, state] = [h("div", "rows"), h("div", "part"), h("span", "actions")];
  /** @type {string[]} */
  const held = [];
  let [lost, isAtHead, lastDay] = [0, false, ""];
  /** @param {string} text */
  function dated(text) {
    const { system, envelope } = parse(text);
    const time = Date.parse(system["aws:IngestionTime"] ?? envelope.time);
    const day = Number.isNaN(time) ? lastDay : date(time).replace(/,? (at )?\d+:\d+$/, "");
    const title = day !== lastDay && h("h3", "day", day);
    lastDay = day;
    return title ? [title, eventRow(text)] : [eventRow(text)];
  }
  async function more() {
    fill(rest, h("footer", "muted", "Reading…"));
    try {
      for (let calls = 0; held.length < pageSize && calls < mostCalls && (calls === 0 || !isAtHead); calls++) {
        const page = await next();
        held.push(...page.events);
        [lost, isAtHead] = [lost + page.lost, page.isAtHead];
      }
    } catch (error) {
      return fill(rest, failure(error, more));
    }
    list.append(...held.splice(0, pageSize).flatMap(dated));
    fill(state, lost > 0 && badge("warn", `${count(lost, "event")} skipped`));
    const isEnd = isAtHead && held.length === 0;
    const none = !list.firstChild && empty("No events", `None was found from there on${isEnd ? "" : " so far"}.`);
    const end = isEnd && list.firstChild && muted("That is all so far.");
    fill(rest, none, h("footer", "actions", end, button(isEnd ? "Look for newer ones" : "Show more", more)));
  }
  more();
  return card(["Past events", state], [chooser, list, rest]);
}

/**
 * @param {string} bus
 * @param {AbortSignal} pageSignal
 */
export function eventsPart(bus, pageSignal) {
  const part = h("div", "part");
  let reading = new AbortController();
  pageSignal.addEventListener("abort", () => reading.abort());
  /**
   * @param {import("../ui/position.js").Point} point
   * @param {string} [pattern]
   */
  function show(point, pattern) {
    reading.abort();
    reading = new AbortController();
    if (pageSignal.aborted) return;
    const { signal } = reading;
    const from = point === "latest" ? undefined : point === "start" ? 0 : point;
    const next = logReader(bus, { from, pattern }, signal);
    const source = { name: bus.split("/")[1], next, row: eventRow, chooser };
    fill(part, from === undefined ? tailCard(source, signal) : pastCard(next, chooser));
  }
  const fields = [
    pointFields("Show", { latest: "Live events", time: "From a time", start: "From the beginning" }),
    field("Only data that matches", input("pattern", "", { placeholder: '{"source": ["shop"]}' })),
  ];
  const apply = form(fields, { label: "Apply", style: "" }, async (values) => {
    if (values.pattern) parseField("The pattern", values.pattern);
    show(pointOf(values), values.pattern || undefined);
  });
  const chooser = h("div", "inline padded chooser", apply);
  show("latest");
  return part;
}

/** @param {string} EventBusArn */
export function publishCard(EventBusArn) {
  const result = h("div", "part");
  const element = callForm({
    label: "Send event",
    fields: [
      pair(
        field("Source", input("source", "console.test", required)),
        field("Detail type", input("type", "Test event", required)),
      ),
      field("Detail", editor("detail", pretty('{"hello":"world"}')).element),
      result,
    ],
    request({ source: Source, type: DetailType, detail }) {
      parseField("The detail", detail);
      return retainedCall("PutEvents", { EventBusArn, Entries: [{ Source, DetailType, Detail: compact(detail) }] });
    },
    done: ({ Entries: [{ EventId, SequenceNumber }] }) =>
      fill(result, notice("good", `Published as sequence ${SequenceNumber.replace(/^0+(?=.)/, "")}`, EventId)),
  });
  return card("Send a test event", padded(element));
}
