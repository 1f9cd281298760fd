// Which recent events a changed rule would gain and lose, and which subscribers it would stop.
import { call } from "../api/client.js";
import { isDenied } from "../api/http.js";
import { testPattern } from "../api/samples.js";
import { tenant } from "../api/session.js";
import { h } from "../ui/dom.js";
import { count } from "../ui/format.js";
import { describe } from "../ui/names.js";
import { card, failure, muted, notice, stat } from "../ui/widgets.js";
import { eventDetails } from "./events.js";

/**
 * @param {Fields} rule
 * @param {Sample[]} events
 */
async function matching(rule, events) {
  if (!rule.EventPattern || rule.State === "DISABLED") return [];
  const { problem, results } = await testPattern(rule.EventPattern, events);
  if (!results) throw new Error(problem);
  return events.filter((_, index) => results[index].matches);
}

/**
 * Only a subscriber chooses the events for its role, so an owner's change stops the targets that have one.
 * @param {Fields} saved
 * @param {Fields} draft
 */
async function stoppedSubscribers(saved, draft) {
  const disables = saved.State !== "DISABLED" && draft.State === "DISABLED";
  const voids =
    saved.EventPattern !== draft.EventPattern ||
    saved.ScheduleExpression !== draft.ScheduleExpression ||
    (saved.State === "DISABLED" && draft.State !== "DISABLED");
  if (!saved.Name || !(disables || voids)) return undefined;
  const isOther = (/** @type {string | undefined} */ account) => account && account !== tenant().account;
  const address = { Rule: saved.Name, EventBusName: saved.EventBusName };
  /** @type {{ Targets: Fields[] }} */
  const { Targets } = await call("events", "ListTargetsByRule", address).catch((error) => {
    if (!isDenied(error)) throw error;
    // Without the list, a rule that another account has created counts as its subscription.
    return { Targets: [{ RoleArn: `arn:aws:iam::${saved.CreatedBy}:role/unknown` }] };
  });
  const stopped = Targets.map(({ RoleArn }) =>
    RoleArn ? describe(RoleArn).account : disables && saved.CreatedBy,
  ).filter(isOther);
  if (stopped.length === 0) return undefined;
  const accounts = [...new Set(stopped)].join(", ");
  const text = voids
    ? "Only the subscriber can change or enable its rule. It gets no event until it saves its subscription again."
    : "It misses the events from now on. If you enable the rule again, it must also save its subscription again.";
  return {
    isWhole: stopped.length === Targets.length,
    warning: notice("bad", `This stops the subscription of account ${accounts}`, text),
  };
}

/**
 * @param {Fields} saved
 * @param {Fields} draft
 * @param {Sample[]} events
 */
export async function changeReport(saved, draft, events) {
  const stop = await stoppedSubscribers(saved, draft);
  /** @type {Sample[][]} */
  let matched;
  try {
    matched = await Promise.all([matching(saved, events), matching(draft, events)]);
  } catch (error) {
    return [stop?.warning, failure(error)];
  }
  if (events.length === 0)
    return stop?.warning ?? notice("info", "The effect is unknown", "There are no recent events to compare.");
  const [before, after] = [matched[0], stop?.isWhole ? [] : matched[1]];
  const gained = after.filter((event) => !before.includes(event));
  const lost = before.filter((event) => !after.includes(event));
  /**
   * @param {string} title
   * @param {Sample[]} some
   */
  const list = (title, some) =>
    some.length > 0 &&
    card(
      title,
      h(
        "div",
        "samples",
        some.map((event) => eventDetails(event)),
      ),
    );
  return [
    stop?.warning,
    muted(`Compared on a sample of ${count(events.length, "recent event")}.`),
    events.some(({ origin }) => origin === "excerpt") &&
      muted("Some are excerpts from the history, which fail the test of a field that no rule read then."),
    h(
      "div",
      "stats",
      stat("Gains", gained.length, "", gained.length > 0 && "good"),
      stat("Loses", lost.length, "", lost.length > 0 && "bad"),
      stat("Keeps", after.length - gained.length),
    ),
    list("Would no longer match", lost),
    list("Would now match", gained),
  ];
}
