// The resources of the account that a form can offer, as names by ARN.
import { call, signed } from "./client.js";
import { isDenied } from "./http.js";
import { tenant } from "./session.js";
import { canonicalQuery } from "./signing.js";

/** A menu of more is of no use, and any ARN can be typed in. */
const mostPages = 10;

/**
 * An ARN in the signed-in account.
 * @param {string} service
 * @param {string} resource
 * @param {string} [region]
 */
export function ownArn(service, resource, region = tenant().region) {
  const { user, account } = tenant();
  return `arn:${user.split(":")[1]}:${service}:${service === "iam" ? "" : region}:${account}:${resource}`;
}

/** @param {(token?: string) => Promise<[entries: string[][], next?: string]>} page */
export async function collect(page) {
  /** @type {Record<string, string>} */
  const all = {};
  /** @type {string | undefined} */
  let token;
  for (let count = 0; count === 0 || (token && count < mostPages); count++) {
    const [entries, next] = await page(token);
    Object.assign(all, Object.fromEntries(entries));
    token = next;
  }
  return all;
}

/**
 * @param {import("./client.js").Service} service
 * @param {string} operation
 * @param {string[]} fields Those of the list, the ARN, the name and the continuation token.
 */
const lister =
  (service, operation, [list, arn, name = "Name", next = "NextToken"]) =>
  () =>
    collect(async (token) => {
      const page = await call(service, operation, { [next]: token });
      return [page[list].map((/** @type {Fields} */ row) => [row[arn], row[name]]), page[next]];
    });

export const listBuses = lister("events", "ListEventBuses", ["EventBuses", "Arn"]);
export const listConnections = lister("events", "ListConnections", ["Connections", "ConnectionArn"]);
export const listApiDestinations = lister("events", "ListApiDestinations", ["ApiDestinations", "ApiDestinationArn"]);
export const listMqttDestinations = lister("sources", "ListDestinations", ["Destinations", "Arn"]);
export const listLogGroups = lister("logs", "DescribeLogGroups", [
  "logGroups",
  "logGroupArn",
  "logGroupName",
  "nextToken",
]);

export const listQueues = () =>
  collect(async (NextToken) => {
    const page = await call("sqs", "ListQueues", { NextToken, MaxResults: 1000 });
    const names = (page.QueueUrls ?? []).map((/** @type {string} */ url) => url.split("/").pop());
    return [names.map((/** @type {string} */ name) => [ownArn("sqs", name), name]), page.NextToken];
  });

/** The queues that take messages, which pull queues do not. Those that the user may not describe count too. */
export async function listTargetQueues() {
  const readPullQueues = collect(async (after) => {
    const page = await call("inspect", "ListQueueSizes", { after });
    /** @type {Fields[]} */
    const queues = page.queues;
    return [queues.filter(({ isPull }) => isPull).map(({ queue }) => [queue, queue]), page.cursor];
  }).catch((error) => (isDenied(error) ? {} : Promise.reject(error)));
  const [all, pulled] = await Promise.all([listQueues(), readPullQueues]);
  return Object.fromEntries(Object.entries(all).filter(([arn]) => !(arn in pulled)));
}

/** The queues that can take dead letters. */
export const listStandardQueues = async () =>
  Object.fromEntries(Object.entries(await listTargetQueues()).filter(([arn]) => !arn.endsWith(".fifo")));

export const listFunctions = () =>
  collect(async (Marker) => {
    const page = await signed("lambda", { url: `/2015-03-31/functions?${canonicalQuery({ Marker })}` });
    return [page.Functions.map((/** @type {Fields} */ row) => [row.FunctionArn, row.FunctionName]), page.NextMarker];
  });
