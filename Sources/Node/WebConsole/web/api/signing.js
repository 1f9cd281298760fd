// AWS Signature Version 4 with WebCrypto, which browsers provide only over HTTPS and on localhost.

const encoder = new TextEncoder();

/** @param {ArrayBuffer | Uint8Array} bytes */
const hex = (bytes) => Array.from(new Uint8Array(bytes), (byte) => byte.toString(16).padStart(2, "0")).join("");

/** @param {string} text */
const sha256 = async (text) => hex(await crypto.subtle.digest("SHA-256", encoder.encode(text)));

/**
 * @param {Iterable<number>} secret
 * @param {string} text
 */
async function hmac(secret, text) {
  const algorithm = { name: "HMAC", hash: "SHA-256" };
  const key = await crypto.subtle.importKey("raw", Uint8Array.from(secret), algorithm, false, ["sign"]);
  return [...new Uint8Array(await crypto.subtle.sign("HMAC", key, encoder.encode(text)))];
}

/** @param {number} time */
const stamp = (time) => new Date(time).toISOString().replace(/[-:]|\.\d+/g, "");

/**
 * Derives keys that can sign only on the UTC days of `times`.
 * @param {string} secret
 * @param {number[]} times
 */
export async function deriveDateKeys(secret, times) {
  /** @type {Signer["dateKeys"]} */
  const keys = {};
  for (const day of times.map((time) => stamp(time).slice(0, 8))) {
    keys[day] = await hmac(encoder.encode(`AWS4${secret}`), day);
  }
  return keys;
}

/** @param {Record<string, string | undefined>} fields */
export function canonicalQuery(fields) {
  /** @param {string} text */
  const encode = (text) =>
    encodeURIComponent(text).replace(/[!'()*]/g, (mark) => `%${mark.charCodeAt(0).toString(16).toUpperCase()}`);
  const names = Object.keys(fields).filter((name) => fields[name]);
  return names
    .sort()
    .map((name) => `${name}=${encode(fields[name] ?? "")}`)
    .join("&");
}

/**
 * Returns the options for `fetch`.
 * @param {Signer} signer
 * @param {{ service: string, region: string, time: number }} scope
 * @param {{ url: string, headers?: Record<string, string>, body?: string, method?: string }} request
 */
export async function sign(
  signer,
  { service, region, time },
  { url, headers, body, method = body === undefined ? "GET" : "POST" },
) {
  const date = stamp(time);
  /** @type {Record<string, string>} */
  const sent = { ...headers, "x-amz-date": date };
  if (signer.token) sent["x-amz-security-token"] = signer.token;
  const names = [...Object.keys(sent), "host"].sort();
  const lines = names.map((name) => `${name}:${sent[name] ?? location.host}\n`).join("");
  const [path, query = ""] = url.split("?");
  const canonical = [method, path, query, lines, names.join(";"), await sha256(body ?? "")].join("\n");
  const scope = [date.slice(0, 8), region, service, "aws4_request"];
  let key = signer.dateKeys[scope[0]];
  for (const part of scope.slice(1)) key = await hmac(key, part);
  const signature = await hmac(key, ["AWS4-HMAC-SHA256", date, scope.join("/"), await sha256(canonical)].join("\n"));
  sent.authorization =
    `AWS4-HMAC-SHA256 Credential=${signer.keyId}/${scope.join("/")}, ` +
    `SignedHeaders=${names.join(";")}, Signature=${hex(Uint8Array.from(signature))}`;
  return { method, headers: sent, body };
}
