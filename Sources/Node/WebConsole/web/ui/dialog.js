import { h } from "./dom.js";
import { callForm } from "./forms.js";
import { actions, button, padded, toast } from "./widgets.js";

/**
 * Opens a modal dialog, with the focus on its first field or else on Close.
 * @param {string} title
 * @param {Content[]} body
 */
export function dialog(title, ...body) {
  const element = h("dialog", { "aria-label": title });
  element.append(
    h(
      "header",
      "",
      h("h2", "", title),
      button("Close", () => element.close(), "quiet"),
    ),
    padded(body),
  );
  element.addEventListener("close", () => element.remove());
  element.querySelector("input:not([readonly], [hidden]), select, textarea")?.setAttribute("autofocus", "");
  document.body.append(element);
  element.showModal();
  return element;
}

/**
 * A dialog with a secret that is shown only once. No page is drawn until its reader closes it.
 * @param {string} title
 * @param {Content[]} body
 */
export function secretDialog(title, ...body) {
  const element = dialog(title, ...body);
  element.classList.add("secret");
  // On Close, a repeated Enter from the form would dismiss the secret unseen.
  element.querySelector("input")?.focus();
  return element;
}

/**
 * @param {string} title
 * @param {Content} body
 * @param {string} label
 * @returns {Promise<boolean>}
 */
export function confirm(title, body, label) {
  return new Promise((resolve) => {
    const element = dialog(title, body, actions(button(label, () => element.close("yes"), "primary")));
    element.addEventListener("close", () => resolve(element.returnValue === "yes"));
  });
}

/**
 * @param {string} title
 * @param {import("./forms.js").CallForm} options
 */
export function formDialog(title, options) {
  /** @type {typeof options.done} */
  const done = (output, values) => {
    element.close();
    toast(`${options.label}: done`);
    options.done(output, values);
  };
  const element = dialog(title, callForm({ ...options, done }));
  return element;
}

/**
 * A button that asks before it makes a call.
 * @param {string} label
 * @param {string} consequence
 * @param {Call} call
 * @param {() => unknown} done
 * @param {import("./forms.js").Replaced} [replaces]
 */
export function destructive(label, consequence, call, done, replaces) {
  const fields = h("p", "", consequence);
  const options = { label, style: "danger", fields, service: call.service, request: () => call, replaces, done };
  return button(label, () => formDialog(`${label}?`, options), "caution");
}
