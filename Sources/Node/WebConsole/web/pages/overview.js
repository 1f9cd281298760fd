import { ownArn } from "../api/catalog.js";
import { call } from "../api/client.js";
import { letterCount, narrow, readHealth } from "../api/health.js";
import { isDenied } from "../api/http.js";
import { readSeries } from "../api/metrics.js";
import { retainedMapReader } from "../api/retained-map.js";
import { now, tenant } from "../api/session.js";
import { account } from "../ui/accounts.js";
import { accountActivity, activityCard, busActivity, ranges } from "../ui/activity.js";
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
    .reduce((sum, one) => sum + letterCount(one), 0);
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

/**
 * The figures of the last minutes, from the same series as the charts.
 * @param {number[][]} counts By minute: the events, the deliveries and the failed attempts.
 * @param {number} waiting
 * @param {Content} further
 */
function flowStats(counts, waiting, further) {
  const minutes = recentMinutes + (now() % 60000) / 60000;
  /** @param {number[]} values */
  const sum = (values) => values.reduce((total, value) => total + value, 0);
  const flows = ["Events in", "Delivered", "Failed attempts"].map((label, index) => {
    const rate = sum(counts[index].slice(-recentMinutes - 1)) / minutes;
    const value = [shortNumber(rate), h("small", "muted", " /min")];
    return stat(label, value, `${number(sum(counts[index]))} in the last hour`, index === 2 && rate > 0 && "bad");
  });
  return h("div", "stats", flows, stat("Waiting", number(waiting), "For targets and subscribers"), further);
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
  return counts.reduce((sum, one) => sum + one, 0);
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
    refill(lower, card(title, drawMap(map, health, rates, retained), hint));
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
