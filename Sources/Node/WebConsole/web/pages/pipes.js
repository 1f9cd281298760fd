import { call } from "../api/client.js";
import { narrow, readHealth } from "../api/health.js";
import { advice, onPattern } from "../ui/advice.js";
import { code } from "../ui/code.js";
import { destructive } from "../ui/dialog.js";
import { fill, h, refill } from "../ui/dom.js";
import { count, number, sentence } from "../ui/format.js";
import { about, healthPart, healthState } from "../ui/health.js";
import { live, repeat } from "../ui/live.js";
import { describe, href, resource } from "../ui/names.js";
import { listCard, pauseButton } from "../ui/resources.js";
import { badge, button, card, facts, heading, link, muted, notice, padded, stat } from "../ui/widgets.js";
import { editPipe, filtersOf, pipesCall } from "./pipe-form.js";

/** @param {Fields} pipe */
function stateBadge({ CurrentState: state, StateReason: reason }) {
  if (state === "STOPPED") return badge("warn", "Paused");
  if (state === "RUNNING") return reason ? badge("warn", "Failing") : badge("good", "Running");
  return badge(state.endsWith("FAILED") ? "bad" : "info", sentence(state.toLowerCase().replaceAll("_", " ")));
}

export const createPipeButton = () =>
  button("Create pipe", () => editPipe({}, (name) => location.assign(href(["pipes", name]))), "primary");

/** @param {View} view */
export const pipeList = (view) =>
  listCard("Pipes", view, {
    async load({ prefix, after, limit }) {
      const page = await call("pipes", "ListPipes", { NamePrefix: prefix, NextToken: after, Limit: limit });
      return [page.Pipes, page.NextToken];
    },
    scope: (row) => about(row.Arn),
    columns: [
      { title: "Name", cell: (row) => resource(row.Arn) },
      {
        title: "State",
        cell: (row) => [healthState(row.health, stateBadge(row)), h("small", "muted clamp", row.StateReason)],
      },
      { title: "Source", cell: (row) => resource(row.Source) },
      { title: "Target", cell: (row) => resource(row.Target) },
    ],
    none: {
      title: "No pipes",
      text: "A pipe reads a queue, filters and reshapes its messages, and sends them to a target.",
      control: createPipeButton,
    },
  });

/** @param {string} arn */
async function counts(arn) {
  // No ARN sorts between this text and the pipe's.
  const after = `${arn.slice(0, -1)}${String.fromCharCode(arn.charCodeAt(arn.length - 1) - 1)}~`;
  const [row] = (await call("inspect", "ListPollers", { after, limit: 1 })).pollers;
  if (row?.arn !== arn) return undefined;
  const figures = [
    stat("In flight", number(row.inFlight)),
    stat("Succeeded", number(row.succeeded)),
    stat("Failed", number(row.failed), undefined, row.failed > 0 && "bad"),
    stat("Filtered", number(row.filtered)),
  ];
  return [
    h("div", "stats", figures),
    row.lastFiltered && notice("info", "Why the last filtered message did not match", row.lastFiltered.reason),
  ];
}

/**
 * @param {Fields} pipe
 * @param {() => void} reload
 */
function controls(pipe, reload) {
  const { Name } = pipe;
  const queue = describe(pipe.Source).name;
  const isPaused = pipe.DesiredState === "STOPPED" || pipe.CurrentState.endsWith("FAILED");
  const consequences = {
    pause: `Running batches finish. New messages wait in ${queue} until you resume, or until its retention ends.`,
    resume: `${Name} reads ${queue} again, including the messages that waited.`,
  };
  return [
    pauseButton(isPaused, consequences, pipesCall(isPaused ? "StartPipe" : "StopPipe", { Name }), reload),
    destructive(
      "Delete pipe",
      `The filters and templates of ${Name} are lost. Unread messages stay in ${queue}.`,
      pipesCall("DeletePipe", { Name }),
      () => location.assign("#/pollers"),
    ),
    button("Edit", () => editPipe(pipe, reload), "primary"),
  ];
}

/** @param {Fields} pipe */
function stages(pipe) {
  const { BatchSize, MaximumBatchingWindowInSeconds: window } = pipe.SourceParameters?.SqsQueueParameters ?? {};
  const { Level, CloudwatchLogsLogDestination: logs } = pipe.LogConfiguration ?? {};
  const filters = filtersOf(pipe).map((pattern) => [advice(onPattern("messages"), pattern), code(pattern)]);
  const source = facts({
    Queue: resource(pipe.Source),
    Batch: BatchSize && `Up to ${count(BatchSize, "message")}${window ? ` within ${window} s` : ""}`,
    Role: resource(pipe.RoleArn),
    Key: pipe.KmsKeyIdentifier,
    Log: logs && Level !== "OFF" && [resource(logs.LogGroupArn), `, level ${Level}`],
  });
  /** @type {(title: string, arn: string, parameters?: Fields) => Content} */
  const stage = (title, arn, { InputTemplate } = {}) =>
    card(
      title,
      padded(
        facts({ [sentence(describe(arn).kind)]: resource(arn) }),
        InputTemplate ? code(InputTemplate) : muted("No template."),
      ),
    );
  return [
    h(
      "div",
      "stack",
      card("Source", padded(source)),
      card("Filters", padded(filters.length > 0 ? filters : muted("All messages pass."))),
    ),
    h(
      "div",
      "stack",
      pipe.Enrichment && stage("Enrichment", pipe.Enrichment, pipe.EnrichmentParameters),
      stage("Target", pipe.Target, pipe.TargetParameters),
    ),
  ];
}

/** @param {View} view */
export async function pipePage(view) {
  const [Name] = view.params;
  const load = () => call("pipes", "DescribePipe", { Name });
  const first = await load();
  const [top, definition] = [h("div", "part"), h("div", "columns")];
  let shown = "";
  const [state, reason] = [h("span", "inline-state"), h("div")];
  /**
   * @param {Fields} pipe
   * @param {Health} health
   */
  function show(pipe, health) {
    const own = narrow(health, about(pipe.Arn));
    fill(state, healthState(own, stateBadge(pipe)));
    const isTold = own.records.some(({ failure }) => failure?.message && pipe.StateReason?.includes(failure.message));
    reason.hidden = !pipe.StateReason || isTold;
    // Rebuilding an unchanged page would lose the selection and the position in long texts.
    if (shown === JSON.stringify(pipe)) return;
    shown = JSON.stringify(pipe);
    const subtitle = [state, " ", pipe.Description || pipe.Arn];
    refill(top, heading(Name, subtitle, controls(pipe, view.reload), link("#/pollers", "Pipes and mappings")), reason);
    fill(reason, notice("warn", "Needs attention", pipe.StateReason));
    fill(definition, stages(pipe));
  }
  show(first, await readHealth());
  const pauses = [1, 1, 5];
  const problem = repeat(view.signal, pauses, async () => show(await load(), await readHealth()));
  return [
    top,
    problem,
    healthPart(view.signal, about(first.Arn)),
    live(view.signal, () => counts(first.Arn), pauses),
    definition,
  ];
}
