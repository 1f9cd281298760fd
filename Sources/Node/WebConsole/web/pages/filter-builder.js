// Chooses a bus from the catalog, builds a pattern from its fields, and previews what that matches.
import { isDenied } from "../api/http.js";
import { describeOffer, listOffers, presenceText, publishedFields, typeName, typePattern } from "../api/offers.js";
import { isRetained } from "../api/retained.js";
import { tenant } from "../api/session.js";
import { fill, h } from "../ui/dom.js";
import { count, number } from "../ui/format.js";
import { field, input, pair } from "../ui/forms.js";
import { compact, parseField, pretty, tokenize } from "../ui/json.js";
import { debounced } from "../ui/live.js";
import { actions, button, failure, muted, notice } from "../ui/widgets.js";
import { eventRow } from "./retained-events.js";

/** @typedef {Map<string, Members | string>} Members A pattern, with the text of each list. */

/** @param {Fields[]} cells */
export const silentNotice = (cells) =>
  cells.length > 0 &&
  notice(
    "warn",
    `${count(cells.length, "cell")} did not respond, so buses may be missing`,
    cells.map(({ cell, reason }) => `${cell}: ${reason}`).join(" "),
  );

/**
 * @param {HTMLInputElement | HTMLTextAreaElement} control
 * @param {string} text
 */
function enter(control, text) {
  control.value = text;
  control.dispatchEvent(new Event("input", { bubbles: true }));
}

/**
 * The menu that fills in the ARN. A slow or denied list leaves the ARN to be typed.
 * @param {HTMLInputElement} bus
 */
export function busMenu(bus) {
  const [menu, note] = [h("select", { "data-for": "bus" }, new Option("Loading…", "")), h("div", "part")];
  const follow = () => {
    menu.value = [...menu.options].some(({ value }) => value === bus.value) ? bus.value : "";
  };
  menu.addEventListener("input", () => enter(bus, menu.value));
  bus.addEventListener("input", follow);
  listOffers().then(
    ({ buses, silentCells }) => {
      const { account, region } = tenant();
      const options = buses
        .filter(({ kind, owner }) => kind === "retained" || owner !== account)
        .map((one) => {
          const place = `${one.kind}, account ${one.owner}${one.region === region ? "" : `, ${one.region}`}`;
          return new Option(`${one.name} (${place})${one.description ? `: ${one.description}` : ""}`, one.bus);
        });
      menu.replaceChildren(new Option(options.length > 0 ? "Choose…" : "No bus is offered to you", ""), ...options);
      follow();
      fill(note, silentNotice(silentCells));
    },
    (error) => {
      menu.replaceChildren(new Option("The list is not available", ""));
      fill(note, !isDenied(error) && muted(error.message));
    },
  );
  return [field("Bus", menu), note];
}

/**
 * Works on text, so that large numbers stay as they are.
 * @param {string[]} tokens Those of a valid object, which it removes.
 * @returns {Members}
 */
function readMembers(tokens) {
  /** @type {Members} */
  const members = new Map();
  while (tokens.shift() !== "}" && tokens[0] !== "}") {
    const [key] = tokens.splice(0, 2);
    let [length, depth] = [0, 0];
    do depth += Number(/^[[{]$/.test(tokens[length])) - Number(/^[\]}]$/.test(tokens[length++]));
    while (depth > 0);
    const value = tokens.splice(0, length);
    members.set(JSON.parse(key), value[0] === "{" ? readMembers(value) : value.join(""));
  }
  return members;
}

/**
 * @param {Members | string} value
 * @returns {string}
 */
const written = (value) =>
  typeof value === "string"
    ? value
    : `{${[...value].map(([key, inner]) => `${JSON.stringify(key)}:${written(inner)}`).join(",")}}`;

/**
 * A plain value joins the plain values that the field has. Any other condition replaces the former one.
 * @param {string} pattern
 * @param {string[]} keys
 * @param {string} condition
 */
