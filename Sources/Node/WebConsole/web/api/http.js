// Requests to the node that served the page.

export class APIError extends Error {
  /**
   * @param {string} message
   * @param {string} code
   * @param {number} status
   */
  constructor(message, code, status) {
    super(message);
    this.code = code;
    this.status = status;
  }
}

/** @param {unknown} error */
export const isDenied = (error) => error instanceof APIError && error.code.includes("AccessDenied");

/**
 * The text of an element in a response of STS.
 * @param {string} xml
 * @param {string} name
 */
export const xmlText = (xml, name) => xml.match(`<${name}>([^<]*)<`)?.[1] ?? "";

/**
 * @param {string} text
 * @returns {Fields} Empty unless the text is a JSON object.
 */
export function parseObject(text) {
  try {
    const value = JSON.parse(text);
    return value instanceof Object ? value : {};
  } catch {
    return {};
  }
}

/**
 * Returns the body of a successful response.
 * @param {string} url
 * @param {RequestInit} [options]
 */
export async function request(url, options) {
  const response = await fetch(url, { cache: "no-store", redirect: "error", ...options }).catch((error) => {
    throw options?.signal?.aborted ? error : new APIError("The node does not respond.", "Unreachable", 0);
  });
  const text = await response.text();
  if (response.ok) return text;
  const body = parseObject(text);
  const message = body.message ?? body.Message ?? body.error ?? xmlText(text, "Message");
  const code = body.__type ?? response.headers.get("x-amzn-errortype") ?? xmlText(text, "Code");
  const explained = message && body.Reason ? `${message}\n${body.Reason}` : message;
  throw new APIError(explained || `The node responded with status ${response.status}.`, code, response.status);
}
