// What a grant on a retained bus includes. These are the statements of `busbar subscription allow --pattern --hide --show`.

import { compact } from "../ui/json.js";
import { isEquivalent } from "./policies.js";

/** @typedef {{ form: string, values: string[] }} Limit Its form is the operator of its condition. */
/** @typedef {{ events?: Limit | null, fields?: Limit | null }} Limits Null removes a part, and a missing one stays. */

const prefix = "BusbarLimit";
export const [only, hide, show] = ["StringNotEquals", "StringLike", "StringNotLike"];
// biome-ignore lint/suspicious/noTemplateCurlyInString: the spelling of a dollar sign in a policy
const dollar = "${$}";
const frame = ["version", "id", "detail-type", "source", "account", "time", "region"];

/** @param {string} form */
const keyOf = (form) => (form === only ? "busbar:EventPattern" : "busbar:Member");

/** @param {Limit} limit */
const partOf = ({ form }) => (form === only ? "events" : "fields");

/** @type {(form: string, texts: string[]) => Limit} */
const limitWith = (form, texts) => ({ form, values: texts.map((text) => text.replaceAll("${", () => `${dollar}{`)) });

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
  return Object.fromEntries(found.map((limit) => [partOf(limit), limit]));
}

/**
 * The pattern or the names of fields, as a person would write them.
 * @param {Limit | null} [limit]
 */
export function textOf(limit) {
  const values = limit?.values ?? [];
  const names = values.filter((one) => !one.endsWith(".*") || !values.includes(one.slice(0, -2)));
  return names.join(", ").replaceAll(dollar, () => "$");
}

/** @param {string} pattern */
export function patternLimit(pattern) {
  try {
    JSON.parse(pattern);
  } catch {
    throw new Error("The pattern is not valid JSON.");
  }
  return limitWith(only, [compact(pattern)]);
}

/**
 * @param {string} form
 * @param {string} list Names with commas between them.
 * @param {string[]} warnings Gets likely mistakes.
 */
export function fieldLimit(form, list, warnings) {
  const names = new Set(list.split(",").map((one) => one.trim().replace(/^(\$\.|Data\.(?=detail\b))|\[\*?\]/g, "")));
  for (const name of names) {
    if (!name || name.endsWith(".") || /\[\d+\]/.test(name))
      throw new Error(
        `"${name}" is no field. Write it like detail.items.price: the elements of an array have its path.`,
      );
    if (frame.includes(name)) {
      if (form === hide)
        warnings.push(`An event of PutEvents cannot lose its ${name}, so this grant includes only raw events.`);
    } else if (!/^(detail|resources|@metadata|@group|[^.]*\*[^.]*)(\.|$)/.test(name))
      warnings.push(`Only raw events can have the field ${name}. For the events of PutEvents, write detail.${name}.`);
  }
  return limitWith(
    form,
    [...names].flatMap((name) => (form === hide || name.endsWith("*") ? [name] : [name, `${name}.*`])),
  );
}

/**
 * Grantees with the same limit share a statement.
 * @param {Fields[]} statements
 * @param {string} bus Its ARN.
 * @param {string} id Of an account or an organization.
 * @param {Limits} limits
 * @returns {Fields[]}
 */
export function withLimits(statements, bus, id, limits) {
  let edited = statements;
  for (const part of /** @type {const} */ (["events", "fields"])) {
    let missing = limits[part];
    if (missing === undefined || isEquivalent(missing, limitsOf(edited, id)[part] ?? null)) continue;
    edited = edited.flatMap((present) => {
      const [own, listed] = [limitIn(present), membersLike(present, id)];
      const isWanted = listed.length > 0 && isEquivalent(own, missing);
      if (!own || partOf(own) !== part || !(isWanted || listed.includes(id))) return [present];
      if (!isEquivalent(present, statementFor(bus, present.Sid, own, listed)))
        throw new Error(
          `The statement ${present.Sid} has been edited. Change it with Edit policy, or give it another Sid.`,
        );
      const members = [...listed.filter((one) => one !== id), ...(isWanted ? [id] : [])];
      if (isWanted) missing = null;
      return members.length > 0 ? [statementFor(bus, present.Sid, own, members)] : [];
    });
    let number = 1;
    while (edited.some(({ Sid }) => Sid === prefix + number)) number++;
    if (missing) edited.push(statementFor(bus, prefix + number, missing, [id]));
  }
  return edited;
}
