// Builds elements. Strings always become text nodes; the content security policy forbids every way to parse markup.

/**
 * @param {Content} content
 * @returns {(Node | string)[]}
 */
function nodes(content) {
  if (Array.isArray(content)) return content.flatMap(nodes);
  if (content instanceof Node) return [content];
  return content || content === 0 ? [String(content)] : [];
}

/**
 * @param {Element} parent
 * @param {Content[]} content
 */
export function fill(parent, ...content) {
  parent.replaceChildren(...nodes(content));
}

/**
 * @template {Element} E
 * @param {E} element
 * @param {Fields | string} attributes
 * @param {Content} content
 */
function build(element, attributes, content) {
  for (const [name, value] of Object.entries(typeof attributes === "string" ? { class: attributes } : attributes)) {
    if (name.startsWith("on")) element.addEventListener(name.slice(2), value);
    else if (value || value === 0) element.setAttribute(name, value === true ? "" : value);
  }
  fill(element, content);
  return element;
}

/**
 * @template {keyof HTMLElementTagNameMap} Tag
 * @param {Tag} tag
 * @param {Fields | string} [attributes] A string is the class. Names that begin with `on` are listeners.
 * @param {Content[]} content
 */
export const h = (tag, attributes = {}, ...content) => build(document.createElement(tag), attributes, content);

/**
 * @param {string} tag
 * @param {Fields} attributes
 * @param {Content[]} content
 */
export const svg = (tag, attributes, ...content) =>
  build(document.createElementNS("http://www.w3.org/2000/svg", tag), attributes, content);

/**
 * Like `fill`, but keeps the keyboard focus at its position.
 * @param {Element} parent
 * @param {Content[]} content
 */
export function refill(parent, ...content) {
  const controls = () => /** @type {HTMLElement[]} */ ([...parent.querySelectorAll("a, button, summary")]);
  const position = controls().indexOf(/** @type {HTMLElement} */ (document.activeElement));
  fill(parent, content);
  controls()[position]?.focus({ preventScroll: true });
}
