// Retained buses and their subscribers.
import { call } from "./client.js";
import { isUnknownOperation } from "./health.js";

/** @param {string} arn */
export const isRetained = (arn) => arn.includes(":event-busv2/");

/**
 * @param {string} operation
 * @param {Fields} input
 * @returns {Call}
 */
export const retainedCall = (operation, input) => ({ service: "eventbridgev2", operation, input });

/**
 * A cell of an earlier release has none.
 * @param {string} operation
 * @param {string} field
 * @param {number} most The reading ends with the page that reaches this many.
 */
async function list(operation, field, most) {
  /** @type {Fields[]} */
  const rows = [];
  /** @type {string | undefined} */
  let NextToken;
  do {
    const page = await call("eventbridgev2", operation, { NextToken, MaxResults: 100 }).catch((error) => {
      if (!isUnknownOperation(error)) throw error;
      return {};
    });
    rows.push(...(page[field] ?? []));
    NextToken = page.NextToken;
  } while (NextToken && rows.length < most);
  return rows;
}

export const readRetainedBuses = () => list("ListEventBuses", "EventBuses", Infinity);

/** Those of this account, on any bus. */
export const readSubscribers = (most = Infinity) => list("ListSubscribers", "Subscribers", most);

/** Names by ARN. */
export const listRetainedBuses = async () =>
  Object.fromEntries((await readRetainedBuses()).map((bus) => [bus.EventBusArn, bus.Name]));

/**
 * A bus with the fields that the cards of a classic bus read.
 * @param {string} Arn
 * @returns {Promise<{ Arn: string, Name: string, Policy?: string, RevisionId?: string }>}
 */
export async function readPolicy(Arn) {
  const input = { ResourceArn: Arn };
  // GetResourcePolicy has one error for a missing policy and a missing bus.
  const { PolicySummaries = [] } = await call("eventbridgev2", "ListResourcePolicies", input);
  const found = PolicySummaries.length > 0 ? await call("eventbridgev2", "GetResourcePolicy", input) : {};
  return { Arn, Name: Arn.split("/")[1], Policy: found.PolicyDocument, RevisionId: found.RevisionId };
}

/**
 * It fails if the policy has changed since it was read.
 * @param {Fields} bus From `readPolicy`.
 * @param {string} text Empty to remove the policy.
 */
export const policyCall = ({ Arn, RevisionId = "NO_POLICY" }, text) =>
  retainedCall(text ? "PutResourcePolicy" : "DeleteResourcePolicy", {
    ResourceArn: Arn,
    PolicyDocument: text || undefined,
    ExpectedRevisionId: RevisionId,
  });

/**
 * Returns a function that reads the next events, the oldest first.
 * @param {string} bus
 * @param {{ from?: number, pattern?: string }} choice `from` is in seconds. Without it, the next new event is the first.
 * @param {AbortSignal} signal
 */
export function logReader(bus, { from, pattern }, signal) {
  /** @type {Fields} */
  let place = { from };
  /** @returns {Promise<{ events: string[], lost: number, isAtHead: boolean }>} */
  return async () => {
    const page = await call("inspect", "TailRetainedBus", { bus, pattern, ...place }, signal);
    place = { after: page.cursor };
    return page;
  };
}
