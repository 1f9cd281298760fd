// A field whose values come from a list of what exists, or are typed in.
import { isDenied } from "../api/http.js";
import { fill, h } from "./dom.js";
import { input } from "./forms.js";
import { describe } from "./names.js";
import { button } from "./widgets.js";

const typed = "typed";

/**
 * @typedef {object} Choices
 * @property {() => Promise<Record<string, string>>} [load] Labels by value. Without it, the value is typed in.
 * @property {string} [none] The label of the empty value. Without it, a value is required.
 * @property {Content} [hint]
 * @property {(listed?: Record<string, string>) => Record<string, string>} [more] Further options, of which the first is the default.
 * @property {{ label: string, run: (done: (value: string) => void) => void }} [create] Makes one on the spot.
 */

/**
 * The form gets the value under `name`, from the start: a slow or denied list changes nothing.
 * @param {string} label
 * @param {string} name
 * @param {string | undefined} value An ARN.
 * @param {Choices} first
 */
export function choice(label, name, value, first) {
  const text = input(name, value, { "aria-label": `ARN of the ${label.toLowerCase()}`, placeholder: "arn:aws:…" });
  const menu = h("select", { "aria-label": label, "data-for": name });
  const [hint, creator] = [h("small", "muted"), h("div", "part")];
  const element = h("div", "field", h("span", "", label), h("div", "choice", menu, creator), text, hint);
  const announce = () => text.dispatchEvent(new Event("input", { bubbles: true }));
  let latest = first;
  menu.addEventListener("input", () => {
    text.hidden = menu.value !== typed;
    if (menu.value !== typed) text.value = menu.value;
    text.required = !text.hidden && !latest.none;
    announce();
  });

  /**
   * @param {Record<string, string>} options
   * @param {boolean} isTyped
   */
  function show(options, isTyped) {
    const present = text.value && !isTyped && !(text.value in options) && { [text.value]: describe(text.value).name };
    const all = { "": latest.none ?? "Choose…", ...present, ...options, [typed]: "Enter an ARN…" };
    menu.replaceChildren(...Object.entries(all).map(([key, title]) => new Option(title, key)));
    menu.value = isTyped ? typed : text.value;
    menu.required = !latest.none;
    text.hidden = !isTyped;
    text.required = isTyped && !latest.none;
  }

  /** @param {Choices} choices Replaces the former ones. The value stays. */
  async function offer(choices) {
    latest = choices;
    const { load, more, create } = choices;
    /** @param {string} made */
    const adopt = (made) => {
      text.value = made;
      offer(choices);
    };
    fill(creator, create && button(create.label, () => create.run(adopt)));
    fill(hint, choices.hint);
    show({}, !load);
    let problem = "";
    const listed = await load?.().catch((error) => {
      const action = isDenied(error) && error.message.match(/perform: (\S+)/)?.[1];
      problem = ` The list is not available${action ? ` without ${action}.` : `. ${error.message}`}`;
      return undefined;
    });
    if (latest !== choices) return;
    const further = more?.(listed) ?? {};
    const isTyped = menu.value === typed || (!listed && !text.value && !choices.none);
    if (!isTyped && !text.value && !choices.none) text.value = Object.keys(further)[0] ?? "";
    show({ ...listed, ...further }, isTyped);
    fill(hint, choices.hint, problem);
    announce();
  }

  offer(first);
  return { element, input: text, offer };
}
