// The rate, the failures, the backlog and the lag of a resource over an hour, a day or a week.
import { isCount, metricsOf, readSeries } from "../api/metrics.js";
import { now } from "../api/session.js";
import { chart, roundTop } from "./chart.js";
import { fill, h } from "./dom.js";
import { clock, duration, shortNumber } from "./format.js";
import { live } from "./live.js";
import { card } from "./widgets.js";

/** @typedef {import("../api/metrics.js").Term} Term */
/** @typedef {[name: string, tone: Tone, ...terms: Term[]]} Series */
/** @typedef {Record<"rate" | "failures" | "backlog" | "lag", Series[]>} Activity The lag is in milliseconds. */

/** `mark` is the minutes between two labels, and `refresh` the seconds between two readings. */
export const ranges = {
  Hour: { seconds: 60, steps: 60, mark: 15, refresh: 15 },
  Day: { seconds: 900, steps: 96, mark: 360, refresh: 60 },
  Week: { seconds: 3600, steps: 168, mark: 1440, refresh: 300 },
};

/** It holds for all pages. */
let chosen = ranges.Hour;

const weekdays = new Intl.DateTimeFormat("en", { weekday: "short" });

/** @param {number} peak */
const rateTop = (peak) => (peak > 0 && [0.1, 0.2, 0.4, 1].find((top) => top > peak)) || roundTop(peak);

/** In seconds. Their halves are round too. */
const lagTops = [
  0.01, 0.02, 0.1, 0.2, 0.4, 1, 2, 4, 10, 20, 60, 240, 600, 1200, 2400, 3600, 7200, 14400, 21600, 28800, 43200, 86400,
];

/** @param {number} peak */
const lagTop = (peak) => 1000 * (lagTops.find((top) => 1000 * top > peak) ?? 172800 * Math.ceil(peak / 172800000));

/** @param {number} milliseconds */
function lagText(milliseconds) {
  if (milliseconds === 3600000) return "1 h";
  if (milliseconds >= 1000) return duration(milliseconds / 1000);
  return milliseconds > 0 ? `${Math.round(milliseconds)} ms` : "0";
}

/** @type {[keyof Activity, string, string, Partial<import("./chart.js").Axes>][]} */
const panels = [
  ["rate", "Rate", "per minute", { isOpen: true, top: rateTop }],
  ["failures", "Failures", "per minute", { isOpen: true, top: rateTop }],
  ["backlog", "Backlog", "", {}],
  ["lag", "Lag", "", { format: lagText, top: lagTop }],
];

/**
 * The round times of the viewer's clock, except at the very ends.
 * @param {number} start
 * @param {typeof chosen} range
 */
function marksOf(start, { seconds, steps, mark }) {
  const marks = [];
  for (let time = Math.ceil(start / 900000) * 900000; time < now(); time += 900000) {
    const [date, step] = [new Date(time), (time - start) / 1000 / seconds];
    if ((date.getHours() * 60 + date.getMinutes()) % mark > 0 || step > steps - 1) continue;
    marks.push({ step, text: mark < 1440 ? clock(time).slice(0, 5) : weekdays.format(date) });
  }
  return marks;
}

/**
 * @param {Activity} activity
 * @param {typeof chosen} range
 * @param {AbortSignal} signal
 */
async function draw(activity, range, signal) {
  const all = panels.flatMap(([key]) => activity[key]);
  const { start, values } = await readSeries(
    all.map(([, , ...terms]) => terms),
    range,
    signal,
  );
  /** @param {number} step */
  const begin = (step) => start + step * range.seconds * 1000;
  /** @param {number} step */
  const minutes = (step) => Math.max(1, Math.min(range.seconds / 60, (now() - begin(step)) / 60000));
  /** @param {number} step */
  const time = (step) =>
    `${range === ranges.Hour ? "" : weekdays.format(begin(step))} ${clock(begin(step)).slice(0, 5)}`;
  const figures = panels.map(([key, title, unit, axes]) => {
    const lines = activity[key].map((series) => {
      const [name, tone, term] = series;
      const read = values[all.indexOf(series)];
      return { name, tone, values: isCount(term) ? read.map((value, step) => value / minutes(step)) : read };
    });
    const plot = chart(lines, { time, format: shortNumber, marks: marksOf(start, range), ...axes }, title);
    return h("figure", "", h("figcaption", "", h("strong", "", title), " ", h("small", "muted", unit)), plot);
  });
  return h("div", "activity", figures);
}

/**
 * @param {Activity} activity
 * @param {AbortSignal} signal
 */
export function activityCard(activity, signal) {
  const body = h("div", "part");
  let controller = new AbortController();
  const buttons = Object.entries(ranges).map(([name, range]) =>
    h("button", { type: "button", onclick: () => show(range) }, name),
  );
  /** @param {typeof chosen} range */
  function show(range) {
    chosen = range;
    for (const [index, one] of Object.values(ranges).entries()) buttons[index].ariaPressed = String(one === range);
    controller.abort();
    controller = new AbortController();
    const own = controller.signal;
    fill(
      body,
      live(own, () => draw(activity, range, own), range.refresh),
    );
  }
  signal.addEventListener("abort", () => controller.abort());
  if (!signal.aborted) show(chosen);
  return card("Activity", body, h("div", "segments", buttons));
}

