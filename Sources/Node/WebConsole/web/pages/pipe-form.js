// Creates and changes pipes.

import { listApiDestinations, listFunctions, listQueues } from "../api/catalog.js";
import { call } from "../api/client.js";
import { choice } from "../ui/choice.js";
import { editor } from "../ui/code.js";
import { h } from "../ui/dom.js";
import { exactDialog, numberInput, optionalNumber, patternField, patternText } from "../ui/editing.js";
import { advanced, checkbox, field, input, pair, required } from "../ui/forms.js";
import { targetParameters } from "../ui/target-parameters.js";
import { grantFor, targetPicker } from "../ui/target-picker.js";
import { actions, button } from "../ui/widgets.js";

/** @typedef {import("../ui/forms.js").Values} Values */

const mostFilters = 5;
const sourceActions = ["sqs:ReceiveMessage", "sqs:DeleteMessage", "sqs:GetQueueAttributes"];

/** @type {Record<string, import("../ui/target-parameters.js").Block>} */
const blocks = {
  SqsQueueParameters: {
    applies: /^arn:[^:]*:(sqs|sns):.*\.fifo$/,
    needs: /^/,
    labels: { MessageGroupId: "Message group, or its path", MessageDeduplicationId: "Deduplication ID, or its path" },
  },
  EventBridgeEventBusParameters: {
    applies: /:event-bus\//,
    labels: { Source: "Source of the event", DetailType: "Detail type" },
  },
  KinesisStreamParameters: {
    applies: /^arn:[^:]*:kinesis:/,
    needs: /^/,
    labels: { PartitionKey: "Partition key, or its path" },
  },
  CloudWatchLogsParameters: { applies: /^arn:[^:]*:logs:/, labels: { LogStreamName: "Log stream" } },
};

/** @type {(operation: string, input: Fields) => Call} */
export const pipesCall = (operation, input) => ({ service: "pipes", operation, input });

/** @type {(pipe: Fields) => string[]} */
export const filtersOf = (pipe) =>
  (pipe.SourceParameters?.FilterCriteria?.Filters ?? []).map((/** @type {Fields} */ filter) => filter.Pattern);

/** The caller may be allowed to list only one of the two kinds. */
async function listEnrichments() {
  const results = await Promise.allSettled([listFunctions(), listApiDestinations()]);
  if (results[0].status === "rejected" && results[1].status === "rejected") throw results[0].reason;
  const entries = results.flatMap((result, index) =>
    Object.entries(result.status === "fulfilled" ? result.value : {}).map(([arn, name]) => [
      arn,
      `${name} (${index ? "webhook" : "function"})`,
    ]),
  );
  return Object.fromEntries(entries);
}

/** @param {string[]} patterns */
function filterFields(patterns) {
  const hint =
    'A pattern such as {"body": {"state": ["paid"]}}. Messages that match no filter are deleted. Without filters, all pass.';
  /** @param {number} index */
  const filter = (index) =>
    patternField(
      index ? "Or" : "Filter",
      `filter${index}`,
      patterns[index],
      index ? "Empty it to remove it." : hint,
      "messages",
    );
  const list = h(
    "div",
    "stack",
    Array.from({ length: patterns.length || 1 }, (_, index) => filter(index)),
  );
  const more = actions(
    button("Add a filter", () => {
      const added = list.appendChild(filter(list.children.length));
      added.querySelector("textarea")?.focus();
      more.hidden = list.children.length >= mostFilters;
    }),
  );
  more.hidden = patterns.length >= mostFilters;
  return [list, more];
}

/** @param {Fields} pipe */
function enrichmentFields({ Enrichment, EnrichmentParameters }) {
  const hint = "Its response replaces the records.";
  const chosen = choice("Enrichment", "enrichment", Enrichment, { load: listEnrichments, none: "None", hint });
  const template = editor("enrichmentTemplate", EnrichmentParameters?.InputTemplate ?? "");
  const part = h(
    "fieldset",
    "",
    field("Template for the enrichment", template.element, "Without one, it gets whole records."),
  );
  const show = () => {
    part.hidden = part.disabled = !chosen.input.value.trim();
  };
  chosen.input.addEventListener("input", show);
  show();
  return [chosen.element, part];
}

/**
 * UpdatePipe keeps the blocks that it is not given, and removes those that are empty.
 * @param {Fields} pipe
 * @param {Values} values
 * @param {Record<string, Fields>} parameters
 */
