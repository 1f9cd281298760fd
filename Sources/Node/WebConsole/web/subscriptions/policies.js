// Policies in which some statements change, while all others keep their text.
import { compact, tokenize } from "../ui/json.js";

const version = "2012-10-17";

/**
 * @param {unknown} value
 * @returns {string}
 */
function canonical(value) {
  if (Array.isArray(value)) return value.length === 1 ? canonical(value[0]) : `[${value.map(canonical).sort()}]`;
  if (!(value instanceof Object)) return JSON.stringify(value);
  const members = Object.entries(value).filter(([, member]) => member !== undefined);
  return `{${members.map(([key, member]) => JSON.stringify(key) + canonical(member)).sort()}}`;
}

/**
 * Compares parts of policies, whatever the order of their fields and lists.
 * @param {unknown} left
 * @param {unknown} right
 */
export const isEquivalent = (left, right) => canonical(left) === canonical(right);

/** @param {Fields[]} Statement */
export const policyOf = (Statement) => JSON.stringify({ Version: version, Statement });

/**
 * @param {string | string[]} Action
 * @param {string} Resource
 */
export const allowing = (Action, Resource) => ({ Effect: "Allow", Action, Resource });

export const allowRules = { Effect: "Allow", Principal: { Service: "events.amazonaws.com" } };

export class EditedPolicy {
  /** @type {Map<Fields, string>} Parsing would round large numbers. */
  #texts = new Map();

  /** @param {string} [original] */
  constructor(original = "") {
    this.original = original;
    /** @type {Fields} */
    this.document = original ? JSON.parse(original) : { Version: version };
    let [depth, text] = [0, ""];
    for (const token of tokenize(compact(original))) {
      if (token.path.split(".")[0] !== "Statement") continue;
      if (token.text === "{") depth++;
      if (depth > 0) text += token.text;
      if (token.text !== "}" || --depth > 0) continue;
      this.#texts.set(JSON.parse(text), text);
      text = "";
    }
    this.statements = [...this.#texts.keys()];
    if (!isEquivalent(this.statements, this.document.Statement ?? []))
      throw new Error("The statements of the present policy cannot be told apart. Replace it first.");
  }

  /** Empty without statements. */
  get text() {
    if (this.statements.length === 0) return "";
    const texts = this.statements.map((statement) => this.#texts.get(statement) ?? JSON.stringify(statement));
    return JSON.stringify({ ...this.document, Statement: 0 }).replace('"Statement":0', () => `"Statement":[${texts}]`);
  }

  /** @param {Fields} statement */
  has(statement) {
    return this.statements.some((one) => isEquivalent(one, statement));
  }

  /** Lets statements have policy variables, unless that would give another meaning to a present one. */
  enableVariables() {
    if (this.document.Version !== version && JSON.stringify(this.statements).includes("${"))
      throw new Error(
        `The policy needs the Version ${version}, which would turn text in its statements into variables. Check them, and set the Version.`,
      );
    this.document.Version = version;
  }
}
