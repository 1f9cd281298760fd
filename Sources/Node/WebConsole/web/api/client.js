// Calls of the signed API and of the admin API.
import { APIError, parseObject, request } from "./http.js";
import { restRequest, routes } from "./rest.js";
import { currentSession, expire, now, tenant } from "./session.js";
import { canonicalQuery, sign } from "./signing.js";

/** The target prefix and the JSON version of each service, and its signing name if that is not its name. */
const services = {
  events: ["AWSEvents", "1.1"],
  eventbridgev2: ["AWSEventsV2", "1.1", "events"],
  sqs: ["AmazonSQS", "1.0"],
  monitoring: ["GraniteServiceVersion20100801", "1.0"],
  kms: ["TrentService", "1.1"],
  logs: ["Logs_20140328", "1.1"],
  sources: ["BusbarSources", "1.1"],
  inspect: ["BusbarInspect", "1.1"],
};

/** @typedef {keyof typeof services | keyof typeof routes} Service */

/**
 * @param {string} service
 * @param {Parameters<typeof sign>[2]} unsigned
 * @param {AbortSignal} [signal]
 * @param {string} [region]
 */
async function signedText(service, unsigned, signal, region = tenant().region) {
  const options = await sign(tenant().signer, { service, region, time: now() }, unsigned);
  try {
    return await request(unsigned.url, { ...options, signal });
  } catch (error) {
    if (error instanceof APIError && /ExpiredToken|UnrecognizedClient|InvalidClientToken/.test(error.code)) expire();
    throw error;
  }
}

/** @param {Parameters<typeof signedText>} parameters */
export const signed = async (...parameters) => parseObject(await signedText(...parameters));

/**
 * Returns XML.
 * @param {string} Action
 * @param {Record<string, string | undefined>} fields
 */
export function callIAM(Action, fields) {
  const headers = { "content-type": "application/x-www-form-urlencoded" };
  return signedText("iam", { url: "/", headers, body: canonicalQuery({ Action, Version: "2010-05-08", ...fields }) });
}

/**
 * @param {Service} service
 * @param {string} operation
 * @param {Fields} [input]
 * @param {AbortSignal} [signal]
 * @param {string} [region] By default, that of the session.
 * @returns {Promise<any>}
 */
export async function call(service, operation, input = {}, signal = undefined, region = undefined) {
  if (service === "scheduler" || service === "pipes")
    return signed(service, restRequest(routes[service][operation], input), signal, region);
  const [prefix, version, signingName = service] = services[service];
  const headers = { "content-type": `application/x-amz-json-${version}`, "x-amz-target": `${prefix}.${operation}` };
  const output = await signed(signingName, { url: "/", headers, body: JSON.stringify(input) }, signal, region);
  // The console sends one entry at a time, so a failed entry is a failed call.
  const failed = output.FailedEntryCount > 0 && (output.FailedEntries ?? output.Entries)[0];
  if (failed) throw new APIError(failed.ErrorMessage, failed.ErrorCode, 200);
  return output;
}

/**
 * @param {string} path
 * @param {Fields} [body]
 * @returns {Promise<any>}
 */
export async function admin(path, body) {
  const session = currentSession();
  const id = session?.kind === "operator" ? session.id : "";
  const headers = { "x-busbar-session": id, "content-type": "application/json" };
  try {
    const options = { method: body ? "POST" : "GET", headers, body: JSON.stringify(body) };
    return JSON.parse(await request(`admin${path}`, options));
  } catch (error) {
    if (error instanceof APIError && error.status === 401) expire();
    throw error;
  }
}
