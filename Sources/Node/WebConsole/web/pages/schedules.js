import { ownArn } from "../api/catalog.js";
import { call } from "../api/client.js";
import { narrow, readHealth } from "../api/health.js";
import { code } from "../ui/code.js";
import { destructive, formDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { count, date, duration, relative } from "../ui/format.js";
import { about, healthPart, healthState, liveState } from "../ui/health.js";
import { live } from "../ui/live.js";
import { describe, href, resource } from "../ui/names.js";
import { listCard } from "../ui/resources.js";
import { pager, table } from "../ui/table.js";
import { badge, button, card, facts, heading, link, muted, padded } from "../ui/widgets.js";
import { createGroup, definitionOf, editSchedule, schedulerCall, wholeSchedule } from "./schedule-form.js";
import { forecast, ownZone, timeList } from "./schedule-timing.js";

/**
 * A schedule may be denied, or deleted meanwhile; the others are still shown.
 * @param {Fields} schedule
 */
const withTimes = async (schedule) => ({
  ...schedule,
  ...(await forecast(schedule).catch((error) => ({ times: [], problem: error.message }))),
});

/** @param {Content} text */
const below = (text) => h("small", "muted clamp", text);

/** @param {string} state */
const stateBadge = (state) => (state === "DISABLED" ? badge("warn", "Paused") : badge("good", "Enabled"));

/** @param {string} name */
const aboutGroup = (name) => about(ownArn("scheduler", `schedule-group/${name}`));

/**
 * The schedules of a group that have the same target share their record.
 * @param {Fields} schedule
 * @returns {import("../ui/health.js").Scope}
 */
const aboutSchedule =
  ({ GroupName, Target }) =>
  (record) =>
    aboutGroup(GroupName)(record) && record.target === Target.Arn;

/** @param {string} name */
const groupLink = (name) => link(href(["schedules", name]), name);

/** @param {string} [GroupName] */
const createButton = (GroupName = "default") =>
  button(
    "Create schedule",
    () => editSchedule({ GroupName }, (arn) => location.assign(describe(arn).url ?? "#/schedules")),
    "primary",
  );

/**
 * @param {View} view
 * @param {string} [GroupName]
 */
const scheduleList = (view, GroupName) =>
  listCard("Schedules", view, {
    async load({ prefix, after, limit }) {
      // Each row that is shown costs a call.
      const MaxResults = view.query.has("search") ? limit : 20;
      const selection = { GroupName, NamePrefix: prefix, NextToken: after, MaxResults };
      const page = await call("scheduler", "ListSchedules", selection);
      return [page.Schedules, page.NextToken];
    },
    complete: withTimes,
    scope: aboutSchedule,
    columns: [
      { title: "Name", cell: (row) => [resource(row.Arn), below(`Group ${row.GroupName}`)] },
      { title: "State", cell: (row) => healthState(row.health, stateBadge(row.State)) },
      { title: "Expression", cell: (row) => [h("code", "", row.expression), below(row.zone ?? row.problem)] },
      { title: "Target", cell: (row) => resource(row.Target.Arn) },
      { title: "Next", cell: ({ times: [next] }) => (next < 8e15 ? [relative(next), below(date(next))] : muted("–")) },
    ],
    none: {
      title: "No schedules",
      text: "A schedule calls a target once, at an interval, or by a cron expression.",
      control: () => createButton(GroupName),
    },
    seconds: 30,
  });

/** @param {View} view */
async function groupList(view) {
  const page = await call("scheduler", "ListScheduleGroups", { NextToken: view.query.get("groups"), MaxResults: 20 });
  const health = await readHealth();
  /** @param {Fields} row */
  const state = (row) => (row.State === "ACTIVE" ? badge("good", "Active") : badge("plain", "Deleting"));
  const rows = table(page.ScheduleGroups, [
    { title: "Name", cell: (row) => groupLink(row.Name) },
    { title: "State", cell: (row) => healthState(narrow(health, aboutGroup(row.Name)), state(row)) },
    { title: "Created", isNumber: true, cell: (row) => relative(row.CreationDate * 1000) },
  ]);
  return [rows, pager(view, page.NextToken, "groups")];
}

/** @param {View} view */
export const schedulesPage = async (view) => [
  heading("Schedules", `Times are shown in your time zone, ${ownZone}.`, createButton()),
  healthPart(view.signal, ({ kind }) => kind === "schedule"),
  scheduleList(view),
  card(
    "Groups",
    live(view.signal, () => groupList(view), [2, 30]),
    button("Create group", () => createGroup((name) => location.assign(href(["schedules", name])))),
  ),
];

/** @param {View} view */
export async function scheduleGroupPage(view) {
  const [Name] = view.params;
  const remove = destructive(
    "Delete group",
    `${Name} and all its schedules will be deleted for good.`,
    schedulerCall("DeleteScheduleGroup", { Name }),
    () => location.assign("#/schedules"),
  );
  const controls = [Name !== "default" && remove, createButton(Name)];
  return [
    heading(Name, "A group of schedules.", controls, link("#/schedules", "Schedules")),
    healthPart(view.signal, aboutGroup(Name)),
    scheduleList(view, Name),
  ];
}

/**
 * @param {Fields} schedule
 * @param {() => void} done
 */
function pauseButton(schedule, done) {
  const isPaused = schedule.State === "DISABLED";
  const label = isPaused ? "Resume" : "Pause";
  const [pause, resume] = schedule.ScheduleExpression.startsWith("at")
    ? ["It waits until you resume it.", "If it missed its time during the pause, it runs at once."]
    : ["It does not run until you resume it, and does not make up for these runs.", "It runs again from now on."];
  const State = isPaused ? "ENABLED" : "DISABLED";
  return button(label, () =>
    formDialog(`${label} ${schedule.Name}?`, {
      label,
      fields: h("p", "", isPaused ? resume : pause),
      request: () => schedulerCall("UpdateSchedule", { ...definitionOf(schedule), State }),
      replaces: wholeSchedule(schedule),
      done,
    }),
  );
}

/**
 * @param {Fields} schedule
 * @param {AbortSignal} signal
 */
const timingFacts = ({ StartDate: start, EndDate: end, FlexibleTimeWindow: window, ...schedule }, signal) =>
  facts({
    State: liveState(signal, aboutSchedule(schedule), () => stateBadge(schedule.State)),
    Expression: h("code", "", schedule.ScheduleExpression),
    "Time zone": schedule.ScheduleExpressionTimezone,
    "Not before": start && `${date(start * 1000)} ${ownZone}`,
    "Not after": end && `${date(end * 1000)} ${ownZone}`,
    "Time window": window.MaximumWindowInMinutes && count(window.MaximumWindowInMinutes, "minute"),
    "After the last run": schedule.ActionAfterCompletion === "DELETE" && "Deleted",
  });

/** @param {Fields} schedule */
const targetFacts = ({ Target: { Arn, RoleArn, RetryPolicy: retry, DeadLetterConfig: letters }, KmsKeyArn }) =>
  facts({
    Target: resource(Arn),
    Role: resource(RoleArn),
    Retries:
      retry.MaximumRetryAttempts === 0
        ? "None"
        : `Up to ${retry.MaximumRetryAttempts} within ${duration(retry.MaximumEventAgeInSeconds)}`,
    "Dead letters": letters?.Arn ? resource(letters.Arn) : "No queue",
    Key: KmsKeyArn && resource(KmsKeyArn),
  });

/** @param {View} view */
export async function schedulePage(view) {
  const [GroupName, Name] = view.params;
  const schedule = await call("scheduler", "GetSchedule", { Name, GroupName });
  const controls = [
    pauseButton(schedule, view.reload),
    destructive(
      "Delete schedule",
      `${Name} will not run again, and its definition is lost. To keep it, pause it instead.`,
      schedulerCall("DeleteSchedule", { Name, GroupName }),
      () => location.assign("#/schedules"),
    ),
    button("Edit", () => editSchedule(schedule, view.reload), "primary"),
  ];
  const times = async () =>
    schedule.State === "DISABLED"
      ? muted("None while the schedule is paused.")
      : timeList((await forecast(schedule)).times, schedule.ScheduleExpressionTimezone);
  const { Input } = schedule.Target;
  return [
    heading(Name, schedule.Description || schedule.Arn, controls, [
      link("#/schedules", "Schedules"),
      groupLink(GroupName),
    ]),
    healthPart(view.signal, aboutSchedule(schedule)),
    h(
      "div",
      "columns",
      card("Timing", padded(timingFacts(schedule, view.signal))),
      card("Next runs", padded(live(view.signal, times, 15))),
    ),
    card("Target", padded(targetFacts(schedule), Input && code(Input))),
  ];
}
