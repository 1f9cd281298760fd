// Series of CloudWatch, in steps of equal length.
import { call } from "./client.js";
import { now } from "./session.js";

/**
 * @typedef {object} Term One metric of a series.
 * @property {{ Namespace: string, MetricName: string, Dimensions: Fields[] }} Metric
 * @property {string} Stat
 * @property {number} [factor]
 */

/**
 * Returns a function that names a metric of one resource.
 * @param {string} Namespace
 * @param {Record<string, string | undefined>} [dimensions] Those without a value are left out.
 */
export function metricsOf(Namespace, dimensions = {}) {
  const Dimensions = Object.entries(dimensions).flatMap(([Name, Value]) => (Value ? [{ Name, Value }] : []));
  /** @type {(MetricName: string, Stat?: string, factor?: number) => Term} */
  return (MetricName, Stat = "Sum", factor = 1) => ({ Metric: { Namespace, MetricName, Dimensions }, Stat, factor });
}

/** @param {Term} term */
export const isCount = ({ Stat }) => Stat === "Sum" || Stat === "SampleCount";

/**
 * Reads the latest steps with one call. The last one is not over. The counts of a series add up; of other terms, the greatest holds.
 * @param {Term[][]} series
 * @param {{ seconds: number, steps: number }} range
 * @param {AbortSignal} [signal]
 * @returns {Promise<{ start: number, values: number[][] }>} `start` is in milliseconds.
 */
export async function readSeries(series, { seconds: Period, steps }, signal) {
  const StartTime = (Math.floor(now() / 1000 / Period) - steps + 1) * Period;
  const terms = series.flatMap((some, index) => some.map((term) => ({ term, index })));
  const MetricDataQueries = terms.map(({ term: { Metric, Stat } }, place) => ({
    Id: `m${place}`,
    MetricStat: { Metric, Stat, Period },
  }));
  const input = { MetricDataQueries, StartTime, EndTime: StartTime + steps * Period };
  const values = series.map(() => Array(steps).fill(0));
  const { MetricDataResults = [] } = await call("monitoring", "GetMetricData", input, signal);
  for (const { Id, Timestamps, Values } of MetricDataResults) {
    const { term, index } = terms[Number(Id.slice(1))];
    for (const [place, time] of Timestamps.entries()) {
      const [step, value] = [(time - StartTime) / Period, Values[place] * (term.factor ?? 1)];
      values[index][step] = isCount(term) ? values[index][step] + value : Math.max(values[index][step], value);
    }
  }
  return { start: StartTime * 1000, values };
}
