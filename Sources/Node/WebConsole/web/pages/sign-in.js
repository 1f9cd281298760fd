import { defaultRegion, hasExpired, settings, signInOperator, signInTenant } from "../api/session.js";
import { fill, h } from "../ui/dom.js";
import { field, form, input, required, select } from "../ui/forms.js";
import { brand } from "../ui/shell.js";
import { button, failure, muted, notice } from "../ui/widgets.js";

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

/** @param {unknown} [error] Why a link did not sign in. */
export function signInPage(error) {
  const panel = h("div", "card padded stack");
  /** @param {boolean} isTenant */
  function show(isTenant) {
    fill(
      panel,
      h("div", "", h("h1", "", "Sign in"), muted(isTenant ? "With an access key of your account." : "As an operator.")),
      error ? failure(error) : hasExpired() && notice("info", "Your session has ended", "Sign in again to continue."),
      isTenant ? tenantForm() : operatorForm(),
      settings.tenants &&
        settings.operators &&
        button(isTenant ? "I am an operator" : "I have an access key", () => show(!isTenant), "quiet"),
    );
    queueMicrotask(() => panel.querySelector("input")?.focus());
  }
  show(settings.tenants);
  return h("main", "sign-in stack", brand(), panel);
}
