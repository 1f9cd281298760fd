// Starts a replay for chosen rules, after showing who would get how many events.
import { call } from "../api/client.js";
import { now } from "../api/session.js";
import { formDialog } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { timeInput } from "../ui/editing.js";
import { count, number } from "../ui/format.js";
import { eventsCall, field, input, pair, required } from "../ui/forms.js";
import { describe, resource } from "../ui/names.js";
import { table } from "../ui/table.js";
import { actions, button, empty, meter, muted, notice } from "../ui/widgets.js";

/** @typedef {{ name: string, events?: number, targets: string[] }} Receiver */

const maximumPages = 20;

/**
 * Counts the events of a period by rule. A count that is no longer wanted is cancelled.
 * @param {Fields} period
 * @param {() => boolean} isWanted
 * @param {(percent: number) => void} show
 */
async function preview(period, isWanted, show) {
  let view = await call("inspect", "TestReplay", period);
  const asked = { archive: period.archive, preview: view.preview };
  while (!view.isOver) {
    if (!isWanted()) return call("inspect", "TestReplay", { ...asked, cancel: true });
    show(view.percent);
    await new Promise((resolve) => setTimeout(resolve, 250));
    view = await call("inspect", "TestReplay", asked);
  }
  if (view.state !== "COMPLETED") throw new Error(view.reason ?? "The count has ended early.");
  return view;
}

/**
 * @param {Fields[]} matches Each rule, and then its targets.
 * @returns {Receiver[]}
 */
function receiversOf(matches) {
  /** @type {Receiver[]} */
  const receivers = [];
  for (const { rule, target, events } of matches) {
    if (target) receivers.at(-1)?.targets.push(target);
    else receivers.push({ name: rule, events, targets: [] });
  }
  return receivers;
}

/**
 * For a caller or a node that allows no count.
 * @param {string} EventBusName
 * @returns {Promise<Receiver[]>}
 */
async function allRules(EventBusName) {
  /** @type {Fields[]} */
  const rules = [];
  let NextToken;
  for (let page = 0; page < maximumPages && (page === 0 || NextToken); page++) {
    /** @type {Fields} */
    const listed = await call("events", "ListRules", { EventBusName, NextToken, Limit: 100 });
    rules.push(...listed.Rules);
    NextToken = listed.NextToken;
  }
  // The rule of an archive takes no replayed events.
  return rules
    .filter(({ Name, State }) => State !== "DISABLED" && !Name.startsWith("Events-Archive-"))
    .map(({ Name }) => ({ name: Name, targets: [] }));
}

/**
 * No rule is chosen at first, so nobody gets events by oversight.
 * @param {Receiver[]} receivers
 * @param {Set<string>} chosen
 */
function receiverList(receivers, chosen) {
  const boxes = receivers.map(({ name }) =>
    h("input", { type: "checkbox", name: `rule:${name}`, checked: chosen.has(name) }),
  );
  const total = h("span", { class: "muted", role: "status" });
  function update() {
    for (const [index, { name }] of receivers.entries()) chosen[boxes[index].checked ? "add" : "delete"](name);
    total.textContent = `${number(boxes.filter((box) => box.checked).length)} of ${count(boxes.length, "rule")} chosen`;
  }
  const toggle = () => {
    const isAll = boxes.every((box) => box.checked);
    for (const box of boxes) box.checked = !isAll;
    part.dispatchEvent(new Event("input", { bubbles: true }));
  };
  const rows = table(
    receivers.map((receiver, index) => ({ ...receiver, box: boxes[index] })),
    [
      { title: "Rule", cell: (row) => h("label", "check", row.box, row.name) },
      { title: "Targets", cell: (row) => row.targets.map((arn) => h("div", "", resource(arn))) },
      { title: "Events", isNumber: true, cell: (row) => row.events !== undefined && number(row.events) },
    ],
  );
  const part = h("div", "stack", rows, actions(button("Choose all or none", toggle, "quiet"), total));
  part.addEventListener("input", update);
  update();
  return rows ? part : empty("No rule would get an event", "Choose another period.");
}

/**
 * @param {Fields} archive
 * @param {() => void} done
 */
export function startReplay({ ArchiveName, EventSourceArn: bus }, done) {
  const from = timeInput("from", now() - 3600000, required);
  // The field drops the seconds, which would leave out the latest events.
  const to = timeInput("to", now() + 60000, required);
  const list = h("div", "stack");
  /** @type {Set<string>} */
  const chosen = new Set();
  let latest = 0;

  /**
   * @param {Error} cause
   * @returns {Promise<Content>}
   */
  const uncounted = async (cause) => [
    notice("info", "The events cannot be counted", cause.message),
    await allRules(bus).then(
      (receivers) => receiverList(receivers, chosen),
      () => field("Rules", input("typed", "", required), "Their names, separated by commas."),
    ),
  ];

  async function recount() {
    const turn = ++latest;
    const isWanted = () => turn === latest && element.isConnected;
    const period = { archive: ArchiveName, from: Date.parse(from.value) / 1000, before: Date.parse(to.value) / 1000 };
    if (!(period.from < period.before)) return fill(list, muted("The period must end after it begins."));
    /** @param {number} percent */
    const show = (percent) => fill(list, meter(percent / 100, "Counting who would get the events"));
    show(0);
    const content = await preview(period, isWanted, show).then(
      (view) =>
        isWanted() && [
          h(
            "p",
            "",
            `The period has ${count(view.events, "event")}. Choose the rules of ${describe(bus).name} that get them again.`,
          ),
          view.reason && notice("warn", view.reason),
          view.damaged > 0 && notice("warn", "Events are missing, because the archive is corrupt."),
          receiverList(receiversOf(view.matches), chosen),
        ],
      uncounted,
    );
    if (isWanted()) fill(list, content);
  }

  /** @param {import("../ui/forms.js").Values} values */
  function request(values) {
    const ticked = Object.keys(values).flatMap((key) => (key.startsWith("rule:") ? key.slice("rule:".length) : []));
    const names = values.typed?.split(/[\s,]+/).filter(Boolean) ?? ticked;
    if (names.length === 0) throw new Error("Choose the rules that get the events.");
    const rules = bus.replace(/:event-bus\/default$/, ":rule").replace(":event-bus/", ":rule/");
    return eventsCall("StartReplay", {
      ReplayName: values.name,
      EventSourceArn: bus.replace(/:event-bus\/.*/, `:archive/${ArchiveName}`),
      EventStartTime: Date.parse(values.from) / 1000,
      EventEndTime: Date.parse(values.to) / 1000,
      Destination: { Arn: bus, FilterArns: names.map((name) => `${rules}/${name}`) },
    });
  }

  const fields = [
    field("Name of the replay", input("name", "", required)),
    pair(field("From", from), field("To", to)),
    list,
  ];
  const element = formDialog(`Replay ${ArchiveName}`, { label: "Start replay", fields, request, done });
  // Each count takes one of the account's ten replays, so none begins while a date is being typed.
  let timer = 0;
  for (const control of [from, to]) {
    control.addEventListener("input", () => {
      latest++;
      fill(list, meter(0, "Counting who would get the events"));
      clearTimeout(timer);
      timer = setTimeout(() => element.isConnected && recount(), 400);
    });
  }
  recount();
}
