// Who may subscribe to a bus, and the rules and targets that other accounts keep on it.

import { call } from "../api/client.js";
import { readHealth } from "../api/health.js";
import { isRetained } from "../api/retained.js";
import { changesDialog } from "../subscriptions/dialog.js";
import { entriesOf } from "../subscriptions/fields.js";
import { allow, disallow, excludedBy, membersOf } from "../subscriptions/grants.js";
import { hide, limitsOf, namesOf, only, show } from "../subscriptions/limits.js";
import { account } from "../ui/accounts.js";
import { h } from "../ui/dom.js";
import { count, date, number, relative, sentence } from "../ui/format.js";
import { field, input, required, select, variants } from "../ui/forms.js";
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
  reach: "It can then read the events of this bus, also those from the past.",
  parts: "subscribers",
  withdrawal: "Its subscribers wait at their positions until you allow it again or revoke them.",
};

/** @typedef {import("../subscriptions/limits.js").Limits} Limits */

/** @param {Limits[string]} limit */
const textOf = (limit) => namesOf(limit).join(", ");

/** @param {Limits} limits */
function limitFields(limits) {
  const choices = { all: "All fields", [show]: "Only these fields", [hide]: "All except these fields" };
  const menu = select("form", choices, (limits[show] ?? limits[hide])?.form);
  const list = { placeholder: "detail.order, detail.items.price", ...required };
  /** @type {(form: string, hint: string) => Content} */
  const names = (form, hint) => field("Names", input("names", textOf(limits[form]), list), hint);
  const example = { placeholder: '{"detail": {"region": ["eu"]}}' };
  return [
    field(
      "Event pattern",
      input("pattern", textOf(limits[only]), example),
      "It gets only the events that match. Empty for all.",
    ),
    field("Fields", menu),
    variants(menu, {
      [show]: [
        names(show, "The choice for outsiders: a field that is renamed or added stays hidden."),
        field("Except", input("hidden", textOf(limits[hide])), "Fields within these that it does not get."),
      ],
      [hide]: names(hide, "A field that is renamed or added becomes visible."),
    }),
  ];
}

/**
 * Only what differs from the form as it was shown, because the grant may have changed since then.
 * @param {import("../ui/forms.js").Values} values
 * @param {Limits} limits
 * @returns {import("../subscriptions/limits.js").LimitChange}
 */
function enteredChange({ pattern = "", form, names = "", hidden = "" }, limits) {
  const [shown, wanted] = (form === show ? [names, hidden] : ["", names]).map(entriesOf);
  const former = namesOf(limits[hide]);
  return {
    pattern: pattern.trim() === textOf(limits[only]) ? undefined : pattern.trim(),
    shown: shown.join(", ") === textOf(limits[show]) ? undefined : shown,
    hide: wanted.filter((name) => !former.includes(name)),
    unhide: former.filter((name) => !wanted.includes(name)),
  };
}

/** @param {Limits} limits */
const limitsCell = ({ [only]: events, [show]: shown, [hide]: hidden }) => [
  h("span", "clamp", events ? ["Events that match ", h("code", "", textOf(events))] : "All events"),
  shown && h("small", "muted clamp", "Only ", textOf(shown)),
  hidden && h("small", "muted clamp", "Without ", textOf(hidden)),
];

/**
 * @param {Fields} bus
 * @param {() => void} done
 */
export function allowedCard({ Name, Arn, Policy }, done) {
  const id = { pattern: "\\d{12}|o-[\\w\\-]{1,64}", title: "12 digits, or an ID such as o-a1b2c3", ...required };
  const [bus, texts] = isRetained(Arn) ? [Arn, retainedTexts] : [Name, classicTexts];
  const add = () =>
    changesDialog(`Allow a subscriber of ${Name}`, {
      label: "Allow",
      fields: [
        field("Account or organization ID", input("id", "", id), texts.reach),
        isRetained(Arn) && limitFields({}),
        muted(
          `It can manage only its own ${texts.parts}, and cannot put events. The other statements of the policy stay.`,
        ),
      ],
      run: (changes, values) => allow(changes, bus, values.id, enteredChange(values, {})),
      done,
    });
  /** @param {string} member */
  const limits = (member) => limitsOf(statementsOf(Policy), member);
  /** @param {string} member */
  const edit = (member) =>
    changesDialog(`What ${member} gets`, {
      label: "Save grant",
      fields: [limitFields(limits(member)), muted("This holds at once for its subscribers, also for the past.")],
      run: (changes, values) => allow(changes, bus, member, enteredChange(values, limits(member)), true),
      done,
    });
  /** @param {string} member */
  const withdraw = (member) =>
    changesDialog(`Disallow ${member}?`, {
      label: "Disallow",
      style: "danger",
      fields: h("p", "", texts.withdrawal),
      run: (changes) => disallow(changes, bus, member),
      done,
    });
  const accountId = { pattern: "\\d{12}", title: "12 digits", ...required };
  const exclude = () =>
    changesDialog(`Exclude an account from ${Name}`, {
      label: "Exclude",
      style: "danger",
      fields: field("Account ID", input("id", "", accountId), texts.withdrawal),
      run: (changes, values) => disallow(changes, bus, values.id),
      done,
    });
  const [members, excluded] = [statementsOf(Policy).flatMap(membersOf), statementsOf(Policy).flatMap(excludedBy)];
  const rows = table(members, [
    { title: "Account or organization", cell: account },
    ...(isRetained(Arn) ? [{ title: "Gets", cell: (/** @type {string} */ one) => limitsCell(limits(one)) }] : []),
    {
      title: "",
      cell: (member) => [
        button("Disallow", () => withdraw(member), "caution"),
        isRetained(Arn) && [" ", button("Edit grant", () => edit(member))],
      ],
    },
  ]);
  return card(
    "May subscribe",
    [
      rows
        ? [rows, h("footer", "muted", "They subscribe to ", h("code", "", Arn))]
        : empty("Nobody is listed", "Statements that were written by hand appear only in the policy."),
      excluded.length > 0 && h("footer", "muted", `Excluded until you allow them: ${excluded.join(", ")}`),
    ],
    [
      members.some((one) => one.startsWith("o-")) && button("Exclude an account", exclude),
      button("Allow a subscriber", add),
    ],
  );
}
