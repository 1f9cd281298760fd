// Works on JSON as text, so that large numbers, repeated keys and unfinished drafts stay as they are.

const tokenPattern = /"[^"\\\n]*(?:\\.[^"\\\n]*)*"?|[{}[\]:,]|\s+|[^\s"{}[\]:,]+/g;

/**
 * Splits a text, and gives each token the dotted path of its field. `$or` is no part of a path.
 * @param {string} text
 */
export function tokenize(text) {
  /** @type {string[]} */
  const parts = text.match(tokenPattern) ?? [];
  /**
   * The present key of each open object or array.
   * @type {string[]}
   */
  const keys = [];
  return parts.map((part, index) => {
    const isKey = part[0] === '"' && (parts[index + 1]?.trim() || parts[index + 2]) === ":";
    if (part === "{" || part === "[") keys.push("");
    if (part === "}" || part === "]") keys.pop();
    if (keys.length > 0 && (isKey || part === ",")) keys[keys.length - 1] = isKey ? part.slice(1, -1) : "";
    const kind = isKey ? "key" : part[0] === '"' ? "string" : /^[\w-]/.test(part) ? "literal" : "";
    return {
      text: part,
      kind,
      path: keys
        .slice(0, 32)
        .filter((key) => key && key !== "$or")
        .join("."),
    };
  });
}

/**
 * Indents objects, and keeps lists of plain values on one line. Other text is unchanged.
 * @param {string} text
 */
export function pretty(text) {
  try {
    JSON.parse(text);
  } catch {
    return text;
  }
  const parts = Array.from(text.match(tokenPattern) ?? []).filter((part) => part.trim());
  /** @type {string[]} */
  const open = [];
  let depth = 0;
  const newline = () => `\n${"  ".repeat(Math.min(depth, 20))}`;
  const spaced = parts.map((part, index) => {
    if (part === "{" || part === "[") open.push(part);
    if (part === "}" || part === "]") open.pop();
    depth += Number(part === "{") - Number(part === "}");
    if (part === "{" && parts[index + 1] !== "}") return part + newline();
    if (part === "}" && parts[index - 1] !== "{") return newline() + part;
    if (part === ",") return part + (open.at(-1) === "{" ? newline() : " ");
    return part === ":" ? ": " : part;
  });
  return spaced.join("");
}

/**
 * Removes the white space between tokens, which counts against size limits.
 * @param {string} text
 */
export const compact = (text) => text.replace(tokenPattern, (part) => (part.trim() ? part : ""));

/**
 * The text of a field of an object, or empty.
 * @param {string} object
 * @param {string} name
 */
export const memberOf = (object, name) =>
  tokenize(compact(object))
    .filter(({ path }) => path === name || path.startsWith(`${name}.`))
    .slice(2)
    .map((token) => token.text)
    .join("");

/**
 * The text of an event's `detail`.
 * @param {string} event
 */
export const detailOf = (event) => memberOf(event, "detail") || "{}";

/**
 * @param {string} label
 * @param {string} text
 */
export function parseField(label, text) {
  try {
    return JSON.parse(text);
  } catch (error) {
    throw new Error(`${label} is not valid JSON: ${/** @type {Error} */ (error).message}`);
  }
}

/**
 * The distinct plain values of a document as text, each with the keys that lead to it. Arrays add no key.
 * @param {string} text
 */
export function leaves(text) {
  /** @type {Map<string, { keys: string[], value: string }>} */
  const found = new Map();
  /** @type {(string | undefined)[]} */
  const open = [];
  for (const { text: value, kind } of tokenize(compact(text))) {
    if (value === "{" || value === "[") open.push(undefined);
    else if (value === "}" || value === "]") open.pop();
    else if (kind === "key") open[open.length - 1] = JSON.parse(value);
    else if (kind) {
      const keys = open.flatMap((key) => key ?? []);
      found.set(JSON.stringify(keys) + value, { keys, value });
    }
  }
  return [...found.values()];
}

/**
 * A policy with one more statement. The others keep their text.
 * @param {string | undefined} policy
 * @param {Fields} statement
 */
export function withStatement(policy, statement) {
  if (!policy) return JSON.stringify({ Version: "2012-10-17", Statement: [statement] });
  const tokens = tokenize(compact(policy));
  const inside = tokens.map(({ path }) => path.split(".")[0] === "Statement");
  const [start, end] = [inside.indexOf(true) + 2, inside.lastIndexOf(true) + 1];
  if (start < 2) throw new Error("The policy has no Statement to add to. Edit it instead.");
  const texts = tokens.map((token) => token.text);
  const present = texts
    .slice(start, end)
    .join("")
    .replace(/^\[(.*)\]$/s, "$1");
  texts.splice(start, end - start, `[${present}${present && ","}${JSON.stringify(statement)}]`);
  return texts.join("");
}
