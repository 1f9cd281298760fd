// Creates or edits a rule.

import { call } from "../api/client.js";
import { readRuleHealth } from "../api/health.js";
import { findWholeEvent } from "../api/whole-events.js";
import { editor } from "../ui/code.js";
import { confirm, destructive } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { callForm, eventsCall, field, input, required, select } from "../ui/forms.js";
import { attention } from "../ui/health.js";
import { compact, parseField, pretty } from "../ui/json.js";
import { live } from "../ui/live.js";
import { here, href } from "../ui/names.js";
import { card, failure, heading, link, notice, padded, toast } from "../ui/widgets.js";
import { changeReport } from "./rule-change.js";
import { draft } from "./rule-fields.js";
import { PatternTest } from "./rule-test.js";
import { targetsCard } from "./targets.js";

/**
 * PutRule would silently replace a rule of the same name.
 * @param {string} bus
 * @param {string} name
 */
async function requireUnused(bus, name) {
  const { Rules } = await call("events", "ListRules", { EventBusName: bus, NamePrefix: name, Limit: 1 });
  if (Rules[0]?.Name === name) throw new Error(`The bus already has a rule ${name}.`);
}

/**
 * @param {View} view
 * @param {Fields} rule Empty for a new one.
 * @param {PatternTest} test
 */
function ruleForm({ params: [bus, name], query, reload }, rule, test) {
  const states = { [rule.State?.startsWith("ENABLED") ? rule.State : "ENABLED"]: "Enabled", DISABLED: "Disabled" };
  /** @param {Record<string, string>} values */
  function definition({ Name, State, Description, pattern, schedule }) {
    if (pattern.trim()) parseField("The pattern", pattern);
    return {
      Name,
      State,
      EventBusName: bus,
      RoleArn: rule.RoleArn,
      Description: Description || undefined,
      // Another spelling of the same pattern would stop the rule's subscriber.
      EventPattern:
        compact(pattern) === compact(rule.EventPattern ?? "") ? rule.EventPattern : compact(pattern) || undefined,
      ScheduleExpression: schedule || undefined,
    };
  }
  return callForm({
    label: "Review and save",
    fields: [
      h(
        "div",
        "pair",
        field("Name", input("Name", name, { readonly: Boolean(name), ...required })),
        field("State", select("State", states, rule.State)),
      ),
      field("Description", input("Description", rule.Description)),
      bus === "default" &&
        field("Schedule", input("schedule", rule.ScheduleExpression, { placeholder: "Optional: rate(5 minutes)" })),
      field("Event pattern", test.editor.element),
      test.verdict,
    ],
    request: (values) => eventsCall("PutRule", definition(values)),
    replaces: Boolean(name) && {
      noun: "rule",
      shown: rule,
      read: () => call("events", "DescribeRule", { Name: name, EventBusName: bus }),
      fields: ["State", "Description", "EventPattern", "ScheduleExpression", "RoleArn"],
    },
    async review(values) {
      if (!name) await requireUnused(bus, values.Name);
      const report = await changeReport(rule, definition(values), test.events).catch((error) => failure(error));
      return confirm(`Save ${values.Name}?`, report, "Save rule");
    },
    done(_, { Name }) {
      toast("The rule is saved");
      if (name) reload();
      else location.assign(href(["buses", bus, "rules", Name], { event: query.get("event") ?? undefined }));
    },
  });
}

/**
 * Nothing unless the whole event is at hand.
 * @param {string} bus
 * @param {string} id
 */
function againLink(bus, id) {
  const part = h("div", "part");
  const show = () => fill(part, link(href(["events"], { bus, again: id }), "Send the event again", "button"));
  // The card of recent events shows why the event cannot be read.
  findWholeEvent(bus, id).then(
    (event) => event && show(),
    () => part.remove(),
  );
  return part;
}

/** @param {View} view */
export async function rulePage(view) {
  const [bus, name] = view.params;
  const address = { Name: name, EventBusName: bus };
  const rule = name ? await call("events", "DescribeRule", address) : {};
  const event = view.query.get("event");
  const proposed = (draft.event === event && draft.pattern) || '{"source":["shop"]}';
  const test = new PatternTest(bus, editor("pattern", pretty(name ? (rule.EventPattern ?? "") : proposed)));
  const opened = view.query.has("add") ? "" : view.query.get("target");
  // Saving the rule reloads the page, which must not open the editor of the target again.
  if (opened !== null && !view.signal.aborted) history.replaceState(null, "", here({ event: event ?? undefined }));
  const controls = [
    name && event && againLink(bus, event),
    name && link(href(["history"], { bus, rule: name }), "Past events", "button"),
    name &&
      destructive(
        "Delete rule",
        `${name} will match no more events. Remove its targets first.`,
        eventsCall("DeleteRule", address),
        () => location.assign(href(["buses", bus])),
      ),
  ];
  const parents = [link("#/buses", "Buses"), link(href(["buses", bus]), bus)];
  return [
    heading(name ?? "New rule", rule.Arn ?? "Add targets after saving.", controls, parents),
    rule.ManagedBy && notice("info", "A service manages this rule", "Change the archive that it belongs to instead."),
    name && live(view.signal, async () => attention(await readRuleHealth(rule.Arn))),
    h("div", "columns", card("Definition", padded(ruleForm(view, rule, test))), test.card(event, view.signal, name)),
    name && targetsCard(view, rule.Arn, () => test.selected, opened),
  ];
}
