import { call, signed } from "../api/client.js";
import { narrow, readHealth } from "../api/health.js";
import { tenant } from "../api/session.js";
import { canonicalQuery } from "../api/signing.js";
import { code } from "../ui/code.js";
import { h } from "../ui/dom.js";
import { bytes, count, date, duration, number, relative } from "../ui/format.js";
import { about, aboutAll, healthPart, healthState } from "../ui/health.js";
import { lazy, live } from "../ui/live.js";
import { href, resource } from "../ui/names.js";
import { listCard } from "../ui/resources.js";
import { table } from "../ui/table.js";
import { badge, card, empty, facts, heading, link, muted, notice, padded } from "../ui/widgets.js";
import { logCard } from "./function-log.js";

const newestVersions = 10;

/**
 * @param {string} path
 * @param {Record<string, string | undefined>} [query]
 */
const lambda = (path, query = {}) => signed("lambda", { url: `/2015-03-31/${path}?${canonicalQuery(query)}` });

/**
 * @param {string} path
 * @param {string} field
 * @returns {Promise<Fields[]>}
 */
async function all(path, field) {
  const rows = [];
  let Marker = "";
  do {
    const page = await lambda(path, { Marker });
    rows.push(...page[field]);
    Marker = page.NextMarker;
  } while (Marker);
  return rows;
}

/**
 * Lambda's offset has no colon.
 * @param {Fields} version
 */
const modified = (version) => version.LastModified.replace("+0000", "Z");

/** @param {View} view */
export const functionsPage = async (view) => [
  heading("Functions", "Busbar holds their events, and workers on your hosts run them."),
  healthPart(view.signal, aboutAll("Function")),
  listCard("Functions", view, {
    nameOf: (row) => row.FunctionName,
    scope: (row) => about(row.FunctionArn),
    async load({ after }) {
      const page = await lambda("functions", { Marker: after });
      return [page.Functions, page.NextMarker];
    },
    columns: [
      { title: "Name", cell: (row) => link(href(["functions", row.FunctionName]), row.FunctionName) },
      { title: "Runtime", cell: (row) => row.Runtime ?? muted("The worker's own program") },
      {
        title: "State",
        cell: (row) =>
          healthState(row.health, row.StateReason ? badge("warn", "Not running") : badge("good", "Running")),
      },
      { title: "Changed", isNumber: true, cell: (row) => relative(modified(row)) },
    ],
    none: {
      title: "No functions",
      text: "Deploy a zip with aws lambda create-function, or start a program with busbar function run.",
    },
    hasPrefix: false,
  }),
];

/** @param {Fields} settings */
async function workers({ FunctionName, Runtime }) {
  const { workers, waiting } = await call("inspect", "ListFunctionWorkers", { function: FunctionName });
  const rows = table(/** @type {Fields[]} */ (workers), [
    { title: "Worker", cell: (row) => h("code", "", row.name) },
    { title: "State", cell: (row) => (row.requestId ? badge("info", "Busy") : badge("good", "Idle")) },
    { title: "Request", cell: (row) => row.requestId && h("code", "", row.requestId) },
    { title: "Version", cell: (row) => row.version },
    { title: "Started", isNumber: true, cell: (row) => row.since && relative(row.since) },
  ]);
  const start = `busbar function run --name ${FunctionName} --region ${tenant().region}${Runtime ? "" : " -- COMMAND"}`;
  return [
    waiting > 0 && notice("info", `At least ${count(waiting, "invocation")} waiting for a free worker`),
    rows ?? padded(muted("None is connected, so events wait. Start one on a host of yours:"), code(start)),
  ];
}

/** @param {string} name */
async function failures(name) {
  const page = await call("inspect", "PeekFunctionFailures", { function: name });
  const rows = table(/** @type {Fields[]} */ (page.failures), [
    { title: "Error", cell: (row) => h("span", { class: "clamp", title: row.error }, row.error) },
    { title: "Request", cell: (row) => [h("code", "", row.requestId), h("small", "muted clamp", row.worker)] },
    { title: "Version", cell: (row) => row.version },
    { title: "When", isNumber: true, cell: (row) => relative(row.time) },
  ]);
  return rows ?? empty("None", "Busbar keeps the account's last 100 failures, until a restart or a failover.");
}

/**
 * The API's filter would leave out the mappings of versions and aliases.
 * @param {string} arn
 */
