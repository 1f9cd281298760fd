import { ownArn } from "../api/catalog.js";
import { call } from "../api/client.js";
import { letterCount, narrow, readHealth } from "../api/health.js";
import { isDenied } from "../api/http.js";
import { metricsOf, readSeries } from "../api/metrics.js";
import { retainedMapReader } from "../api/retained-map.js";
import { now, tenant } from "../api/session.js";
import { account } from "../ui/accounts.js";
import { accountActivity, activityCard, busActivity, ranges, retainedBusActivity } from "../ui/activity.js";
import { h, refill } from "../ui/dom.js";
import { number, shortNumber } from "../ui/format.js";
import { aboutBus, attention } from "../ui/health.js";
import { live } from "../ui/live.js";
import { describe, href, resource } from "../ui/names.js";
import { table } from "../ui/table.js";
import { badge, card, heading, link, muted, stat } from "../ui/widgets.js";
import { drawMap } from "./map.js";
import { failingPollersCard } from "./pollers.js";
import { Rates, ratePauses, recordsOf, usageStat, workloadStats } from "./workload.js";

/** The whole minutes that a rate covers, besides the present one. */
const recentMinutes = 4;

/**
 * The letters of subscriptions lie with the owners of their buses.
 * @param {TenantMap} map
 * @param {Health} health
 */
function keptStat({ keptLetters }, { records }) {
  const elsewhere = records
    .filter(({ kind }) => kind === "subscription")
    .reduce((total, one) => total + letterCount(one), 0);
  const letters = keptLetters === undefined ? undefined : keptLetters + elsewhere;
  return stat("Kept letters", number(letters), link("#/dead-letters", "Dead letters"), Boolean(letters) && "warn");
}

/** @param {TenantMap["paused"]} paused What waits for a KMS key. */
function pausedCard(paused = []) {
  const rows = table(paused, [
    { title: "Paused", cell: (row) => resource(row.resource) },
    { title: "Cause", cell: (row) => `KMS key ${row.key} ${row.reason}` },
  ]);
  return rows && card(["Needs attention", badge("bad", `${paused.length} paused`)], rows);
}

/** @param {number[]} counts */
const sum = (counts) => counts.reduce((total, value) => total + value, 0);

/** @param {number[]} counts By minute, up to the present one. */
const recentRate = (counts) => sum(counts.slice(-recentMinutes - 1)) / (recentMinutes + (now() % 60000) / 60000);

/**
 * The events a minute of the buses and rules of the map, by ARN.
 * @param {TenantMap} map
 * @param {RetainedMap | undefined} retained
 * @param {AbortSignal} signal
 */
async function readRates(map, retained, signal) {
  /** @type {(bus?: string, RuleName?: string) => ReturnType<typeof metricsOf>} */
  const classic = (bus, RuleName) =>
    metricsOf("AWS/Events", { EventBusName: RuleName && bus === "default" ? undefined : bus, RuleName });
  const logs = (retained?.buses ?? []).filter(({ log }) => log);
  const arns = [...map.buses, ...map.rules, ...logs].map(({ arn }) => arn);
  const series = [
    ...map.buses.map(({ name }) => [classic(name)("ReceivedEvents")]),
    ...map.rules.map(({ bus, name }) => [classic(bus, name)("TriggeredRules")]),
    ...logs.map(({ arn }) => retainedBusActivity(describe(arn).name).rate.flatMap(([, , ...terms]) => terms)),
  ];
  const { values } =
    series.length > 0 ? await readSeries(series, { seconds: 60, steps: recentMinutes + 1 }, signal) : { values: [] };
  return new Map(arns.map((arn, index) => [arn, recentRate(values[index])]));
}

/**
 * The figures of the last minutes, from the same series as the charts.
 * @param {number[][]} counts By minute: the events, the deliveries and the failed attempts.
 * @param {number} waiting
 * @param {Content} further
 */
function flowStats(counts, waiting, further) {
  const flows = ["Events in", "Delivered", "Failed attempts"].map((label, index) => {
    const rate = recentRate(counts[index]);
    const value = [
      rate < 10000 ? number(rate < 100 ? rate : Math.round(rate)) : shortNumber(rate),
      h("small", "muted", " /min"),
    ];
    return stat(label, value, `${number(sum(counts[index]))} in the last hour`, index === 2 && rate > 0 && "bad");
  });
  return h("div", "stats", flows, stat("Waiting", number(waiting), "To be delivered"), further);
}

/**
 * @param {TenantMap} map
 * @param {RetainedMap} [retained]
 */
function waitingIn(map, retained) {
  const subscribers = (retained?.buses ?? []).flatMap((bus) => bus.subscribers ?? []);
  const own = subscribers.filter((one) => describe(one.subscriber).account === tenant().account);
  const counts = [
    ...map.buses.map((bus) => bus.waiting),
    ...own.map((one) => (one.lagEvents ?? 0) + (one.retrying ?? 0)),
  ];
  return sum(counts);
}

/** @param {View} view */
export async function overviewPage({ query, signal }) {
  const bus = query.get("bus") || undefined;
  const [rates, readRetained] = [new Rates(), retainedMapReader()];
  const activity = bus ? busActivity(bus) : accountActivity();
  const flows = [...activity.rate, ...activity.failures].map(([, , ...terms]) => terms);
  let mayReadMetrics = true;
  /** Without the permission, the counters of the map stand in. */
  const readFlows = () =>
    readSeries(flows, ranges.Hour, signal).catch((error) => {
      if (!isDenied(error)) throw error;
      mayReadMetrics = false;
    });
  let flowing = { time: 0, rates: new Map() };
  const lower = h("div", "part");
  async function load() {
    /** @type {[TenantMap, Health, RetainedMap | undefined, { values: number[][] } | void]} */
    const [map, all, retained, series] = await Promise.all([
      call("inspect", "GetMap", { bus, limit: 30 }, signal),
      readHealth(),
      bus ? undefined : readRetained(),
      mayReadMetrics ? readFlows() : undefined,
    ]);
    let health = bus ? narrow(all, aboutBus(ownArn("events", `event-bus/${bus}`))) : all;
    // What the map knows is better than nothing.
    if (health.gap && health.records.length === 0) health = { ...health, records: recordsOf(map.problems) };
    const problems = [attention(health), pausedCard(map.paused), failingPollersCard(map.pollers ?? [], health)];
    const isFine = !problems.some(Boolean) && !map.hasMoreProblems && !map.keptLetters;
    const hint = map.hasMoreBuses
      ? link("#/buses", "The map has only 100 buses. List all")
      : muted("Each shield shows the policy of its link");
    const further = [keptStat(map, health), !bus && map.usage && usageStat(map.usage, rates, map.time)];
    const title = ["Map", isFine && badge("good", "No target is failing")];
    // The map can have many rates, so they are read less often.
    if (series && now() - flowing.time > 15000)
      flowing = { time: now(), rates: await readRates(map, retained, signal) };
    refill(lower, card(title, drawMap(map, health, flowing.rates, retained), hint));
    return [
      series
        ? flowStats(series.values, waitingIn(map, retained), further)
        : workloadStats(map.buses, rates, map.time, further),
      problems,
    ];
  }
  const controls = [
    bus && link("#/", "All buses", "button"),
    link(href(["events"], { bus }), "Send an event", "button primary"),
  ];
  return [
    heading(
      "Overview",
      [bus ? `Bus ${bus}` : ["Account ", account(tenant().account)], ` in ${tenant().region}`],
      controls,
    ),
    live(signal, load, ratePauses),
    activityCard(activity, signal),
    lower,
  ];
}
