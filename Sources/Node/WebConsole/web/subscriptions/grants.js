// Who may subscribe to a bus. These are the statements of `busbar subscription allow`.

import { call } from "../api/client.js";
import { APIError } from "../api/http.js";
import { isRetained, policyCall, readPolicy } from "../api/retained.js";
import { tenant } from "../api/session.js";
import { untilCurrent } from "./calls.js";
import { mistakesIn, withLimits } from "./limits.js";
import { EditedPolicy, isEquivalent } from "./policies.js";

/** @typedef {import("./calls.js").Changes} Changes */

const [accounts, organizations] = ["BusbarSubscribers", "BusbarSubscriberOrganizations"];
const exclusions = "BusbarExcludedSubscribers";
const actions = [
  ...["PutRule", "DescribeRule", "EnableRule", "DisableRule", "DeleteRule", "PutTargets", "ListTargetsByRule"],
  ...["RemoveTargets", "TagResource", "UntagResource", "ListTagsForResource"],
];
// biome-ignore lint/suspicious/noTemplateCurlyInString: a policy variable
const caller = "${aws:PrincipalAccount}";

/**
 * The accounts or organizations in a statement of this module.
 * @param {Fields} statement
 * @returns {string[]}
 */
export function membersOf({ Sid, Effect, Principal, Condition }) {
  if (Effect !== "Allow") return [];
  if (Sid === organizations) return [Condition?.StringEquals?.["aws:PrincipalOrgID"] ?? []].flat();
  return Sid === accounts ? [Principal?.AWS ?? []].flat() : [];
}

/**
 * The accounts that may not subscribe, whichever statement admits them.
 * @param {Fields} statement
 * @returns {string[]}
 */
export const excludedBy = ({ Sid, Effect, Principal }) =>
  Sid === exclusions && Effect === "Deny" ? [Principal?.AWS ?? []].flat() : [];

/**
 * Subscribers manage only the rules that they have created, and only with their own buses as targets.
 * @param {string} bus Its ARN.
 * @param {string} Sid
 * @param {string[]} members
 */
const classicStatement = (bus, Sid, members) => ({
  Sid,
  Effect: "Allow",
  Principal: Sid === accounts ? { AWS: members } : "*",
  Action: actions.map((name) => `events:${name}`),
  Resource: ruleArn(bus, "*"),
  Condition: {
    StringEquals: { "events:creatorAccount": caller, ...(Sid === organizations && { "aws:PrincipalOrgID": members }) },
    "ForAllValues:ArnLike": { "events:TargetArn": `arn:${bus.split(":")[1]}:events:*:${caller}:event-bus/*` },
  },
});

/** @type {(...parameters: Parameters<typeof classicStatement>) => Fields} */
const retainedStatement = (bus, Sid, members) => ({
  Sid,
  Effect: "Allow",
  Principal: Sid === accounts ? { AWS: members } : "*",
  Action: ["events:CreateSubscriber", "events:UpdateSubscriber", "events:DescribeEventBus"],
  Resource: bus,
  ...(Sid === organizations && { Condition: { StringEquals: { "aws:PrincipalOrgID": members } } }),
});

/** @type {(...parameters: Parameters<typeof classicStatement>) => Fields} */
function statementFor(bus, Sid, members) {
  const allowing = isRetained(bus) ? retainedStatement : classicStatement;
  if (Sid !== exclusions) return allowing(bus, Sid, members);
  const { Principal, Action, Resource } = allowing(bus, accounts, members);
  // The account may also be a publisher, which describes the bus.
  const denied = Action.filter((/** @type {string} */ name) => name !== "events:DescribeEventBus");
  return { Sid, Effect: "Deny", Principal, Action: denied, Resource };
}

/**
 * @param {EditedPolicy} policy
 * @param {string} bus Its ARN.
 * @param {string} sid
 * @param {string} id
 * @param {boolean} isListed
 */
function setListed({ statements }, bus, sid, id, isListed) {
  const present = statements.find(({ Sid }) => Sid === sid);
  const members = present ? [...membersOf(present), ...excludedBy(present)] : [];
  if (!isListed && !members.includes(id)) return;
  if (present && !isEquivalent(present, statementFor(bus, sid, members)))
    throw new Error(`The statement ${sid} has been edited. Change it with Edit policy, or give it another Sid.`);
  if (members.includes(id) === isListed) return;
  const wanted = isListed ? [...members, id] : members.filter((one) => one !== id);
  const edited = wanted.length > 0 ? [statementFor(bus, sid, wanted)] : [];
  statements.splice(present ? statements.indexOf(present) : statements.length, 1, ...edited);
}

/**
 * @param {string} bus Its ARN.
 * @param {string} name
 */
export const ruleArn = (bus, name) => `${bus.replace(/:event-bus\/default$|:event-bus(?=\/)/, ":rule")}/${name}`;

/**
 * Errs towards true, because the organization of an account is not known here.
 * @param {Fields} statement
 * @param {string} id Of an account or an organization.
 * @param {string} needed An action, in lower case.
 */
