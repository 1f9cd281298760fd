// Rates and failing targets, which tenants and operators see alike.
import { dialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { bytes, duration, number, relative } from "../ui/format.js";
import { resource } from "../ui/names.js";
import { table } from "../ui/table.js";
import { badge, button, card, stat } from "../ui/widgets.js";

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
    cpuMicroseconds < 1e7 ? `${number(Math.round(cpuMicroseconds / 1e3))} ms` : duration(cpuMicroseconds / 1e6);
  return { share: rate === undefined ? "–" : `${number(rate / 1e4)} %`, total };
}

/**
 * @param {Usage} usage
 * @param {Rates} rates
 * @param {number} time
 */
function usageStat(usage, rates, time) {
  return stat("CPU", cpuUse("", usage, rates, time).share, `${bytes(usage.memoryBytes)} of memory`);
}

/**
 * @param {(Workload & { name?: string })[]} parts
 * @param {Rates} rates
 * @param {number} time
 * @param {Usage} [usage] Of the tenant's whole account.
 */
export function workloadStats(parts, rates, time, usage) {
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
  // The counter `lost` includes `kept`, which a leader of an earlier release lacks.
  const lost = total("lost") - total("kept");
  const given = `${number(total("deadLettered"))} dead-lettered, ${number(total("kept"))} kept, ${number(lost)} lost`;
  return h(
    "div",
    "stats",
    flow("Events in", "accepted"),
    flow("Delivered", "delivered"),
    flow("Failed attempts", "failed"),
    stat("Waiting", number(total("waiting")), given),
    usage && usageStat(usage, rates, time),
  );
}

/**
 * @param {Problem[]} problems
 * @param {Column<Problem>[]} [leading] Further columns.
 * @param {TenantMap["paused"]} [paused] What waits for a KMS key.
 */
export function problemsCard(problems, leading = [], paused = []) {
  const failing = problems.filter((problem) => problem.isFailing);
  /** @type {Column<Problem>[]} */
  const columns = [
    ...leading,
    { title: "Rule", cell: (row) => resource(row.rule) },
    { title: "Target", cell: (row) => resource(row.target) },
    { title: "Last error", cell: (row) => h("span", { class: "clamp", title: row.error }, row.error) },
    { title: "Failures", isNumber: true, cell: (row) => number(row.failures) },
    { title: "When", isNumber: true, cell: (row) => relative(row.failedAt) },
  ];
  const all = failing.length > 5 && button("Show all", () => dialog("Failing targets", table(failing, columns)));
  const title = [
    "Needs attention",
    failing.length > 0 && badge("bad", `${failing.length} failing`),
    paused.length > 0 && badge("bad", `${paused.length} paused`),
  ];
  const tables = [
    paused.length > 0 &&
      table(paused, [
        { title: "Paused", cell: (row) => resource(row.resource) },
        { title: "Cause", cell: (row) => `KMS key ${row.key} ${row.reason}` },
      ]),
    failing.length > 0 && table(failing.slice(0, 5), columns),
  ];
  return tables.some(Boolean) && card(title, tables, all);
}
