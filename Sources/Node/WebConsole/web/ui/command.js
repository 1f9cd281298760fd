// The `aws` command that makes the same call as a form.
import { tenant } from "../api/session.js";

/** @param {string} name */
const kebab = (name) => name.replace(/([a-z])([A-Z])/g, "$1-$2").toLowerCase();

/** @param {string} text */
const quote = (text) => (/^[\w./:@-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`);

/** @param {Call} call */
export function command({ service, operation, input }) {
  const given = Object.entries(input).filter(([, value]) => value !== undefined);
  const options = given.map(([name, value]) => {
    const text = typeof value === "string" ? value : JSON.stringify(value);
    return value === true ? `--${kebab(name)}` : `--${kebab(name)}${text[0] === "-" ? "=" : " "}${quote(text)}`;
  });
  // The command would replace such a value with the contents of a file.
  const namesFile = given.some(([, value]) => typeof value === "string" && /^fileb?:\/\//.test(value));
  return [
    `aws ${service} ${kebab(operation)}`,
    `--endpoint-url ${quote(location.origin)} --region ${tenant().region}`,
    ...(namesFile ? [`--cli-input-json ${quote(JSON.stringify(input))}`] : options),
  ].join(" \\\n  ");
}

/**
 * AWS has no redrive for the dead letters of rules.
 * @param {"redrive" | "purge"} verb
 * @param {Fields} choice
 */
export function lettersCommand(verb, { queue, ids = [], eventIds = [], from, before, ...filters }) {
  const [start, end] = [from, before].map((time) => (time === undefined ? time : new Date(time * 1000).toISOString()));
  const named = { endpoint: location.origin, region: tenant().region, ...filters, from: start, before: end };
  const options = [
    ...Object.entries(named).filter(([, value]) => value !== undefined),
    ...ids.map((/** @type {string} */ id) => ["id", id]),
    ...eventIds.map((/** @type {string} */ id) => ["event", id]),
  ];
  const words = options.map(([name, value]) => `--${kebab(name)} ${quote(value)}`);
  return [`busbar dlq ${verb} ${quote(queue)}`, ...words].join(" \\\n  ");
}
