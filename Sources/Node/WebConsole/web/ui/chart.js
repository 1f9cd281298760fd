// Charts of values over time.
import { call } from "../api/client.js";
import { now } from "../api/session.js";
import { h, svg } from "./dom.js";
import { clock, number } from "./format.js";

const steps = 60;

/**
 * @param {{ Namespace: string, MetricName: string, Dimensions?: Fields[] }} metric
 * @param {number} hours
 * @param {number} present The value now; the metric itself is measured only once a minute.
 * @param {(value: number) => string} [format]
 */
export async function maximumChart(metric, hours, present, format = number) {
  const Period = (hours * 3600) / steps;
  const StartTime = (Math.floor(now() / 1000 / Period) - steps + 1) * Period;
  const range = { StartTime, EndTime: StartTime + steps * Period, Period, Statistics: ["Maximum"] };
  const { Datapoints = [] } = await call("monitoring", "GetMetricStatistics", { ...metric, ...range });
  const values = [...Array(steps).fill(0), present];
  for (const point of Datapoints) values[Math.floor((point.Timestamp - StartTime) / Period)] = point.Maximum;
  return chart(
    values,
    (step) => (step < steps ? clock((StartTime + step * Period) * 1000).slice(0, 5) : "now"),
    format,
    `Now ${format(present)}`,
  );
}

/**
 * @param {number[]} values
 * @param {(step: number) => string} time
 * @param {(value: number) => string} format
 * @param {string} summary Begins the description for screen readers.
 */
export function chart(values, time, format, summary) {
  // A single value is a level line.
  const last = Math.max(1, values.length - 1);
  const peak = Math.max(...values);
  const unit = 2 * 10 ** Math.floor(Math.log10(Math.max(1, peak / 2)));
  const top = (Math.floor(peak / unit) + 1) * unit;
  const line = (values.length > 1 ? values : [values[0], values[0]])
    .map((value, step) => `${step},${100 - (100 * value) / top}`)
    .join(" ");
  const label = `${summary}, at most ${format(peak)}`;
  // Few values each have their label, so that none is repeated or misplaced.
  const marks = values.length <= 8 ? [...values.keys()] : [0, 1, 2, 3, 4].map((part) => Math.round((part * last) / 4));
  const hints = values.map((value, step) =>
    svg(
      "rect",
      { x: values.length > 1 ? step - 0.5 : 0, width: 1, height: 100 },
      svg("title", {}, `${time(step)}: ${format(value)}`),
    ),
  );
  return h(
    "div",
    "chart",
    h(
      "div",
      "y",
      [top, top / 2, 0].map((value) => h("span", "", format(value))),
    ),
    svg(
      "svg",
      { viewBox: `0 0 ${last} 100`, preserveAspectRatio: "none", role: "img", "aria-label": label },
      svg("path", { d: `M0 0H${last}M0 50H${last}M0 100H${last}` }),
      svg("polygon", { points: `0,100 ${line} ${last},100` }),
      svg("polyline", { points: line }),
      hints,
    ),
    h(
      "div",
      "x",
      marks.map((step) => h("span", "", time(step))),
    ),
  );
}
