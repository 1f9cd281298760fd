// Charts of values over time.
import { fill, h, svg } from "./dom.js";

/** @typedef {{ name?: string, tone?: Tone, values: number[] }} Line */

/**
 * @typedef {object} Axes
 * @property {(step: number) => string} time
 * @property {(value: number) => string} format
 * @property {(peak: number) => number} [top] Where the vertical axis ends.
 * @property {{ step: number, text: string }[]} [marks] The labels of the time axis. A step can be a fraction.
 * @property {boolean} [isOpen] Whether the last step is not over.
 */

/**
 * The next number above, whose half is round too.
 * @param {number} peak
 */
export function roundTop(peak) {
  const unit = 2 * 10 ** Math.floor(Math.log10(Math.max(1, peak / 2)));
  return (Math.floor(peak / unit) + 1) * unit;
}

/**
 * Few values each have their label, so that none is repeated or misplaced.
 * @param {number} length
 * @param {Axes["time"]} time
 */
function evenMarks(length, time) {
  const steps =
    length <= 8 ? [...Array(length).keys()] : [0, 1, 2, 3, 4].map((part) => Math.round((part * (length - 1)) / 4));
  return steps.map((step) => ({ step, text: time(step) }));
}

/**
 * @param {Line} line
 * @param {number} top
 * @param {boolean} [isOpen]
 */
function plot({ tone = "info", values }, top, isOpen) {
  // A single value is a level line.
  const points = (values.length > 1 ? values : [values[0], values[0]]).map(
    (value, step) => `${step},${100 - (100 * value) / top}`,
  );
  return svg(
    "g",
    // A line at zero must not look like a failure, nor hide another.
    { class: values.some(Boolean) ? tone : "plain flat" },
    svg("polygon", { points: `0,100 ${points.join(" ")} ${points.length - 1},100` }),
    svg("polyline", { points: (isOpen ? points.slice(0, -1) : points).join(" ") }),
    isOpen && svg("polyline", { class: "open", points: points.slice(-2).join(" ") }),
  );
}

/**
 * @param {Line[]} lines All have the same number of values. If they have names, a legend shows the values under the pointer.
 * @param {Axes} axes
 * @param {string} summary Begins the description for screen readers.
 */
export function chart(lines, { time, format, top: topOf = roundTop, marks, isOpen }, summary) {
  const { length } = lines[0].values;
  const last = Math.max(1, length - 1);
  const peaks = lines.map(({ values }) => Math.max(...values));
  const top = topOf(Math.max(...peaks));
  const label = [summary, ...lines.map(({ name = "" }, index) => `${name} at most ${format(peaks[index])}`.trim())];
  const legend = h("div", "names");
  /** @param {number} [step] */
  const point = (step) =>
    fill(
      legend,
      lines.map(({ name, tone = "info", values }) =>
        h("span", tone, name, step !== undefined && h("strong", "", format(values[step]))),
      ),
      step !== undefined && h("time", "", time(step)),
    );
  point();
  const hints = lines[0].values.map((_, step) =>
    svg(
      "rect",
      { x: length > 1 ? step - 0.5 : 0, width: 1, height: 100, onpointerenter: () => point(step) },
      svg("title", {}, `${time(step)}: ${lines.map(({ values }) => format(values[step])).join(", ")}`),
    ),
  );
  const times = (marks ?? evenMarks(length, time)).map(({ step, text }) => {
    const mark = h("span", "", text);
    mark.style.left = `${(100 * step) / last}%`;
    return mark;
  });
  const picture = { viewBox: `0 0 ${last} 100`, preserveAspectRatio: "none", role: "img" };
  return h(
    "div",
    { class: "chart", onmouseleave: () => point() },
    h(
      "div",
      "y",
      [top, top / 2, 0].map((value) => h("span", "", format(value))),
    ),
    svg(
      "svg",
      { ...picture, "aria-label": label.join(", ") },
      svg("path", { d: `M0 0H${last}M0 50H${last}M0 100H${last}` }),
      lines.map((line) => plot(line, top, isOpen)),
      hints,
    ),
    h("div", "x", times),
    lines[0].name && legend,
  );
}
