import { call } from "../api/client.js";
import { destructive, formDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { relative } from "../ui/format.js";
import { eventsCall, field, input, required } from "../ui/forms.js";
import { lazy } from "../ui/live.js";
import { href, resource } from "../ui/names.js";
import { pager, pageSize, position, prefixFilter, table } from "../ui/table.js";
import { badge, button, card, empty, heading, link, muted } from "../ui/widgets.js";
import { policyCard } from "./policy.js";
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

/** @param {View} view */
export async function busesPage(view) {
  const { prefix, after } = position(view);
  const list = lazy(async () => {
    const page = await call("events", "ListEventBuses", { NamePrefix: prefix, NextToken: after, Limit: pageSize });
    const rows = table(page.EventBuses, [
      { title: "Name", cell: (bus) => resource(bus.Arn) },
      { title: "Description", cell: (bus) => muted(bus.Description ?? "–") },
      { title: "Access", cell: (bus) => (bus.Policy ? badge("info", "By policy") : badge("plain", "This account")) },
      { title: "Created", isNumber: true, cell: (bus) => relative(bus.CreationTime * 1000) },
    ]);
    return [rows ?? empty("No buses found", "No name begins like this."), pager(view, page.NextToken)];
  });
  return [
    heading(
      "Buses and rules",
      "A bus accepts events. Its rules send them to targets.",
      button("Create bus", () => createBus(), "primary"),
    ),
    card("Buses", list, prefixFilter(view)),
  ];
}

/**
 * @param {View} view
 * @param {string} bus
 */
async function ruleList(view, bus) {
  const { prefix, after } = position(view);
  const page = await call("events", "ListRules", {
    EventBusName: bus,
    NamePrefix: prefix,
    NextToken: after,
    Limit: pageSize,
  });
  const rows = table(page.Rules, [
    { title: "Name", cell: (rule) => [resource(rule.Arn), h("small", "muted clamp", rule.Description)] },
    { title: "State", cell: (rule) => (rule.ManagedBy ? badge("info", "Managed") : stateBadge(rule.State)) },
    { title: "Matches", cell: (rule) => h("code", "muted clamp", rule.EventPattern ?? rule.ScheduleExpression) },
  ]);
  const hint = prefix ? "No name begins like this." : "Without a rule, the events of this bus go nowhere.";
  return [rows ?? empty("No rules", hint), pager(view, page.NextToken)];
}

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
  /** @param {string} Policy */
  const put = (Policy) =>
    Policy
      ? eventsCall("PutPermission", { EventBusName: name, Policy })
      : eventsCall("RemovePermission", { EventBusName: name, RemoveAllPermissions: true });
  const controls = [
    link(href([], { bus: name }), "Map", "button"),
    link(href(["events"], { bus: name }), "Tail", "button"),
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
    heading(name, bus.Description || bus.Arn, controls, link("#/buses", "Buses")),
    card(
      "Rules",
      lazy(() => ruleList(view, name)),
      prefixFilter(view),
    ),
    sharingCard(bus, view.reload),
    allowedCard(bus, view.reload),
    subscribersCard(name),
    policyCard(bus.Policy, { Action: "events:PutEvents", Resource: bus.Arn }, { read, put }, view.reload),
  ];
}
