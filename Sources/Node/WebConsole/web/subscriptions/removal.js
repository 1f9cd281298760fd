// Deletes what a subscription has created, in the direction of the events. Queues stay, because they hold data.
import { isDeniedByResource, read } from "./calls.js";
import { admitLetters, deleteWebhook, letterQueueOf, ownName, readLocal, readRule, regionOf } from "./parts.js";

/** @typedef {import("./calls.js").Changes} Changes */
/** @typedef {import("./parts.js").Parts} Parts */

/**
 * Removes the target of the subscription, and the rule unless it has others.
 * @param {Changes} changes
 * @param {import("./parts.js").RuleName} rule
 * @param {Fields} present
 */
async function deleteRule(changes, rule, { Arn, target, hasOtherTargets }) {
  const input = { Rule: rule.Name, EventBusName: rule.EventBusName, Ids: [ownName] };
  if (target) await changes.make("events", "RemoveTargets", input, regionOf(rule));
  if (hasOtherTargets) changes.warnings.push(`The rule ${Arn} stays, because it has other targets.`);
  else await changes.make("events", "DeleteRule", rule, regionOf(rule));
}

/**
 * Returns false if the policy of the bus refuses.
 * @param {Changes} changes
 * @param {Parts} parts
 */
async function deleteOuterRule(changes, { outer, rule, isOwnRule }) {
  try {
    const present = await readRule(outer);
    if (present && isOwnRule(present)) await deleteRule(changes, outer, present);
    else if (present) changes.warnings.push(`The rule ${rule} stays, because it was made by hand.`);
    return true;
  } catch (error) {
    if (!isDeniedByResource(error)) throw error;
    changes.warnings.push(`The policy of the bus does not let you delete the rule ${rule}. Ask its owner to do that.`);
    return false;
  }
}

/**
 * @param {Changes} changes
 * @param {string} RoleName
 */
export async function deleteRole(changes, RoleName) {
  /** @param {string} operation */
  const list = async (operation) =>
    Array.from((await read("iam", operation, { RoleName }))?.xml.matchAll(/<member>([^<]*)/g) ?? [], (m) => m[1]);
  const policies = [...(await list("ListRolePolicies")), ...(await list("ListAttachedRolePolicies"))];
  if (policies.includes(ownName)) await changes.make("iam", "DeleteRolePolicy", { RoleName, PolicyName: ownName });
  if (policies.every((name) => name === ownName)) await changes.make("iam", "DeleteRole", { RoleName });
  else changes.warnings.push(`The role ${RoleName} stays, because it has other policies.`);
}

/**
 * The bus goes last, because the list of subscriptions needs it to offer a repetition.
 * @param {Changes} changes
 * @param {Parts} parts
 */
export async function unsubscribe(changes, parts) {
  const { Name, isOwn } = parts;
  const local = await readLocal(parts);
  if (!(await deleteOuterRule(changes, parts)) && isOwn(local.role))
    await changes.make("inspect", "DeleteRoleBindings", { rule: parts.rule });
  if (local.rule && isOwn(local.rule)) {
    await admitLetters(changes, parts, letterQueueOf(local.rule.target), false);
    await deleteRule(changes, parts.inner, local.rule);
  }
  await deleteWebhook(changes, parts, local);
  if (isOwn(local.role)) await deleteRole(changes, Name);
  if (!isOwn(local.inbox)) return;
  /** @type {Fields[]} */
  const rules = (await read("events", "ListRules", { EventBusName: Name }))?.Rules ?? [];
  // A preview still sees the rule.
  if (local.rule?.hasOtherTargets || rules.some((rule) => rule.Name !== Name || !isOwn(rule)))
    changes.warnings.push(`The bus ${Name} stays, because it still has rules.`);
  else await changes.make("events", "DeleteEventBus", { Name });
}
