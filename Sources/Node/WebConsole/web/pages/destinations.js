// API destinations: the URLs of webhooks.

import { listConnections } from "../api/catalog.js";
import { call } from "../api/client.js";
import { narrow, readHealth } from "../api/health.js";
import { plainDescription } from "../subscriptions/parts.js";
import { activityCard, webhookActivity } from "../ui/activity.js";
import { choice } from "../ui/choice.js";
import { destructive, formDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { count, relative } from "../ui/format.js";
import { eventsCall, field, input, pair, required, select } from "../ui/forms.js";
import { about, aboutAll, healthPart, healthState } from "../ui/health.js";
import { live } from "../ui/live.js";
import { href, resource } from "../ui/names.js";
import { listCard } from "../ui/resources.js";
import { badge, button, card, facts, heading, link, padded } from "../ui/widgets.js";
import { editConnection } from "./connection-form.js";
import { destinationsHeading, pauseDeliveries, pausedBadge, pausedNotice } from "./destination-parts.js";
import { settingsCard } from "./destination-settings.js";

const methods = ["POST", "PUT", "PATCH", "GET", "DELETE", "HEAD", "OPTIONS"];

/** @param {Fields} destination */
function ownState({ ApiDestinationState, Paused }) {
  if (Paused) return pausedBadge();
  return ApiDestinationState === "ACTIVE" ? badge("good", "Active") : badge("warn", "Inactive");
}

/** @param {Fields} destination With its `health`. */
const state = (destination) => [
  healthState(destination.health, ownState(destination)),
  !destination.Paused &&
    destination.ApiDestinationState !== "ACTIVE" &&
    h("small", "muted clamp", "Its connection is paused, not authorized or deleted."),
];

/** @param {Fields} destination */
const endpoint = ({ HttpMethod, InvocationEndpoint }) => h("code", "", `${HttpMethod} ${InvocationEndpoint}`);

/**
 * @param {Fields} destination Without a name for a new one.
 * @param {(arn: string, name: string) => void} done
 */
export function editDestination(destination, done) {
  const { Name, ConnectionArn, Description = "", InvocationRateLimitPerSecond: rate = 300 } = destination;
  const connection = choice("Connection", "connection", ConnectionArn, {
    load: listConnections,
    hint: "It has the credentials or the signing secret.",
    create: { label: "New connection…", run: (made) => editConnection({}, made) },
  });
  formDialog(Name ? `Edit ${Name}` : "New webhook", {
    label: Name ? "Save webhook" : "Create webhook",
    fields: [
      pair(
        field("Name", input("name", Name, { readonly: Boolean(Name), ...required })),
        field("Method", select("method", methods, destination.HttpMethod)),
      ),
      field(
        "URL",
        input("url", destination.InvocationEndpoint, { type: "url", placeholder: "https://", ...required }),
        "Each * in the path stands for a value that the target supplies.",
      ),
      connection.element,
      pair(
        field("Requests a second, at most", input("rate", String(rate), { type: "number", min: 1, ...required })),
        field("Description", input("description", Description)),
      ),
    ],
    request: (values) =>
      eventsCall(Name ? "UpdateApiDestination" : "CreateApiDestination", {
        Name: values.name,
        HttpMethod: values.method,
        InvocationEndpoint: values.url,
        // Naming the connection needs a permission on it.
        ConnectionArn: Name && values.connection === ConnectionArn ? undefined : values.connection.trim(),
        InvocationRateLimitPerSecond: Number(values.rate),
        Description: values.description === Description ? undefined : values.description,
      }),
    replaces: Name && {
      noun: "webhook",
      shown: destination,
      read: () => call("events", "DescribeApiDestination", { Name }),
      fields: ["ConnectionArn", "InvocationEndpoint", "HttpMethod", "InvocationRateLimitPerSecond"],
    },
    done: ({ ApiDestinationArn }, { name }) => done(ApiDestinationArn, name),
  });
}

/** @param {string} [ConnectionArn] */
const createButton = (ConnectionArn) =>
  button(
    "Create webhook",
    () => editDestination({ ConnectionArn }, (_, name) => location.assign(href(["destinations", name]))),
    "primary",
  );

/**
 * @param {View} view
 * @param {string} [ConnectionArn] Only those of this connection.
 */
export const destinationList = (view, ConnectionArn) =>
  listCard("Webhooks", view, {
    async load({ prefix, after, limit }) {
      const filter = { ConnectionArn, NamePrefix: prefix, NextToken: after, Limit: limit };
      const page = await call("events", "ListApiDestinations", filter);
      return [page.ApiDestinations, page.NextToken];
    },
    scope: (row) => about(row.ApiDestinationArn),
    columns: [
      { title: "Name", cell: (row) => resource(row.ApiDestinationArn) },
      { title: "State", cell: state },
      { title: "Request", cell: endpoint },
      { title: "Connection", cell: (row) => resource(row.ConnectionArn) },
    ],
    none: {
      title: "No webhooks",
      text: "Create one, and make it the target of a rule or a pipe.",
      control: () => createButton(ConnectionArn),
    },
  });

/** @param {View} view */
export const destinationsPage = async (view) => [
  destinationsHeading("destinations", "A webhook, or API destination, is a URL that receives events.", createButton()),
  healthPart(view.signal, aboutAll("Webhook")),
  destinationList(view),
];

/** @param {View} view */
export async function destinationPage(view) {
  const [Name] = view.params;
  const read = () => call("events", "DescribeApiDestination", { Name });
  let destination = await read();
  const scope = about(destination.ApiDestinationArn);
  const controls = [
    link(href(["history"], { target: destination.ApiDestinationArn }), "Past events", "button"),
    button("Edit", () => editDestination(destination, view.reload)),
    pauseDeliveries("ApiDestination", destination, view.reload),
    destructive(
      "Delete webhook",
      `Events that wait for ${Name}, and later ones, will become dead letters. A new webhook of this name has another ARN, so its targets must be edited.`,
      eventsCall("DeleteApiDestination", { Name }),
      () => location.assign("#/destinations"),
    ),
  ];
  const details = async () => {
    const [present, health] = await Promise.all([read(), readHealth()]);
    destination = present;
    return padded(
      facts({
        State: state({ ...destination, health: narrow(health, scope) }),
        Request: endpoint(destination),
        Connection: resource(destination.ConnectionArn),
        Rate: `At most ${count(destination.InvocationRateLimitPerSecond, "request")} a second`,
        Changed: relative(destination.LastModifiedTime * 1000),
        ARN: destination.ApiDestinationArn,
      }),
    );
  };
  return [
    heading(
      Name,
      plainDescription(destination.Description) || "API destination",
      controls,
      link("#/destinations", "Webhooks"),
    ),
    destination.Paused && pausedNotice(),
    healthPart(view.signal, scope),
    activityCard(webhookActivity(Name), view.signal),
    card("Details", live(view.signal, details), link("#/buses", "Add it to a rule as a target")),
    settingsCard(Name, view),
  ];
}
