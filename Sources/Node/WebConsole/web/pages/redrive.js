// A dry run, and then the redrive. Closing the dialog stops either; the remaining letters stay in their queue.
import { call } from "../api/client.js";
import { LetterWalk } from "../api/letters.js";
import { code } from "../ui/code.js";
import { redriveCommand } from "../ui/command.js";
import { dialog } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { count, number, sentence } from "../ui/format.js";
import { field, form, input, pair, required } from "../ui/forms.js";
import { resource } from "../ui/names.js";
import { pageSize, table } from "../ui/table.js";
import { actions, badge, button, disclosure, failure, meter, muted, notice, skeleton } from "../ui/widgets.js";

/**
 * @param {LetterWalk} walk
 * @param {string} outcome What happens to letters without an obstacle.
 */
const outcomes = (walk, outcome) => [
  table(walk.groups.slice(0, pageSize), [
    { title: "Rule", cell: (group) => resource(group.rule) },
    { title: "Failed at", cell: (group) => resource(group.target) },
    { title: "Outcome", cell: ({ obstacle }) => (obstacle ? `Stays: ${obstacle}` : badge("good", outcome)) },
    { title: "Letters", isNumber: true, cell: (group) => number(group.count) },
  ]),
  walk.received > 0 && muted(`Left to the consumers that have received them: ${count(walk.received, "letter")}.`),
  walk.withheld > 0 && muted(`Your policies hide ${count(walk.withheld, "letter")}.`),
];

/**
 * Asks for the bus or queue that gets letters instead of their targets.
 * @param {Record<string, string>} choice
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

/**
 * @param {Record<string, string>} choice
 * @param {() => void} done
 */
export function redriveDialog(choice, done) {
  const controller = new AbortController();
  const body = h("div", "stack", skeleton());
  const element = dialog(
    `Redrive from ${choice.queue}`,
    body,
    disclosure("Show command", () => code(redriveCommand(choice))),
  );
  element.addEventListener("close", () => controller.abort());
  /**
   * @param {LetterWalk} walk
   * @param {() => Content} draw
   */
  const run = (walk, draw) =>
    walk
      .run(controller.signal, () => fill(body, draw()))
      .catch((error) => fill(body, failure(error), muted(`${count(walk.done, "letter")} sent before this.`)));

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
    return [
      notice("info", title, `Nothing has changed yet. ${checks}`),
      outcomes(plan, "Would be sent"),
      plan.isComplete &&
        total > 0 &&
        actions(button(`Redrive ${count(total, "letter")}`, () => redrive(total), "primary")),
    ];
  });
}
