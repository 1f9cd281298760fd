// Chooses the role of a target, a schedule or a pipe, or creates a narrow one.
import { collect, ownArn } from "../api/catalog.js";
import { callIAM } from "../api/client.js";
import { xmlText } from "../api/http.js";
import { choice } from "./choice.js";
import { fill, h } from "./dom.js";

/** @typedef {{ Action: string | string[], Resource: string | string[] }} Grant */

// The node does not count a role with such a description as the first of its account.
const Description = "Created by the console for one target, schedule or pipe";

/** @param {(xml: string) => void} visit Gets each role. */
const listRoles = (visit) =>
  collect(async (Marker) => {
    const xml = await callIAM("ListRoles", { Marker, MaxItems: "1000" });
    for (const [, role] of xml.matchAll(/<member>(.*?)<\/member>/gs)) visit(role);
    const arns = Array.from(xml.matchAll(/<Arn>([^<]*)</g), ([, arn]) => arn);
    return [arns.map((arn) => [arn, arn.slice(arn.lastIndexOf("/") + 1)]), xmlText(xml, "Marker")];
  });

/** @param {string} role As XML. */
const isOfBusbar = (role) =>
  /<Description>Created by (busbar subscription|the console) |<Path>\/busbar-teams\//.test(role);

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
  let hasOwnRoles = false;
  const listing = listRoles((role) => (hasOwnRoles ||= !isOfBusbar(role)));
  const hasPlaceholders = () => roles !== undefined && !hasOwnRoles;

  /**
   * The first further option is the default: a placeholder only while the account has no role at all.
   * @param {boolean} isRequired
   * @returns {import("./choice.js").Choices}
   */
  const choices = (isRequired) => ({
    load: () => listing,
    none: isRequired ? undefined : "No role",
    more(listed) {
      roles = listed;
      const own = { [fresh]: "Create a role for this" };
      const none = hasPlaceholders() && { [placeholder]: "Placeholder" };
      return Object.keys(listed ?? {}).length === 0 ? { ...none, ...own } : { ...own, ...none };
    },
  });
  const field = choice("Role", "role", value, choices(true));
  const note = h("div", "part");
  field.input.addEventListener("input", () => {
    const chosen = field.input.value;
    fill(
      note,
      chosen === fresh && h("small", "muted", `Saving creates ${name}, which may use only what this form names.`),
      chosen === placeholder &&
        hasPlaceholders() &&
        h("small", "muted", "The account has created no role. A placeholder has the account's own rights."),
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
      if (!isCreated) await callIAM("CreateRole", { RoleName: name, Description, AssumeRolePolicyDocument: trust });
      isCreated = true;
      await callIAM("PutRolePolicy", { RoleName: name, PolicyName: "deliver", PolicyDocument });
    },
  };
}
