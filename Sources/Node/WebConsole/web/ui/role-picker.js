// Chooses the role of a target, a schedule or a pipe, or creates a narrow one.
import { collect, ownArn } from "../api/catalog.js";
import { callIAM } from "../api/client.js";
import { xmlText } from "../api/http.js";
import { choice } from "./choice.js";
import { fill, h } from "./dom.js";
import { notice } from "./widgets.js";

/** @typedef {{ Action: string | string[], Resource: string | string[] }} Grant */

const firstRole =
  "Until an account has a role, its targets can name any role. From then on, new targets need roles that exist. Present targets keep working.";

const listRoles = () =>
  collect(async (Marker) => {
    const xml = await callIAM("ListRoles", { Marker, MaxItems: "1000" });
    const arns = Array.from(xml.matchAll(/<Arn>([^<]*)</g), ([, arn]) => arn);
    return [arns.map((arn) => [arn, arn.slice(arn.lastIndexOf("/") + 1)]), xmlText(xml, "Marker")];
  });

/** @param {Fields[]} statements */
const policy = (statements) =>
  JSON.stringify({ Version: "2012-10-17", Statement: statements.map((fields) => ({ Effect: "Allow", ...fields })) });

/**
 * The form gets the ARN as `role`.
 * @param {"events" | "scheduler" | "pipes"} service Who assumes the role.
 * @param {string} [value]
 */
export function rolePicker(service, value) {
  const name = `busbar-${service}-${crypto.randomUUID().slice(0, 8)}`;
  const [fresh, placeholder] = [ownArn("iam", `role/${name}`), ownArn("iam", `role/busbar-${service}`)];
  /** @type {Record<string, string> | undefined} */
  let roles;
  let isCreated = false;
  const listing = listRoles();
  const lacksRoles = () => roles !== undefined && Object.keys(roles).length === 0;

  /**
   * The first role is never the default.
   * @param {boolean} isRequired
   * @returns {import("./choice.js").Choices}
   */
  const choices = (isRequired) => ({
    load: () => listing,
    none: isRequired ? undefined : "No role",
    more(listed) {
      roles = listed;
      return { ...(lacksRoles() && { [placeholder]: "Placeholder" }), [fresh]: "Create a role for this" };
    },
  });
  const field = choice("Role", "role", value, choices(true));
  const note = h("div", "part");
  field.input.addEventListener("input", () => {
    const chosen = field.input.value;
    const mayBeFirst = chosen === fresh && (!roles || lacksRoles());
    fill(
      note,
      chosen === fresh && h("small", "muted", `Saving creates ${name}, which may use only what this form names.`),
      mayBeFirst && notice("warn", `This ${roles ? "is" : "may be"} the account's first role`, firstRole),
      chosen === placeholder &&
        lacksRoles() &&
        h("small", "muted", "The account has no roles. A placeholder has the account's own rights."),
    );
  });
  field.element.append(note);

  return {
    element: field.element,
    input: field.input,
    /** @param {boolean} isRequired */
    require(isRequired) {
      if (!isRequired && field.input.value !== value && [fresh, placeholder].includes(field.input.value))
        field.input.value = "";
      field.offer(choices(isRequired));
    },
    /**
     * Creates the role if that was chosen. After a failure of the form, it only replaces the policy.
     * @param {() => Grant[]} grants
     */
    async prepare(grants) {
      if (field.input.value !== fresh) return;
      const PolicyDocument = policy(grants());
      const trust = policy([{ Action: "sts:AssumeRole", Principal: { Service: `${service}.amazonaws.com` } }]);
      if (!isCreated) await callIAM("CreateRole", { RoleName: name, AssumeRolePolicyDocument: trust });
      isCreated = true;
      await callIAM("PutRolePolicy", { RoleName: name, PolicyName: "deliver", PolicyDocument });
    },
  };
}