function withCondition(pattern, keys, condition) {
  const text = compact(pattern) || "{}";
  parseField("The pattern", text);
  if (text[0] !== "{") throw new Error("The pattern must be an object.");
  const root = readMembers(tokenize(text).map((token) => token.text));
  let members = root;
  for (const key of keys.slice(0, -1)) {
    const known = members.get(key);
    /** @type {Members} */
    const inner = known instanceof Map ? known : new Map();
    members.set(key, inner);
    members = inner;
  }
  const [last] = keys.slice(-1);
  const former = members.get(last);
  const joins = typeof former === "string" && /^\[[^{]+\]$/.test(former) && condition[0] !== "{";
  members.set(last, joins ? `${former.slice(0, -1)},${condition}]` : `[${condition}]`);
  return pretty(written(root));
}

/**
 * The text of each condition, and the type of fields that it needs.
 * @type {Record<string, [(value: string) => string, string?]>}
 */
const tests = {
  is: [(value) => value],
  "is not": [(value) => `{"anything-but":${value}}`],
  "begins with": [(value) => `{"prefix":${value}}`, "string"],
  "is at least": [(value) => `{"numeric":[">=",${value}]}`, "number"],
  "is less than": [(value) => `{"numeric":["<",${value}]}`, "number"],
  "is present": [() => '{"exists":true}'],
  "is absent": [() => '{"exists":false}'],
};

/**
 * What was typed, as a value of one of these types.
 * @param {string} text
 * @param {string[]} types
 */
function literal(text, types) {
  const isNumber = /^-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?$/.test(text);
  const type = isNumber ? "number" : { true: "boolean", false: "boolean", null: "null" }[text];
  if (type && types.includes(type)) return text;
  if (!types.includes("string")) throw new Error(`The value must be of the type ${types.join(" or ")}.`);
  return JSON.stringify(text);
}

/**
 * @param {Fields} type
 * @param {HTMLTextAreaElement} pattern
 */
function conditionFields(type, pattern) {
  const isPlain = (/** @type {string} */ name) => name !== "object" && name !== "array";
  const fields = publishedFields(type).filter(({ keys, types }) => keys?.length > 0 && types.some(isPlain));
  if (fields.length === 0) return muted("These events have no field that a pattern can test.");
  const options = fields.map((one) => new Option(one.path));
  const [chosen, test] = [h("select", { "data-for": "field" }, options), h("select", { "data-for": "test" })];
  const [value, examples] = [input("value", "", { list: "field-examples" }), h("datalist", { id: "field-examples" })];
  const [about, problem] = [h("small", "muted"), h("div", "part")];
  const present = () => fields[chosen.selectedIndex];
  function showField() {
    const { types, examples: known = [] } = present();
    const fitting = Object.keys(tests).filter((name) => !tests[name][1] || types.includes(tests[name][1]));
    test.replaceChildren(...fitting.map((name) => new Option(name)));
    const texts = known.map((/** @type {string} */ text) => (text[0] === '"' ? JSON.parse(text) : text));
    examples.replaceChildren(...texts.map((/** @type {string} */ text) => new Option(text)));
    const instances = known.length > 0 ? `, such as ${known.join(", ")}` : "";
    fill(about, `${types.join(" or ")}, in ${presenceText(present())} of the events${instances}`);
    [value.value, value.disabled] = ["", false];
  }
  function add() {
    const [make, needed] = tests[test.value];
    try {
      const operand = value.disabled ? "" : literal(value.value, needed ? [needed] : present().types);
      enter(pattern, withCondition(pattern.value, present().keys, make(operand)));
      fill(problem);
    } catch (error) {
      fill(problem, failure(error));
    }
  }
  chosen.addEventListener("input", showField);
  test.addEventListener("input", () => {
    value.disabled = test.value === "is present" || test.value === "is absent";
  });
  value.addEventListener("keydown", (event) => {
    if (event.key !== "Enter") return;
    event.preventDefault();
    add();
  });
  showField();
  return [
    pair(field("Field", [chosen, about]), pair(field("Condition", test), field("Value", [value, examples]))),
    problem,
    actions(button("Add to the pattern", add)),
  ];
}

/**
 * Appears once the ARN is that of a bus with a catalog.
 * @param {HTMLInputElement} bus
 * @param {HTMLTextAreaElement} pattern
 */
export function filterBuilder(bus, pattern) {
  const part = h("div", "part");
  const update = debounced(part, async () => {
    if (!bus.value || bus.validity.patternMismatch) return undefined;
    const found = await describeOffer(bus.value).catch((error) => String(error.message));
    if (typeof found === "string") return h("small", "muted", `The fields of this bus are not available. ${found}`);
    const { types } = found;
    if (types.length === 0) return muted("The bus has no recent events from which to choose fields.");
    const options = types.map((type) => new Option(typeName(type)));
    const [menu, conditions] = [h("select", { "data-for": "type" }, new Option("Choose…"), options), h("div", "part")];
    const show = () =>
      fill(conditions, menu.selectedIndex > 0 && conditionFields(types[menu.selectedIndex - 1], pattern));
    menu.addEventListener("input", () => {
      if (menu.selectedIndex > 0) enter(pattern, pretty(typePattern(types[menu.selectedIndex - 1])));
      show();
    });
    const begun = compact(pattern.value);
    menu.selectedIndex = 1 + types.findIndex((type) => begun.startsWith(typePattern(type).slice(0, -1) || "\n"));
    show();
    return [field("Type of event", menu, "Choosing one begins a new pattern."), conditions];
  });
  bus.addEventListener("input", update);
  update();
  return part;
}

/**
 * Only a retained bus has events to preview.
 * @param {HTMLInputElement} bus
 * @param {HTMLTextAreaElement} pattern
 * @param {() => number | undefined} start In seconds; undefined for all events of the bus.
 */
export function matchPreview(bus, pattern, start) {
  const result = h("div", "part");
  const preview = debounced(result, async () => {
    const text = compact(pattern.value);
    if (text) parseField("The pattern", text);
    const { types, events = [] } = await describeOffer(bus.value, { pattern: text || undefined, from: start() });
    const sum = (/** @type {string} */ name) => types.reduce((total, type) => total + (type[name] ?? 0), 0);
    const [sampled, estimate] = [sum("sampled"), sum("estimatedMatches")];
    const matches = text ? sum("matches") : sampled;
    const shown = text ? events : types.flatMap(({ example }) => example ?? []).slice(0, 10);
    return [
      notice(
        matches > 0 ? "good" : "warn",
        `Matches ${number(matches)} of ${count(sampled, "sampled event")}`,
        estimate > matches && `That is about ${number(estimate)} of all.`,
      ),
      h("div", "rows", shown.map(eventRow)),
    ];
  });
  const part = h("div", "stack", actions(button("Preview matches", preview)), result);
  const reset = () => {
    part.hidden = !isRetained(bus.value);
    fill(result);
  };
  for (const control of [bus, pattern]) control.addEventListener("input", reset);
  reset();
  return part;
}
