// The operator's start page. Its parts load separately, so the members are shown even without a leader.
import { admin } from "../api/client.js";
import { settings } from "../api/session.js";
import { h } from "../ui/dom.js";
import { bytes, date, duration, number, relative, sentence } from "../ui/format.js";
import { live } from "../ui/live.js";
import { table } from "../ui/table.js";
import { badge, card, empty, facts, heading, muted, notice, padded, prose } from "../ui/widgets.js";
import { readTenants } from "./operator.js";
import { problemsCard, Rates, ratePauses, workloadStats } from "./workload.js";

/** @param {string} uri */
const nodeName = (uri) => h("span", { title: uri }, uri.split("/").pop());

/** @param {Fields} member */
function health({ trouble, unfit, lastIndex }) {
  const problems = trouble ?? unfit?.map((/** @type {Fields} */ one) => one.problem).join("; ");
  if (problems) return [badge("bad", "Problem"), " ", problems];
  return lastIndex === undefined ? badge("plain", "Unknown") : badge("good", "Healthy");
}

async function members() {
  const own = await admin("/cell");
  // Only the leader knows the lag of each member. During a failover, this member's view has to do.
  const cell = own.active && own.role !== "active" ? await admin("/cell/members").catch(() => own) : own;
  /** @param {Fields} row */
  const role = (row) =>
    row.role === "active" ? badge("info", "Leader") : badge("plain", row.votes ? "Standby" : "Not voting");
  return card(
    ["This cell", !cell.active && badge("bad", "No leader")],
    table(cell.members, [
      { title: "Member", cell: (row) => h("strong", "", row.name) },
      { title: "Role", cell: role },
      { title: "Address", cell: (row) => h("code", "muted", row.address) },
      { title: "Health", cell: health },
      { title: "Lag in entries", isNumber: true, cell: (row) => number(row.missingEntries) },
    ]),
    muted(cell.summary),
  );
}

async function offsite() {
  const { url, state, recoveryPoint, lagMilliseconds, checkpoint, upload, lastGap, problems } =
    await admin("/backup/offsite");
  const tone = state === "current" ? "good" : state === "behind" ? "bad" : "warn";
  const gapEnd = lastGap?.to ? date(lastGap.to) : "the next checkpoint";
  return card(
    ["Offsite backup", badge(tone, sentence(state))],
    padded(
      problems.map((/** @type {string} */ problem) => notice("warn", sentence(problem))),
      facts({
        "At risk now": recoveryPoint ? `The changes of the last ${duration(lagMilliseconds / 1000)}` : "Everything",
        "Recovery point": recoveryPoint ? relative(recoveryPoint) : "None is known",
        "Last checkpoint": checkpoint && relative(checkpoint),
        "Next checkpoint": upload && `${bytes(upload.doneBytes)} of ${bytes(upload.totalBytes)}`,
        "Last gap": lastGap && `From ${lastGap.from ? date(lastGap.from) : "the start"} until ${gapEnd}`,
      }),
    ),
    muted(url),
  );
}

async function cells() {
  /** @type {Record<string, Fields[]>} */
  const { links, remoteCells, members: nodes } = await admin("/cluster");
  /** @type {Map<string, Fields>} */
  const byName = new Map();
  for (const part of [...links, ...remoteCells]) byName.set(part.cell, { ...byName.get(part.cell), ...part });
  // Of each cell, only the leader gossips.
  for (const [name, cell] of byName) {
    const prefix = `spiffe://${name.replace("/", "/cell/")}/`;
    cell.leader ??= nodes.find(({ node, state }) => state === "alive" && node.startsWith(prefix))?.node;
  }
  const others = table(
    [...byName.values()].sort((left, right) => Number(!left.trouble) - Number(!right.trouble)),
    [
      { title: "Cell", cell: (row) => h("strong", "", row.cell) },
      { title: "Leader", cell: (row) => (row.leader ? nodeName(row.leader) : "–") },
      {
        title: "Link",
        cell: (row) => (row.trouble ? [badge("bad", "Failing"), " ", row.trouble] : badge("good", "No failures")),
      },
      { title: "Waiting", isNumber: true, cell: (row) => number(row.waiting) },
    ],
  );
  const gossip = table(
    nodes.sort((left, right) => Number(left.state === "alive") - Number(right.state === "alive")),
    [
      { title: "Node", cell: (row) => [h("strong", "", nodeName(row.node)), h("small", "muted clamp", row.node)] },
      { title: "State", cell: (row) => badge(row.state === "alive" ? "good" : "bad", sentence(row.state)) },
      { title: "Version", cell: (row) => row.version },
      { title: "Accounts", isNumber: true, cell: (row) => number(row.accountCount) },
      { title: "Certificate expires", isNumber: true, cell: (row) => relative(row.certificateEnds) },
    ],
  );
  return [
    card("Other cells", others ?? empty("No links", "A cell appears once this one sends to it.")),
    gossip && card("Nodes of the trust domain", gossip),
  ];
}

/** @param {View} view */
export async function clusterPage({ signal }) {
  const rates = new Rates();
  /** @type {Map<string, Fields> | undefined} */
  let tenants;
  const workload = live(
    signal,
    async () => {
      const overview = await admin("/overview", {});
      if (overview.targets.length > 0) tenants ??= await readTenants();
      return [workloadStats([overview], rates, overview.time), problemsCard(overview.targets, tenants)];
    },
    ratePauses,
  );
  const alone = empty("A single node", prose("It has no standby. The command `busbar cell invite` adds members."));
  return [
    heading("Cluster", "The load and the members of this cell, and its links to others."),
    workload,
    settings.hasMembers ? live(signal, members) : card("This cell", alone),
    settings.hasOffsite && live(signal, offsite),
    settings.hasCluster && live(signal, cells, 15),
  ];
}
