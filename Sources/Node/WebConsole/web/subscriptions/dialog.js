// A form that makes several calls, and can preview them.
import { code } from "../ui/code.js";
import { confirm, dialog } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { form, valuesOf } from "../ui/forms.js";
import { button, disclosure, failure, muted, notice, toast } from "../ui/widgets.js";
import { Changes } from "./calls.js";

/** @param {Changes} changes */
const warningsOf = ({ warnings }) => warnings.map((text) => notice("warn", "Please note", text));

/** @param {Changes["calls"][number]} call */
const callView = ({ action, input }) =>
  disclosure(`${action} ${Object.values(input)[0]}`, () => code(JSON.stringify(input)));

/**
 * Asks first if the preview has warnings.
 * @param {string} title
 * @param {object} options
 * @param {string} options.label
 * @param {string} [options.style]
 * @param {Content} options.fields
 * @param {(changes: Changes, values: import("../ui/forms.js").Values) => Promise<unknown>} options.run
 * @param {() => void} options.done
 */
export function changesDialog(title, { label, style, fields, run, done }) {
  const shown = h("div", "stack");
  /** @param {import("../ui/forms.js").Values} values */
  async function preview(values) {
    const changes = new Changes(true);
    await run(changes, values);
    return changes;
  }
  async function showPreview() {
    if (!element.reportValidity()) return;
    /** @param {Changes} changes */
    const view = (changes) => [warningsOf(changes), changes.calls.map(callView), muted("Nothing was changed.")];
    fill(shown, await preview(valuesOf(element)).then(view, failure));
    shown.scrollIntoView({ block: "nearest" });
  }
  const extra = button("Preview calls", showPreview, "quiet");
  const element = form(fields, { label, style, extra }, async (values) => {
    fill(shown);
    const planned = await preview(values);
    if (planned.warnings.length > 0 && !(await confirm(title, warningsOf(planned), "Continue"))) return;
    await run(new Changes(false), values);
    opened.close();
    toast(`${label}: done`);
    done();
  });
  element.addEventListener("input", () => fill(shown));
  element.append(shown);
  const opened = dialog(title, element);
}
