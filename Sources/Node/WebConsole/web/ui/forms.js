import { call } from "../api/client.js";
import { code } from "./code.js";
import { command } from "./command.js";
import { fill, h } from "./dom.js";
import { actions, button, failure, toast } from "./widgets.js";

/** @typedef {Record<string, string>} Values */

/**
 * @param {string} label
 * @param {Content} control
 * @param {string} [hint]
 */
export const field = (label, control, hint) =>
  h("label", "field", h("span", "", label), control, hint && h("small", "muted", hint));

/**
 * @param {string} name
 * @param {string} [value]
 * @param {Fields} [attributes]
 */
export const input = (name, value, attributes) =>
  h("input", { name, value, autocomplete: "off", spellcheck: "false", ...attributes });

export const required = { required: true };

/**
 * @param {string} name
 * @param {string[] | Values} options Values, or labels by value.
 * @param {string} [chosen]
 */
export function select(name, options, chosen) {
  const entries = Array.isArray(options) ? options.map((value) => [value, value]) : Object.entries(options);
  return h(
    "select",
    { name },
    entries.map(([value, label]) => new Option(label, value, false, value === chosen)),
  );
}

/**
 * Two fields side by side, where there is room.
 * @param {Content[]} fields
 */
export const pair = (...fields) => h("div", "pair", fields);

/**
 * A write-only value. The `aws` command of its form has a placeholder instead.
 * @param {string} name
 * @param {boolean} isKept Whether there is a stored one, which stays if this is left empty.
 * @param {Fields} [attributes]
 */
export const secret = (name, isKept, attributes) =>
  input(name, "", {
    type: "password",
    autocomplete: "new-password",
    "data-secret": true,
    placeholder: isKept && "Unchanged if left empty",
    required: !isKept,
    ...attributes,
  });

/**
 * Its value is "on", or missing.
 * @param {string} name
 * @param {string} label
 * @param {boolean} [checked]
 */
export const checkbox = (name, label, checked) =>
  h("label", "check", h("input", { type: "checkbox", name, checked }), label);

/**
 * Shows the fields that belong to the choice in a menu. The others are neither validated nor submitted.
 * @param {HTMLSelectElement} menu
 * @param {Record<string, Content>} parts By value of the menu.
 */
export function variants(menu, parts) {
  return Object.entries(parts).map(([value, content]) => {
    const part = h("fieldset", "stack", content);
    const show = () => {
      part.hidden = part.disabled = menu.value !== value;
    };
    menu.addEventListener("input", show);
    show();
    return part;
  });
}

/**
 * Fields that most users leave alone. They are submitted even while they are folded away.
 * @param {string} title
 * @param {Content[]} fields
 */
export function advanced(title, ...fields) {
  const details = h("details", "", h("summary", "", title), h("div", "stack", fields));
  details.addEventListener("invalid", () => details.setAttribute("open", ""), true);
  return details;
}

/** @param {HTMLFormElement} element */
export const valuesOf = (element) => /** @type {Values} */ (Object.fromEntries(new FormData(element)));

/** @param {HTMLFormElement} element */
function valuesWithoutSecrets(element) {
  const values = valuesOf(element);
  for (const control of element.querySelectorAll("[data-secret]")) {
    const name = control.getAttribute("name") ?? "";
    values[name] &&= "SECRET";
  }
  return values;
}

/**
 * A form that shows its failure and keeps what was typed.
 * @param {Content} fields
 * @param {{ label: string, style?: string, extra?: Content }} submit
 * @param {(values: Values) => Promise<unknown>} run
 */
export function form(fields, { label, style = "primary", extra }, run) {
  const problem = h("div", "part");
  const submit = h("button", `button ${style}`, label);
  const element = h("form", "stack", fields, problem, actions(submit, extra));
  element.addEventListener("submit", async (event) => {
    event.preventDefault();
    submit.disabled = true;
    fill(problem);
    await run(valuesOf(element)).catch((error) => fill(problem, failure(error)));
    submit.disabled = false;
    problem.firstElementChild?.scrollIntoView({ block: "nearest" });
  });
  return element;
}

/**
 * What a call overwrites. The form refuses to undo a change that somebody has made since the page was loaded.
 * @typedef {object} Replaced
 * @property {string} noun
 * @property {Fields} shown
 * @property {(values: Values) => Promise<Fields>} read Returns the present state.
 * @property {string[]} [fields] By default, all.
 */

/**
 * @param {Replaced} replaced
 * @param {Values} values
 */
async function requireUnchanged({ noun, shown, read, fields }, values) {
  const text = (/** @type {Fields} */ state) => JSON.stringify(fields?.map((name) => state[name]) ?? state);
  if (text(await read(values)) !== text(shown))
    throw new Error(`The ${noun} has changed since this page was loaded. Reload the page, and try again.`);
}

/**
 * @typedef {object} CallForm
 * @property {string} label
 * @property {string} [style]
 * @property {Content} fields
 * @property {Call["service"]} [service] Needed for Busbar's own services, which `aws` does not know.
 * @property {(values: Values) => Call} request
 * @property {Replaced | false} [replaces]
 * @property {(values: Values) => Promise<boolean>} [review] Decides whether the call is made.
 * @property {(output: Fields, values: Values) => void} done
 */

/**
 * A form that makes one call, and can show it as an `aws` command.
 * @param {CallForm} options
 */
export function callForm({ label, style, fields, service, request, replaces, review, done }) {
  const shown = h("div", { class: "stack", hidden: true });
  const toggle = button(
    "Show aws command",
    () => {
      shown.hidden = !shown.hidden;
      toggle.textContent = `${shown.hidden ? "Show" : "Hide"} aws command`;
      showCommand();
    },
    "quiet",
  );
  const extra = service !== "sources" && service !== "inspect" && toggle;
  const element = form(fields, { label, style, extra }, async (values) => {
    const planned = request(values);
    if (review) {
      // A review may create a role, or ask a question that stays open for long.
      if (replaces) await requireUnchanged(replaces, values);
      if (!(await review(values))) return;
    }
    if (replaces) await requireUnchanged(replaces, values);
    done(await call(planned.service, planned.operation, planned.input), values);
  });
  function showCommand() {
    if (shown.hidden) return;
    try {
      const text = command(request(valuesWithoutSecrets(element)));
      const copy = () => navigator.clipboard.writeText(text).then(() => toast("Copied"));
      fill(shown, code(text), actions(button("Copy", copy)));
    } catch (error) {
      fill(shown, failure(error));
    }
  }
  element.addEventListener("input", showCommand);
  element.append(shown);
  return element;
}

/**
 * @param {string} operation
 * @param {Fields} fields
 * @returns {Call}
 */
export const eventsCall = (operation, fields) => ({ service: "events", operation, input: fields });

/**
 * @param {string} operation
 * @param {Fields} fields
 * @returns {Call}
 */
export const queueCall = (operation, fields) => ({ service: "sqs", operation, input: fields });
