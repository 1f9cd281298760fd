// Creates and changes schedules and their groups.
import { collect, ownArn } from "../api/catalog.js";
import { call } from "../api/client.js";
import { choice } from "../ui/choice.js";
import { editor } from "../ui/code.js";
import { formDialog } from "../ui/dialog.js";
import { exactDialog, numberInput, optionalNumber } from "../ui/editing.js";
import { advanced, checkbox, field, input, pair, required } from "../ui/forms.js";
import { targetParameters } from "../ui/target-parameters.js";
import { targetPicker } from "../ui/target-picker.js";
import { timingFields } from "./schedule-timing.js";

/** @type {Record<string, import("../ui/target-parameters.js").Block>} */
const blocks = {
  SqsParameters: {
    applies: /^arn:[^:]*:(sqs|sns):.*\.fifo$/,
    needs: /:sqs:/,
    labels: { MessageGroupId: "Message group" },
  },
  EventBridgeParameters: {
    applies: /:event-bus\//,
    needs: /^/,
    needsAll: true,
    labels: { Source: "Source of the event", DetailType: "Detail type" },
  },
  KinesisParameters: { applies: /^arn:[^:]*:kinesis:/, needs: /^/, labels: { PartitionKey: "Partition key" } },
};

/** @type {(operation: string, input: Fields) => Call} */
export const schedulerCall = (operation, input) => ({ service: "scheduler", operation, input });

/**
 * The fields of UpdateSchedule that would change nothing.
 * @param {Fields} schedule
 */
export function definitionOf(schedule) {
  const { Arn: _arn, CreationDate: _created, LastModificationDate: _modified, ...definition } = schedule;
  return definition;
}

/**
 * UpdateSchedule replaces everything.
 * @param {Fields} shown
 */
export const wholeSchedule = (shown) => ({
  noun: "schedule",
  shown,
  read: () => call("scheduler", "GetSchedule", { Name: shown.Name, GroupName: shown.GroupName }),
});

/** @param {string} name */
const groupArn = (name) => ownArn("scheduler", `schedule-group/${name}`);

const listGroups = () =>
  collect(async (NextToken) => {
    const page = await call("scheduler", "ListScheduleGroups", { NextToken });
    const active = page.ScheduleGroups.filter((/** @type {Fields} */ group) => group.State === "ACTIVE");
    return [active.map((/** @type {Fields} */ group) => [group.Arn, group.Name]), page.NextToken];
  });

/** @param {(name: string) => void} done */
export const createGroup = (done) =>
  formDialog("New group", {
    label: "Create group",
    fields: field("Name", input("name", "", required)),
    request: ({ name }) => schedulerCall("CreateScheduleGroup", { Name: name }),
    done: (_, { name }) => done(name),
  });

/** @param {string} group */
const identityFields = (group) =>
  pair(
    field("Name", input("name", "", required)),
    choice("Group", "group", groupArn(group), {
      load: listGroups,
      create: { label: "New…", run: (done) => createGroup((name) => done(groupArn(name))) },
    }).element,
  );

/** @param {Fields} schedule */
const optionFields = ({ Target: target, FlexibleTimeWindow: window, ActionAfterCompletion: action }) => [
  pair(
    field("Retries", numberInput("retries", target?.RetryPolicy.MaximumRetryAttempts, 0, 185, { placeholder: "185" })),
    field(
      "Retry for, in seconds",
      numberInput("age", target?.RetryPolicy.MaximumEventAgeInSeconds, 60, 86400, { placeholder: "86400" }),
    ),
  ),
  field(
    "Time window, in minutes",
    numberInput("window", window?.MaximumWindowInMinutes, 1, 1440),
    "Each run may be up to this much later, which spreads the load.",
  ),
  checkbox("temporary", "Delete the schedule after its last run", action === "DELETE"),
];

/**
 * @param {Fields} present
 * @param {import("../ui/forms.js").Values} values
 * @param {Record<string, Fields>} parameters
 */
function targetOf(present, { arn, role, letters, input, retries, age }, parameters) {
  const isGiven = (/** @type {Fields} */ block) => Object.values(block).some((value) => value !== undefined);
  const retry = { MaximumRetryAttempts: optionalNumber(retries), MaximumEventAgeInSeconds: optionalNumber(age) };
  const given = Object.entries({ ...parameters, RetryPolicy: retry });
  const isSame = arn.trim() === present.Arn;
  // A standard queue can have a message group too, which the form does not show.
  const kept = isSame || [arn, present.Arn].every((text) => /^arn:[^:]*:sqs:(?!.*\.fifo$)/.test(text));
  return {
    ...(kept && present),
    Arn: arn.trim(),
    RoleArn: role.trim(),
    Input: input || undefined,
    DeadLetterConfig: letters.trim() ? { Arn: letters.trim() } : undefined,
    ...Object.fromEntries(given.map(([name, block]) => [name, isGiven(block) ? block : undefined])),
  };
}

/**
 * @param {Fields} schedule Only `GroupName` for a new one.
 * @param {(arn: string) => void} done
 */
export function editSchedule(schedule, done) {
  const { Name, Description, Target: target = {} } = schedule;
  const timing = timingFields(schedule);
  const picker = targetPicker({
    service: "scheduler",
    arn: target.Arn,
    role: target.RoleArn,
    letters: target.DeadLetterConfig?.Arn,
    without: ["webhook", "logs"],
  });
  const parameters = targetParameters(picker.arn, blocks, target);
  const hint =
    "JSON for a function or a bus. It can contain <aws.scheduler.scheduled-time>. If empty, the target gets a Scheduled Event.";
  const originals = { description: Description, input: target.Input };
  exactDialog(Name ? `Edit ${Name}` : "New schedule", originals, {
    label: Name ? "Save schedule" : "Create schedule",
    fields: [
      !Name && identityFields(schedule.GroupName),
      field("Description", input("description", Description)),
      timing.element,
      picker.fields,
      parameters.fields,
      field("Input", editor("input", target.Input ?? "").element, hint),
      advanced("Period, retries and time window", timing.period, optionFields(schedule)),
    ],
    request: (values) =>
      schedulerCall(Name ? "UpdateSchedule" : "CreateSchedule", {
        ...(Name ? definitionOf(schedule) : { Name: values.name, GroupName: values.group.trim().split("/").pop() }),
        Description: values.description || undefined,
        ...timing.read(values),
        FlexibleTimeWindow: {
          Mode: values.window ? "FLEXIBLE" : "OFF",
          MaximumWindowInMinutes: optionalNumber(values.window),
        },
        ActionAfterCompletion: values.temporary ? "DELETE" : "NONE",
        Target: targetOf(target, values, parameters.read(values)),
      }),
    replaces: Name && wholeSchedule(schedule),
    review: () => picker.prepare(),
    done: (output) => done(output.ScheduleArn),
  });
}