async function mappings(arn) {
  const found = await all("event-source-mappings", "EventSourceMappings");
  const own = found.filter((row) => `${row.FunctionArn}:`.startsWith(`${arn}:`));
  const health = await readHealth();
  const rows = table(own, [
    { title: "Queue", cell: (row) => resource(row.EventSourceArn) },
    { title: "Version", cell: (row) => row.FunctionArn.slice(arn.length + 1) || "$LATEST" },
    {
      title: "State",
      cell: ({ State, LastProcessingResult: problem, UUID }) => [
        healthState(
          narrow(health, ({ rule }) => rule.endsWith(UUID)),
          problem ? badge("bad", "Problem") : badge(State === "Enabled" ? "good" : "plain", State),
        ),
        problem && h("small", { class: "muted clamp", title: problem }, problem.replace("PROBLEM: ", "")),
      ],
    },
    { title: "Batch size", isNumber: true, cell: (row) => number(row.BatchSize) },
  ]);
  return rows ?? empty("None", "No mapping passes the messages of a queue to this function.");
}

/** @param {string} path That of the function. */
async function versions(path) {
  const [[latest, ...published], aliases] = await Promise.all([
    all(`${path}/versions`, "Versions"),
    all(`${path}/aliases`, "Aliases"),
  ]);
  const routes = aliases.flatMap(({ Name, FunctionVersion, RoutingConfig }) => {
    const [other, weight] = Object.entries(RoutingConfig?.AdditionalVersionWeights ?? {})[0] ?? [];
    if (!other) return [[FunctionVersion, Name]];
    const share = (/** @type {number} */ part) => `${Name}: ${number(part * 100)} %`;
    return [
      [FunctionVersion, share(1 - weight)],
      [other, share(weight)],
    ];
  });
  const aliasesOf = (/** @type {Fields} */ row) => routes.filter(([version]) => version === row.Version);
  const shown = published.reverse().filter((row, index) => index < newestVersions || aliasesOf(row).length > 0);
  const rows = table(
    [latest, ...shown],
    [
      { title: "Version", cell: (row) => row.Version },
      { title: "Aliases", cell: (row) => aliasesOf(row).map(([, label]) => [badge("info", label), " "]) },
      { title: "Description", cell: (row) => row.Description },
      { title: "Code", isNumber: true, cell: (row) => bytes(row.CodeSize) },
      { title: "Changed", isNumber: true, cell: (row) => date(modified(row)) },
    ],
  );
  const hidden = published.length - shown.length;
  return [rows, hidden > 0 && h("footer", "muted", `And ${count(hidden, "older version")} without an alias.`)];
}

/** @param {View} view */
export async function functionPage({ params: [name], signal }) {
  const path = `functions/${encodeURIComponent(name)}`;
  const { Configuration: settings, Concurrency } = await lambda(path);
  const isDeployed = settings.CodeSha256 !== undefined;
  const limit = Concurrency?.ReservedConcurrentExecutions;
  const entries = facts({
    ARN: h("code", "", settings.FunctionArn),
    Description: settings.Description,
    Handler: settings.Handler && h("code", "", settings.Handler),
    Timeout: settings.Timeout && duration(settings.Timeout),
    Role: settings.Role && h("code", "", settings.Role),
    Concurrency: limit !== undefined && `At most ${count(limit, "invocation")} at a time`,
    "Dead-letter queue": settings.DeadLetterConfig && h("code", "", settings.DeadLetterConfig.TargetArn),
    // Their values may be secrets.
    Variables: Object.keys(settings.Environment?.Variables ?? {}).join(", "),
    Log: !isDeployed && "Only deployed code has a log group. This program writes to the output of its workers.",
  });
  const obstacle = live(signal, async () => {
    const { StateReason } = (await lambda(path)).Configuration;
    const parts = /** @type {string[]} */ (StateReason?.split("`") ?? []);
    const reason = parts.map((text, index) => (index % 2 ? h("code", "", text) : text));
    return StateReason && notice("warn", "This function is not running", reason);
  });
  return [
    heading(
      name,
      isDeployed ? `Deployed function, ${settings.Runtime}` : "Function",
      link(href(["history"], { target: settings.FunctionArn }), "Past events", "button"),
      link("#/functions", "Functions"),
    ),
    obstacle,
    healthPart(signal, about(settings.FunctionArn)),
    card(
      "Workers",
      live(signal, () => workers(settings)),
    ),
    card(
      "Recent failures",
      live(signal, () => failures(name)),
    ),
    isDeployed && logCard(settings.LoggingConfig?.LogGroup || `/aws/lambda/${name}`),
    card(
      "Queue mappings",
      lazy(() => mappings(settings.FunctionArn)),
      link("#/pollers", "Counts"),
    ),
    isDeployed &&
      card(
        "Versions",
        lazy(() => versions(path)),
      ),
    card("Settings", padded(entries)),
  ];
}
