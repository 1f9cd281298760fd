// Rates and failing targets, which tenants and operators see alike.

import { dialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { bytes, duration, number } from "../ui/format.js";
import { healthTable, tally } from "../ui/health.js";
import { button, card, stat } from "../ui/widgets.js";

/** A rate needs two readings, so the second comes soon. */
export const ratePauses = [1, 5];

/** Turns counters into rates per second, from one reading to the next. */
export class Rates {
  constructor() {
    /** @type {Map<string, { value: number, time: number }>} */
    this.last = new Map();
  }

  /**
   * Undefined at the first reading.
   * @param {string} key
   * @param {number} value
   * @param {number} time
   */
  read(key, value, time) {
    const last = this.last.get(key);
    this.last.set(key, { value, time });
    return last && Math.max(0, (1000 * (value - last.value)) / Math.max(1, time - last.time));
  }
}

/**
 * An account's share of the node's main thread since the last reading, and its total.
 * @param {string} account
 * @param {Usage} usage
 * @param {Rates} rates
 * @param {number} time
 */
export function cpuUse(account, { cpuMicroseconds }, rates, time) {
  const rate = rates.read(`cpu ${account}`, cpuMicroseconds, time);
  const total =
    cpuMicroseconds < 1e6 ? `${number(Math.round(cpuMicroseconds / 1e3))} ms` : duration(cpuMicroseconds / 1e6);
  return { share: rate === undefined ? "–" : `${number(rate / 1e4)} %`, total };
}

/**
 * @param {Usage} usage
 * @param {Rates} rates
 * @param {number} time
 */
export function usageStat(usage, rates, time) {
  return stat("CPU", cpuUse("", usage, rates, time).share, `${bytes(usage.memoryBytes)} of memory`);
}

/**
 * @param {(Workload & { name?: string })[]} parts
 * @param {Rates} rates
 * @param {number} time
 * @param {Content} [further] More figures.
 */
export function workloadStats(parts, rates, time, further) {
  /** @param {keyof Workload} name */
  const total = (name) => parts.reduce((sum, part) => sum + (part[name] ?? 0), 0);
  /**
   * @param {string} label
   * @param {keyof Workload} name
   */
  function flow(label, name) {
    const known = parts.flatMap((part) => rates.read(`${name} ${part.name}`, part[name], time) ?? []);
    const rate = known.length > 0 ? known.reduce((sum, one) => sum + one) : undefined;
    const note = `${number(total(name))} since the node started`;
    return stat(label, [number(rate), h("small", "muted", " /s")], note, name === "failed" && Boolean(rate) && "bad");
  }
  // The counter `lost` includes `kept`.
  const lost = total("lost") - total("kept");
  const given = Object.entries({ "dead-lettered": total("deadLettered"), kept: total("kept"), lost })
    .filter(([, value]) => value > 0)
    .map(([name, value]) => `${number(value)} ${name}`)
    .join(", ");
  return h(
    "div",
    "stats",
    flow("Events in", "accepted"),
    flow("Delivered", "delivered"),
    flow("Failed attempts", "failed"),
    stat("Waiting", number(total("waiting")), given && `${given} since the node started`),
    further,
  );
}

/**
 * @param {Problem[]} problems
 * @returns {HealthRecord[]}
 */
export const recordsOf = (problems) => problems.flatMap(({ health }) => health ?? []);

/**
 * The targets of all accounts, for the operator.
 * @param {Problem[]} problems
 * @param {Map<string, Fields>} [tenants] By account.
 */
export function problemsCard(problems, tenants) {
  const records = problems.flatMap((one) => recordsOf([one]).map((record) => ({ ...record, account: one.account })));
  /** @param {HealthRecord} record */
  const owner = ({ account = "" }) => [account, h("small", "muted line", tenants?.get(account)?.name)];
  /** @param {HealthRecord[]} some */
  const rows = (some) => healthTable(some, [{ title: "Account", cell: owner }]);
  const all = records.length > 5 && button("Show all", () => dialog("Needs attention", rows(records)));
  return records.length > 0 && card(["Needs attention", tally(records)], rows(records.slice(0, 5)), all);
}