/**
 * @param {string} Resource
 * @param {Term[]} delivery The time from ingestion to success.
 * @returns {Pick<Activity, "backlog" | "lag">}
 */
function waiting(Resource, ...delivery) {
  const own = metricsOf("Busbar", { Resource });
  /** @type {Series[]} */
  const lag = [["Oldest waiting", "warn", own("BacklogAge", "Maximum")]];
  if (delivery.length > 0) lag.push(["Delivery, p95", "good", ...delivery]);
  return { backlog: [["Waiting", "warn", own("Backlog", "Maximum")]], lag };
}

/**
 * @param {string} [EventBusName] Without it, all classic buses.
 */
function classic(EventBusName) {
  const of = metricsOf("AWS/Events", { EventBusName });
  const delivered = of("SuccessfulInvocationAttempts");
  return {
    received: of("ReceivedEvents"),
    delivered,
    failed: [of("InvocationAttempts"), { ...delivered, factor: -1 }],
    latency: of("IngestionToInvocationSuccessLatency", "p95"),
  };
}

/**
 * @param {Record<string, string>} [dimensions] Without them, all retained buses and subscribers.
 */
function retained(dimensions) {
  const of = metricsOf("AWS/EventsV2", dimensions);
  const refused = of("PublishEventsFailedEntriesCount");
  // Unlike EventsDelivered, this is counted at the same moment as the attempts.
  const delivered = of("EgressBytes", "SampleCount");
  return {
    of,
    received: [of("PublishEventsEntryCount"), { ...refused, factor: -1 }],
    refused,
    delivered,
    failed: [of("EventDeliveryAttempts"), { ...delivered, factor: -1 }],
    latency: of("IngestionToInvocationEndTime", "p95"),
  };
}

/** @returns {Activity} */
export function accountActivity() {
  const [old, log] = [classic(), retained()];
  return {
    rate: [
      ["Events in", "info", old.received, ...log.received],
      ["Delivered", "good", old.delivered, log.delivered],
    ],
    failures: [["Failed attempts", "bad", ...old.failed, ...log.failed]],
    ...waiting("account", old.latency, log.latency),
  };
}

/**
 * @param {string} name
 * @returns {Activity}
 */
export function busActivity(name) {
  const { received, delivered, failed, latency } = classic(name);
  return {
    rate: [
      ["Events in", "info", received],
      ["Delivered", "good", delivered],
    ],
    failures: [["Failed attempts", "bad", ...failed]],
    ...waiting(`event-bus/${name}`, latency),
  };
}

/**
 * @param {string} EventBus
 * @returns {Activity}
 */
export function retainedBusActivity(EventBus) {
  const { of, received, refused } = retained({ EventBus });
  const { backlog, lag } = waiting(`event-busv2/${EventBus}`);
  /** @type {(series: Series) => Series} */
  const ofSlowest = ([, tone, ...terms]) => ["Slowest subscriber", tone, ...terms];
  return {
    rate: [["Events in", "info", ...received]],
    failures: [
      ["Refused events", "bad", refused],
      ["Refused calls", "warn", of("PublishEventsApproximateFailedCallCount")],
    ],
    backlog: backlog.map(ofSlowest),
    lag: lag.map(ofSlowest),
  };
}

/**
 * @param {string} EventBus
 * @param {string} Subscriber
 * @returns {Activity}
 */
export function subscriberActivity(EventBus, Subscriber) {
  const { of, delivered, failed, latency } = retained({ EventBus, Subscriber });
  return {
    rate: [
      ["Matched", "info", of("FilterMatched")],
      ["Delivered", "good", delivered],
    ],
    failures: [
      ["Failed attempts", "bad", ...failed],
      ["Given up", "warn", of("EventsDropped"), of("OnFailureDestinationDelivered")],
    ],
    ...waiting(`subscriber/${Subscriber}`, latency),
  };
}

/**
 * @param {string} name
 * @returns {Activity}
 */
export function webhookActivity(name) {
  const of = metricsOf("Busbar", { Resource: `api-destination/${name}` });
  return {
    rate: [["Delivered", "good", of("WebhookAttempts"), of("WebhookFailures", "Sum", -1)]],
    failures: [["Failed attempts", "bad", of("WebhookFailures")]],
    ...waiting(`api-destination/${name}`, of("WebhookLatency", "p95")),
  };
}

/**
 * @param {string} QueueName
 * @returns {Activity}
 */
export function queueActivity(QueueName) {
  const of = metricsOf("AWS/SQS", { QueueName });
  return {
    rate: [
      ["Sent", "info", of("NumberOfMessagesSent")],
      ["Deleted", "good", of("NumberOfMessagesDeleted")],
    ],
    failures: [["Received again", "bad", of("NumberOfMessagesReceivedAgain")]],
    backlog: [
      ["Available", "warn", of("ApproximateNumberOfMessagesVisible", "Maximum")],
      ["In flight", "info", of("ApproximateNumberOfMessagesNotVisible", "Maximum")],
    ],
    lag: [["Oldest message", "warn", of("ApproximateAgeOfOldestMessage", "Maximum", 1000)]],
  };
}
