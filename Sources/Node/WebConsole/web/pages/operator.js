// The operator's lists: tenants, edges, certificates and findings.

import { admin } from "../api/client.js";
import { now, settings } from "../api/session.js";
import { fill, h } from "../ui/dom.js";
import { bytes, count, date, number, relative, sentence } from "../ui/format.js";
import { lazy, live } from "../ui/live.js";
import { isFound, searchBox, slice } from "../ui/search.js";
import { table } from "../ui/table.js";
import { actions, badge, button, card, empty, heading, meter, muted, notice, prose } from "../ui/widgets.js";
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

/**
 * The names and suspensions of the tenants, by account.
 * @returns {Promise<Map<string, Fields>>}
 */
export async function readTenants() {
  /** @type {{ tenants: Fields[] }} */
  const { tenants } = await admin("/tenants");
  return new Map(tenants.map((one) => [one.account, one]));
}

/** @param {View} view */
export async function tenantsPage(view) {
  const rates = new Rates();
  const extent = muted();
  /** @type {Map<string, Fields> | undefined} */
  let tenants;
  /** @param {Fields} tenant */
  function cpu(tenant) {
    const { share, total } = cpuUse(tenant.account, tenant.usage, rates, now());
    return [share, h("small", "muted clamp", `${total} in total`)];
  }
  /** @param {Fields} row */
  function name({ account }) {
    const { name, organization, suspension } = tenants?.get(account) ?? {};
    const notes = [name, organization].filter(Boolean).join(" · ");
    return [h("strong", "", account), suspension && [" ", badge("bad", "Suspended")], h("small", "muted clamp", notes)];
  }
  /** @type {Column<Fields>[]} */
  const figures = [
    { title: "CPU", isNumber: true, cell: cpu },
    { title: "Memory", isNumber: true, cell: (row) => bytes(row.usage.memoryBytes) },
    { title: "Stored", cell: (row) => usage(row.quotaBytes, row.limits.storedMegabytes * 2 ** 20, bytes) },
    { title: "Archived", cell: (row) => usage(row.archivedBytes, row.limits.archivedMegabytes * 2 ** 20, bytes) },
    { title: "Kept", isNumber: true, cell: (row) => bytes(row.keptBytes ?? 0) },
    { title: "Queues", cell: (row) => usage(row.queues, row.limits.queues) },
    { title: "Connections", cell: (row) => usage(row.connections, row.limits.connections) },
    { title: "Refusals", cell: refusals },
  ];
  /** @type {Column<Fields>[]} */
  const columns = [
    { title: "Account", cell: name },
    ...figures.map((one) => ({
      ...one,
      cell: (/** @type {Fields} */ row) => (row.usage ? one.cell(row) : muted("–")),
    })),
  ];
  const list = live(view.signal, async () => {
    tenants ??= await readTenants();
    /** @type {[{ accounts: Fields[] }, { accounts: string[] }]} */
    const [{ accounts: ranked }, { accounts: hosted }] = await Promise.all([admin("/quotas"), admin("/accounts")]);
    const found = [...new Set([...ranked.map((row) => row.account), ...hosted])].filter((account) =>
      isFound(view, account, tenants?.get(account)?.name, tenants?.get(account)?.organization),
    );
    const { rows: shown, footer } = slice(view, found);
    const known = new Map(ranked.map((row) => [row.account, row]));
    const missing = shown.filter((account) => !known.has(account));
    if (missing.length > 0)
      for (const row of (await admin(`/quotas?accounts=${missing}`)).accounts) known.set(row.account, row);
    fill(extent, found.length < hosted.length && `${number(found.length)} of `, count(hosted.length, "account"));
    const rows = table(
      shown.map((account) => known.get(account) ?? { account }),
      columns,
    );
    return [rows ?? empty("No tenants found", "No ID, name or organization of this cell contains this."), footer];
  }, [1, 15]);
  return [
    heading("Tenants", "The accounts of this cell against their quotas, those with refusals first."),
    card("Usage", list, [extent, searchBox(view, "Search tenants")]),
  ];
}

/** @param {Fields} problem */
const edgeProblem = ({ kind, detail }) =>
  h("p", "", badge(kind === "full" ? "bad" : "warn", sentence(kind)), " ", detail);

/** @param {View} view */
export async function edgesPage(view) {
  const list = live(
    view.signal,
    async () => {
      /** @type {Fields[]} */
      const all = settings.hasCluster ? (await admin("/edges")).edges : [];
      const edges = all.filter((edge) => isFound(view, edge.name));
      for (const edge of edges) if (edge.unrouted) edge.problems.push(edge.unrouted);
      edges.sort((left, right) => Number(!left.problems?.length) - Number(!right.problems?.length));
      const page = slice(view, edges);
      const rows = table(page.rows, [
        { title: "Edge", cell: (row) => [h("strong", "", row.name), h("small", "muted clamp", row.version)] },
        { title: "State", cell: (row) => badge(row.state === "connected" ? "good" : "bad", sentence(row.state)) },
        { title: "Problems", cell: (row) => (row.problems?.length ? row.problems.map(edgeProblem) : "–") },
        { title: "Backlog there", isNumber: true, cell: (row) => number(row.backlog) },
        { title: "Waiting here", isNumber: true, cell: (row) => number(row.waiting) },
        { title: "Kept letters", isNumber: true, cell: (row) => number(row.keptLetters) },
        { title: "Last contact", isNumber: true, cell: (row) => relative(row.lastContact) },
        { title: "Certificate expires", isNumber: true, cell: (row) => relative(row.expires) },
      ]);
      const none = empty("No edges found", prose("The command `busbar edge invite` enrolls one."));
      return [rows ?? none, page.footer];
    },
    30,
  );
  return [
    heading("Edges", "Nodes at remote sites that connect to this cell, those with problems first."),
    card("Edges", list, searchBox(view)),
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
      { title: "Finding", cell: (row) => [prose(row.problem), h("p", "muted", prose(sentence(row.remedy)))] },
    ]);
    return card(count(findings.length, "finding"), rows, muted(`Checked ${count(nodes.length, "node")}`));
  });
  return [
    heading("Doctor", "What is wrong with this cell, and what to do about it.", button("Check again", reload)),
    content,
  ];
}
