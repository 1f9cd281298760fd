import { ownArn } from "../api/catalog.js";
import { call } from "../api/client.js";
import { letterCount, narrow, readHealth } from "../api/health.js";
import { retainedMapReader } from "../api/retained-map.js";
import { tenant } from "../api/session.js";
import { number } from "../ui/format.js";
import { aboutBus, attention } from "../ui/health.js";
import { live } from "../ui/live.js";
import { href, resource } from "../ui/names.js";
import { table } from "../ui/table.js";
import { badge, card, heading, link, muted, stat } from "../ui/widgets.js";
import { drawMap } from "./map.js";
import { failingPollersCard } from "./pollers.js";
import { Rates, ratePauses, recordsOf, usageStat, workloadStats } from "./workload.js";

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

/** @param {View} view */
export async function overviewPage({ query, signal }) {
  const bus = query.get("bus") || undefined;
  const [rates, readRetained] = [new Rates(), retainedMapReader()];
  /**
   * @param {TenantMap} map
   * @param {Health} health
   * @param {RetainedMap} [retained]
   */
  function show(map, health, retained) {
    const problems = [attention(health), pausedCard(map.paused), failingPollersCard(map.pollers ?? [], health)];
    const isFine = !problems.some(Boolean) && !map.hasMoreProblems && !map.keptLetters;
    const hint = map.hasMoreBuses
      ? link("#/buses", "Only 100 buses count here. List all")
      : muted("Each shield shows the policy of its link");
    return [
      workloadStats(map.buses, rates, map.time, [
        keptStat(map, health),
        !bus && map.usage && usageStat(map.usage, rates, map.time),
      ]),
      retained?.buses.length ? muted("The rates are those of classic buses. The map has those of retained ones.") : "",
      problems,
      card(["Map", isFine && badge("good", "No target is failing")], drawMap(map, health, rates, retained), hint),
    ];
  }
  const content = live(
    signal,
    async () => {
      /** @type {[TenantMap, Health, RetainedMap | undefined]} */
      const [map, all, retained] = await Promise.all([
        call("inspect", "GetMap", { bus, limit: 30 }, signal),
        readHealth(),
        bus ? undefined : readRetained(),
      ]);
      const health = bus ? narrow(all, aboutBus(ownArn("events", `event-bus/${bus}`))) : all;
      // What the map knows is better than nothing.
      if (health.gap && health.records.length === 0)
        return show(map, { ...health, records: recordsOf(map.problems) }, retained);
      return show(map, health, retained);
    },
    ratePauses,
  );
  const controls = [
    bus && link("#/", "All buses", "button"),
    link(href(["events"], { bus }), "Send an event", "button primary"),
  ];
  return [
    heading("Overview", `${bus ? `Bus ${bus}` : `Account ${tenant().account}`} in ${tenant().region}`, controls),
    content,
  ];
}
