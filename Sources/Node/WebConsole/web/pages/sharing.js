// The accounts that may put events on a bus. Single statements are added and removed, so no other one can get lost.

import { isRetained, policyCall } from "../api/retained.js";
import { tenant } from "../api/session.js";
import { EditedPolicy } from "../subscriptions/policies.js";
import { account } from "../ui/accounts.js";
import { formDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { eventsCall, field, input, required } from "../ui/forms.js";
import { describe } from "../ui/names.js";
import { table } from "../ui/table.js";
import { badge, button, card, empty, muted } from "../ui/widgets.js";
import { newSid, statementsOf } from "./policy.js";

/** @typedef {{ name: string, principal: string, statement: Fields }} Grant */

const anyAccount = "Any account";
const puts = ["events:PutEvents", "events:PutRawEvents"];

/** @param {Fields} statement */
const coversPuts = (statement) =>
  [statement.Action ?? "*"].flat().some((action) => {
    const pattern = action
      .replace(/[^\w:*?]/g, "-")
      .replace(/\*+/g, ".*")
      .replaceAll("?", ".");
    return puts.some((name) => new RegExp(`^${pattern}$`, "i").test(name));
  });

/**
 * Each principal outside this account that a statement lets put events.
 * @param {string} [policy]
 * @returns {Grant[]}
 */
export const grants = (policy) =>
  statementsOf(policy)
    .filter((statement) => statement.Effect === "Allow" && coversPuts(statement))
    .flatMap((statement) =>
      Object.values(statement.Principal ?? "*")
        .flat()
        .map((principal) => {
          const name = principal === "*" ? anyAccount : describe(principal).account || principal;
          return { name, principal, statement };
        }),
    )
    .filter(({ name }) => name !== tenant().account);

/** @param {Grant} grant */
const isWholeAccount = ({ name, principal }) => [name, "*"].includes(principal) || principal.endsWith(":root");

/**
 * A retained bus has only calls for its whole policy.
 * @param {Fields} bus
 * @param {(statements: Fields[]) => Fields[]} edit
 */
function editingCall(bus, edit) {
  const policy = new EditedPolicy(bus.Policy);
  policy.statements = edit(policy.statements);
  return policyCall(bus, policy.text);
}

/**
 * @param {Fields} bus
 * @param {() => void} done
 */
function share(bus, done) {
  const { Name, Arn, Policy } = bus;
  const StatementId = newSid("shared-");
  const id = input("account", "", { pattern: "\\d{12}", title: "12 digits", inputmode: "numeric", ...required });
  formDialog(`Allow a publisher on ${Name}`, {
    label: "Allow",
    fields: [
      field("Account ID", id, "Its users and rules can then put any event on this bus."),
      muted("This adds one statement to the policy. All others stay, and a Deny still holds."),
    ],
    request({ account: Principal }) {
      if (Principal === tenant().account) throw new Error("This is your own account, which needs no statement.");
      if (grants(Policy).some((one) => one.name === Principal && isWholeAccount(one) && !one.statement.Condition))
        throw new Error(`${Principal} may already publish here.`);
      const added = { Sid: StatementId, Effect: "Allow", Principal: { AWS: Principal }, Action: puts, Resource: Arn };
      if (isRetained(Arn)) return editingCall(bus, (statements) => [...statements, added]);
      return eventsCall("PutPermission", { EventBusName: Name, Action: "events:PutEvents", Principal, StatementId });
    },
    done,
  });
}

/**
 * @param {Fields} bus
 * @param {Grant} grant
 * @param {() => void} done
 */
function withdrawal(bus, { name, statement }, done) {
  const { Name, Arn, Policy } = bus;
  const { Sid = "", Principal, Action } = statement;
  const isAlone = Principal && Object.values(Principal).flat().length === 1;
  const isNamed = /^[\w-]{1,64}$/.test(Sid) && statementsOf(Policy).filter((one) => one.Sid === Sid).length === 1;
  if (!isAlone || !isNamed) return muted("Edit the policy to withdraw");
  const other = grants(Policy).find((one) => one.statement.Sid !== Sid && [name, anyAccount].includes(one.name));
  const effect = other
    ? "Another statement may still admit its events."
    : "Its PutEvents calls will be refused, and the forwards of its rules will become dead letters.";
  const actions = [Action ?? "all but some actions"].flat().join(", ");
  const fields = h("p", "", `${name} loses what the statement ${Sid} allows: ${actions}. ${effect}`);
  const request = () =>
    isRetained(Arn)
      ? editingCall(bus, (statements) => statements.filter((one) => one.Sid !== Sid))
      : eventsCall("RemovePermission", { EventBusName: Name, StatementId: Sid });
  const options = { label: "Withdraw", style: "danger", fields, request, done };
  return button("Withdraw", () => formDialog("Withdraw?", options), "caution");
}

/**
 * @param {Fields} bus
 * @param {() => void} done
 */
export function sharingCard(bus, done) {
  const denies = statementsOf(bus.Policy).some((one) => one.Effect === "Deny" && coversPuts(one));
  const unconditional = denies ? "Unless denied" : "Any event";
  const rows = table(grants(bus.Policy), [
    {
      title: "Account",
      cell: (one) => [account(one.name), !isWholeAccount(one) && h("small", "muted clamp", one.principal)],
    },
    {
      title: "May put",
      cell: ({ statement }) => (statement.Condition ? badge("info", "With conditions") : badge("good", unconditional)),
    },
    { title: "Statement", cell: ({ statement }) => h("span", "muted clamp", statement.Sid ?? "–") },
    { title: "", cell: (grant) => withdrawal(bus, grant, done) },
  ]);
  const footer = ["They send to ", h("code", "", bus.Arn), denies && ". A Deny in the policy takes precedence."];
  return card(
    "May publish",
    rows ? [rows, h("footer", "muted", footer)] : empty("Only this account", "No other account can put events here."),
    button("Allow a publisher", () => share(bus, done)),
  );
}
