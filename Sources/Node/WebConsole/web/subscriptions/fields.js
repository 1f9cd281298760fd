// The fields of events as a person names them, in the forms of `busbar subscription allow --hide` and `--show`.

import { describeOffer } from "../api/offers.js";

export const frame = ["version", "id", "detail-type", "source", "account", "time", "region"];
const roots = ["detail", "resources", "@metadata", "@group", "Metadata", ...frame];

/** @param {string} key */
const isWildcard = (key) => key === "*" || key === "**";

/** @param {string} name */
const isOutsideEnvelope = (name) => !roots.includes(name.split(".")[0]) && !name.startsWith("*");

/** @param {string} list With commas between its entries. */
export const entriesOf = (list) => (list.trim() ? list.split(",").map((one) => one.trim()) : []);

/**
 * Removes the decorations of input paths and notices.
 * @param {string} given
 */
export function fieldName(given) {
  const name = given.replace(/^(\$\.|\$events\.)|\[\*?\]/g, "").replace(/^Data\.(?=(detail|resources)(\.|$))/, "");
  const keys = name.split(".");
  if (keys.includes("") || /\[\d+\]/.test(name))
    throw new Error(
      `"${given}" is no field. Write it like detail.items.price: the elements of an array have its path.`,
    );
  if (keys.filter(isWildcard).length > 4)
    throw new Error(`"${given}" has too many wildcards. One * stands for any number of keys.`);
  return name;
}

/**
 * A wildcard between dots matches at least one key. But `**` is also meant as none, and `*` as the elements of an array.
 * @param {string} name
 */
function leavingOutWildcards(name) {
  const keys = name.split(".");
  /** @type {string[][]} */
  let paths = [[]];
  for (const [index, key] of keys.entries()) {
    const isInObject = index === 1 && ["detail", "@metadata"].includes(keys[0]);
    const mayBeNone = isWildcard(key) && (!isInObject || (key === "**" && keys.length > 2));
    paths = [...paths.map((path) => [...path, key]), ...(mayBeNone ? paths : [])];
  }
  return paths.filter((path) => path.length > 0).map((path) => path.join("."));
}

/**
 * The values that hide a field in every way that its name can be meant.
 * @param {string} name
 */
export function hiddenValues(name) {
  const exact = name.replace(/^Metadata\./, "@metadata.").replace(/^Data\./, "");
  const other = exact === name && isOutsideEnvelope(name) ? `detail.${name}` : name;
  return [...new Set([exact, other].flatMap(leavingOutWildcards))];
}

/** @param {string} name */
export const shownValues = (name) => (name.endsWith("*") ? [name] : [name, `${name}.*`]);

/**
 * A sentence for each field that the sampled events of a bus do not confirm. Only the node matches wildcards, so they confirm nothing.
 * @param {string} bus Its ARN.
 * @param {string[]} names
 * @param {(name: string) => string[]} valuesOf
 * @returns {Promise<string[]>}
 */
export async function doubtsAbout(bus, names, valuesOf) {
  const asked = names.filter((name) => name !== "@group");
  if (asked.length === 0) return [];
  const found = await describeOffer(bus).catch((error) => String(error.message));
  if (typeof found === "string") return [`The fields cannot be compared with the events of the bus: ${found}`];
  if (found.types.length === 0)
    return asked
      .filter((name) => isOutsideEnvelope(name) || /\[|(^|\.)\d+(\.|$)/.test(name))
      .map(
        (name) => `The bus has no events that could confirm ${name}. Those of PutEvents have paths like detail.total.`,
      );
  /** @type {(fields: Fields[], start: string) => string[]} */
  const pathsOf = (fields, start) => fields.map(({ path }) => start + path.replaceAll("[]", "").replace(/^\./, ""));
  const paths = found.types.flatMap((one) => [
    ...pathsOf(one.fields, ""),
    ...pathsOf(one.metadata ?? [], "@metadata."),
  ]);
  return asked
    .filter((name) => !valuesOf(name).some((value) => paths.some((path) => `${path}.`.startsWith(`${value}.`))))
    .map((name) => `No recent event has a field with exactly the name ${name}. Check it in the catalog.`);
}
