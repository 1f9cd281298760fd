// The calls of a step that has several. A preview only records the changes.
import { call, callIAM, signed } from "../api/client.js";
import { APIError, isDenied } from "../api/http.js";

/** @typedef {import("../api/client.js").Service | "iam" | "lambda"} Service */

/**
 * IAM's response is in `xml`.
 * @param {Service} service
 * @param {string} operation
 * @param {Fields} input
 * @param {string} [region]
 * @returns {Promise<Fields>}
 */
async function send(service, operation, input, region) {
  if (service === "iam") return { xml: await callIAM(operation, input) };
  if (service !== "lambda") return call(service, operation, input, undefined, region);
  return signed(service, { url: `/2015-03-31/functions/${encodeURIComponent(input.FunctionName)}/configuration` });
}

/**
 * Returns nothing if the resource does not exist.
 * @param {Parameters<typeof send>} parameters
 */
export const read = (...parameters) =>
  send(...parameters).catch((error) => {
    if (error instanceof APIError && /NotFound|NoSuchEntity|QueueDoesNotExist|NonExistentQueue/.test(error.code))
      return undefined;
    throw error;
  });

/**
 * Whether the policy of the resource has refused a call, rather than one of the caller or a guardrail.
 * @param {unknown} error
 */
export const isDeniedByResource = (error) => isDenied(error) && String(error).includes("resource-based policy");

export class Changes {
  /** @type {{ action: string, input: Fields }[]} */
  calls = [];
  /** @type {string[]} */
  warnings = [];

  /** @param {boolean} isPreview */
  constructor(isPreview) {
    this.isPreview = isPreview;
  }

  /**
   * The output of a preview is empty.
   * @param {Parameters<typeof send>} parameters
   * @returns {Promise<Fields>}
   */
  async make(...parameters) {
    const [service, operation, input] = parameters;
    this.calls.push({ action: `${service === "inspect" ? "busbar" : service}:${operation}`, input });
    return this.isPreview ? {} : send(...parameters);
  }
}

/**
 * Reads and writes a policy with `ExpectedPolicy` or `ExpectedRevisionId`, and begins again if another client has changed it in between.
 * @param {() => Promise<unknown>} edit
 */
export async function untilCurrent(edit) {
  for (let attempt = 1; ; attempt++) {
    try {
      return await edit();
    } catch (error) {
      if (attempt === 20 || !(error instanceof APIError && /PreconditionFailed|Conflict/.test(error.code))) throw error;
    }
  }
}
