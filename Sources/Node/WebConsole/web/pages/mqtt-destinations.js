import { call } from "../api/client.js";
import { narrow, readHealth } from "../api/health.js";
import { brokerChanges, brokerFacts, brokerFields } from "../ui/broker-fields.js";
import { destructive, formDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { number, relative } from "../ui/format.js";
import { checkbox, field, input, pair, required, select } from "../ui/forms.js";
import { about, aboutAll, healthPart, healthState } from "../ui/health.js";
import { live } from "../ui/live.js";
import { href, resource } from "../ui/names.js";
import { listCard } from "../ui/resources.js";
import { badge, button, card, facts, heading, link, notice, padded } from "../ui/widgets.js";
import { destinationsHeading, pauseDeliveries, pausedBadge, pausedNotice } from "./destination-parts.js";

/** @type {Record<string, string>} */
const payloadFormats = {
  json: "JSON: the target's input",
  text: "Text: a string without its quotes",
  binary: "Binary: a string in base64",
};

/** @param {Fields} destination */
function state({ Paused, Connected, Problems }) {
  if (Paused) return pausedBadge();
  if (Connected) return badge("good", "Connected");
  return Problems.length > 0 ? badge("bad", "Not connected") : badge("info", "Connecting");
}

/**
 * @param {Fields} destination Empty for a new one.
 * @param {(arn: string, name: string) => void} done
 */
export function editMqttDestination(destination, done) {
  const { Name, Topic, Retain, PayloadFormat } = destination;
  formDialog(Name ? `Edit ${Name}` : "New MQTT destination", {
    label: Name ? "Save destination" : "Create destination",
    service: "sources",
    fields: [
      pair(
        field("Name", input("name", Name, { readonly: Boolean(Name), ...required })),
        field(
          "Topic",
          input("topic", Topic, required),
          "It can have paths in braces: shop/{$.detail.shop}/command. {levels:$.detail.room} may have several levels.",
        ),
      ),
      field("Payload", select("payloadFormat", payloadFormats, PayloadFormat)),
      checkbox("retain", "The broker keeps the last message for later subscribers", Retain),
      brokerFields(destination),
    ],
    request: (values) => ({
      service: "sources",
      operation: Name ? "UpdateDestination" : "CreateDestination",
      input: {
        Name: values.name,
        Topic: values.topic,
        Retain: Boolean(values.retain),
        PayloadFormat: values.payloadFormat === (PayloadFormat ?? "json") ? undefined : values.payloadFormat,
        ...brokerChanges(values, destination),
      },
    }),
    replaces: Name && {
      noun: "destination",
      shown: destination,
      read: () => call("sources", "DescribeDestination", { Name }),
      fields: ["Topic", "Retain", "Url"],
    },
    done: ({ Arn }, { name }) => done(Arn, name),
  });
}

/** @param {View} view */
export async function mqttDestinationsPage(view) {
  const create = () =>
    button(
      "Create destination",
      () => editMqttDestination({}, (_, name) => location.assign(href(["mqtt-destinations", name]))),
      "primary",
    );
  return [
    destinationsHeading("mqtt-destinations", "An MQTT destination is a topic at a broker.", create()),
    healthPart(view.signal, aboutAll("MQTT destination")),
    listCard("MQTT destinations", view, {
      async load({ after, limit }) {
        const page = await call("sources", "ListDestinations", { NextToken: after, Limit: limit });
        return [page.Destinations, page.NextToken];
      },
      scope: (row) => about(row.Arn),
      columns: [
        { title: "Name", cell: (row) => resource(row.Arn) },
        {
          title: "State",
          cell: (row) => [healthState(row.health, state(row)), h("small", "muted clamp", row.Problems[0])],
        },
        { title: "Topic", cell: (row) => [h("code", "", row.Topic), h("small", "muted clamp", row.Url)] },
        { title: "Published", isNumber: true, cell: (row) => number(row.Published) },
      ],
      none: {
        title: "No MQTT destinations",
        text: "Create one, and make it the target of a rule, a schedule or a pipe.",
        control: create,
      },
      hasPrefix: false,
    }),
  ];
}

/**
 * @param {Fields} destination
 * @param {Health} health
 */
const details = (destination, health) =>
  padded(
    destination.Problems.map((/** @type {string} */ text) => notice("bad", "The connection has a problem", text)),
    facts({
      State: healthState(narrow(health, about(destination.Arn)), state(destination)),
      Broker: destination.Url,
      Topic: [h("code", "", destination.Topic), destination.Retain && ", retained"],
      Payload: payloadFormats[destination.PayloadFormat ?? "json"],
      ...brokerFacts(destination),
      Messages: `${number(destination.Published)} published and ${number(destination.Failed)} failed since the node started`,
      "Last failure": destination.LastFailure && [
        relative(destination.LastFailureTime * 1000),
        `: ${destination.LastFailure}`,
      ],
      ARN: destination.Arn,
    }),
  );

/** @param {View} view */
export async function mqttDestinationPage(view) {
  const [Name] = view.params;
  const read = () => call("sources", "DescribeDestination", { Name });
  let destination = await read();
  const controls = [
    link(href(["history"], { target: destination.Arn }), "Past events", "button"),
    button("Edit", () => editMqttDestination(destination, view.reload)),
    pauseDeliveries("Destination", destination, view.reload),
    destructive(
      "Delete destination",
      `${Name} and its secrets will be deleted for good. Events that wait for it, and later ones, will become dead letters.`,
      { service: "sources", operation: "DeleteDestination", input: { Name } },
      () => location.assign("#/mqtt-destinations"),
    ),
  ];
  const refresh = async () => {
    destination = await read();
    return details(destination, await readHealth());
  };
  return [
    heading(Name, "MQTT destination", controls, link("#/mqtt-destinations", "MQTT destinations")),
    destination.Paused && pausedNotice(),
    destination.ManagedBy &&
      notice("info", "A fleet template manages this destination", "Its next rollout undoes an edit or a deletion."),
    healthPart(view.signal, about(destination.Arn)),
    card("Details", live(view.signal, refresh, [1, 2, 5])),
  ];
}
