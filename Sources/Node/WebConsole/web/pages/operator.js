// The operator's lists: tenants, edges, certificates and findings.
import { admin } from "../api/client.js";
import { now, settings } from "../api/session.js";
import { h } from "../ui/dom.js";
import { bytes, count, date, number, relative, sentence } from "../ui/format.js";
import { lazy, live } from "../ui/live.js";
import { pager, pageSize, position, prefixFilter, table } from "../ui/table.js";
import { actions, badge, button, card, empty, heading, meter, muted, notice } from "../ui/widgets.js";
import { cpuUse, Rates } from "./workload.js";

/**
 * @param {number} fraction
 * @returns {Tone}
 */
const pressure = (fraction) => (fraction >= 0.95 ? "bad" : fraction >= 0.8 ? "warn" : "info");

/**
 * @param {number} used
 * @param {number} limit Not a number if there is no quota.
 */
function usage(used, limit, format = number) {
  if (!Number.isFinite(limit)) return [format(used), h("small", "muted clamp", "No fixed quota")];
  const fraction = limit > 0 ? used / limit : 1;
  return meter(fraction, `${format(used)} of ${format(limit)}`, pressure(fraction));
}

/** @param {Fields} tenant */
function refusals(tenant) {
  const badges = Object.entries(tenant.refusals).map(([quota, times]) => badge("bad", `${quota}: ${number(times)}`));
  return badges.length > 0 ? actions(badges) : muted("None");
}

/** @param {View} view */
export async function tenantsPage({ signal }) {
  const rates = new Rates();
  /** @param {Fields} tenant */
  function cpu(tenant) {
    const { share, total } = cpuUse(tenant.account, tenant.usage, rates, now());
    return [share, h("small", "muted clamp", `${total} in total`)];
  }
  const content = live(signal, async () => {
    const { accounts, hosted } = await admin("/quotas");
    const rows = table(accounts, [
      { title: "Account", cell: (row) => h("strong", "", row.account) },
      { title: "CPU", isNumber: true, cell: cpu },
      { title: "Memory", isNumber: true, cell: (row) => bytes(row.usage.memoryBytes) },
      { title: "Stored", cell: (row) => usage(row.storedBytes, row.limits.storedMegabytes * 2 ** 20, bytes) },
      { title: "Archived", cell: (row) => usage(row.archivedBytes, row.limits.archivedMegabytes * 2 ** 20, bytes) },
      { title: "Kept", isNumber: true, cell: (row) => bytes(row.keptBytes ?? 0) },
      { title: "Queues", cell: (row) => usage(row.queues, row.limits.queues) },
      { title: "Connections", cell: (row) => usage(row.connections, row.limits.connections) },
      { title: "Refusals", cell: refusals },
    ]);
    const none = empty("No usage yet", "An account appears once it stores something or makes a call.");
    return card("Usage", rows ?? none, muted(`${accounts.length} of ${count(hosted, "account")}`));
  }, [1, 15]);
  return [heading("Tenants", "The accounts of this cell against their quotas, those with refusals first."), content];
}

/** @param {Fields} problem */
const edgeProblem = ({ kind, detail }) =>
  h("p", "", badge(kind === "full" ? "bad" : "warn", sentence(kind)), " ", detail);

/** @param {View} view */
export async function edgesPage(view) {
  const { prefix = "", after } = position(view);
  const list = live(
    view.signal,
    async () => {
      /** @type {Fields[]} */
      const all = settings.hasCluster ? (await admin("/edges")).edges : [];
      const edges = all.filter((edge) => edge.name.startsWith(prefix));
      for (const edge of edges) if (edge.unrouted) edge.problems.push(edge.unrouted);
      edges.sort((left, right) => Number(!left.problems?.length) - Number(!right.problems?.length));
      const end = (Number(after) || 0) + pageSize;
      const rows = table(edges.slice(end - pageSize, end), [
        { title: "Edge", cell: (row) => [h("strong", "", row.name), h("small", "muted clamp", row.version)] },
        { title: "State", cell: (row) => badge(row.state === "connected" ? "good" : "bad", sentence(row.state)) },
        { title: "Problems", cell: (row) => (row.problems?.length ? row.problems.map(edgeProblem) : "–") },
        { title: "Backlog there", isNumber: true, cell: (row) => number(row.backlog) },
        { title: "Waiting here", isNumber: true, cell: (row) => number(row.waiting) },
        { title: "Kept letters", isNumber: true, cell: (row) => number(row.keptLetters) },
        { title: "Last contact", isNumber: true, cell: (row) => relative(row.lastContact) },
        { title: "Certificate expires", isNumber: true, cell: (row) => relative(row.expires) },
      ]);
      const none = empty("No edges found", "The command busbar edge invite enrolls one.");
      return [rows ?? none, pager(view, end < edges.length ? String(end) : undefined)];
    },
    30,
  );
  return [
    heading("Edges", "Nodes at remote sites that connect to this cell, those with problems first."),
    card("Edges", list, prefixFilter(view)),
  ];
}

/** @param {Fields} certificate */
function lifetime({ issued, expires }) {
  const fraction = (now() - issued) / (expires - issued);
  return meter(fraction, fraction >= 1 ? "Expired" : `${Math.floor(100 * fraction)} %`, pressure(fraction));
}

export async function certificatesPage() {
  const list = lazy(
    async () =>
      table((await admin("/certificates")).certificates, [
        { title: "Name", cell: (row) => row.name },
        { title: "Kind", cell: (row) => badge("plain", sentence(row.kind.replace(/[A-Z]/g, " $&").toLowerCase())) },
        { title: "Lifetime used", cell: lifetime },
        {
          title: "Expires",
          isNumber: true,
          cell: (row) => [relative(row.expires), h("small", "muted clamp", date(row.expires))],
        },
      ]) ?? empty("No certificates", "No listener of this node uses TLS."),
  );
  return [
    heading("Certificates", "What the leader presents and trusts. Doctor checks all members."),
    card("By expiry", list),
  ];
}

/** @param {View} view */
export async function doctorPage({ reload }) {
  const content = lazy(async () => {
    /** @type {{ findings: Fields[], nodes: string[] }} */
    const { findings, nodes } = await admin("/doctor");
    if (findings.length === 0) return notice("good", "No problems found", `Checked: ${nodes.join(", ")}.`);
    const rows = table(findings, [
      { title: "Severity", cell: (row) => badge(row.severity === "error" ? "bad" : "warn", sentence(row.severity)) },
      { title: "Subject", cell: (row) => [h("strong", "", row.subject), h("p", "muted", row.check)] },
      { title: "Finding", cell: (row) => [row.problem, h("p", "muted", sentence(row.remedy))] },
    ]);
    return card(count(findings.length, "finding"), rows, muted(`Checked ${count(nodes.length, "node")}`));
  });
  return [
    heading("Doctor", "What is wrong with this cell, and what to do about it.", button("Check again", reload)),
    content,
  ];
}
