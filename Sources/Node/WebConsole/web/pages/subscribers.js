// Who may subscribe to a bus, and the rules and targets that other accounts keep on it.

import { call } from "../api/client.js";
import { readHealth } from "../api/health.js";
import { isRetained } from "../api/retained.js";
import { changesDialog } from "../subscriptions/dialog.js";
import { membersOf, setAllowed } from "../subscriptions/grants.js";
import { account } from "../ui/accounts.js";
import { h } from "../ui/dom.js";
import { count, date, number, relative, sentence } from "../ui/format.js";
import { field, input, required } from "../ui/forms.js";
import { healthState, severity } from "../ui/health.js";
import { lazy } from "../ui/live.js";
import { describe, resource } from "../ui/names.js";
import { table } from "../ui/table.js";
import { badge, button, card, empty, muted } from "../ui/widgets.js";
import { statementsOf } from "./policy.js";

/** @type {Record<string, Parameters<typeof badge>[0]>} */
const tones = { active: "good", void: "bad", withdrawn: "bad", guardrail: "bad" };

/** @type {Record<string, string>} */
export const whenFull = { dropOldest: "Drops the oldest", refuseNew: "Refuses new events" };

/** @param {Fields} period In which events were discarded. */
const missingEvents = (period) => [
  " ",
  badge("warn", `${count(period.count, "event")} discarded`),
  h("small", "muted clamp", `From ${date(period.from)} until ${date(period.until)}`),
];

/**
 * @param {Fields} target As the inspection API describes it.
 * @param {Health} [health]
 */
const targetState = ({ state, reason, missing = [] }, health = { records: [] }) => [
  healthState(health, badge(tones[state] ?? "plain", sentence(state))),
  h("small", "muted clamp", reason ?? health.records.find((one) => one.state === "failing")?.failure?.message),
  missing.flatMap(missingEvents),
];

/** @type {Column<Fields>[]} */
const columns = [
  { title: "Account", cell: (row) => account(row.account) },
  {
    title: "Rule",
    cell: (row) => [
      resource(row.rule),
      h("small", { class: "muted line", title: row.target }, row.target && `To ${describe(row.target).name}`),
    ],
  },
  { title: "State", cell: (row) => targetState(row, row.health) },
  { title: "When full", cell: (row) => whenFull[row.whenFull] ?? muted("–") },
  { title: "Waiting", isNumber: true, cell: (row) => number(row.waiting) },
  { title: "Last match", isNumber: true, cell: (row) => muted(relative(row.lastMatch)) },
];

/** @param {string} bus */
async function subscriberTable(bus) {
  /** @type {Fields[]} */
  const rows = [];
  /** @type {string | undefined} */
  let after;
  const { gap } = await readHealth();
  do {
    const page = await call("inspect", "ListSubscribers", { bus, after });
    for (const { rule, createdBy, targets } of page.rules) {
      if (!targets.length)
        rows.push({ rule, account: createdBy, state: "no targets", waiting: 0, health: { records: [] } });
      for (const target of targets)
        rows.push({ rule, ...target, health: { records: target.health ? [target.health] : [], gap } });
    }
    after = page.cursor;
  } while (after);
  rows.sort((left, right) => severity(left.health) - severity(right.health));
  return table(rows, columns) ?? empty("No subscribers", "No other account has a rule or a target here.");
}

/** @param {string} bus */
export const subscribersCard = (bus) =>
  card(
    "Subscribers",
    lazy(() => subscriberTable(bus)),
  );

const classicTexts = {
  reach: "It can then receive every event of this bus.",
  parts: "rules",
  withdrawal: "Its subscriptions stop. Their events become your dead letters until you delete their rules.",
};
const retainedTexts = {
  reach: "It can then read every event of this bus, also those from the past.",
  parts: "subscribers",
  withdrawal: "Its subscribers wait at their positions until you allow it again or revoke them.",
};

/**
 * @param {Fields} bus
 * @param {() => void} done
 */
export function allowedCard({ Name, Arn, Policy }, done) {
  const id = { pattern: "\\d{12}|o-[\\w\\-]{1,64}", title: "12 digits, or an ID such as o-a1b2c3", ...required };
  const [bus, texts] = isRetained(Arn) ? [Arn, retainedTexts] : [Name, classicTexts];
  const allow = () =>
    changesDialog(`Allow a subscriber of ${Name}`, {
      label: "Allow",
      fields: [
        field("Account or organization ID", input("id", "", id), texts.reach),
        muted(
          `It can manage only its own ${texts.parts}, and cannot put events. The other statements of the policy stay.`,
        ),
      ],
      run: (changes, values) => setAllowed(changes, bus, values.id, true),
      done,
    });
  /** @param {string} member */
  const disallow = (member) =>
    changesDialog(`Disallow ${member}?`, {
      label: "Disallow",
      style: "danger",
      fields: h("p", "", texts.withdrawal),
      run: (changes) => setAllowed(changes, bus, member, false),
      done,
    });
  const rows = table(statementsOf(Policy).flatMap(membersOf), [
    { title: "Account or organization", cell: account },
    { title: "", cell: (member) => button("Disallow", () => disallow(member), "caution") },
  ]);
  return card(
    "May subscribe",
    rows
      ? [rows, h("footer", "muted", "They subscribe to ", h("code", "", Arn))]
      : empty("Nobody is listed", "Statements that were written by hand appear only in the policy."),
    button("Allow a subscriber", allow),
  );
}
