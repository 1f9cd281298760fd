// The letters of a queue, a page at a time, with actions on one or on a selection.
import { callLetters, isSubscription } from "../api/letters.js";
import { code } from "../ui/code.js";
import { fill, h } from "../ui/dom.js";
import { relative } from "../ui/format.js";
import { describe, href, resource, ruleOf } from "../ui/names.js";
import { pager, position } from "../ui/table.js";
import { actions, badge, button, disclosure, empty, facts, link, muted } from "../ui/widgets.js";
import { purgeDialog, redriveDialog } from "./redrive.js";
import { makeRuleButton } from "./rule-fields.js";

const lettersOfPage = 20;
/** With a filter, a call may find nothing although letters follow. */
const mostCalls = 25;

/** @param {string} arn */
export const originOf = (arn) => (describe(arn).kind === "Function" ? "Asynchronous invocation" : resource(arn));

/**
 * @param {Fields} letter
 * @param {HTMLInputElement | undefined} box
 * @param {Content} controls
 */
function letterRow(letter, box, controls) {
  const { time, reason, message, rule, target, retries, event, payload, deadLetterQueueError } = letter;
  const { eventId: id, detailType: type } = letter;
  const isOwn = Boolean(describe(rule).url);
  return disclosure(
    [
      box,
      h("div", "subject", h("strong", "", type ?? "Letter"), h("code", "muted", id ?? letter.id)),
      badge("bad", reason),
      h("span", "grow muted", message),
      relative(time),
    ],
    () => [
      facts({
        Error: message,
        "Dead-letter queue": deadLetterQueueError,
        Origin: originOf(rule),
        Target: target,
        Retries: String(retries ?? 0),
      }),
      event && code(event),
      payload && [muted("Input of the target"), code(payload)],
      actions(
        controls,
        id && isOwn && link(href(["events", id]), "Show its path", "button"),
        event && makeRuleButton(event, isOwn && describe(rule).kind === "Rule" ? ruleOf(rule).bus : undefined),
      ),
    ],
    "row letter",
  );
}

/**
 * @param {Fields} choice
 * @param {View} view
 */
async function readLetters(choice, view) {
  /** @type {Fields[]} */
  const letters = [];
  /** @type {Fields} */
  let page = { cursor: position(view).after };
  /** @param {number} limit */
  const peek = (limit) => callLetters("PeekDeadLetters", { ...choice, after: page.cursor, end: page.end, limit });
  // The letters of a page may be large, so a call that has found some is the last.
  for (let calls = 0; calls < mostCalls && !page.isLast && letters.length === 0 && !view.signal.aborted; calls++) {
    page = await peek(lettersOfPage);
    letters.push(...(page.letters ?? []));
  }
  const following = page.isLast ? page : await peek(1);
  const isLast = page.isLast || (following.isLast && !following.letters);
  return { letters, next: isLast ? undefined : page.cursor };
}

/**
 * @param {Fields} choice The queue, and which of its letters.
 * @param {View} view
 */
export async function letterList(choice, view) {
  const { queue } = choice;
  const { letters, next } = await readLetters(choice, view);
  /**
   * @param {string[]} ids
   * @param {string} noun
   */
  const controls = (ids, noun) => [
    button(`Redrive ${noun}…`, () => redriveDialog({ queue, ids }, view.reload)),
    !isSubscription(queue) && button(`Purge ${noun}…`, () => purgeDialog({ queue, ids }, view.reload), "caution"),
  ];
  /** @type {HTMLInputElement[]} */
  const boxes = [];
  const [chosen, state] = [h("div", "actions"), h("span", "", "Select all on this page")];
  const all = h("input", { type: "checkbox", name: "all" });
  function showSelection() {
    const ids = boxes.filter((box) => box.checked).map((box) => box.value);
    all.checked = ids.length === boxes.length;
    all.indeterminate = ids.length > 0 && !all.checked;
    fill(state, ids.length > 0 ? `${ids.length} selected` : "Select all on this page");
    fill(chosen, ids.length > 0 && controls(ids, "selected"));
  }
  all.addEventListener("change", () => {
    for (const box of boxes) box.checked = all.checked;
    showSelection();
  });
  const rows = letters.map((letter) => {
    if (!letter.id) return letterRow(letter, undefined, undefined);
    const label = `Select ${letter.eventId ?? letter.id}`;
    const box = h("input", { type: "checkbox", value: letter.id, "aria-label": label, onchange: showSelection });
    boxes.push(box);
    return letterRow(letter, box, controls([letter.id], "this letter"));
  });
  return [
    boxes.length > 0 && h("div", "selection", h("label", "check", all, state), chosen),
    h("div", "rows letters", rows),
    empty(
      "No letters",
      next ? "None were found so far. The next page searches further." : "There are none on this page.",
    ),
    pager(view, next),
  ];
}
