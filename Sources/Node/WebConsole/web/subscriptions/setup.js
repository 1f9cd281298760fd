// Creates a subscription, or makes the calls that an existing or half-finished one lacks.
// The target on the owner's bus comes last, so no event arrives before its whole path exists.
import { ownArn } from "../api/catalog.js";
import { isDenied, xmlText } from "../api/http.js";
import { tenant } from "../api/session.js";
import { isDeniedByResource, read } from "./calls.js";
import {
  admitLetters,
  deleteConnection,
  deleteWebhook,
  letterQueueOf,
  letterRegions,
  ownName,
  readLocal,
  readRule,
  regionOf,
} from "./parts.js";
import { allowing, allowRules, EditedPolicy, isEquivalent, policyOf } from "./policies.js";
import { checkReceiver, ensureQueue, prepareReceiver, refusePullQueues } from "./receivers.js";

/** @typedef {import("./calls.js").Changes} Changes */
/** @typedef {import("./parts.js").Parts} Parts */
/** @typedef {import("./parts.js").Local} Local */
/** @typedef {import("./receivers.js").Receiver} Receiver */
/** @typedef {Pick<Parts, "Name" | "mark" | "policyName"> & { fromItsRules: Fields }} Role */

const everyEvent = '{"source":[{"exists":true}]}';

/**
 * Adds the remedy to a refusal by the policy of the bus.
 * @template Result
 * @param {Parts} parts
 * @param {Promise<Result>} calls
 */
const onOwnersBus = ({ outer }, calls) =>
  calls.catch((error) => {
    if (!isDeniedByResource(error)) throw error;
    const [, , , region, owner, resource] = outer.EventBusName.split(":");
    const options = `${resource.replace("event-bus/", "")} --account ${tenant().account} --region ${region}`;
    throw new Error(
      `The bus does not allow this. If its ARN is right, ask account ${owner} to run: busbar subscription allow ${options}`,
    );
  });

/** @param {Parts} parts */
async function readOuterRule({ outer, isOwnRule }) {
  const taken = new Error(
    `The bus has a rule ${outer.Name} of another account, or one that was made by hand. Choose another name.`,
  );
  // The policy of the bus lets a subscriber describe a rule that does not exist, but none of another account.
  /** @param {string} Name */
  const mayDescribe = (Name) =>
    read("events", "DescribeRule", { ...outer, Name }, regionOf(outer)).then(
      () => true,
      (error) => (isDenied(error) ? false : Promise.reject(error)),
    );
  const rule = await readRule(outer).catch(async (error) => {
    if (!isDeniedByResource(error) || (await mayDescribe(outer.Name))) throw error;
    throw (await mayDescribe(`${outer.Name}-${crypto.randomUUID().slice(-12)}`)) ? taken : error;
  });
  if (rule && !isOwnRule(rule)) throw taken;
  return rule;
}

/**
 * @param {Pick<Parts, "Name" | "isOwn">} parts
 * @param {Partial<Local>} local
 * @param {Receiver} receiver
 */
export function checkOwnership({ Name, isOwn }, { inbox, rule, role, destination, connection }, receiver) {
  const webhook = receiver.url
    ? { webhook: destination, connection: receiver.connection ? undefined : connection }
    : {};
  for (const [noun, resource] of Object.entries({ bus: inbox, rule, role, ...webhook }))
    if (resource && !isOwn(resource))
      throw new Error(`Your ${noun} ${Name} does not belong to this subscription. Choose another name.`);
}

/**
 * @param {Changes} changes
 * @param {Role} role
 * @param {Fields[]} statements
 */
export const putRolePolicy = (changes, { Name: RoleName, policyName }, statements) =>
  changes.make("iam", "PutRolePolicy", { RoleName, PolicyName: policyName, PolicyDocument: policyOf(statements) });

/**
 * Returns the statements that the role now has. It keeps the former ones, which a former target needs until it is replaced.
 * @param {Changes} changes
 * @param {Role} role
 * @param {Local["role"]} present
 * @param {Fields[]} grants
 */
export async function putRole(changes, role, present, grants) {
  const { Name: RoleName, mark, fromItsRules, policyName } = role;
  const trust = { ...allowRules, Action: "sts:AssumeRole", Condition: fromItsRules };
  const document = policyOf([trust]);
  if (!present)
    await changes.make("iam", "CreateRole", { RoleName, Description: mark, AssumeRolePolicyDocument: document });
  else if (!new EditedPolicy(present.trust).has(trust))
    await changes.make("iam", "UpdateAssumeRolePolicy", { RoleName, PolicyDocument: document });
  const stored = present && (await read("iam", "GetRolePolicy", { RoleName, PolicyName: policyName }));
  const policy = new EditedPolicy(stored && decodeURIComponent(xmlText(stored.xml, "PolicyDocument")));
  const held = [...policy.statements, ...grants.filter((grant) => !policy.has(grant))];
  if (held.length > policy.statements.length) await putRolePolicy(changes, role, held);
  return held;
}

