import { call } from "../api/client.js";
import { parseObject } from "../api/http.js";
import { LetterWalk } from "../api/letters.js";
import { code } from "../ui/code.js";
import { destructive, formDialog } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { bytes, count, duration, number, relative } from "../ui/format.js";
import { lazy } from "../ui/live.js";
import { describe, href, resource, ruleOf } from "../ui/names.js";
import { pager, pageSize, position, table } from "../ui/table.js";
import {
  actions,
  badge,
  button,
  card,
  disclosure,
  empty,
  facts,
  failure,
  heading,
  link,
  meter,
  muted,
  padded,
} from "../ui/widgets.js";
import { queueCharts, queueTable } from "./queues.js";
import { redriveDialog, sendDialog } from "./redrive.js";
import { makeRuleButton } from "./rule-fields.js";

/** Counting reads each letter, so a long queue is counted only on request. */
const pagesCountedAtOnce = 5;

/** @param {string} arn */
const originOf = (arn) => (describe(arn).kind === "Function" ? "Asynchronous invocation" : resource(arn));

/** @type {Record<string, string>} */
const reasonsNotToKeep = {
  account: "Off: this account has opted out",
  operator: "Off: the operator has turned it off",
  strictCompatibility: "Off: the node runs with strictCompatibility",
};

/** @param {View} view */
async function keeping({ reload }) {
  const state = await call("inspect", "GetLetterKeeping");
  /** @type {Call} */
  const change = { service: "inspect", operation: "SetLetterKeeping", input: { enabled: state.optedOut } };
  const loss = "Events that no dead-letter queue takes will be lost, in all regions. Existing letters stay.";
  const optIn = () =>
    formDialog("Keep letters?", {
      label: "Keep letters",
      fields: h("p", "", "Events that no dead-letter queue takes will be kept, if the operator allows it."),
      service: "inspect",
      request: () => change,
      done: reload,
    });
  return padded(
    facts({
      Keeping: state.enabled ? "On" : reasonsNotToKeep[state.disabledBy],
      Retention: duration(state.retentionSeconds),
      "In use": bytes(state.bytes),
      Limit: state.limitBytes === undefined ? "A share of the free disk" : bytes(state.limitBytes),
    }),
    actions(state.optedOut ? button("Keep letters", optIn) : destructive("Stop keeping", loss, change, reload)),
  );
}

/** @param {View} view */
export async function deadLetterQueuesPage(view) {
  const list = lazy(async () => {
    /** @type {{ queues: QueueSize[], keptQueues?: QueueSize[], isCut: boolean, isKeptCut?: boolean }} */
    const { queues, keptQueues = [], isCut, isKeptCut } = await call("inspect", "ListDeadLetterQueues");
    queues.push(...keptQueues);
    queues.sort((left, right) => (right.messages ?? 0) - (left.messages ?? 0));
    const end = (Number(position(view).after) || 0) + pageSize;
    return [
      queueTable(queues.slice(end - pageSize, end), "dead-letters") ??
        empty("No dead-letter queues", "No target has one, and there are no kept letters that you may read."),
      (isCut || isKeptCut) && h("footer", "muted", "There are more queues than can be listed."),
      pager(view, end < queues.length ? String(end) : undefined),
    ];
  });
  return [
    heading(
      "Dead letters",
      "Events that could not be delivered. Fix the cause, then redrive them.",
      button("Refresh", view.reload),
    ),
    card("Dead-letter queues", list),
    card(
      "Letters that no dead-letter queue takes",
      lazy(() => keeping(view)),
    ),
  ];
}

/**
 * @param {string} queue
 * @param {View} view
 */
async function causes(queue, { signal, reload }) {
  const walk = new LetterWalk("GetDeadLetterCauses", { queue });
  const part = h("div", "part");
  const countAll = button("Count all", () => {
    countAll.disabled = true;
    walk.run(signal, show).catch((error) => part.append(failure(error, reload)));
  });
  /** @param {LetterGroup} group */
  const remedies = ({ reason, rule, target }) =>
    actions(
      button("Redrive…", () => redriveDialog({ queue, reason, rule, target }, reload)),
      button("Send…", () => sendDialog({ queue, reason, rule, target }, reload)),
    );
  function show() {
    const [groups, total] = [walk.groups, walk.count()];
    const rows = table(groups.slice(0, pageSize), [
      { title: "Cause", cell: (group) => badge("bad", group.reason) },
      { title: "Rule", cell: (group) => originOf(group.rule) },
      { title: "Target", cell: (group) => resource(group.target) },
      { title: "Letters", cell: (group) => meter(group.count / total, number(group.count)) },
      { title: "Oldest", isNumber: true, cell: (group) => relative(group.oldest) },
      { title: "", cell: remedies },
    ]);
    fill(
      part,
      rows ?? empty("No dead letters", "No failed delivery of your rules or schedules was found."),
      groups.length > pageSize && h("footer", "muted", `And ${count(groups.length - pageSize, "smaller group")}.`),
      walk.others > 0 && h("footer", "muted", `${count(walk.others, "message")} came from other queues or accounts.`),
      walk.withheld > 0 && h("footer", "muted", `Your policies hide ${count(walk.withheld, "letter")}.`),
      !walk.isComplete && h("footer", "actions", muted(`These are the oldest ${number(total)} letters.`), countAll),
    );
  }
  await walk.run(signal, show, pagesCountedAtOnce);
  return part;
}

/** @param {Fields} letter */
function letterRow({ time, reason, message, rule, target, retries, event, payload, deadLetterQueueError }) {
  const { id } = parseObject(event);
  return disclosure(
    [relative(time), badge("bad", reason), h("span", "grow muted", message)],
    () => [
      facts({
        Error: message,
        "Dead-letter queue": deadLetterQueueError,
        Rule: originOf(rule),
        Target: target,
        Retries: String(retries ?? 0),
      }),
      event && code(event),
      payload && [muted("Input of the target"), code(payload)],
      id &&
        actions(
          link(href(["events", id]), "Show its path", "button"),
          makeRuleButton(event, describe(rule).kind === "Rule" ? ruleOf(rule).bus : undefined),
        ),
    ],
    "row",
  );
}

/** @param {View} view */
export async function deadLettersPage(view) {
  const [queue] = view.params;
  const isKept = queue.startsWith("kept:");
  const letters = lazy(async () => {
    const page = await call("inspect", "PeekDeadLetters", { queue, after: position(view).after, limit: 10 });
    const isLast =
      page.isLast || (await call("inspect", "PeekDeadLetters", { queue, after: page.cursor, limit: 1 })).isLast;
    return [
      h("div", "rows", page.letters?.map(letterRow)),
      empty("No letters", "There are none on this page."),
      pager(view, isLast ? undefined : page.cursor),
    ];
  });
  const controls = [
    !isKept && link(href(["queues", queue]), "Open queue", "button"),
    button("Send elsewhere…", () => sendDialog({ queue }, view.reload)),
    button("Redrive all…", () => redriveDialog({ queue }, view.reload), "primary"),
  ];
  return [
    heading(
      queue,
      "A redrive sends each letter to its own target again.",
      controls,
      link("#/dead-letters", "Dead letters"),
    ),
    card(
      "By cause",
      lazy(() => causes(queue, view)),
    ),
    !isKept && queueCharts(queue, view),
    card("Letters", letters),
  ];
}
