// The fields that say when a schedule runs, with the times that they mean.
import { call } from "../api/client.js";
import { h } from "../ui/dom.js";
import { numberInput, timeInput } from "../ui/editing.js";
import { date, relative } from "../ui/format.js";
import { field, input, pair, required, select, valuesOf, variants } from "../ui/forms.js";
import { debounced } from "../ui/live.js";
import { muted, notice } from "../ui/widgets.js";

/** @typedef {import("../ui/forms.js").Values} Values */

export const ownZone = Intl.DateTimeFormat().resolvedOptions().timeZone;

/** @param {Fields} schedule */
export const forecast = ({ GroupName, Name }) =>
  call("inspect", "GetScheduleTimes", { group: GroupName, schedule: Name });

/**
 * @param {number} time
 * @param {string} timeZone
 */
function dateIn(time, timeZone) {
  try {
    const options = /** @type {const} */ ({ dateStyle: "full", timeStyle: "short", hourCycle: "h23", timeZone });
    return `${new Intl.DateTimeFormat("en", options).format(time)} ${timeZone}`;
  } catch {
    // The node may know a zone that the browser does not.
    return `${date(time)} ${ownZone}`;
  }
}

/**
 * @param {number[]} times
 * @param {string} zone
 */
export function timeList(times, zone) {
  // A rate can reach beyond the dates of JavaScript.
  const items = times
    .filter((time) => time < 8e15)
    .map((time) => h("li", "", dateIn(time, zone), " ", muted("(", relative(time), ")")));
  return items.length > 0 ? h("ul", "times", items) : muted("No further runs.");
}

/**
 * The values of the controls for an expression.
 * @param {string} expression
 * @returns {Values}
 */
function split(expression) {
  const [, repeats, content] = expression.match(/^(\w+)\((.*)\)$/s) ?? [];
  const [every, unit] = repeats === "rate" ? content.split(" ") : ["5", "minutes"];
  const [cron, at] = [repeats === "cron" ? content : "0 9 ? * MON-FRI *", repeats === "at" ? content : ""];
  return { repeats, every, unit: unit.replace(/s$/, ""), cron, at };
}

/** @param {Values} values */
function join({ repeats, every, unit, cron, at }) {
  if (repeats === "rate") return `rate(${Number(every)} ${unit}${Number(every) === 1 ? "" : "s"})`;
  if (repeats === "cron") return `cron(${cron.trim().replace(/^cron\((.*)\)$/, "$1")})`;
  return `at(${at}${at.length === 16 ? ":00" : ""})`;
}

/** @param {number} [seconds] */
const isoDate = (seconds) => (seconds === undefined ? undefined : new Date(Math.round(seconds * 1000)).toISOString());

/** @param {Fields} schedule Empty for a new one. */
export function timingFields(schedule) {
  const { ScheduleExpression: original = "rate(5 minutes)", ScheduleExpressionTimezone: zone = ownZone } = schedule;
  const first = split(original);
  const dates = { start: isoDate(schedule.StartDate), end: isoDate(schedule.EndDate) };
  const [start, end] = [timeInput("start", dates.start), timeInput("end", dates.end)];
  const shownDates = [start.value, end.value];
  const menu = select("repeats", { rate: "At an interval", cron: "By a cron expression", at: "Once" }, first.repeats);
  const zones = ["UTC", .../** @type {Fields} */ (Intl).supportedValuesOf("timeZone")].map((name) => new Option(name));
  const preview = h("div", { class: "field", "aria-live": "polite" });
  const element = h(
    "div",
    "stack",
    pair(field("Runs", menu), field("Time zone", input("zone", zone, { list: "zones", ...required }))),
    h("datalist", { id: "zones" }, zones),
    variants(menu, {
      rate: pair(
        field("Every", numberInput("every", Number(first.every), 1, Number.MAX_SAFE_INTEGER, required)),
        field("Unit", select("unit", { minute: "Minutes", hour: "Hours", day: "Days" }, first.unit)),
      ),
      cron: field(
        "Expression",
        input("cron", first.cron, required),
        "Minute, hour, day of the month, month, day of the week, year. One of the two days must be ?.",
      ),
      at: field("Time in that zone", input("at", first.at, { type: "datetime-local", step: 1, ...required })),
    }),
    preview,
  );

  /** @param {Values} values */
  function read(values) {
    /** @type {(name: "start" | "end", index: number) => number | undefined} */
    const seconds = (name, index) => {
      if (values[name] === shownDates[index]) return schedule[index ? "EndDate" : "StartDate"];
      return values[name] ? Date.parse(values[name]) / 1000 : undefined;
    };
    return {
      // Another spelling would count as another expression.
      ScheduleExpression: join(values) === join(first) ? original : join(values),
      ScheduleExpressionTimezone: values.zone.trim(),
      StartDate: seconds("start", 0),
      EndDate: seconds("end", 1),
    };
  }

  async function nextTimes() {
    if (!menu.form) return undefined;
    const values = valuesOf(menu.form);
    if (!values.zone.trim() || !values[values.repeats === "rate" ? "every" : values.repeats]) return undefined;
    const timing = read(values);
    const { ScheduleExpression: expression, ScheduleExpressionTimezone: zone, StartDate: start, EndDate: end } = timing;
    const isSame = Object.entries(timing).every(([name, value]) => schedule[name] === value);
    if (isSame && schedule.State === "DISABLED") return muted("None while the schedule is paused.");
    const { times, problem } = await (isSame
      ? forecast(schedule)
      : call("inspect", "TestSchedule", { expression, zone, start, end }));
    if (problem) return notice("warn", "This cannot be saved", problem);
    const continues = !isSame && schedule.Name && first.repeats === "rate" && values.repeats === "rate" && !start;
    return continues ? muted("The new interval counts from the last run.") : timeList(times, zone);
  }
  const update = debounced(preview, async () => {
    const content = await nextTimes().catch((error) => muted(`Not available. ${error.message}`));
    return content && [h("span", "", "Next runs"), content];
  });
  for (const part of [element, start, end]) part.addEventListener("input", update);
  update();
  const hint = `In your time zone, ${ownZone}.`;
  return { element, period: pair(field("Not before", start, hint), field("Not after", end, hint)), read };
}
