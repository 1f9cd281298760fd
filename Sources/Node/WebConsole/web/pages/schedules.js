import { call, listSchedules } from "../api/client.js";
import { h } from "../ui/dom.js";
import { date, relative } from "../ui/format.js";
import { live } from "../ui/live.js";
import { resource } from "../ui/names.js";
import { pager, position, prefixFilter, table } from "../ui/table.js";
import { card, empty, heading, muted } from "../ui/widgets.js";
import { stateBadge } from "./buses.js";

/**
 * A schedule may be denied, or deleted meanwhile; the others are still shown.
 * @param {Fields} schedule
 */
async function withTimes(schedule) {
  const forecast = await call("inspect", "GetScheduleTimes", {
    group: schedule.GroupName,
    schedule: schedule.Name,
  }).catch((error) => ({ times: [], problem: error.message }));
  return { ...schedule, ...forecast };
}

/** @param {Content} text */
const below = (text) => h("small", "muted clamp", text);

/** @param {View} view */
export async function schedulesPage(view) {
  const { prefix, after } = position(view);
  const list = live(
    view.signal,
    async () => {
      const page = await listSchedules({ NamePrefix: prefix, NextToken: after, MaxResults: "20" });
      const rows = table(await Promise.all(page.Schedules.map(withTimes)), [
        { title: "Name", cell: (row) => [h("strong", "", row.Name), below(`Group ${row.GroupName}`)] },
        { title: "State", cell: (row) => stateBadge(row.State) },
        { title: "Expression", cell: (row) => [h("code", "", row.expression), below(row.zone ?? row.problem)] },
        { title: "Target", cell: (row) => resource(row.Target.Arn) },
        { title: "Next", cell: ({ times: [next] }) => [relative(next), next && below(date(next))] },
        {
          title: "Then",
          cell: ({ times }) => (times.length > 1 ? times.slice(1, 3).map(date).map(below) : muted("–")),
        },
      ]);
      return [
        rows ?? empty("No schedules found", "Create one with aws scheduler create-schedule."),
        pager(view, page.NextToken),
      ];
    },
    30,
  );
  const zone = Intl.DateTimeFormat().resolvedOptions().timeZone;
  return [
    heading("Schedules", `Times are shown in your time zone, ${zone}.`),
    card("Schedules", list, prefixFilter(view)),
  ];
}
