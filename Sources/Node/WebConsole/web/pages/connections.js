import { call } from "../api/client.js";
import { destructive } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { relative, sentence } from "../ui/format.js";
import { eventsCall } from "../ui/forms.js";
import { aboutAll, healthPart } from "../ui/health.js";
import { live } from "../ui/live.js";
import { href, resource } from "../ui/names.js";
import { fromLists, parameterText } from "../ui/parameters.js";
import { listCard } from "../ui/resources.js";
import { badge, button, card, facts, heading, link, padded } from "../ui/widgets.js";
import { authorizationOf, authorizations, editConnection } from "./connection-form.js";
import { destinationsHeading, pauseDeliveries, pausedBadge, pausedNotice } from "./destination-parts.js";
import { destinationList } from "./destinations.js";

/** @type {Record<string, Tone>} */
const tones = { AUTHORIZED: "good", DEAUTHORIZED: "bad" };

/** @param {Fields} connection */
const state = ({ ConnectionState: name, StateReason, Paused }) => [
  Paused && [pausedBadge(), " "],
  badge(tones[name] ?? "info", sentence(name.toLowerCase())),
  StateReason && h("small", "muted clamp", StateReason),
];

/** @param {View} view */
export async function connectionsPage(view) {
  const create = () =>
    button(
      "Create connection",
      () => editConnection({}, (_, name) => location.assign(href(["connections", name]))),
      "primary",
    );
  return [
    destinationsHeading("connections", "A connection has the credentials for one or more webhooks.", create()),
    healthPart(view.signal, aboutAll("Webhook")),
    listCard("Connections", view, {
      async load({ prefix, after, limit }) {
        const page = await call("events", "ListConnections", { NamePrefix: prefix, NextToken: after, Limit: limit });
        return [page.Connections, page.NextToken];
      },
      columns: [
        { title: "Name", cell: (row) => resource(row.ConnectionArn) },
        { title: "State", cell: state },
        {
          title: "Type",
          // The list does not tell them apart.
          cell: ({ AuthorizationType: type }) => (type === "API_KEY" ? "API key or signature" : authorizations[type]),
        },
        { title: "Changed", isNumber: true, cell: (row) => relative(row.LastModifiedTime * 1000) },
      ],
      none: { title: "No connections", text: "Each webhook needs one.", control: create },
    }),
  ];
}

/** @param {Fields} connection */
function details(connection) {
  const stored = connection.AuthParameters ?? {};
  /** @param {Fields} [lists] */
  const lines = (lists) => fromLists(lists).map((parameter) => h("div", "", parameterText(parameter)));
  const [request, token] = [lines(stored.InvocationHttpParameters), lines(stored.OAuthParameters?.OAuthHttpParameters)];
  return facts({
    State: state(connection),
    Authorization: authorizations[authorizationOf(connection)],
    Header: stored.ApiKeyAuthParameters?.ApiKeyName,
    User: stored.BasicAuthParameters?.Username,
    "Token URL": stored.OAuthParameters?.AuthorizationEndpoint,
    "Client ID": stored.OAuthParameters?.ClientParameters.ClientID,
    "Token request": token.length > 0 && token,
    "Each request": request.length > 0 && request,
    "KMS key": connection.KmsKeyIdentifier,
    Changed: relative(connection.LastModifiedTime * 1000),
    ARN: connection.ConnectionArn,
  });
}

/** @param {View} view */
export async function connectionPage(view) {
  const [Name] = view.params;
  const read = () => call("events", "DescribeConnection", { Name });
  let connection = await read();
  const failing = "Events for its destinations will be retried, and then become dead letters";
  const controls = [
    button("Edit", () => editConnection(connection, view.reload)),
    pauseDeliveries("Connection", connection, view.reload),
    destructive(
      "Remove credentials",
      `The secrets and parameters of ${Name} will be deleted for good. ${failing}, unless you enter new ones.`,
      eventsCall("DeauthorizeConnection", { Name }),
      view.reload,
    ),
    destructive(
      "Delete connection",
      `${Name} and its secrets will be deleted for good. ${failing}, unless these get another connection.`,
      eventsCall("DeleteConnection", { Name }),
      () => location.assign("#/connections"),
    ),
  ];
  const refresh = async () => {
    connection = await read();
    return padded(details(connection));
  };
  return [
    heading(Name, connection.Description || "Connection", controls, link("#/connections", "Connections")),
    connection.Paused && pausedNotice(),
    card("Details", live(view.signal, refresh, [1, 2, 5])),
    destinationList(view, connection.ConnectionArn),
  ];
}
