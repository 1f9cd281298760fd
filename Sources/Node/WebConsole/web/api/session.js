// Who is signed in. The tab's session storage holds derived keys or a session ID, never a secret key or an admin token.
// Each change reloads the page, so nothing of one principal or region stays in memory for the next.
import { parseObject, request, xmlText } from "./http.js";
import { deriveDateKeys, sign } from "./signing.js";

export const settings = {
  tenants: false,
  operators: false,
  hasMembers: false,
  hasCluster: false,
  hasOffsite: false,
  regions: ["us-east-1"],
  sessionMinutes: 0,
  time: 0,
};
let clockOffset = 0;

/** The node's time, so that a wrong clock in the browser breaks no signature. */
export const now = () => Date.now() + clockOffset;

export async function loadSettings() {
  Object.assign(settings, JSON.parse(await request("settings")));
  clockOffset = settings.time - Date.now();
}

export function currentSession() {
  const session = /** @type {Session} */ (parseObject(sessionStorage.getItem("session") ?? ""));
  return session.expires > now() ? session : undefined;
}

export function tenant() {
  const session = currentSession();
  if (session?.kind !== "tenant") throw new Error("Your session has expired.");
  return session;
}

/** @param {Session} session */
function begin(session) {
  sessionStorage.clear();
  sessionStorage.setItem("session", JSON.stringify(session));
  location.reload();
}

/** @typedef {{ cause?: "expired" | "refused" | "left", role?: string, region?: string }} Ending */

/**
 * Forgets the session, except for what the next sign-in should be like.
 * @param {Ending["cause"]} cause
 */
function end(cause) {
  const { membership, region } = parseObject(sessionStorage.getItem("session") ?? "");
  sessionStorage.clear();
  sessionStorage.setItem("ended", JSON.stringify({ cause, role: membership?.role, region }));
}

export function expire() {
  // Several calls can be refused at once.
  if (sessionStorage.getItem("session")) end(currentSession() ? "refused" : "expired");
  location.reload();
}

/** @returns {Ending} How the tab's last session has ended; empty in a new tab. */
export function lastEnding() {
  if (sessionStorage.getItem("session") && !currentSession()) end("expired");
  return parseObject(sessionStorage.getItem("ended") ?? "");
}

/** Checks repeatedly, because a single timer would not count the time that the computer sleeps. */
export function watchExpiry() {
  setInterval(() => sessionStorage.getItem("session") && !currentSession() && expire(), 1000);
}

const expiry = () => now() + settings.sessionMinutes * 60000;

/**
 * @param {{ keyId: string, secret: string, token?: string, region?: string }} credentials
 * @param {Membership} [membership]
 * @param {number} [expires]
 */
export async function signInTenant(
  { keyId, secret, token = "", region = defaultRegion() },
  membership,
  expires = expiry(),
) {
  const signer = { keyId, token, dateKeys: await deriveDateKeys(secret, [now(), expires]) };
  const headers = { "content-type": "application/x-www-form-urlencoded" };
  const question = { url: "/", headers, body: "Action=GetCallerIdentity&Version=2011-06-15" };
  const xml = await request("/", await sign(signer, { service: "sts", region, time: now() }, question));
  begin({
    kind: "tenant",
    user: xmlText(xml, "Arn"),
    account: xmlText(xml, "Account"),
    region,
    signer,
    expires,
    membership,
  });
}

export const defaultRegion = () => (settings.regions.includes("us-east-1") ? "us-east-1" : settings.regions[0]);

/** @param {string} token Empty with a client certificate. */
export async function signInOperator(token) {
  const headers = token ? { authorization: `Bearer ${token}` } : undefined;
  const { id, user } = JSON.parse(await request("session", { method: "POST", headers }));
  begin({ kind: "operator", id, user, expires: expiry() });
}

/** @param {string} code */
export async function redeemLink(code) {
  const options = { method: "POST", headers: { "content-type": "application/json" }, body: JSON.stringify({ code }) };
  await signInTenant(JSON.parse(await request("link", options)));
}

/** @param {string} region */
export const switchRegion = (region) => begin({ ...tenant(), region });

export async function signOut() {
  const session = currentSession();
  if (session?.kind === "tenant" && session.membership) end("left");
  else sessionStorage.clear();
  try {
    if (session?.kind === "operator") {
      await request("session", { method: "DELETE", headers: { "x-busbar-session": session.id } });
    }
  } finally {
    // Any other page would go to the provider, which would sign the same person in again.
    history.replaceState(null, "", "#/sign-in");
    location.reload();
  }
}
