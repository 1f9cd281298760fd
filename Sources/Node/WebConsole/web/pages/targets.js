// The targets of a rule, and their editor with a preview of the input.

import { call } from "../api/client.js";
import { narrow, readRuleHealth } from "../api/health.js";
import { code, editor } from "../ui/code.js";
import { destructive, formDialog } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { advanced, eventsCall, field, input, pair, required, select, valuesOf, variants } from "../ui/forms.js";
import { healthState } from "../ui/health.js";
import { parseField, pretty } from "../ui/json.js";
import { debounced, lazy, repeat } from "../ui/live.js";
import { describe, href, resource } from "../ui/names.js";
import { parameterEditor } from "../ui/parameters.js";
import { table } from "../ui/table.js";
import { targetPicker } from "../ui/target-picker.js";
import { actions, button, card, empty, link, muted, notice } from "../ui/widgets.js";
import { editDestination } from "./destinations.js";
import { editMqttDestination } from "./mqtt-destinations.js";

/** @type {Record<string, string>} */
const inputKinds = {
  Event: "Whole event",
  InputPath: "Part of the event",
  Input: "Constant",
  InputTransformer: "Transformer",
  Expression: "Expression",
};
const ownFields = ["Id", "Arn", "RoleArn", "DeadLetterConfig", ...Object.keys(inputKinds)];
const exampleEvent = '{"id":"example","source":"shop","detail-type":"Example","detail":{}}';

/** @param {Fields} target */
function inputKind(target) {
  if (/^\s*\{%.*%\}\s*$/s.test(target.InputTransformer?.InputTemplate ?? "")) return "Expression";
  return Object.keys(inputKinds).find((kind) => kind in target) ?? "Event";
}

/** @param {Record<string, string>} values */
function toInput({ kind, path, constant, paths, template, expression }) {
  if (kind === "Expression") return { InputTransformer: { InputTemplate: expression.trim() } };
  if (kind === "InputPath") return { InputPath: path };
  if (kind === "Input") return { Input: constant };
  if (kind === "Event") return {};
  return { InputTransformer: { InputPathsMap: parseField("Variables", paths), InputTemplate: template } };
}

/** @param {Fields} target */
function inputFields(target) {
  const example = { InputPathsMap: { source: "$.source" }, InputTemplate: '{"from": <source>}' };
  const isExpression = inputKind(target) === "Expression";
  const { InputPathsMap = {}, InputTemplate } = (!isExpression && target.InputTransformer) || example;
  const expression = isExpression ? target.InputTransformer.InputTemplate : '{% {"from": $events.Data.source} %}';
  const kind = select("kind", inputKinds, inputKind(target));
  const parts = variants(kind, {
    InputPath: field("Path", input("path", target.InputPath ?? "$.detail")),
    Input: field("Constant", editor("constant", target.Input ?? "{}").element),
    InputTransformer: pair(
      field(
        "Variables",
        editor("paths", pretty(JSON.stringify(InputPathsMap))).element,
        "Names for paths in the event.",
      ),
      field("Template", editor("template", InputTemplate).element, "Each <name> is replaced by its value."),
    ),
    Expression: field(
      "JSONata",
      h("textarea", { name: "expression", class: "code", rows: 6, spellcheck: "false" }, expression),
      "Between {% and %}. The event is $events.Data.",
    ),
  });
  return [field("Input", kind), parts];
}

/**
 * The `HttpParameters` of a webhook. What is not edited stays as it is.
 * @param {Fields} [stored]
 */
function requestEditor(stored = {}) {
  const places = ["HeaderParameters", "QueryStringParameters"];
  const present = places.flatMap((place) =>
    Object.entries(stored[place] ?? {}).map(([Key, Value]) => ({ place, Key, Value })),
  );
  const rows = parameterEditor("parameter", present, false);
  const lines = stored.PathParameterValues?.join("\n") ?? "";
  const path = h("textarea", { name: "pathValues", class: "code", rows: 2, spellcheck: "false" }, lines);
  /** @param {Record<string, string>} values */
  function read(values) {
    const result = { ...stored };
    const edited = rows.read(values);
    for (const place of edited ? places : []) {
      const entries = edited?.filter((row) => row.place === place).map(({ Key, Value }) => [Key, Value]) ?? [];
      result[place] = entries.length > 0 ? Object.fromEntries(entries) : undefined;
      if (Object.keys(result[place] ?? {}).length < entries.length) throw new Error("Two parameters have one name.");
    }
    if (values.pathValues !== lines) result.PathParameterValues = values.pathValues.match(/.+/g) ?? undefined;
    return Object.values(result).some(Boolean) ? result : undefined;
  }
  const element = advanced(
    "Headers, query and path",
    muted("A value can be a path, such as $.detail.id."),
    rows.element,
    field("Values for each * in the URL, one on each line", path),
  );
  return { element, read };
}

/**
 * @param {{ bus: string, rule: string, sample?: Sample, usedIds: string[], done: () => void }} context
 * @param {Fields} target Empty for a new one.
 */
