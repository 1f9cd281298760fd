// What a grant on a retained bus includes. These are the statements of `busbar subscription allow --pattern --hide --show`.

import { compact } from "../ui/json.js";
import { doubtsAbout, fieldName, frame, hiddenValues, shownValues } from "./fields.js";
import { isEquivalent } from "./policies.js";

/** @typedef {{ form: string, values: string[] }} Limit Its form is the operator of its condition. */
/** @typedef {Record<string, Limit | undefined>} Limits By their forms. */

/**
 * What it does not name stays.
 * @typedef {object} LimitChange
 * @property {string} [pattern] Replaces the present one. Empty for all events.
 * @property {string[]} [shown] Replaces the present list. Empty for all fields.
 * @property {string[]} [hide]
 * @property {string[]} [unhide] As `namesOf` returns them.
 */

const prefix = "BusbarLimit";
export const [only, hide, show] = ["StringNotEquals", "StringLike", "StringNotLike"];
// biome-ignore lint/suspicious/noTemplateCurlyInString: the spelling of a dollar sign in a policy
const dollar = "${$}";

/** @param {string} form */
const keyOf = (form) => (form === only ? "busbar:EventPattern" : "busbar:Member");

/** @type {(form: string, texts: string[]) => Limit | undefined} */
function limitWith(form, texts) {
  const values = [...new Set(texts)].map((text) => text.replaceAll("${", () => `${dollar}{`));
  return values.length > 0 ? { form, values } : undefined;
}

/**
 * @param {Fields} statement
 * @returns {Limit | undefined}
 */
function limitIn({ Sid, Condition }) {
  const form = [only, hide, show].find((one) => Condition?.[one]?.[keyOf(one)]);
  return form && Sid?.startsWith(prefix) ? { form, values: [Condition[form][keyOf(form)]].flat() } : undefined;
}

/**
 * Those of the same kind as an account or an organization.
 * @type {(statement: Fields, id: string) => string[]}
 */
const membersLike = ({ Principal, Condition }, id) =>
  [(id.startsWith("o-") ? Condition?.StringEquals?.["aws:PrincipalOrgID"] : Principal?.AWS) ?? []].flat();

/** @type {(bus: string, Sid: string, limit: Limit, members: string[]) => Fields} */
function statementFor(bus, Sid, { form, values }, members) {
  const areOrganizations = members[0].startsWith("o-");
  return {
    Sid,
    Effect: "Deny",
    Principal: areOrganizations ? "*" : { AWS: members },
    Action: "events:CreateSubscriber",
    Resource: bus,
    Condition: {
      [form]: { [keyOf(form)]: values },
      ...(areOrganizations && { StringEquals: { "aws:PrincipalOrgID": members } }),
    },
  };
}

/**
 * @param {Fields[]} statements
 * @param {string} id
 * @returns {Limits}
 */
export function limitsOf(statements, id) {
  const found = statements.flatMap((one) => (membersLike(one, id).includes(id) && limitIn(one)) || []);
  return Object.fromEntries(found.map((limit) => [limit.form, limit]));
}

/**
 * The pattern or the names of fields, as a person would write them.
 * @param {Limit} [limit]
 */
export function namesOf(limit) {
  const values = limit?.values ?? [];
  const names = values.filter(
    (one) => limit?.form !== show || !one.endsWith(".*") || !values.includes(one.slice(0, -2)),
  );
  return names.map((name) => name.replaceAll(dollar, () => "$"));
}

/** @param {string} pattern */
function compactPattern(pattern) {
  try {
    JSON.parse(pattern);
  } catch {
    throw new Error("The pattern is not valid JSON.");
  }
  return compact(pattern);
}

/** @type {(name: string, outer: string) => boolean} */
const liesIn = (name, outer) => `${name}.`.startsWith(`${outer}.`);

/** @type {(present: Limits, change: LimitChange) => Limits} */
function changed(present, { pattern, shown, hide: added = [], unhide = [] }) {
  const listed = shown?.map(fieldName);
  // A hidden field within a shown one stays hidden.
  const kept = namesOf(present[hide]).filter(
    (one) => !unhide.includes(one) && !listed?.some((name) => liesIn(name, one)),
  );
  return {
    [only]: pattern === undefined ? present[only] : limitWith(only, pattern ? [compactPattern(pattern)] : []),
    [hide]: limitWith(hide, [...kept, ...added.map(fieldName).flatMap(hiddenValues)]),
    [show]: listed ? limitWith(show, listed.flatMap(shownValues)) : present[show],
  };
}

/**
 * What a grantee may get that it did not get before. It errs towards a gain.
 * @type {(before: Limits, after: Limits) => string[]}
 */
function gains(before, after) {
  const [former, listed, hidden] = [namesOf(before[show]), namesOf(after[show]), namesOf(after[hide])];
  const fields = [
    ...namesOf(before[hide]).filter((name) => !hidden.includes(name)),
    ...listed.filter((name) => before[show] && !former.some((one) => liesIn(name, one))),
  ];
  return [
    ...(before[only] && !isEquivalent(before[only], after[only] ?? null)
      ? [`events that do not match ${namesOf(before[only])}`]
      : []),
    ...(before[show] && !after[show] ? ["the fields that were not listed"] : []),
    ...[...new Set(fields)].map((name) => `the field ${name}`),
  ];
}

/**
 * Likely mistakes in the fields of a change.
 * @param {string} bus Its ARN.
 * @param {LimitChange} change
 */
export async function mistakesIn(bus, { shown = [], hide: added = [] }) {
  const hidden = added.map(fieldName);
  return [
    ...hidden
      .filter((name) => frame.includes(name))
      .map((name) => `An event of PutEvents cannot lose its ${name}, so this grant includes only raw events.`),
    ...(await doubtsAbout(bus, hidden, hiddenValues)),
    ...(await doubtsAbout(bus, shown.map(fieldName), (name) => [name])),
  ];
}

/**
 * Grantees with the same limit share a statement.
 * @param {Fields[]} statements
 * @param {string} bus Its ARN.
 * @param {string} id Of an account or an organization.
 * @param {LimitChange} change
 * @param {string[]} warnings Gets what the grantee gains.
 * @returns {Fields[]}
 */
export function withLimits(statements, bus, id, change, warnings) {
  const before = limitsOf(statements, id);
  const after = changed(before, change);
  warnings.push(...gains(before, after).map((gain) => `${id} may then also get ${gain}, in the past too.`));
  let edited = statements;
  for (const form of [only, hide, show]) {
    let missing = after[form];
    if (isEquivalent(missing ?? null, before[form] ?? null)) continue;
    edited = edited.flatMap((present) => {
      const [own, listed] = [limitIn(present), membersLike(present, id)];
      const isWanted = listed.length > 0 && isEquivalent(own, missing ?? null);
      if (own?.form !== form || !(isWanted || listed.includes(id))) return [present];
      if (!isEquivalent(present, statementFor(bus, present.Sid, own, listed)))
        throw new Error(
          `The statement ${present.Sid} has been edited. Change it with Edit policy, or give it another Sid.`,
        );
      const members = [...listed.filter((one) => one !== id), ...(isWanted ? [id] : [])];
      if (isWanted) missing = undefined;
      return members.length > 0 ? [statementFor(bus, present.Sid, own, members)] : [];
    });
    let number = 1;
    while (edited.some(({ Sid }) => Sid === prefix + number)) number++;
    if (missing) edited.push(statementFor(bus, prefix + number, missing, [id]));
  }
  return edited;
}
