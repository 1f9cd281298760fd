// A dry run, and then the redrive or the purge. Closing the dialog stops either; the remaining letters stay in their queue.

import { call } from "../api/client.js";
import { isSubscription, LetterWalk } from "../api/letters.js";
import { code } from "../ui/code.js";
import { lettersCommand } from "../ui/command.js";
import { dialog } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { count, date, number, sentence } from "../ui/format.js";
import { field, form, input, pair, required } from "../ui/forms.js";
import { describe, resource } from "../ui/names.js";
import { pageSize, table } from "../ui/table.js";
import { actions, badge, button, disclosure, facts, failure, meter, muted, notice, skeleton } from "../ui/widgets.js";

/**
 * @param {LetterWalk} walk
 * @param {string} outcome What happens to letters without an obstacle.
 * @param {Tone} [tone]
 */
const outcomes = (walk, outcome, tone = "good") => [
  table(walk.groups.slice(0, pageSize), [
    { title: "Rule", cell: (group) => resource(group.rule) },
    { title: "Failed at", cell: (group) => resource(group.target) },
    { title: "Outcome", cell: ({ obstacle }) => (obstacle ? `Stays: ${obstacle}` : badge(tone, outcome)) },
    { title: "Letters", isNumber: true, cell: (group) => number(group.count) },
  ]),
  walk.received > 0 && muted(`Left to the consumers that have received them: ${count(walk.received, "letter")}.`),
  walk.withheld > 0 && muted(`Your policies hide ${count(walk.withheld, "letter")}.`),
];

/**
 * Asks for the bus or queue that gets letters instead of their targets.
 * @param {Fields} choice
 * @param {() => void} done
 */
export function sendDialog(choice, done) {
  const fields = [
    field("ARN of a bus or queue", input("to", "", required), "The letters are sent with your own permissions."),
    pair(
      field("Source", input("source"), "For a bus. By default, that of each event."),
      field("Detail type", input("detailType"), "For a bus. By default, that of each event."),
    ),
    field("Message group", input("messageGroup"), "A FIFO queue needs one."),
  ];
  const element = dialog(
    "Send elsewhere",
    form(fields, { label: "Continue" }, async (values) => {
      const chosen = { ...choice, ...Object.fromEntries(Object.entries(values).filter(([, value]) => value)) };
      // A wrong destination fails here, where the form still has it.
      await call("inspect", "TestRedrive", chosen);
      element.close();
      redriveDialog(chosen, done);
    }),
  );
}

/** @param {Fields} choice */
const selection = ({ ids, eventIds, from, before }) =>
  facts({
    Letters: ids && `${number(ids.length)} selected`,
    Event: eventIds?.map((/** @type {string} */ id) => h("code", "line", id)),
    From: from !== undefined && date(from * 1000),
    Before: before !== undefined && date(before * 1000),
  });

/**
 * A dialog that shows the progress of walks through the chosen letters.
 * @param {"redrive" | "purge"} verb
 * @param {Fields} choice
 */
function walkDialog(verb, choice) {
  const controller = new AbortController();
  const body = h("div", "stack", skeleton());
  const element = dialog(
    `${sentence(verb)} from ${isSubscription(choice.queue) ? `subscription ${describe(choice.queue).name}` : choice.queue}`,
    selection(choice),
    body,
    disclosure("Show command", () => code(lettersCommand(verb, choice))),
  );
  element.addEventListener("close", () => controller.abort());
  /**
   * @param {LetterWalk} walk
   * @param {() => Content} draw
   */
  const run = (walk, draw) =>
    walk
      .run(controller.signal, () => fill(body, draw()))
      .catch((error) =>
        fill(
          body,
          failure(error),
          muted(`${count(walk.done, "letter")} ${verb === "purge" ? "purged" : "sent"} before this.`),
        ),
      );
  return { element, body, run };
}

/** @param {LetterWalk} plan */
const nothingFound = (plan) =>
  plan.isComplete &&
  plan.count() + plan.received + plan.withheld === 0 &&
  notice("info", "No such letters", "They may have been redriven or purged, or have expired.");

/**
 * @param {Fields} choice
 * @param {() => void} done
 */
export function purgeDialog(choice, done) {
  const { element, body, run } = walkDialog("purge", choice);
  const plan = new LetterWalk("GetDeadLetterCauses", choice);
  /** @param {number} total */
  function purge(total) {
    // With the end of the count, no letter is deleted that has arrived since.
    const walk = new LetterWalk("PurgeDeadLetters", { ...choice, end: plan.input.end });
    element.addEventListener("close", done);
    fill(body, skeleton());
    run(walk, () =>
      walk.isComplete
        ? [notice("good", `${count(walk.done, "letter")} purged`), outcomes(walk, "Purged")]
        : [meter(walk.done / total, `${number(walk.done)} of ${number(total)} purged`), muted("Close to stop.")],
    );
  }
  run(plan, () => {
    const total = plan.count();
    const title = `${count(total, "letter")} would be deleted for good${plan.isComplete ? "" : " so far…"}`;
    return (
      nothingFound(plan) || [
        notice("warn", title, "Nothing has changed yet."),
        outcomes(plan, "Would be deleted", "bad"),
        plan.isComplete &&
          total > 0 &&
          actions(button(`Purge ${count(total, "letter")}`, () => purge(total), "danger")),
      ]
    );
  });
}

/**
 * @param {Fields} choice
 * @param {() => void} done
 */
export function redriveDialog(choice, done) {
  const { element, body, run } = walkDialog("redrive", choice);
  const aftermath = choice.to ? "They have left this queue." : "One that fails again returns to the queue.";
  const checks = choice.to
    ? "The policies, limits and rules of the destination are checked when the letters are sent."
    : "The present definition of each target applies.";
  const plan = new LetterWalk("TestRedrive", choice);
  /** @param {number} total */
  function redrive(total) {
    const walk = new LetterWalk(choice.to ? "SendDeadLetters" : "RedriveDeadLetters", {
      ...choice,
      end: plan.input.end,
    });
    element.addEventListener("close", done);
    fill(body, skeleton());
    run(walk, () =>
      walk.isComplete
        ? [notice("good", `${count(walk.done, "letter")} sent`, aftermath), outcomes(walk, "Sent")]
        : [
            meter(walk.done / total, `${number(walk.done)} of ${number(total)} sent`),
            muted(sentence(walk.wait) || "Close to stop."),
          ],
    );
  }
  run(plan, () => {
    const total = plan.count((group) => !group.obstacle);
    const title = `Dry run: ${count(total, "letter")} would be sent${plan.isComplete ? "" : " so far…"}`;
    return (
      nothingFound(plan) || [
        notice("info", title, `Nothing has changed yet. ${checks}`),
        outcomes(plan, "Would be sent"),
        plan.isComplete &&
          total > 0 &&
          actions(button(`Redrive ${count(total, "letter")}`, () => redrive(total), "primary")),
      ]
    );
  });
}
