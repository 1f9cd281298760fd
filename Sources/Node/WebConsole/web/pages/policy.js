// The resource policy of a bus or a queue.
import { parseObject } from "../api/http.js";
import { advice, onPolicy } from "../ui/advice.js";
import { code, editor } from "../ui/code.js";
import { destructive, formDialog } from "../ui/dialog.js";
import { field } from "../ui/forms.js";
import { compact, parseField, pretty } from "../ui/json.js";
import { button, card, empty, padded } from "../ui/widgets.js";

/**
 * @param {string} [policy]
 * @returns {Fields[]}
 */
export const statementsOf = (policy = "") => [parseObject(policy).Statement ?? []].flat();

/**
 * A statement with a used ID would replace the other one, even one that was added a moment ago.
 * @param {string} prefix
 */
export const newSid = (prefix) => prefix + crypto.randomUUID().slice(-12);

/**
 * @param {string | undefined} policy
 * @param {{ Action: string, Resource: string }} grant What the template of a new policy allows.
 * @param {{ read: () => Promise<Fields>, put: (policy: string) => Call }} owner With an empty text, `put` removes the policy.
 * @param {() => void} done
 */
export function policyCard(policy, grant, { read, put }, done) {
  const replaces = { noun: "policy", shown: { Policy: policy }, read, fields: ["Policy"] };
  const Statement = [{ Sid: "partner", Effect: "Allow", Principal: { AWS: "ACCOUNT_ID" }, ...grant }];
  const text = pretty(policy ?? JSON.stringify({ Version: "2012-10-17", Statement }));
  const edit = () => {
    const { element, input } = editor("policy", text);
    return formDialog("Resource policy", {
      label: "Save policy",
      fields: [field("Policy", element, "It replaces the present policy at once."), advice(onPolicy, input)],
      request(values) {
        parseField("The policy", values.policy);
        return put(compact(values.policy));
      },
      replaces,
      done,
    });
  };
  const shown = policy && padded(advice(onPolicy, policy), code(policy));
  return card("Policy", shown || empty("No policy", "Other accounts have no access."), [
    button(policy ? "Edit policy" : "Add policy", edit),
    policy &&
      destructive("Remove policy", "All that this policy allows or denies ends at once.", put(""), done, replaces),
  ]);
}