function editTarget({ bus, rule, sample, usedIds, done }, target) {
  const picker = targetPicker({
    service: "events",
    arn: target.Arn,
    role: target.RoleArn,
    letters: target.DeadLetterConfig?.Arn,
    creators: {
      webhook: { label: "New webhook…", run: (made) => editDestination({}, made) },
      mqtt: { label: "New destination…", run: (made) => editMqttDestination({}, made) },
    },
  });
  // Other kinds of targets keep these among their other settings.
  const shown = [...ownFields, { webhook: "HttpParameters", queue: "SqsParameters" }[picker.menu.value]];
  const other = Object.fromEntries(Object.entries(target).filter(([name]) => !shown.includes(name)));
  const http = requestEditor(target.HttpParameters);
  const group = input("group", target.SqsParameters?.MessageGroupId, { placeholder: "Required for a FIFO queue" });
  /** @param {Record<string, string>} values */
  const toTarget = (values) => ({
    ...parseField("Other settings", values.other || "{}"),
    Id: values.id,
    Arn: values.arn.trim(),
    RoleArn: values.role.trim() || undefined,
    DeadLetterConfig: values.letters.trim() ? { Arn: values.letters.trim() } : undefined,
    ...(values.targetKind === "webhook" && { HttpParameters: http.read(values) }),
    ...(values.group && { SqsParameters: { MessageGroupId: values.group } }),
    ...toInput(values),
  });
  const freeId = ["1", ...usedIds.map((_, index) => String(index + 2))].find((id) => !usedIds.includes(id));
  const preview = h("div", "stack preview");
  const element = formDialog(target.Id ? `Target ${target.Id}` : "New target", {
    label: "Save target",
    fields: [
      picker.fields,
      variants(picker.menu, { webhook: http.element, queue: field("Message group", group) }),
      inputFields(target),
      field(`Preview with ${sample ? "the selected" : "an example"} event`, preview),
      advanced(
        "Other settings",
        field("ID", input("id", target.Id ?? freeId, { readonly: Boolean(target.Id), ...required })),
        field("Fields of PutTargets, such as RetryPolicy", editor("other", pretty(JSON.stringify(other))).element),
      ),
    ],
    request(values) {
      if (!target.Id && usedIds.includes(values.id)) throw new Error(`The rule already has a target ${values.id}.`);
      return eventsCall("PutTargets", { EventBusName: bus, Rule: rule, Targets: [toTarget(values)] });
    },
    replaces: {
      noun: "target",
      shown: target,
      async read({ id }) {
        const { Targets } = await call("events", "ListTargetsByRule", { EventBusName: bus, Rule: rule });
        return Targets.find((/** @type {Fields} */ { Id }) => Id === id) ?? {};
      },
    },
    review: () => picker.prepare(),
    done,
  });
  const update = debounced(preview, async () => {
    const draft = toTarget(valuesOf(element.getElementsByTagName("form")[0]));
    const event = sample?.text ?? exampleEvent;
    const { payload, problem } = await call("inspect", "TestTransformer", { bus, rule, target: draft, event });
    return [problem && notice("warn", problem), payload && code(payload)];
  });
  element.addEventListener("input", update);
  update();
}

/**
 * Refreshes by itself, so that a draft of the rule survives.
 * @param {View} view Of the rule's page.
 * @param {string} arn
 * @param {() => Sample | undefined} sample
 * @param {string | null} opened The ID of a target whose editor opens at once. Empty for a new one.
 */
export function targetsCard({ params: [bus, rule], signal }, arn, sample, opened) {
  const part = h("div", "part");
  const done = () => fill(part, lazy(load));
  /** @type {Map<string, HTMLElement>} */
  const states = new Map();
  async function showStates() {
    const health = await readRuleHealth(arn);
    for (const [id, cell] of states) fill(cell, healthState(narrow(health, (record) => record.id === id)));
  }
  /** @returns {Promise<Content>} */
  async function load() {
    /** @type {{ Targets: Fields[] }} */
    const { Targets } = await call("events", "ListTargetsByRule", { EventBusName: bus, Rule: rule });
    /** @param {Fields} target */
    const edit = (target) =>
      editTarget({ bus, rule, sample: sample(), usedIds: Targets.map(({ Id }) => Id), done }, target);
    const wanted = opened === "" ? {} : Targets.find(({ Id }) => Id === opened);
    opened = null;
    if (wanted && part.isConnected) edit(wanted);
    /** @param {Fields} target */
    const remove = ({ Id, Arn }) =>
      destructive(
        "Remove target",
        `${Arn} will get no more events from ${rule}.`,
        eventsCall("RemoveTargets", { EventBusName: bus, Rule: rule, Ids: [Id] }),
        done,
      );
    states.clear();
    for (const { Id } of Targets) states.set(Id, h("div"));
    await showStates();
    const rows = table(Targets, [
      { title: "Target", cell: ({ Arn }) => [resource(Arn), h("small", "muted clamp", describe(Arn).kind)] },
      { title: "Health", cell: ({ Id }) => states.get(Id) },
      { title: "ID", cell: ({ Id }) => muted(Id) },
      { title: "Input", cell: (target) => inputKinds[inputKind(target)] },
      {
        title: "Dead letters",
        cell: ({ DeadLetterConfig: queue }) => (queue?.Arn ? resource(queue.Arn) : muted("No queue")),
      },
      {
        title: "",
        cell: (target) =>
          actions(
            link(href(["history"], { bus, rule, target: target.Id }), "Past events", "button"),
            button("Edit target", () => edit(target)),
            remove(target),
          ),
      },
    ]);
    return card(
      "Targets",
      rows ?? empty("No targets", "Events that match go nowhere yet."),
      button("Add target", () => edit({})),
    );
  }
  done();
  return [part, repeat(signal, 5, showStates)];
}
