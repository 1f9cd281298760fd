// Signing in through the company's OpenID Connect provider: the authorization code flow with PKCE.
// The tab keeps the state, the nonce and the verifier while it is at the provider. It never stores the ID token.
import { APIError, parseObject, request, xmlText } from "./http.js";
import { currentSession, defaultRegion, now, settings, signInTenant } from "./session.js";

/**
 * @typedef {object} Provider
 * @property {string} issuer
 * @property {string} [fault] Why it cannot be used now. The other fields are then missing.
 * @property {string} url
 * @property {string} clientId
 * @property {string} scope
 * @property {string} [signOutUrl]
 */

/**
 * Where a person wants to be after the sign-in.
 * @typedef {{ role?: string, region?: string, hash?: string }} Wish
 */

/**
 * A person whom the provider has vouched for.
 * @typedef {object} Arrival
 * @property {string} token
 * @property {string} person
 * @property {string} subject
 * @property {string[]} groups
 * @property {Team[]} teams
 * @property {boolean} isComplete False if some cell has not told its teams.
 * @property {Wish} wish
 */

const home = () => `${location.origin}/console/`;

/** @param {Uint8Array} bytes */
const base64url = (bytes) =>
  btoa(String.fromCharCode(...bytes))
    .replaceAll("+", "-")
    .replaceAll("/", "_")
    .replaceAll("=", "");

const random = () => base64url(crypto.getRandomValues(new Uint8Array(32)));

/** @returns {Promise<Provider | undefined>} */
export async function findProvider() {
  if (!settings.tenants || !isSecureContext) return undefined;
  const provider = parseObject(await request("sign-in", { method: "POST" }));
  return provider.issuer && /** @type {Provider} */ (provider);
}

/** Whether the tab has gone to the provider, and has come back without a response. */
export const hasTurnedBack = () => sessionStorage.getItem("flow") !== null;

/**
 * Leaves the page.
 * @param {Provider | undefined} provider
 * @param {Wish} wish
 * @param {boolean} [asksAgain] Whether the provider must ask who it is, even if it still knows the browser.
 */
export async function goToProvider(provider, wish, asksAgain = false) {
  if (!provider || provider.fault) throw new Error(provider?.fault ?? "The console has no identity provider.");
  const flow = { state: random(), nonce: random(), verifier: random(), wish };
  const digest = await crypto.subtle.digest("SHA-256", new TextEncoder().encode(flow.verifier));
  const url = new URL(provider.url);
  const fields = {
    response_type: "code",
    client_id: provider.clientId,
    redirect_uri: home(),
    scope: provider.scope,
    state: flow.state,
    nonce: flow.nonce,
    code_challenge: base64url(new Uint8Array(digest)),
    code_challenge_method: "S256",
    ...(asksAgain && { prompt: "login" }),
  };
  for (const [name, value] of Object.entries(fields)) url.searchParams.set(name, value);
  sessionStorage.setItem("flow", JSON.stringify(flow));
  location.assign(url);
}

export const isBackFromProvider = () => /[?&](code|error)=/.test(location.search);

/**
 * Takes the provider's response out of the URL and the history, and has the node exchange its code.
 * @returns {Promise<Arrival>}
 */
export async function arrive() {
  const response = new URLSearchParams(location.search);
  const { state, nonce, verifier, wish } = parseObject(sessionStorage.getItem("flow") ?? "");
  sessionStorage.removeItem("flow");
  const error = response.get("error");
  // Some providers omit the state from a refusal. Its text is then not shown, because anyone can write such a link.
  const isOwn = Boolean(state) && response.get("state") === state;
  history.replaceState(null, "", home() + (wish?.hash ?? ""));
  if (error && state) {
    throw new Error(
      `The provider has refused the sign-in${isOwn ? `: ${response.get("error_description") ?? error}` : "."}`,
    );
  }
  if (!isOwn) throw new Error("This response of the provider belongs to no sign-in of this tab. Sign in again.");
  const body = JSON.stringify({ code: response.get("code"), verifier, nonce, redirectUri: home() });
  const headers = { "content-type": "application/json" };
  return { ...JSON.parse(await request("sign-in", { method: "POST", headers, body })), wish };
}

/**
 * Begins a session in the role of a team.
 * @param {Arrival} arrival
 * @param {Team} team
 */
export async function joinTeam({ token, person, teams, wish }, team) {
  const seconds = Math.min(team.seconds, settings.sessionMinutes * 60);
  const body = new URLSearchParams({
    Action: "AssumeRoleWithWebIdentity",
    Version: "2011-06-15",
    RoleArn: team.role,
    RoleSessionName: person,
    DurationSeconds: String(Math.max(900, seconds)),
    WebIdentityToken: token,
  }).toString();
  const began = now();
  const headers = { "content-type": "application/x-www-form-urlencoded" };
  const xml = await request("/", { method: "POST", headers, body }).catch((error) => {
    if (error instanceof APIError && error.code === "ExpiredTokenException")
      throw new Error("The provider's token has expired. Sign in again.");
    throw error;
  });
  const credentials = {
    keyId: xmlText(xml, "AccessKeyId"),
    secret: xmlText(xml, "SecretAccessKey"),
    token: xmlText(xml, "SessionToken"),
    region: settings.regions.includes(wish.region ?? "") ? wish.region : defaultRegion(),
  };
  // The tab's session ends a moment before the node's, so that it is renewed and not refused.
  await signInTenant(credentials, { person, role: team.role, teams }, began + (seconds - 5) * 1000);
}

/**
 * Goes through the provider again, so that it is asked about the person's groups as they are now.
 * @param {string} role
 */
export async function switchTeam(role) {
  const session = currentSession();
  await goToProvider(await findProvider(), { role, region: session?.kind === "tenant" ? session.region : undefined });
}
