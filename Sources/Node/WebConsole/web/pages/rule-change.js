// Which recent events a changed rule would gain and lose.
import { testPattern } from "../api/samples.js";
import { h } from "../ui/dom.js";
import { count } from "../ui/format.js";
import { card, muted, notice, stat } from "../ui/widgets.js";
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
 * @param {Fields} saved
 * @param {Fields} draft
 * @param {Sample[]} events
 */
export async function changeReport(saved, draft, events) {
  const [before, after] = await Promise.all([matching(saved, events), matching(draft, events)]);
  if (events.length === 0) return notice("info", "The effect is unknown", "There are no recent events to compare.");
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
