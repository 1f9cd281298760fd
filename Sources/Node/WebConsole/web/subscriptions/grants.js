// Who may subscribe to a bus. These are the statements of `busbar subscription allow`.

import { call } from "../api/client.js";
import { APIError } from "../api/http.js";
import { isRetained, policyCall, readPolicy } from "../api/retained.js";
import { tenant } from "../api/session.js";
import { untilCurrent } from "./calls.js";
import { withLimits } from "./limits.js";
import { EditedPolicy, isEquivalent } from "./policies.js";

/** @typedef {import("./calls.js").Changes} Changes */

const [accounts, organizations] = ["BusbarSubscribers", "BusbarSubscriberOrganizations"];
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

/**
 * @param {string} bus Its ARN.
 * @param {string} name
 */
export const ruleArn = (bus, name) => `${bus.replace(/:event-bus\/default$|:event-bus(?=\/)/, ":rule")}/${name}`;

/**
 * Errs towards true, because the organization of an account is not known here.
 * @param {Fields} statement
 * @param {string} id Empty for any.
 * @param {string} needed The action without which a subscription stops, in lower case.
 */
function mayAllow({ Effect, Principal = "*", Action = "*" }, id, needed) {
  /** @param {string} action */
  const covers = (action) => needed.startsWith(action.toLowerCase().split(/[*?]/)[0]);
  const principals = JSON.stringify(Principal);
  return Effect === "Allow" && (principals.includes(id) || principals.includes("*")) && [Action].flat().some(covers);
}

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
 * @param {boolean} isAllowed
 * @param {import("./limits.js").Limits} [limits] They are written together with the grant.
 */
export const setAllowed = (changes, bus, id, isAllowed, limits = {}) =>
  untilCurrent(async () => {
    if (id === tenant().account) throw new Error("This is your own account. Enter that of the subscriber.");
    const found = await (isRetained(bus) ? readPolicy(bus) : call("events", "DescribeEventBus", { Name: bus }));
    const { Arn, Policy } = found;
    const statementFor = isRetained(bus) ? retainedStatement : classicStatement;
    const needed = isRetained(bus) ? "events:createsubscriber" : "events:puttargets";
    const [policy, sid] = [new EditedPolicy(Policy), id.startsWith("o-") ? organizations : accounts];
    const present = policy.statements.find(({ Sid }) => Sid === sid);
    const members = present ? membersOf(present) : [];
    if (present && !isEquivalent(present, statementFor(Arn, sid, members)))
      throw new Error(`The statement ${sid} has been edited. Change it with Edit policy, or give it another Sid.`);
    for (const other of isAllowed
      ? []
      : policy.statements.filter((one) => one !== present && mayAllow(one, id, needed)))
      changes.warnings.push(`The statement ${other.Sid ?? "without a Sid"} may still let ${id} subscribe.`);
    const former = policy.text;
    if (isAllowed && (!isRetained(bus) || limits.events || limits.fields)) policy.enableVariables();
    if (members.includes(id) !== isAllowed) {
      const wanted = isAllowed ? [...members, id] : members.filter((one) => one !== id);
      const edited = wanted.length > 0 ? [statementFor(Arn, sid, wanted)] : [];
      policy.statements.splice(present ? policy.statements.indexOf(present) : policy.statements.length, 1, ...edited);
    }
    // Limits outlast a withdrawal, so that neither another statement nor a later grant gives more than before.
    policy.statements = withLimits(policy.statements, Arn, id, limits);
    if (policy.text !== former) await write(changes, found, policy);
  });
