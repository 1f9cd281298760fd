// The health records of the account's targets. A target without a record is fine only if the whole list is known.
import { call } from "./client.js";
import { APIError, isDenied } from "./http.js";

const mostPages = 10;
/** Each refusal is written to the audit log, so pages that refresh do not repeat it sooner than this. */
const refusalMilliseconds = 60000;
/** @type {Map<string | undefined, Promise<Health>>} */
const readings = new Map();

/** @param {string} [rule] */
async function readPages(rule) {
  /** @type {HealthRecord[]} */
  const records = [];
  /** @type {string | undefined} */
  let after;
  /** @type {string | undefined} */
  let gap;
  for (let count = 0; count < mostPages; count++) {
    const page = await call("inspect", "ListTargetHealth", { rule, after, limit: 100 });
    records.push(...page.targets);
    after = page.cursor;
    if (page.isCut) gap = "The account has more failing targets than the node keeps records for.";
    if (page.withheld) gap = "Your policies hide some targets that need attention.";
    if (!after) return { records, gap };
  }
  return {
    records,
    isLong: true,
    gap: `More than ${records.length} targets need attention, and only the worst are listed.`,
  };
}

/**
 * Never fails: what cannot be read is a `gap`. The parts of a page that ask at the same time share one reading.
 * @param {string} [rule] The ARN of the only rule to read.
 * @returns {Promise<Health>}
 */
function read(rule) {
  const forget = () => readings.delete(rule);
  const reading =
    readings.get(rule) ??
    readPages(rule).then(
      (health) => {
        forget();
        return health;
      },
      (error) => {
        if (isDenied(error)) setTimeout(forget, refusalMilliseconds);
        else forget();
        return {
          records: [],
          gap: isUnknownOperation(error) ? "This node's version does not report it." : error.message,
        };
      },
    );
  readings.set(rule, reading);
  return reading;
}

export const readHealth = () => read();

/**
 * Only the whole list tells that a policy hides records, so the node's filter is the last resort.
 * @param {string} arn
 * @returns {Promise<Health>}
 */
export async function readRuleHealth(arn) {
  const all = await read();
  return all.isLong ? { gap: all.gap, records: (await read(arn)).records } : narrow(all, ({ rule }) => rule === arn);
}

/** @param {unknown} error */
export const isUnknownOperation = (error) =>
  error instanceof APIError && /UnknownOperation|InvalidAction/.test(error.code);

/**
 * @param {Health} health
 * @param {(record: HealthRecord) => unknown} isMeant
 * @returns {Health}
 */
export const narrow = ({ records, gap }, isMeant) => ({ records: records.filter(isMeant), gap });

/** @param {HealthRecord} record */
export const letterCount = ({ letters = [] }) => letters.reduce((sum, { count }) => sum + count, 0);