const madeActions = [
  ...["events:PutEvents", "sqs:SendMessage", "lambda:InvokeFunction", "events:InvokeApiDestination"],
  ["kms:GenerateDataKey", "kms:Decrypt"],
];

/**
 * Removes the statements that were made for earlier receivers, and keeps those of the user.
 * @param {Changes} changes
 * @param {Role} role
 * @param {Fields[]} held
 * @param {Fields[]} grants
 */
export async function pruneRole(changes, role, held, grants) {
  /** @param {Fields} one */
  const isMade = (one) =>
    typeof one.Resource === "string" &&
    !one.Resource.includes("*") &&
    madeActions.some((action) => isEquivalent(one, allowing(action, one.Resource)));
  const kept = held.filter((one) => !isMade(one) || grants.some((grant) => isEquivalent(grant, one)));
  if (kept.length < held.length) await putRolePolicy(changes, role, kept);
}

/**
 * @param {Changes} changes
 * @param {Parts} parts
 * @param {{ pattern: string, receiver: Receiver, letters: string }} wanted `letters` is the name of a queue, or empty.
 */
export async function subscribe(changes, parts, { pattern: EventPattern, receiver, letters }) {
  const { Name, mark: Description, outer, inner } = parts;
  /** @param {import("./parts.js").RuleName} rule @param {Fields} fields */
  const putRule = (rule, fields) =>
    changes.make("events", "PutRule", { ...rule, Description, ...fields }, regionOf(rule));
  /** @param {import("./parts.js").RuleName} rule @param {Fields} target */
  const putTarget = ({ Name: Rule, EventBusName }, target) =>
    changes.make("events", "PutTargets", { Rule, EventBusName, Targets: [target] }, EventBusName.split(":")[3]);
  // This keeps what the user has added to a target, such as a retry policy, an input transformer or another role.
  /** @param {import("./parts.js").RuleName} rule @param {Fields} fields @param {Fields} [present] */
  const targetWith = (rule, fields, present = { Id: ownName }) => ({
    ...present,
    ...(present.Arn !== fields.Arn && { SqsParameters: undefined, HttpParameters: undefined, ...fields }),
    RoleArn: present.RoleArn?.split(":")[4] === tenant().account ? present.RoleArn : parts.role,
    DeadLetterConfig: letters ? { Arn: ownArn("sqs", letters, regionOf(rule)) } : undefined,
  });

  const rule = await onOwnersBus(parts, readOuterRule(parts));
  const local = await readLocal(parts);
  checkOwnership(parts, local, receiver);
  await checkReceiver(receiver);
  await refusePullQueues(receiver.queue, letters);
  for (const one of [rule, local.rule])
    if (one?.State === "DISABLED") changes.warnings.push(`The rule ${one.Arn} is disabled, and stays so.`);

  // A rule without a target gets no events. If the owner refuses it, nothing is left behind.
  if (!rule) await onOwnersBus(parts, putRule(outer, { EventPattern, OnlyIfNew: true }));
  const prepared = await prepareReceiver(changes, parts, local, receiver);
  if (letters) for (const region of letterRegions(parts)) await ensureQueue(changes, letters, region);
  if (!local.inbox) await changes.make("events", "CreateEventBus", { Name, Description });
  const grants = [allowing("events:PutEvents", parts.inbox), ...prepared.grants];
  const held = await putRole(changes, parts, local.role, grants);

  if (!local.rule) await putRule(inner, { EventPattern: everyEvent, OnlyIfNew: true });
  // A dead-letter queue has the subscription's statement only while this target names it, so a later run can find it.
  const target = targetWith(inner, prepared.fields, local.rule?.target);
  const former = letterQueueOf(local.rule?.target);
  if (former !== letters) await admitLetters(changes, parts, former, false);
  if (!isEquivalent(target, local.rule?.target)) await putTarget(inner, target);
  await admitLetters(changes, parts, letters, true);

  if (rule && rule.EventPattern !== EventPattern)
    await onOwnersBus(
      parts,
      putRule(outer, { EventPattern, State: rule.State, Description: rule.Description, RoleArn: rule.RoleArn }),
    );
  // Always, because this also repairs a role binding that is void or missing.
  await onOwnersBus(parts, putTarget(outer, targetWith(outer, { Arn: parts.inbox }, rule?.target)));
  await pruneRole(changes, parts, held, grants);
  if (!receiver.url) await deleteWebhook(changes, parts, local);
  else if (receiver.connection && receiver.connection !== Name) await deleteConnection(changes, parts, local);
}
