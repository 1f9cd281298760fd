// Chooses where a rule, a schedule or a pipe sends to.

import {
  listApiDestinations,
  listBuses,
  listFunctions,
  listLogGroups,
  listMqttDestinations,
  listStandardQueues,
  listTargetQueues,
} from "../api/catalog.js";
import { listRetainedBuses } from "../api/retained.js";
import { choice } from "./choice.js";
import { fill, h } from "./dom.js";
import { field, pair, select } from "./forms.js";
import { rolePicker } from "./role-picker.js";
import { notice } from "./widgets.js";

/** @typedef {import("./role-picker.js").Grant} Grant */
/** @typedef {"webhook" | "queue" | "function" | "bus" | "retained" | "mqtt" | "logs" | "other"} Kind */

const invoke = "events:InvokeApiDestination";

/** @type {Record<Kind, { label: string, mark: RegExp, action?: string | string[], load?: typeof listBuses }>} */
const kinds = {
  queue: { label: "Queue", mark: /^arn:[^:]*:sqs:/, action: "sqs:SendMessage", load: listTargetQueues },
  webhook: { label: "Webhook", mark: /:api-destination\//, action: invoke, load: listApiDestinations },
  function: { label: "Function", mark: /^arn:[^:]*:lambda:/, action: "lambda:InvokeFunction", load: listFunctions },
  bus: { label: "Bus", mark: /:event-bus\//, action: "events:PutEvents", load: listBuses },
  retained: { label: "Retained bus", mark: /:event-busv2\//, action: "events:PutEvents", load: listRetainedBuses },
  mqtt: { label: "MQTT destination", mark: /:mqtt-destination\//, action: invoke, load: listMqttDestinations },
  logs: {
    label: "Log group",
    mark: /^arn:[^:]*:logs:/,
    action: ["logs:CreateLogStream", "logs:PutLogEvents"],
    load: listLogGroups,
  },
  other: { label: "Other service", mark: /^/ },
};
const allKinds = /** @type {Kind[]} */ (Object.keys(kinds));

/** @type {Record<string, string | string[]>} */
const serviceActions = {
  sns: "sns:Publish",
  states: ["states:StartExecution", "states:StartSyncExecution"],
  kinesis: ["kinesis:PutRecord", "kinesis:PutRecords"],
  firehose: ["firehose:PutRecord", "firehose:PutRecordBatch"],
};

/** @param {string} arn */
const kindOf = (arn) => allKinds.find((kind) => kinds[kind].mark.test(arn)) ?? "other";

/**
 * What a role needs to send to a resource.
 * @param {string} arn
 * @returns {Grant}
 */
export function grantFor(arn) {
  const Action = kinds[kindOf(arn)].action ?? serviceActions[arn.split(":")[2]];
  if (!Action) throw new Error(`The console does not know what a role needs for ${arn}. Choose an existing role.`);
  return { Action, Resource: kindOf(arn) === "logs" ? [arn, `${arn.replace(/:\*$/, "")}:*`] : arn };
}

/**
 * @typedef {object} TargetOptions
 * @property {"events" | "scheduler" | "pipes"} service
 * @property {string} [arn]
 * @property {string} [role]
 * @property {string} [letters] The dead-letter queue. Pipes have none.
 * @property {Kind[]} [without] The kinds that the service cannot have.
 * @property {Partial<Record<Kind, import("./choice.js").Choices["create"]>>} [creators]
 */

/**
 * The form gets the ARNs as `arn`, `role` and `letters`. Its `review` must call `prepare`.
 * @param {TargetOptions} options
 */
export function targetPicker({ service, arn, role, letters, without = [], creators = {} }) {
  const first = arn ? kindOf(arn) : "queue";
  // A pipe cannot send to a retained bus, and a schedule needs parameters that its form lacks.
  const absent = service === "events" ? without : [...without, "retained"];
  const offered = allKinds.filter((name) => name === first || !absent.includes(name));
  const labels = offered.map((name) => [name, kinds[name].label]);
  const menu = select("targetKind", Object.fromEntries(labels), first);
  const kind = () => /** @type {Kind} */ (menu.value);
  const choices = () => ({ load: kinds[kind()].load, create: creators[kind()] });
  const resource = choice("Target", "arn", arn, choices());
  const roles = rolePicker(service, role);
  const queue =
    service !== "pipes" &&
    choice("Dead-letter queue", "letters", letters, {
      load: listStandardQueues,
      none: "None",
      hint: "Without one, failed events are kept under Dead letters, unless keeping is turned off.",
    });
  const requireRole = () => roles.require(service !== "events" || kinds[kind()].action === invoke);
  menu.addEventListener("input", () => {
    resource.input.value = kind() === first ? (arn ?? "") : "";
    resource.offer(choices());
    requireRole();
  });
  requireRole();
  // Saving does not test the role, so the first sign would be failed deliveries.
  const warning = h("div", "part");
  const warn = () => {
    const isAtRisk = role && roles.input.value === role && resource.input.value && resource.input.value !== arn;
    const advice = "If it was created for the former target, choose Create a role for this.";
    fill(warning, isAtRisk && notice("warn", "The role must allow the new target", advice));
  };
  for (const control of [resource.input, roles.input]) control.addEventListener("input", warn);
  return {
    fields: [
      pair(field("Kind of target", menu), resource.element),
      pair(roles.element, queue ? queue.element : null),
      warning,
    ],
    /** The menu of kinds, for `variants`. */
    menu,
    /** The field of the target's ARN, which has an `input` event for each change. */
    arn: resource.input,
    /**
     * Creates the role, if that was chosen.
     * @param {Grant[]} [further] What it needs besides the target and the dead-letter queue.
     */
    async prepare(further = []) {
      // The dead letters of a rule are sent by the service, not by its role.
      const dead = service === "scheduler" && queue && queue.input.value.trim();
      await roles.prepare(() => [grantFor(resource.input.value.trim()), ...(dead ? [grantFor(dead)] : []), ...further]);
      return true;
    },
  };
}
