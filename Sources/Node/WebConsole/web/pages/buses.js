import { call } from "../api/client.js";
import { partsOfInbox, plainDescription } from "../subscriptions/parts.js";
import { activityCard, busActivity } from "../ui/activity.js";
import { destructive, formDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { relative } from "../ui/format.js";
import { eventsCall, field, input, required } from "../ui/forms.js";
import { aboutAll, aboutBus, healthPart, healthState } from "../ui/health.js";
import { href, resource, subscriptionUrl } from "../ui/names.js";
import { listCard } from "../ui/resources.js";
import { badge, button, heading, link, muted, notice } from "../ui/widgets.js";
import { policyCard } from "./policy.js";
import { createRetainedBus, retainedBusesPart } from "./retained-bus.js";
import { sharingCard } from "./sharing.js";
import { allowedCard, subscribersCard } from "./subscribers.js";

/** @param {string} state */
export const stateBadge = (state) => (state === "DISABLED" ? badge("plain", "Disabled") : badge("good", "Enabled"));

/**
 * @param {string} [proposed]
 * @param {() => void} [done] By default, the page of the bus opens.
 */
export const createBus = (proposed, done) =>
  formDialog("New bus", {
    label: "Create bus",
    fields: [
      field("Name", input("name", proposed, { readonly: Boolean(proposed), ...required })),
      field("Description", input("description")),
    ],
    request: ({ name, description }) =>
      eventsCall("CreateEventBus", { Name: name, Description: description || undefined }),
    done: done ?? ((_, { name }) => location.assign(href(["buses", name]))),
  });

/** @param {Fields} bus */
function access(bus) {
  if (bus.Policy) return badge("info", "By policy");
  return partsOfInbox(bus) ? badge("info", "Subscription") : badge("plain", "This account");
}

/** @param {Fields} bus */
function descriptionOf(bus) {
  const inbox = partsOfInbox(bus);
  return inbox ? `Gets the events of the subscription ${inbox.outer.Name}` : bus.Description;
}

/** @param {View} view */
export async function busesPage(view) {
  const list = listCard("Classic buses", view, {
    async load({ prefix, after, limit }) {
      const page = await call("events", "ListEventBuses", { NamePrefix: prefix, NextToken: after, Limit: limit });
      return [page.EventBuses, page.NextToken];
    },
    scope: (bus) => aboutBus(bus.Arn),
    columns: [
      { title: "Name", cell: (bus) => resource(bus.Arn) },
      { title: "Health", cell: (bus) => healthState(bus.health) },
      { title: "Description", cell: (bus) => muted(descriptionOf(bus) ?? "–") },
      { title: "Access", cell: access },
      { title: "Created", isNumber: true, cell: (bus) => relative(bus.CreationTime * 1000) },
    ],
    none: { title: "No buses found", text: "There are none on this page." },
  });
  return [
    heading(
      "Buses and rules",
      "A classic bus sends events to the targets of its rules. A retained bus keeps them for its subscribers.",
      [button("Create retained bus", createRetainedBus), button("Create bus", () => createBus(), "primary")],
    ),
    healthPart(view.signal, aboutAll("Rule")),
    retainedBusesPart(view),
    list,
  ];
}

/**
 * @param {View} view
 * @param {string} bus
 */
const ruleList = (view, bus) =>
  listCard("Rules", view, {
    async load({ prefix, after, limit }) {
      const page = await call("events", "ListRules", {
        EventBusName: bus,
        NamePrefix: prefix,
        NextToken: after,
        Limit: limit,
      });
      return [page.Rules, page.NextToken];
    },
    scope: (rule) => (record) => record.rule === rule.Arn,
    columns: [
      {
        title: "Name",
        cell: (rule) => [resource(rule.Arn), h("small", "muted clamp", plainDescription(rule.Description))],
      },
      {
        title: "State",
        cell: (rule) => healthState(rule.health, rule.ManagedBy ? badge("info", "Managed") : stateBadge(rule.State)),
      },
      { title: "Matches", cell: (rule) => h("code", "muted clamp", rule.EventPattern ?? rule.ScheduleExpression) },
    ],
    none: { title: "No rules", text: "Without a rule, the events of this bus go nowhere." },
  });

/**
 * @param {Fields} bus
 * @param {() => void} done
 */
function editBus(bus, done) {
  const { Name, Description, KmsKeyIdentifier, DeadLetterConfig, LogConfig } = bus;
  formDialog(`Edit ${Name}`, {
    label: "Save bus",
    fields: field("Description", input("Description", Description)),
    request: (values) =>
      eventsCall("UpdateEventBus", { Name, KmsKeyIdentifier, DeadLetterConfig, LogConfig, ...values }),
    replaces: {
      noun: "bus",
      shown: bus,
      read: () => call("events", "DescribeEventBus", { Name }),
      fields: ["Description", "KmsKeyIdentifier", "DeadLetterConfig", "LogConfig"],
    },
    done,
  });
}

/** @param {View} view */
export async function busPage(view) {
  const [name] = view.params;
  const read = () => call("events", "DescribeEventBus", { Name: name });
  const bus = await read();
  const inbox = partsOfInbox(bus);
  /** @param {string} Policy */
  const put = (Policy) =>
    Policy
      ? eventsCall("PutPermission", { EventBusName: name, Policy })
      : eventsCall("RemovePermission", { EventBusName: name, RemoveAllPermissions: true });
  const controls = [
    link(href([], { bus: name }), "Map", "button"),
    link(href(["events"], { bus: name }), "Tail", "button"),
    link(href(["history"], { bus: name }), "Past events", "button"),
    button("Edit", () => editBus(bus, view.reload)),
    name !== "default" &&
      destructive(
        "Delete bus",
        `Events that are put to ${name} will be discarded, and forwards to it will fail.`,
        eventsCall("DeleteEventBus", { Name: name }),
        () => location.assign("#/buses"),
      ),
    link(href(["buses", name, "new-rule"]), "Create rule", "button primary"),
  ];
  return [
    heading(name, (!inbox && bus.Description) || bus.Arn, controls, link("#/buses", "Buses")),
    healthPart(view.signal, aboutBus(bus.Arn)),
    inbox &&
      notice("info", [
        "This bus gets the events of the subscription ",
        link(subscriptionUrl(inbox.rule), inbox.outer.Name),
      ]),
    activityCard(busActivity(name), view.signal),
    ruleList(view, name),
    subscribersCard(name),
    h("div", "columns", allowedCard(bus, view.reload), sharingCard(bus, view.reload)),
    policyCard(bus.Policy, { Action: "events:PutEvents", Resource: bus.Arn }, { read, put }, view.reload),
  ];
}
