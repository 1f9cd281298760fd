// The fields that only some targets of a schedule or a pipe have.
import { h } from "./dom.js";
import { field, input, pair } from "./forms.js";

/**
 * @typedef {object} Block
 * @property {RegExp} applies To the target's ARN.
 * @property {RegExp} [needs] The targets for which the first field is required, or all fields with `needsAll`.
 * @property {boolean} [needsAll]
 * @property {Record<string, string>} labels By the name of the field in the API.
 */

/**
 * @param {HTMLInputElement} arn
 * @param {Record<string, Block>} blocks By their name in the API.
 * @param {Fields} present The blocks that the target has now.
 */
export function targetParameters(arn, blocks, present) {
  const fields = Object.entries(blocks).map(([name, { applies, needs, needsAll, labels }]) => {
    const controls = Object.keys(labels).map((member) => input(`${name}_${member}`, present[name]?.[member]));
    const part = h("fieldset", "", pair(...Object.values(labels).map((label, index) => field(label, controls[index]))));
    const show = () => {
      part.hidden = part.disabled = !applies.test(arn.value.trim());
      for (const control of needsAll ? controls : controls.slice(0, 1))
        control.required = !!needs?.test(arn.value.trim());
    };
    arn.addEventListener("input", show);
    show();
    return part;
  });

  /**
   * The blocks that apply, with the fields that the form does not show.
   * @param {import("./forms.js").Values} values
   * @returns {Record<string, Fields>}
   */
  function read(values) {
    const applicable = Object.entries(blocks).filter(([, { applies }]) => applies.test(values.arn.trim()));
    return Object.fromEntries(
      applicable.map(([name, { labels }]) => {
        const typed = Object.keys(labels).map((member) => [member, values[`${name}_${member}`] || undefined]);
        return [name, { ...present[name], ...Object.fromEntries(typed) }];
      }),
    );
  }
  return { fields, read };
}
