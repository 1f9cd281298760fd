// Creates or edits a connection: the credentials of webhooks.
import { call } from "../api/client.js";
import { formDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { advanced, eventsCall, field, input, pair, required, secret, select, variants } from "../ui/forms.js";
import { fromLists, parameterEditor, toLists } from "../ui/parameters.js";
import { button } from "../ui/widgets.js";

/** An API key or a header of this name signs requests, and is not sent. */
const signatureHeader = "webhook-signature";

/** @type {Record<string, string>} */
export const authorizations = {
  SIGNATURE: "Signature",
  API_KEY: "API key",
  BASIC: "User and password",
  OAUTH_CLIENT_CREDENTIALS: "OAuth client",
};

/** @param {Fields} connection */
export const authorizationOf = ({ AuthorizationType, AuthParameters }) =>
  AuthParameters?.ApiKeyAuthParameters?.ApiKeyName.toLowerCase() === signatureHeader ? "SIGNATURE" : AuthorizationType;

export const newSigningSecret = () =>
  `whsec_${btoa(String.fromCharCode(...crypto.getRandomValues(new Uint8Array(32))))}`;

/** @param {boolean} isKept */
function signingField(isKept) {
  const control = secret("signingSecret", isKept, { pattern: "whsec_.+", title: "A secret that begins with whsec_" });
  const generate = () => {
    Object.assign(control, { type: "text", value: newSigningSecret() });
    control.dispatchEvent(new Event("input", { bubbles: true }));
    control.select();
  };
  return field(
    "Signing secret",
    h("div", "choice", control, button("Generate", generate)),
    "Requests are signed as Standard Webhooks. Copy the secret for the receiver now: it is not shown again. To rotate it, enter the new and the old one, separated by a space.",
  );
}

/**
 * The fields of each kind of authorization.
 * @param {Fields} connection
 * @param {Content} tokenParameters
 */
function credentialFields(connection, tokenParameters) {
  const {
    ApiKeyAuthParameters: key,
    BasicAuthParameters: basic,
    OAuthParameters: oauth,
  } = connection.AuthParameters ?? {};
  const isSigning = authorizationOf(connection) === "SIGNATURE";
  return {
    SIGNATURE: signingField(isSigning),
    API_KEY: pair(
      field("Header", input("keyName", (!isSigning && key?.ApiKeyName) || "X-API-Key", required)),
      field("Key", secret("keyValue", Boolean(key) && !isSigning)),
    ),
    BASIC: pair(
      field("User", input("username", basic?.Username, required)),
      field("Password", secret("password", Boolean(basic))),
    ),
    OAUTH_CLIENT_CREDENTIALS: [
      pair(
        field("Token URL", input("tokenUrl", oauth?.AuthorizationEndpoint, { type: "url", ...required })),
        field("Method of the token request", select("tokenMethod", ["POST", "GET", "PUT"], oauth?.HttpMethod)),
      ),
      pair(
        field("Client ID", input("clientId", oauth?.ClientParameters.ClientID, required)),
        field("Client secret", secret("clientSecret", Boolean(oauth))),
      ),
      advanced("Parameters of the token request, such as scope", tokenParameters),
    ],
  };
}

/**
 * An empty secret is left out, which keeps the stored one.
 * @param {Record<string, string>} values
 * @param {() => Fields | undefined} tokenParameters
 */
function credentials(values, tokenParameters) {
  switch (values.authorization) {
    case "SIGNATURE":
      return { ApiKeyAuthParameters: { ApiKeyName: signatureHeader, ApiKeyValue: values.signingSecret || undefined } };
    case "API_KEY":
      return { ApiKeyAuthParameters: { ApiKeyName: values.keyName, ApiKeyValue: values.keyValue || undefined } };
    case "BASIC":
      return { BasicAuthParameters: { Username: values.username, Password: values.password || undefined } };
    default:
      return {
        OAuthParameters: {
          AuthorizationEndpoint: values.tokenUrl,
          HttpMethod: values.tokenMethod,
          ClientParameters: { ClientID: values.clientId, ClientSecret: values.clientSecret || undefined },
          OAuthHttpParameters: tokenParameters(),
        },
      };
  }
}

/**
 * @param {Fields} connection Empty for a new one.
 * @param {(arn: string, name: string) => void} done
 */
export function editConnection(connection, done) {
  const { Name, Description, AuthParameters: stored } = connection;
  const menu = select("authorization", authorizations, authorizationOf(connection));
  const token = parameterEditor("token", fromLists(stored?.OAuthParameters?.OAuthHttpParameters), true);
  const parameters = parameterEditor("parameter", fromLists(stored?.InvocationHttpParameters), true);
  const signer = button("Add signature", () =>
    parameters.add({ place: "HeaderParameters", Key: signatureHeader, Value: newSigningSecret(), IsValueSecret: true }),
  );
  const offerSigner = () => signer.toggleAttribute("hidden", menu.value === "SIGNATURE");
  menu.addEventListener("input", offerSigner);
  offerSigner();
  parameters.controls.append(signer);
  formDialog(Name ? `Edit ${Name}` : "New connection", {
    label: Name ? "Save connection" : "Create connection",
    fields: [
      pair(field("Name", input("name", Name, { readonly: Boolean(Name), ...required })), field("Authorization", menu)),
      variants(menu, credentialFields(connection, token.element)),
      field("Description", input("description", Description)),
      advanced("Parameters of each request", parameters.element),
    ],
    request: (values) =>
      eventsCall(Name ? "UpdateConnection" : "CreateConnection", {
        Name: values.name,
        Description: values.description === (Description ?? "") ? undefined : values.description,
        AuthorizationType: values.authorization === "SIGNATURE" ? "API_KEY" : values.authorization,
        AuthParameters: {
          ...credentials(values, () => toLists(token.read(values))),
          InvocationHttpParameters: toLists(parameters.read(values)),
        },
      }),
    replaces: Name && {
      noun: "connection",
      shown: connection,
      read: () => call("events", "DescribeConnection", { Name }),
      fields: ["AuthorizationType", "AuthParameters"],
    },
    done: ({ ConnectionArn }, { name }) => done(ConnectionArn, name),
  });
}
