// All targets that need attention, and where their notices go.
import { narrow, readHealth } from "../api/health.js";
import { h, refill } from "../ui/dom.js";
import { gapNotice, healthTable, tally } from "../ui/health.js";
import { live } from "../ui/live.js";
import { isFound, searchBox, slice } from "../ui/search.js";
import { card, empty, heading } from "../ui/widgets.js";
import { noticesCard } from "./notices.js";

/** @param {View} view */
export async function healthPage(view) {
  const counts = h("span", "actions");
  const list = live(view.signal, async () => {
    const all = await readHealth();
    const health = narrow(all, ({ rule, target, failure }) => isFound(view, rule, target, failure?.code));
    const { rows, footer } = slice(view, health.records);
    refill(counts, tally(health.records));
    const none =
      all.records.length > 0
        ? empty("Nothing found", "No name or error code contains this.")
        : !all.gap && empty("All is well", "No target fails, has dead letters, or has lost events.");
    return [healthTable(rows) ?? none, gapNotice(all), footer];
  });
  return [
    heading("Health", "The targets that fail, catch up, or have dead letters. The worst come first."),
    card(["Targets", counts], list, searchBox(view)),
    noticesCard(view),
  ];
}
