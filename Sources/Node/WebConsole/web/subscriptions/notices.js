// Sends the account's notices to a webhook, or makes the calls that this still lacks.
// The target comes last, so no notice arrives before its whole path exists.
import { ownArn } from "../api/catalog.js";
import { tenant } from "../api/session.js";
import { read } from "./calls.js";
import { deleteConnection, readRole, readRule } from "./parts.js";
import { isEquivalent } from "./policies.js";
import { checkReceiver, prepareReceiver } from "./receivers.js";
import { putRole, putRolePolicy } from "./setup.js";

/** Of the rule, its target, the webhook, the connection, the role and its policy. */
export const Name = "busbar-notices";
const mark = "Created by the console for the notices of Busbar";

/** @param {Fields} [resource] */
const isOwn = (resource) => resource?.Description === mark;

export const noticeRule = () => ({ Name, EventBusName: ownArn("events", "event-bus/default") });

/**
 * Returns the ARN of the role. Roles have no region, so each region has its own.
 * @param {import("./calls.js").Changes} changes
 * @param {Fields | undefined} present
 * @param {Fields[]} grants
 */
async function prepareRole(changes, present, grants) {
  const fromItsRules = { ArnEquals: { "aws:SourceArn": [ownArn("events", `rule/${Name}`)] } };
  const role = { Name: roleName(), mark, fromItsRules, policyName: Name };
  if (!isEquivalent(await putRole(changes, role, present, grants), grants)) await putRolePolicy(changes, role, grants);
  return ownArn("iam", `role/${role.Name}`);
}

const roleName = () => `${Name}-${tenant().region}`;

/**
 * @param {import("./calls.js").Changes} changes
 * @param {import("./receivers.js").Receiver} receiver With a `url`.
 */
export async function sendNotices(changes, receiver) {
  const [rule, role, connection, destination] = await Promise.all([
    readRule(noticeRule(), Name),
    readRole(roleName()),
    read("events", "DescribeConnection", { Name }),
    read("events", "DescribeApiDestination", { Name }),
  ]);
  const used = { rule, role, webhook: destination, connection: receiver.connection ? undefined : connection };
  for (const [noun, resource] of Object.entries(used))
    if (resource && !isOwn(resource))
      throw new Error(
        `Your ${noun} ${noun === "role" ? roleName() : Name} was not made for notices. Delete it, or make a rule by hand.`,
      );
  await checkReceiver(receiver);

  const parts = { Name, mark, isOwn, outer: noticeRule() };
  const { fields, grants } = await prepareReceiver(changes, parts, { connection, destination }, receiver);
  const RoleArn = await prepareRole(changes, role, grants);
  const pattern = { source: ["aws.busbar"], account: [tenant().account] };
  // The user may have chosen some kinds of notices.
  const EventPattern = rule?.EventPattern ?? JSON.stringify(pattern);
  if (!isEquivalent(JSON.parse(EventPattern), pattern))
    changes.warnings.push(`The pattern of the rule ${Name} was edited, and stays as it is.`);
  if (!rule || rule.State === "DISABLED")
    await changes.make("events", "PutRule", { Name, Description: mark, EventPattern, State: "ENABLED" });
  const target = { ...rule?.target, Id: Name, Arn: fields.Arn, RoleArn };
  if (!isEquivalent(target, rule?.target))
    await changes.make("events", "PutTargets", { Rule: Name, Targets: [target] });
  if (receiver.connection && receiver.connection !== Name) await deleteConnection(changes, parts, { connection });
}