function definitionOf(pipe, values, parameters) {
  const text = (value = "") => value || (pipe.Name ? "" : undefined);
  const patterns = Array.from({ length: mostFilters }, (_, index) =>
    patternText(values[`filter${index}`] ?? "", filtersOf(pipe)[index]),
  );
  const present = pipe.SourceParameters?.SqsQueueParameters ?? {};
  const batching = {
    BatchSize: optionalNumber(values.batch),
    MaximumBatchingWindowInSeconds: optionalNumber(values.window),
  };
  // DescribePipe fills in the batch size that suits the present target, which must not be forced on another one.
  const isSame = Object.entries(batching).every(([name, value]) => present[name] === value);
  const [Target, enrichment] = [values.arn.trim(), values.enrichment.trim()];
  return {
    Description: text(values.description),
    RoleArn: values.role.trim(),
    SourceParameters: {
      FilterCriteria: { Filters: patterns.filter(Boolean).map((Pattern) => ({ Pattern })) },
      SqsQueueParameters: isSame ? undefined : batching,
    },
    Enrichment: text(enrichment),
    EnrichmentParameters: enrichment ? { InputTemplate: text(values.enrichmentTemplate) } : undefined,
    Target,
    TargetParameters: {
      InputTemplate: text(values.template),
      // A standard queue takes no deduplication ID.
      ...(Target !== pipe.Target && blocks.SqsQueueParameters.applies.test(pipe.Target) && { SqsQueueParameters: {} }),
      ...parameters,
      // The default, which waits for the execution, is refused.
      ...(/^arn:[^:]*:states:/.test(Target) && {
        StepFunctionStateMachineParameters: { InvocationType: "FIRE_AND_FORGET" },
      }),
    },
  };
}

/**
 * @param {Fields} pipe Empty for a new one.
 * @param {(name: string) => void} done
 */
export function editPipe(pipe, done) {
  const { Name, Description, TargetParameters: present = {} } = pipe;
  const { BatchSize, MaximumBatchingWindowInSeconds: window } = pipe.SourceParameters?.SqsQueueParameters ?? {};
  const picker = targetPicker({ service: "pipes", arn: pipe.Target, role: pipe.RoleArn });
  const parameters = targetParameters(picker.arn, blocks, present);
  const originals = {
    description: Description,
    template: present.InputTemplate,
    enrichmentTemplate: pipe.EnrichmentParameters?.InputTemplate,
    ...Object.fromEntries(filtersOf(pipe).map((pattern, index) => [`filter${index}`, pattern])),
  };
  const source = { load: listQueues, hint: "Nothing else should read it. It cannot be changed later." };
  const hint = "Text or JSON with paths, such as <$.body.id>. Without one, the target gets whole records.";
  exactDialog(Name ? `Edit ${Name}` : "New pipe", originals, {
    label: Name ? "Save pipe" : "Create pipe",
    fields: [
      !Name && pair(field("Name", input("name", "", required)), choice("Source queue", "source", "", source).element),
      field("Description", input("description", Description)),
      filterFields(filtersOf(pipe)),
      enrichmentFields(pipe),
      picker.fields,
      parameters.fields,
      field("Template for the target", editor("template", present.InputTemplate ?? "").element, hint),
      advanced(
        "Batches",
        pair(
          field("Most messages in a batch", numberInput("batch", BatchSize, 1, 10000)),
          field("Wait for a full batch, in seconds", numberInput("window", window, 0, 300)),
        ),
      ),
      !Name && checkbox("running", "Start reading the queue now", true),
    ],
    request: (values) =>
      pipesCall(Name ? "UpdatePipe" : "CreatePipe", {
        ...(Name
          ? { Name }
          : { Name: values.name, Source: values.source.trim(), DesiredState: values.running ? "RUNNING" : "STOPPED" }),
        ...definitionOf(pipe, values, parameters.read(values)),
      }),
    replaces: Name && {
      noun: "pipe",
      shown: pipe,
      read: () => call("pipes", "DescribePipe", { Name }),
      fields: [
        "SourceParameters",
        "Enrichment",
        "EnrichmentParameters",
        "Target",
        "TargetParameters",
        "RoleArn",
        "Description",
      ],
    },
    review: ({ source = pipe.Source, enrichment }) =>
      picker.prepare([
        { Action: sourceActions, Resource: source.trim() },
        ...(enrichment.trim() ? [grantFor(enrichment.trim())] : []),
      ]),
    done: (output) => done(output.Name),
  });
}
