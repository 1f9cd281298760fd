// The resources that make up a subscription, with the names and descriptions of `busbar subscription create`.
import { ownArn } from "../api/catalog.js";
import { xmlText } from "../api/http.js";
import { tenant } from "../api/session.js";
import { read, untilCurrent } from "./calls.js";
import { ruleArn } from "./grants.js";
import { allowRules, EditedPolicy, isEquivalent } from "./policies.js";

/** @typedef {import("./calls.js").Changes} Changes */
/** @typedef {{ Name: string, EventBusName: string }} RuleName */
/** @typedef {ReturnType<typeof partsOf>} Parts */
/** @typedef {Awaited<ReturnType<typeof readLocal>>} Local */

export const prefix = "subscription-";
/** The ID of both targets, and the name of the role's policy. */
export const ownName = "subscription";

/**
 * @param {string} name
 * @param {string} bus The ARN of the owner's bus.
 */
export function partsOf(name, bus) {
  const [Name, rule] = [prefix + name, ruleArn(bus, name)];
  const inbox = ownArn("events", `event-bus/${Name}`);
  const mark = `Created by busbar subscription for ${rule} in ${tenant().region}`;
  return {
    Name,
    rule,
    inbox,
    mark,
    policyName: ownName,
    role: ownArn("iam", `role/${Name}`),
    outer: { Name: name, EventBusName: bus },
    inner: { Name, EventBusName: inbox },
    fromItsRules: { ArnEquals: { "aws:SourceArn": [rule, ruleArn(inbox, Name)] } },
    /** @param {Fields} [resource] */
    isOwn: (resource) => resource?.Description === mark,
    /** @param {Fields} outer The owner of the bus may have changed its description. */
    isOwnRule: (outer) =>
      outer.CreatedBy === tenant().account && (outer.Description === mark || outer.target?.Arn === inbox),
  };
}

/**
 * The subscription whose events arrive on a bus, if any.
 * @param {Fields} inbox
 */
export function partsOfInbox({ Name, Description = "" }) {
  const [, place, bus = "default", name] = Description.match(/ for (arn:\S+):rule\/(?:(\S+)\/)?([^/ ]+) in /) ?? [];
  const parts = name ? partsOf(name, `${place}:event-bus/${bus}`) : undefined;
  return parts?.Name === Name && parts?.mark === Description ? parts : undefined;
}

/**
 * A description for people. That of a part of a subscription is for programs.
 * @param {string} [description]
 */
export const plainDescription = (description) =>
  description?.startsWith("Created by busbar subscription for ") ? "Part of a subscription" : description;

/** @param {RuleName} rule */
export const regionOf = ({ EventBusName }) => EventBusName.split(":")[3];

/**
 * The fields of a rule, with the subscription's `target`.
 * @param {RuleName} rule
 * @param {string} [id] Of the target.
 * @returns {Promise<Fields | undefined>}
 */
export async function readRule(rule, id = ownName) {
  const fields = await read("events", "DescribeRule", rule, regionOf(rule));
  if (!fields) return undefined;
  const input = { Rule: rule.Name, EventBusName: rule.EventBusName };
  /** @type {Fields[]} */
  const targets = (await read("events", "ListTargetsByRule", input, regionOf(rule)))?.Targets ?? [];
  const target = targets.find(({ Id }) => Id === id);
  return { ...fields, target, hasOtherTargets: targets.some((one) => one !== target) };
}

/**
 * @param {string} RoleName
 * @returns {Promise<Fields | undefined>}
 */
export async function readRole(RoleName) {
  const role = await read("iam", "GetRole", { RoleName });
  if (!role) return undefined;
  const trust = decodeURIComponent(xmlText(role.xml, "AssumeRolePolicyDocument"));
  return { Description: xmlText(role.xml, "Description"), trust };
}

/**
 * The resources with the subscription's name, whoever has created them.
 * @param {Parts} parts
 */
export async function readLocal({ Name, inner }) {
  const [inbox, rule, role, connection, destination] = await Promise.all([
    read("events", "DescribeEventBus", { Name }),
    readRule(inner),
    readRole(Name),
    read("events", "DescribeConnection", { Name }),
    read("events", "DescribeApiDestination", { Name }),
  ]);
  return { inbox, rule, role, connection, destination };
}

