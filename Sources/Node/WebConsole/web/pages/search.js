// Finds events in an archive. The search is part of the URL, so it survives a visit to an event's path.

import { call } from "../api/client.js";
import { toSample } from "../api/samples.js";
import { now } from "../api/session.js";
import { editor } from "../ui/code.js";
import { fill, h, refill } from "../ui/dom.js";
import { count, date, number } from "../ui/format.js";
import { field, form, input, required, select } from "../ui/forms.js";
import { describe, href } from "../ui/names.js";
import { periodIn, periodInput, periodOf, timeInput } from "../ui/period.js";
import { button, card, empty, failure, heading, link, muted, notice, padded } from "../ui/widgets.js";
import { eventRow } from "./events.js";

/** A search pauses after so many matches or characters, so that a broad one cannot fill the tab's memory. */
const batch = { events: 50, characters: 4 << 20 };
const days = new Intl.DateTimeFormat("en", { dateStyle: "full" });

/**
 * @param {View} view
 * @param {string[]} [archives]
 */
function searchForm({ query, reload }, archives) {
  const from = query.has("run") ? Date.parse(query.get("from") ?? "") : now() - 86400000;
  const archive = query.get("archive") ?? archives?.[0] ?? "";
  const menu = archives && select("archive", [...new Set([...archives, archive])], archive);
  const fields = [
    field("Archive", menu ?? input("archive", archive, required)),
    field(
      "Fields or pattern",
      editor("match", query.get("match") ?? "").element,
      "One FIELD=VALUE in each line, such as correlation_id=7f3a or source=shop. Or an event pattern in JSON.",
    ),
    field("From", timeInput("from", from)),
    field("To", periodInput(query, "to"), "In your time zone. An empty time is no limit."),
  ];
  return form(fields, { label: "Search" }, async (values) => {
    const url = href(["search"], { ...values, ...periodOf(values), run: "1" });
    if (url === location.hash) await reload();
    else location.assign(url);
  });
}

/** @param {URLSearchParams} query */
function request(query) {
  const match = query.get("match")?.trim() ?? "";
  const lines = match.split("\n").map((line) => line.trim().replace(/\s*=\s*/, "="));
  return {
    archive: query.get("archive"),
    ...(match.startsWith("{") ? { pattern: match } : { fields: lines.filter(Boolean) }),
    ...periodIn(query),
  };
}

/**
 * @param {View} view
 * @param {string} [bus] The bus of the archive, for a rule that is made from a result.
 */
function results({ query, signal }, bus) {
  const [list, state, problem] = [h("div", "rows"), h("div", "actions"), h("div", "part")];
  const total = { found: 0, searched: 0, undecided: 0, isDamaged: false };
  /** @type {{ cursor?: string, reached?: number }} */
  let position = {};
  let [isStopped, lastDay] = [false, ""];

  /** @param {string} text */
  function add(text) {
    const sample = toSample(text, "archived");
    const time = Date.parse(sample.fields.time);
    const day = Number.isNaN(time) ? lastDay : days.format(time);
    if (day !== lastDay) list.append(h("h3", "day", day));
    lastDay = day;
    list.append(eventRow({ ...sample, bus }));
  }

  /** @param {Content} [control] */
  function showState(control) {
    const extent = position.reached === undefined ? "" : `, up to ${date(position.reached)}`;
    const text = `Found ${number(total.found)} of ${count(total.searched, "event")}${extent}.`;
    refill(state, h("span", { role: "status" }, muted(text)), control);
  }

  const gaps = () => [
    total.isDamaged && notice("warn", "Part of the archive is corrupt", "Its events were not searched."),
    total.undecided > 0 &&
      notice("warn", `${count(total.undecided, "event")} skipped`, "The pattern takes too many comparisons."),
  ];

  async function run() {
    let [events, characters] = [0, 0];
    isStopped = false;
    fill(problem, gaps());
    try {
      do {
        showState(button("Stop", () => (isStopped = true)));
        const fields = { ...request(query), after: position.cursor, limit: batch.events - events };
        const page = await call("inspect", "SearchArchive", fields, signal);
        for (const text of page.events) add(text);
        events += page.events.length;
        characters += page.events.join("").length;
        total.found += page.events.length;
        total.searched += page.searched;
        total.undecided += page.undecided;
        total.isDamaged ||= page.isDamaged;
        position = page;
      } while (position.cursor && !isStopped && events < batch.events && characters < batch.characters);
    } catch (error) {
      if (position.cursor) showState();
      else fill(state);
      return fill(problem, failure(error, run), gaps());
    }
    showState(position.cursor && button("Search further", run));
    const isEmpty = !position.cursor && total.found === 0;
    fill(problem, gaps(), isEmpty && empty("No event matches", "Check the fields, or try a longer period."));
  }

  run();
  const element = card("Results", [list, problem], state);
  // On a narrow screen, the form fills the window.
  requestAnimationFrame(() => element.scrollIntoView({ block: "nearest" }));
  return element;
}

/** @param {View} view */
export async function searchPage(view) {
  /** @type {{ Archives: Fields[], NextToken?: string } | undefined} */
  const page = await call("events", "ListArchives", { Limit: 100 }).catch(() => undefined);
  // If they cannot all be listed, the name is typed in.
  const archives = page?.NextToken ? undefined : page?.Archives.map((one) => one.ArchiveName);
  const chosen = page?.Archives.find((one) => one.ArchiveName === view.query.get("archive"));
  const title = heading("Search events", "Find archived events by their fields and their time.", undefined, [
    link(href(["events"]), "Events"),
  ]);
  if (archives?.length === 0) {
    const create = link(href(["archives"]), "Go to Archives", "button primary");
    return [title, card("Search", empty("No archives", "Only events that an archive keeps can be searched.", create))];
  }
  const hint = empty("No search yet", "Matching events appear here, the oldest first.");
  return [
    title,
    h(
      "div",
      "columns uneven",
      card("Search", padded(searchForm(view, archives))),
      view.query.has("run") ? results(view, chosen && describe(chosen.EventSourceArn).name) : card("Results", hint),
    ),
  ];
}
