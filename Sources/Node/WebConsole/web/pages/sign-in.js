import { arrive, findProvider, goToProvider, hasTurnedBack, joinTeam } from "../api/provider.js";
import { currentSession, defaultRegion, lastEnding, settings, signInOperator, signInTenant } from "../api/session.js";
import { fill, h } from "../ui/dom.js";
import { sentence } from "../ui/format.js";
import { field, form, input, required, select } from "../ui/forms.js";
import { brand } from "../ui/shell.js";
import { button, facts, failure, link, muted, notice } from "../ui/widgets.js";

function tenantForm() {
  if (!isSecureContext) {
    const text = "Browsers sign requests only over HTTPS or on localhost. Use a listener with TLS, or an SSH tunnel.";
    return notice("warn", "This address is not secure", text);
  }
  const fields = [
    field("Access key ID", input("keyId", "", required)),
    field("Secret access key", input("secret", "", { type: "password", ...required }), "It never leaves this page."),
    field("Session token", input("token", "", { type: "password" }), "Only for temporary credentials."),
    field("Region", select("region", settings.regions, defaultRegion())),
  ];
  return form(fields, { label: "Sign in" }, ({ keyId, secret, token, region }) =>
    signInTenant({ keyId: keyId.trim(), secret: secret.trim(), token: token.trim(), region }),
  );
}

function operatorForm() {
  const hint = "Leave it empty with a client certificate, or on a development node.";
  const fields = [
    !isSecureContext && notice("warn", "This address is not secure", "The token would cross the network unencrypted."),
    field("Admin token", input("token", "", { type: "password" }), hint),
  ];
  return form(fields, { label: "Sign in" }, ({ token }) => signInOperator(token.trim()));
}

/** @typedef {import("../api/provider.js").Provider} Provider */

/** @param {Content} panel */
const framed = (panel) => h("main", "sign-in stack", brand(), panel);

/**
 * @param {string} title
 * @param {string} text
 */
const titled = (title, text) => h("div", "", h("h1", "", title), muted(text));

/** After a sign-out, the next person must not get the role of the last one. */
function wish() {
  const { cause, role, region } = lastEnding();
  return { hash: location.hash === "#/sign-in" ? "" : location.hash, ...(cause === "expired" && { role, region }) };
}

/** @param {Provider} provider */
function providerForm(provider) {
  const { host } = new URL(provider.issuer);
  const hasLeft = lastEnding().cause === "left";
  const signOutUrl = hasLeft && provider.signOutUrl && new URL(provider.signOutUrl);
  if (signOutUrl) signOutUrl.searchParams.set("client_id", provider.clientId);
  const fields = [
    provider.fault && notice("warn", `${host} is not available`, provider.fault),
    hasLeft &&
      notice("info", "You have signed out of this tab", [
        "While the provider knows this browser, a new tab signs in without asking. ",
        signOutUrl && link(signOutUrl.href, `Sign out of ${host} too`),
      ]),
  ];
  return form(fields, { label: `Sign in with ${host}` }, async () =>
    goToProvider(await findProvider(), wish(), hasLeft),
  );
}

/**
 * @param {unknown} [error] Why the last attempt did not sign in.
 * @param {Provider} [provider]
 */
export function signInPage(error, provider) {
  const panel = h("div", "card padded stack");
  const ways = [
    provider && {
      text: "With your company's account.",
      offer: "Use my company's account",
      form: () => providerForm(provider),
    },
    settings.tenants && {
      text: "With an access key of your account.",
      offer: "I have an access key",
      form: tenantForm,
    },
    settings.operators && { text: "As an operator.", offer: "I am an operator", form: operatorForm },
  ].flatMap((way) => way || []);
  const { cause } = lastEnding();
  const ended = cause && cause !== "left" && notice("info", "Your session has ended", "Sign in again to continue.");
  /** @param {(typeof ways)[number]} way */
  function show(way) {
    fill(
      panel,
      titled("Sign in", way.text),
      error ? failure(error) : ended,
      way.form(),
      ways.map((other) => other !== way && button(other.offer, () => show(other), "quiet")),
    );
    queueMicrotask(() => panel.querySelector("input")?.focus());
  }
  show(ways[0]);
  return framed(panel);
}

/** A node that cannot tell, such as one of an earlier release, still offers the other ways. */
const providerIfAny = () => findProvider().catch(() => undefined);

/**
 * A new tab, and one whose session has run out, go through the provider without a click.
 * @param {boolean} wantsChoice
 */
export async function entrancePage(wantsChoice) {
  const provider = await providerIfAny();
  const { cause, role } = lastEnding();
  const isDue = !cause || (cause === "expired" && role);
  if (!provider || provider.fault || wantsChoice || !isDue || hasTurnedBack()) return signInPage(undefined, provider);
  await goToProvider(provider, wish());
  return framed(h("div", "card padded stack", titled("Signing in", `Through ${new URL(provider.issuer).host}.`)));
}

/**
 * @param {import("../api/provider.js").Arrival} arrival
 * @param {unknown} [error]
 */
function teamPage(arrival, error) {
  const { person, subject, groups, teams, isComplete, wish } = arrival;
  const problem = h("div", "part", Boolean(error) && failure(error));
  /** @param {Team} team */
  const choice = (team) =>
    button(
      [h("strong", "", team.name), h("small", "muted", `Account ${team.account} · ${sentence(team.access)} access`)],
      () => joinTeam(arrival, team).catch((error) => fill(problem, failure(error))),
      "team",
    );
  /** @param {boolean} asksAgain */
  const again = (asksAgain) =>
    findProvider()
      .then((provider) => goToProvider(provider, wish, asksAgain))
      .catch((error) => fill(problem, failure(error)));
  const none = [
    notice(
      "warn",
      "You are in no team",
      "Ask an operator to add one of your groups, or your subject, with busbar iam team put.",
    ),
    facts({ Subject: subject, Groups: groups.join(", ") || "The provider has sent none" }),
  ];
  return framed(
    h(
      "div",
      "card padded stack",
      titled(teams.length > 0 ? "Choose a team" : "No access", `Signed in as ${person}.`),
      problem,
      !isComplete && notice("warn", "Some teams may be missing", "A cell does not respond."),
      teams.length > 0 ? teams.map(choice) : isComplete && none,
      button("Sign in again", () => again(false), "quiet"),
      button("Sign in as somebody else", () => again(true), "quiet"),
    ),
  );
}

/** Finishes a sign-in. A person who has one team, or has asked for one, gets no question. */
export async function arrivalPage() {
  fill(document.body, framed(h("div", "card padded stack", titled("Signing in", "Finding your teams."))));
  /** @type {import("../api/provider.js").Arrival} */
  let arrival;
  try {
    arrival = await arrive();
  } catch (error) {
    // A failed switch between teams, or a stray link, leaves the present session alone.
    if (!currentSession()) return signInPage(error, await providerIfAny());
    return framed(
      h(
        "div",
        "card padded stack",
        failure(error),
        button("Go back", () => location.reload(), "primary"),
      ),
    );
  }
  const { teams, wish, isComplete } = arrival;
  const only = teams.length === 1 && isComplete && teams[0];
  const team = wish.role ? teams.find(({ role }) => role === wish.role) : only;
  if (!team) return teamPage(arrival);
  return joinTeam(arrival, team).then(
    () => framed(h("div", "card padded stack", titled("Signing in", `As ${arrival.person}.`))),
    (error) => teamPage(arrival, error),
  );
}
