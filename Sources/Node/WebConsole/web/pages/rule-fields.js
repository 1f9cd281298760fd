// Makes a pattern from the fields that the user selects in an event.
import { listBuses, ownArn } from "../api/catalog.js";
import { remember, testPattern, toSample } from "../api/samples.js";
import { choice } from "../ui/choice.js";
import { code } from "../ui/code.js";
import { dialog } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { count } from "../ui/format.js";
import { form, input, select } from "../ui/forms.js";
import { leaves } from "../ui/json.js";
import { debounced } from "../ui/live.js";
import { describe, href } from "../ui/names.js";
import { button, muted, notice } from "../ui/widgets.js";

/** @typedef {{ keys: string[], value: string, test: string, isSelected: boolean }} Field */

const shownFields = 100;
const leading = ["source", "detail-type", "detail"];
/** A rule on one of these would match a single event, or all. */
const useless = ["id", "time", "version"];

/**
 * Each test has its label, the values that it suits, and its place in a pattern.
 * @type {Record<string, [string, RegExp, (value: string) => string]>}
 */
const tests = {
  equals: ["is", /./, (value) => value],
  prefix: ["begins with", /^"/, (value) => `{"prefix":${value}}`],
  least: ["is at least", /^[-\d]/, (value) => `{"numeric":[">=",${value}]}`],
  most: ["is at most", /^[-\d]/, (value) => `{"numeric":["<=",${value}]}`],
  exists: ["exists", /./, () => '{"exists":true}'],
};

/**
 * The pattern as text, so that numbers keep their digits.
 * @param {Field[]} fields
 * @returns {string}
 */
function patternOf(fields) {
  const members = [...new Set(fields.map(({ keys }) => keys[0]))].flatMap((key) => {
    const own = fields.filter(({ keys }) => keys[0] === key);
    const values = own.filter(({ keys }) => keys.length === 1).map(({ test, value }) => tests[test][2](value));
    const inner = own.filter(({ keys }) => keys.length > 1).map((one) => ({ ...one, keys: one.keys.slice(1) }));
    if (values.length === 0) return `${JSON.stringify(key)}:${patternOf(inner)}`;
    // An array can hold both values and objects, but a pattern can name it only once.
    const dotted = patternOf(inner.map((one) => ({ ...one, keys: [[key, ...one.keys].join(".")] }))).slice(1, -1);
    return [`${JSON.stringify(key)}:[${[...new Set(values)]}]`, ...(dotted ? [dotted] : [])];
  });
  return `{${members}}`;
}

/**
 * @param {Field} field
 * @param {() => void} changed
 */
function fieldRow(field, changed) {
  const path = field.keys.join(".");
  const box = h("input", { type: "checkbox", checked: field.isSelected });
  const suitable = Object.entries(tests).filter(([, [, suits]]) => suits.test(field.value));
  const menu = select("", Object.fromEntries(suitable.map(([name, [label]]) => [name, label])), field.test);
  menu.ariaLabel = `Test of ${path}`;
  const value = h("code", { class: field.value[0] === '"' ? "string" : "literal" }, field.value.slice(0, 200));
  /** @param {Event} event */
  function oninput({ target }) {
    box.checked ||= target === menu;
    Object.assign(field, { isSelected: box.checked, test: menu.value });
    changed();
  }
  return h("li", { oninput }, h("label", "check", box, h("code", "", path)), menu, value);
}

/**
 * @param {string} title
 * @param {Sample} sample
 * @param {{ label: string, fields?: Content }} submit
 * @param {(pattern: string, values: Record<string, string>) => void} use
 */
export function fieldsDialog(title, sample, { label, fields: further }, use) {
  /** @param {Field} field */
  const rank = ({ keys }) => (leading.includes(keys[0]) ? leading.indexOf(keys[0]) : leading.length);
  const fields = leaves(sample.text)
    .filter(({ keys }) => !useless.includes(keys[0]))
    .map((leaf) => ({ ...leaf, test: "equals", isSelected: ["source", "detail-type"].includes(leaf.keys[0]) }))
    .sort((left, right) => rank(left) - rank(right));
  const pattern = () => patternOf(fields.filter((field) => field.isSelected));
  const [list, preview, verdict] = [h("ul", "fields"), h("div", "stack preview"), h("div", "part")];
  const test = debounced(verdict, async () => {
    if (pattern() === "{}") return undefined;
    const { problem, results } = await testPattern(pattern(), [sample]);
    if (problem) return notice("warn", "The pattern is not valid", problem);
    return !results?.[0].matches && notice("warn", "This event would not match", results?.[0].reason);
  });
  function changed() {
    fill(preview, code(pattern()));
    test();
  }
  const filter = input("", "", { placeholder: "Find a field", "aria-label": "Find a field", oninput: showFields });
  function showFields() {
    const found = fields.filter(({ keys }) => keys.join(".").toLowerCase().includes(filter.value.toLowerCase()));
    const rest = found.length - shownFields;
    fill(
      list,
      found.slice(0, shownFields).map((field) => fieldRow(field, changed)),
      rest > 0 && h("li", "muted", `And ${count(rest, "more field")}.`),
      found.length === 0 && h("li", "muted", "No such field."),
    );
  }
  showFields();
  changed();
  const element = dialog(
    title,
    sample.origin === "excerpt" &&
      notice("info", "This is not the whole event", "The history keeps only the fields that rules read."),
    muted("The rule will match events that pass all selected tests. You can edit the pattern next."),
    fields.length > 12 && filter,
    form([list, preview, verdict, further], { label }, async (values) => {
      if (pattern() === "{}") throw new Error("Select at least one field.");
      use(pattern(), values);
      element.close();
    }),
  );
}

/**
 * The last pattern, for the editor. It has values of the event, so it stays out of the URL.
 * @type {{ event?: string, pattern?: string }}
 */
export const draft = {};

/**
 * @param {Sample} sample
 * @param {string} [bus] Where the event was, if that is known.
 */
export function makeRule(sample, bus) {
  const fields = choice("Bus", "bus", bus && ownArn("events", `event-bus/${bus}`), { load: listBuses }).element;
  fieldsDialog("Make a rule from this event", sample, { label: "Continue", fields }, (pattern, values) => {
    const { name } = describe(values.bus);
    // On another bus, it must not pass for an event that was tailed there.
    remember(name, [name === bus || sample.origin === "excerpt" ? sample : { ...sample, origin: "pasted" }]);
    Object.assign(draft, { event: sample.id, pattern });
    location.assign(href(["buses", name, "new-rule"], { event: sample.id }));
  });
}

/**
 * Nothing if the text is another payload than an event.
 * @param {Sample | string} event
 * @param {string} [bus]
 */
export function makeRuleButton(event, bus) {
  const sample = typeof event === "string" ? toSample(event, "pasted") : event;
  const { id, source, "detail-type": type } = sample.fields;
  const isEvent = [id, source, type].every((value) => typeof value === "string");
  return isEvent && button("Make a rule from this event", () => makeRule({ ...sample, id }, bus ?? sample.bus));
}
