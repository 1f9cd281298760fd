// The small parts that all pages share.
import { isDenied } from "../api/http.js";
import { h } from "./dom.js";
import { icon } from "./icons.js";

/**
 * @param {string} href
 * @param {Content} content
 * @param {string} [style]
 */
export const link = (href, content, style) => h("a", { href, class: style }, content);

/**
 * @param {Content} label
 * @param {() => unknown} onclick
 * @param {string} [style]
 */
export const button = (label, onclick, style = "") =>
  h("button", { type: "button", class: `button ${style}`, onclick }, label);

/**
 * @param {Tone} tone
 * @param {string} text
 */
export const badge = (tone, text) => h("span", `badge ${tone}`, text);

/** @param {Content[]} content */
export const muted = (...content) => h("span", "muted", content);

/**
 * Shows what stands between backticks as code.
 * @param {string} text
 */
export const prose = (text) => text.split(/`([^`]+)`/).map((part, index) => (index % 2 ? h("code", "", part) : part));

/** @param {Content[]} content */
export const actions = (...content) => h("div", "actions", content);

/** @param {Content[]} content */
export const padded = (...content) => h("div", "padded stack", content);

/**
 * @param {string} title
 * @param {Content} subtitle
 * @param {Content} [controls]
 * @param {Content} [parents]
 */
export const heading = (title, subtitle, controls, parents) =>
  h(
    "header",
    "heading",
    h("div", "", parents && h("div", "crumbs", parents), h("h1", "", title), h("p", "muted", subtitle)),
    controls && actions(controls),
  );

/**
 * @param {Content} title
 * @param {Content} body
 * @param {Content} [controls]
 */
export const card = (title, body, controls) =>
  h("section", "card", h("header", "", h("h2", "", title), controls && actions(controls)), body);

/**
 * @param {string} label
 * @param {Content} value
 * @param {Content} [note]
 * @param {Tone | false} [tone]
 */
export const stat = (label, value, note, tone) =>
  h("div", `stat ${tone || ""}`, muted(label), h("strong", "", value), note && h("small", "muted", note));

/**
 * @param {Tone} tone
 * @param {Content} title
 * @param {Content} [text]
 * @param {Content} [controls]
 */
export const notice = (tone, title, text, controls) =>
  h(
    "div",
    { class: `notice ${tone}`, role: tone === "bad" ? "alert" : "status" },
    icon(tone),
    h("div", "grow", h("strong", "", title), text && h("p", "", text)),
    controls,
  );

/**
 * @param {unknown} error
 * @param {() => unknown} [retry]
 */
export function failure(error, retry) {
  const text = error instanceof Error ? error.message : String(error);
  if (isDenied(error)) return notice("warn", "Your policies do not allow this", text);
  return notice("bad", "That did not work", text, retry && button("Try again", retry));
}

/**
 * @param {string} title
 * @param {Content} text
 * @param {Content} [control]
 */
export const empty = (title, text, control) => h("div", "empty", h("strong", "", title), muted(text), control);

export const skeleton = () =>
  h("div", { class: "skeleton", role: "status", "aria-label": "Loading" }, h("i"), h("i"), h("i"));

/** @param {Record<string, Content>} entries Those without a value are left out. */
export const facts = (entries) =>
  h(
    "dl",
    "facts",
    Object.entries(entries).map(([name, value]) => value && [h("dt", "", name), h("dd", "", value)]),
  );

/**
 * @param {number} fraction
 * @param {string} label
 * @param {Tone} [tone]
 */
export const meter = (fraction, label, tone = "info") =>
  h("label", `meter ${tone}`, label, h("progress", { max: 1, value: fraction || 0 }));

/**
 * Builds its content when it opens.
 * @param {Content} summary
 * @param {() => Content} body
 * @param {string} [style]
 */
export function disclosure(summary, body, style = "") {
  const details = h("details", style, h("summary", "", summary));
  details.addEventListener("toggle", () => details.append(h("div", "stack", body())), { once: true });
  return details;
}

/** @param {string} text */
export function toast(text) {
  document.querySelector(".toast")?.remove();
  const element = h("div", { class: "toast", role: "status" }, icon("good"), text);
  document.body.append(element);
  setTimeout(() => element.remove(), 4000);
}
