import { call } from "../api/client.js";
import { tenant } from "../api/session.js";
import { live } from "../ui/live.js";
import { href } from "../ui/names.js";
import { badge, card, heading, link, muted } from "../ui/widgets.js";
import { drawMap } from "./map.js";
import { failingPollersCard } from "./pollers.js";
import { problemsCard, Rates, ratePauses, workloadStats } from "./workload.js";

/** @param {View} view */
export async function overviewPage({ query, signal }) {
  const bus = query.get("bus") || undefined;
  const rates = new Rates();
  const content = live(
    signal,
    async () => {
      /** @type {TenantMap} */
      const map = await call("inspect", "GetMap", { bus, limit: 30 }, signal);
      const problems = problemsCard(map.problems, [], map.paused);
      const pollers = failingPollersCard(map.pollers ?? []);
      const hint = map.hasMoreBuses
        ? link("#/buses", "Only 100 buses count here. List all")
        : muted("Each shield shows the policy of its link");
      return [
        workloadStats(map.buses, rates, map.time, bus ? undefined : map.usage),
        problems,
        pollers,
        card(
          ["Map", !problems && !pollers && !map.hasMoreProblems && badge("good", "No target is failing")],
          drawMap(map, rates),
          hint,
        ),
      ];
    },
    ratePauses,
  );
  const controls = [
    bus && link("#/", "All buses", "button"),
    link(href(["events"], { bus }), "Send an event", "button primary"),
  ];
  return [
    heading("Overview", `${bus ? `Bus ${bus}` : `Account ${tenant().account}`} in ${tenant().region}`, controls),
    content,
  ];
}
