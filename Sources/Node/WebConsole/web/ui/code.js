// Shows and edits JSON with syntax colors.
import { fill, h } from "./dom.js";
import { pretty, tokenize } from "./json.js";

const longestHighlighted = 50000;

/**
 * @param {string} text
 * @param {string} [marked] The path of a field to mark.
 * @returns {Content}
 */
function highlight(text, marked) {
  if (text.length > longestHighlighted) return text;
  return tokenize(text).map((token) => {
    const isMarked = marked && `${token.path}.`.startsWith(`${marked}.`) && !token.text.includes("\n");
    return isMarked || token.kind ? h(isMarked ? "mark" : "span", token.kind, token.text) : token.text;
  });
}

/**
 * @param {string} text
 * @param {string} [marked]
 */
export const code = (text, marked) =>
  h("pre", { class: "code", tabindex: 0 }, /^\s*[{["]/.test(text) ? highlight(pretty(text), marked) : text);

/**
 * A text area with transparent text, over a colored copy.
 * @param {string} name
 * @param {string} text
 */
export function editor(name, text) {
  const copy = h("pre", { "aria-hidden": "true" });
  const input = h("textarea", { name, spellcheck: "false", autocapitalize: "off", oninput: () => mark() }, text);
  /** @param {string} [path] */
  const mark = (path) => fill(copy, highlight(input.value, path), "\n");
  mark();
  return { element: h("div", "editor", copy, input), input, mark };
}