function mayAllow({ Effect, Principal = "*", Action = "*", Condition }, id, needed) {
  /** @param {string} action */
  const covers = (action) => needed.startsWith(action.toLowerCase().split(/[*?]/)[0]);
  const keys = ["aws:PrincipalAccount", ...(id.startsWith("o-") ? ["aws:PrincipalOrgID"] : [])];
  const namesOthers = keys.some((key) => {
    const values = JSON.stringify(Condition?.StringEquals?.[key] ?? id);
    return !values.includes(`"${id}"`) && !values.includes("$");
  });
  const principals = JSON.stringify(Principal);
  const mayName = principals.includes(id) || principals.includes("*");
  return Effect === "Allow" && mayName && !namesOthers && [Action].flat().some(covers);
}

/** @param {Fields} statement */
const nameOf = ({ Sid }) => `The statement ${Sid ?? "without a Sid"}`;

/** @param {string} id */
const listOf = (id) => (id.startsWith("o-") ? organizations : accounts);

/**
 * @param {Changes} changes
 * @param {Fields} bus
 * @param {EditedPolicy} policy
 */
async function write(changes, bus, { text: Policy, original: ExpectedPolicy }) {
  const classic = { EventBusName: bus.Name, ...(Policy ? { Policy } : { RemoveAllPermissions: true }), ExpectedPolicy };
  /** @type {Call} */
  const { service, operation, input } = isRetained(bus.Arn)
    ? policyCall(bus, Policy)
    : { service: "events", operation: Policy ? "PutPermission" : "RemovePermission", input: classic };
  await changes.make(service, operation, input).catch((error) => {
    if (!(error instanceof APIError && error.code.includes("PolicyLengthExceeded"))) throw error;
    throw new Error("The policy would exceed its size limit. Allow an organization instead of its accounts.");
  });
}

/**
 * @param {Changes} changes
 * @param {string} bus The name of a classic bus, or the ARN of a retained one.
 * @param {string} id Of an account or an organization.
 * @param {(policy: EditedPolicy, arn: string) => void} edit
 */
const editPolicy = (changes, bus, id, edit) =>
  untilCurrent(async () => {
    if (id === tenant().account) throw new Error("This is your own account. Enter that of the subscriber.");
    const found = await (isRetained(bus) ? readPolicy(bus) : call("events", "DescribeEventBus", { Name: bus }));
    const policy = new EditedPolicy(found.Policy);
    const former = policy.text;
    edit(policy, found.Arn);
    if (policy.text !== former) await write(changes, found, policy);
  });

/**
 * @param {Changes} changes
 * @param {string} bus The name of a classic bus, or the ARN of a retained one.
 * @param {string} id Of an account or an organization.
 * @param {import("./limits.js").LimitChange} limits They are written together with the grant.
 * @param {boolean} [mustExist] Whether it only changes the limits of a grant.
 */
export async function allow(changes, bus, id, limits, mustExist) {
  if (changes.isPreview) changes.warnings.push(...(await mistakesIn(bus, limits)));
  await editPolicy(changes, bus, id, (policy, arn) => {
    const isNew = !policy.statements.flatMap(membersOf).includes(id);
    if (isNew && mustExist) throw new Error(`${id} has been disallowed in the meantime.`);
    for (const one of isNew ? policy.statements : []) {
      const chooses = /"events:(source|detail-type|ContentFilterPresent|Metadata\/)/i.test(
        JSON.stringify(one.Condition),
      );
      // Any account may belong to an organization.
      const seen = id.startsWith("o-") ? { ...one, Principal: "*" } : one;
      if (chooses && ["createsubscriber", "putrule", "puttargets"].some((name) => mayAllow(seen, id, `events:${name}`)))
        changes.warnings.push(`${nameOf(one)} may give ${id} only some events. This grant has no such conditions.`);
    }
    if (!isRetained(bus) || limits.pattern || limits.shown?.length || limits.hide?.length) policy.enableVariables();
    setListed(policy, arn, listOf(id), id, true);
    if (!mustExist) setListed(policy, arn, exclusions, id, false);
    policy.statements = withLimits(policy.statements, arn, id, limits, changes.warnings);
  });
}

/**
 * Excludes an account that other statements may admit. For an organization, it stores the removal and then fails.
 * Limits stay, so that neither another statement nor a later grant gives more than before.
 * @param {Changes} changes
 * @param {string} bus The name of a classic bus, or the ARN of a retained one.
 * @param {string} id Of an account or an organization.
 */
export async function disallow(changes, bus, id) {
  const needed = isRetained(bus) ? "events:createsubscriber" : "events:puttargets";
  /** @type {Fields[]} */
  let admitting = [];
  await editPolicy(changes, bus, id, (policy, arn) => {
    setListed(policy, arn, listOf(id), id, false);
    admitting = policy.statements.filter((one) => mayAllow(one, id, needed));
    if (admitting.length > 0 && listOf(id) === accounts) setListed(policy, arn, exclusions, id, true);
  });
  if (admitting.length === 0 || listOf(id) === accounts) return;
  const text = `${nameOf(admitting[0])} may still let ${id} subscribe. Change it with Edit policy.`;
  if (!changes.isPreview) throw new Error(text);
  changes.warnings.push(text);
}
