// Edits the headers and other parameters of an HTTP request, as rows.
import { h } from "./dom.js";
import { input, required, select } from "./forms.js";
import { actions, button } from "./widgets.js";

/** @typedef {{ place: string, Key: string, Value?: string, IsValueSecret?: boolean }} Parameter */

/** @type {Record<string, string>} */
const titles = { HeaderParameters: "Header", QueryStringParameters: "Query", BodyParameters: "Body" };

/**
 * @param {string} name Begins with the prefix of the editor.
 * @param {Parameter} parameter
 * @param {boolean} isOfConnection
 */
function cells(name, { place, Key, Value, IsValueSecret }, isOfConnection) {
  const places = Object.entries(titles).slice(0, isOfConnection ? 3 : 2);
  const menu = select(`${name}Place`, Object.fromEntries(places), place);
  menu.ariaLabel = "Place";
  const value = input(`${name}Value`, Value, {
    "aria-label": "Value",
    placeholder: IsValueSecret && !Value ? "Unchanged if left empty" : "Value",
  });
  const box = h("input", { type: "checkbox", name: `${name}Secret`, checked: IsValueSecret });
  const hide = () => {
    value.toggleAttribute("data-secret", box.checked);
    // A generated secret stays readable, because the receiver needs it.
    value.type = box.checked && !(IsValueSecret && Value) ? "password" : "text";
    value.autocomplete = box.checked ? "new-password" : "off";
  };
  box.addEventListener("input", hide);
  hide();
  const key = input(`${name}Key`, Key, { "aria-label": "Name", placeholder: "Name", ...required });
  return [menu, key, value, isOfConnection && h("label", "check", box, "Secret")];
}

/**
 * @param {string} prefix Of the names of its fields.
 * @param {Parameter[]} stored Secret ones have no value.
 * @param {boolean} isOfConnection Only a connection has secrets and body parameters.
 */
export function parameterEditor(prefix, stored, isOfConnection) {
  const list = h("div", "parameters");
  /** @type {Parameter[]} */
  const added = [];
  let isEdited = false;
  const announce = () => list.dispatchEvent(new Event("input", { bubbles: true }));
  list.addEventListener("input", () => {
    isEdited = true;
  });

  /** @param {Parameter} parameter */
  function append(parameter) {
    const remove = () => {
      row.remove();
      adder.focus();
      announce();
    };
    const row = h(
      "div",
      "",
      cells(prefix + added.length, parameter, isOfConnection),
      button("Remove", remove, "quiet"),
    );
    added.push(parameter);
    list.append(row);
    return row;
  }

  /** @param {Parameter} parameter */
  function add(parameter) {
    append(parameter).querySelector("input")?.focus();
    announce();
  }

  /**
   * Undefined while nothing was edited.
   * @param {Record<string, string>} values
   * @returns {Parameter[] | undefined}
   */
  function read(values) {
    if (!isEdited) return undefined;
    return added.flatMap((former, index) => {
      const [place, Key, Value, box] = ["Place", "Key", "Value", "Secret"].map((part) => values[prefix + index + part]);
      if (!place) return [];
      const isKept = !Value && former.IsValueSecret && !former.Value && former.Key === Key && former.place === place;
      if (box && !Value && !isKept) throw new Error(`Enter the secret value of ${Key}.`);
      return [{ place, Key, Value: isKept ? undefined : Value, IsValueSecret: Boolean(box) }];
    });
  }

  stored.forEach(append);
  const adder = button("Add parameter", () => add({ place: "HeaderParameters", Key: "" }));
  const controls = actions(adder);
  return { element: h("div", "stack", list, controls), controls, add, read };
}

/**
 * The parameters of a connection, from the form that its API has.
 * @param {Record<string, Parameter[]>} [lists]
 */
export const fromLists = (lists = {}) =>
  Object.keys(titles).flatMap((place) => (lists[place] ?? []).map((parameter) => ({ ...parameter, place })));

/** @param {Parameter[] | undefined} parameters */
export function toLists(parameters) {
  /** @param {string} wanted */
  const list = (wanted) => parameters?.flatMap(({ place, ...rest }) => (place === wanted ? [rest] : []));
  const lists = Object.keys(titles).map((place) => [place, list(place)]);
  return parameters && Object.fromEntries(lists.filter(([, entries]) => entries?.length));
}

/** @param {Parameter} parameter */
export const parameterText = ({ place, Key, Value, IsValueSecret }) =>
  `${titles[place]} ${Key}: ${IsValueSecret ? "(secret)" : (Value ?? "")}`;