/**
 * Deletes the connection that was made for the webhook, unless other API destinations use it.
 * @param {Changes} changes
 * @param {Pick<Parts, "Name" | "isOwn">} parts
 * @param {Pick<Local, "connection">} local
 */
export async function deleteConnection(changes, { Name, isOwn }, { connection }) {
  if (!connection || !isOwn(connection)) return;
  const users = await read("events", "ListApiDestinations", { ConnectionArn: connection.ConnectionArn });
  if (users?.ApiDestinations.some((/** @type {Fields} */ one) => one.Name !== Name))
    changes.warnings.push(`The connection ${Name} stays, because another webhook uses it.`);
  else await changes.make("events", "DeleteConnection", { Name });
}

/**
 * @param {Changes} changes
 * @param {Pick<Parts, "Name" | "isOwn">} parts
 * @param {Pick<Local, "connection" | "destination">} local
 */
export async function deleteWebhook(changes, parts, local) {
  if (parts.isOwn(local.destination)) await changes.make("events", "DeleteApiDestination", { Name: parts.Name });
  await deleteConnection(changes, parts, local);
}

/**
 * @param {string} QueueUrl Its name.
 * @param {string} [region]
 */
export const queueAttributes = async (QueueUrl, region) =>
  (await read("sqs", "GetQueueAttributes", { QueueUrl, AttributeNames: ["All"] }, region))?.Attributes;

/**
 * Nothing if the queue does not exist. The tag does not prove it, because a node without pull queues stores it like any other.
 * @param {string} QueueUrl Its name.
 */
export async function isPullQueue(QueueUrl) {
  const output = await read("sqs", "GetQueueAttributes", { QueueUrl, AttributeNames: ["QueueArn"] });
  return output && Boolean(output.IsPull);
}

/**
 * The regions with a dead-letter queue, because each rule needs one in its own region.
 * @param {Parts} parts
 */
export const letterRegions = ({ inner, outer }) => [...new Set([regionOf(inner), regionOf(outer)])];

/**
 * The name of the subscriber's queue that a target has for dead letters.
 * @param {Fields} [target]
 * @returns {string}
 */
export function letterQueueOf(target) {
  const [arn = "", own] = [target?.DeadLetterConfig?.Arn, ownArn("sqs", "")];
  return arn.startsWith(own) ? arn.slice(own.length) : "";
}

/**
 * Adds or removes the statement that lets a queue take the subscription's dead letters.
 * @param {Changes} changes
 * @param {Parts} parts
 * @param {string} queue Its name, or empty.
 * @param {boolean} isAdmitted
 */
export async function admitLetters(changes, parts, queue, isAdmitted) {
  if (!queue) return;
  for (const region of letterRegions(parts)) await admitLettersIn(region, changes, parts, queue, isAdmitted);
}

/**
 * @param {string} region
 * @param {Changes} changes
 * @param {Parts} parts
 * @param {string} queue
 * @param {boolean} isAdmitted
 */
async function admitLettersIn(region, changes, parts, queue, isAdmitted) {
  const send = { ...allowRules, Action: "sqs:SendMessage", Resource: ownArn("sqs", queue, region) };
  const letters = { Sid: parts.Name, ...send, Condition: parts.fromItsRules };
  // A queue without a policy accepts the rules of its account. Its first policy must not end that.
  const own = {
    Sid: "BusbarOwnRules",
    ...send,
    Condition: { StringEquals: { "aws:SourceAccount": tenant().account } },
  };
  await untilCurrent(async () => {
    const policy = new EditedPolicy((await queueAttributes(queue, region))?.Policy);
    if (policy.has(letters) === isAdmitted) return;
    const rest = policy.statements.filter((one) => !isEquivalent(one, letters));
    if (isAdmitted) policy.statements = [...(rest.length > 0 ? rest : [own]), letters];
    else policy.statements = isEquivalent(rest, own) ? [] : rest;
    const input = { QueueUrl: queue, Attributes: { Policy: policy.text }, ExpectedPolicy: policy.original };
    await changes.make("sqs", "SetQueueAttributes", input, region);
  });
}
