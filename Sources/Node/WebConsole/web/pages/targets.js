// The targets of a rule, and their editor with a preview of the input.
import { call } from "../api/client.js";
import { code, editor } from "../ui/code.js";
import { destructive, formDialog } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { eventsCall, field, input, required, select, valuesOf } from "../ui/forms.js";
import { parseField, pretty } from "../ui/json.js";
import { debounced, lazy } from "../ui/live.js";
import { describe, resource } from "../ui/names.js";
import { table } from "../ui/table.js";
import { actions, badge, button, card, empty, muted, notice } from "../ui/widgets.js";

/** @type {Record<string, string>} */
const inputKinds = {
  Event: "Whole event",
  InputPath: "Part of the event",
  Input: "Constant",
  InputTransformer: "Transformer",
};
const ownFields = ["Id", "Arn", "RoleArn", "DeadLetterConfig", ...Object.keys(inputKinds)];
const exampleEvent = '{"id":"example","source":"shop","detail-type":"Example","detail":{}}';

/** @param {Fields} target */
const inputKind = (target) => Object.keys(inputKinds).find((kind) => kind in target) ?? "Event";

/** @param {Record<string, string>} values */
function toTarget({ id, arn, role, letters, kind, path, constant, paths, template, other }) {
  const target = {
    ...parseField("Other settings", other || "{}"),
    Id: id,
    Arn: arn.trim(),
    RoleArn: role.trim() || undefined,
  };
  if (letters) target.DeadLetterConfig = { Arn: letters.trim() };
  if (kind === "InputPath") target.InputPath = path;
  if (kind === "Input") target.Input = constant;
  if (kind === "InputTransformer")
    target[kind] = { InputPathsMap: parseField("Variables", paths), InputTemplate: template };
  return target;
}

/** @param {Fields} target */
function inputFields(target) {
  const example = { InputPathsMap: { source: "$.source" }, InputTemplate: '{"from": <source>}' };
  const { InputPathsMap = {}, InputTemplate } = target.InputTransformer ?? example;
  const kind = select("kind", inputKinds, inputKind(target));
  const parts = {
    InputPath: field("Path", input("path", target.InputPath ?? "$.detail")),
    Input: field("Constant", editor("constant", target.Input ?? "{}").element),
    InputTransformer: h(
      "div",
      "pair",
      field("Variables", editor("paths", pretty(JSON.stringify(InputPathsMap))).element),
      field("Template", editor("template", InputTemplate).element),
    ),
  };
  const show = () => {
    for (const [name, part] of Object.entries(parts)) part.hidden = name !== kind.value;
  };
  kind.addEventListener("input", show);
  show();
  return [field("Input", kind), Object.values(parts)];
}

/**
 * @param {{ bus: string, rule: string, sample?: Sample, usedIds: string[], done: () => void }} context
 * @param {Fields} target Empty for a new one.
 */
function editTarget({ bus, rule, sample, usedIds, done }, target) {
  const other = Object.fromEntries(Object.entries(target).filter(([name]) => !ownFields.includes(name)));
  const preview = h("div", "stack preview");
  const element = formDialog(target.Id ? `Target ${target.Id}` : "New target", {
    label: "Save target",
    fields: [
      h(
        "div",
        "pair",
        field("ID", input("id", target.Id, { readonly: Boolean(target.Id), ...required })),
        field("Role ARN", input("role", target.RoleArn, { placeholder: "Optional" })),
      ),
      field("Target ARN", input("arn", target.Arn, required)),
      field(
        "Dead-letter queue ARN",
        input("letters", target.DeadLetterConfig?.Arn),
        "Without one, failed events are lost.",
      ),
      inputFields(target),
      field(`Preview with ${sample ? "the selected" : "an example"} event`, preview),
      h(
        "details",
        "",
        h("summary", "", "Other settings"),
        field("Fields of PutTargets, such as RetryPolicy", editor("other", pretty(JSON.stringify(other))).element),
      ),
    ],
    request(values) {
      if (!target.Id && usedIds.includes(values.id)) throw new Error(`The rule already has a target ${values.id}.`);
      return eventsCall("PutTargets", { EventBusName: bus, Rule: rule, Targets: [toTarget(values)] });
    },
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
 * @param {string} bus
 * @param {string} rule
 * @param {() => Sample | undefined} sample
 */
export function targetsCard(bus, rule, sample) {
  const part = h("div", "part");
  const done = () => fill(part, lazy(load));
  /** @returns {Promise<Content>} */
  async function load() {
    /** @type {{ Targets: Fields[] }} */
    const { Targets } = await call("events", "ListTargetsByRule", { EventBusName: bus, Rule: rule });
    /** @param {Fields} target */
    const edit = (target) =>
      editTarget({ bus, rule, sample: sample(), usedIds: Targets.map(({ Id }) => Id), done }, target);
    /** @param {Fields} target */
    const remove = ({ Id, Arn }) =>
      destructive(
        "Remove target",
        `${Arn} will get no more events from ${rule}.`,
        eventsCall("RemoveTargets", { EventBusName: bus, Rule: rule, Ids: [Id] }),
        done,
      );
    const rows = table(Targets, [
      { title: "Target", cell: ({ Arn }) => [resource(Arn), h("small", "muted clamp", describe(Arn).kind)] },
      { title: "ID", cell: ({ Id }) => muted(Id) },
      { title: "Input", cell: (target) => inputKinds[inputKind(target)] },
      {
        title: "Dead letters",
        cell: ({ DeadLetterConfig: queue }) => (queue?.Arn ? resource(queue.Arn) : badge("warn", "No queue")),
      },
      {
        title: "",
        cell: (target) =>
          actions(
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
  return part;
}
