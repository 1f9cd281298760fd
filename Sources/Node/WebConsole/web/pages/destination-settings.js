// The timeout, retried statuses and concurrency of an API destination.
import { call } from "../api/client.js";
import { formDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { count } from "../ui/format.js";
import { field, input, pair } from "../ui/forms.js";
import { live } from "../ui/live.js";
import { actions, button, card, facts, padded } from "../ui/widgets.js";

const names = ["TimeoutSeconds", "RetryStatuses", "Concurrency"];

/** @param {string} text */
function statuses(text) {
  const words = text.split(/[\s,]+/).filter(Boolean);
  const wrong = words.find((word) => !/^\d{3}$/.test(word));
  if (wrong) throw new Error(`Statuses are numbers such as 403, 404, not "${wrong}".`);
  return words.map(Number);
}

/**
 * @param {Fields} description
 * @param {() => void} done
 */
function editSettings({ Name, Settings, Limits }, done) {
  /** @param {string} name */
  const shown = (name) => [Settings[name] ?? []].flat().join(", ");
  /** @param {string} name */
  const number = (name) => input(name, shown(name), { type: "number", min: 1 });
  formDialog(`Delivery settings of ${Name}`, {
    label: "Save settings",
    service: "sources",
    fields: [
      h("p", "", "Clear a field to reset it. Waiting events use the new settings."),
      pair(
        field("Timeout in seconds", number("TimeoutSeconds"), `5 by default, at most ${Limits.TimeoutSeconds}.`),
        field("Concurrency", number("Concurrency"), `For all rules and pipes together, at most ${Limits.Concurrency}.`),
      ),
      field(
        "Further statuses to retry",
        input("RetryStatuses", shown("RetryStatuses")),
        "From 300 to 499, such as 403, 404. Redirects are never followed.",
      ),
    ],
    // Only edited fields are sent: another may exceed a lowered limit, or have been changed by someone else.
    request(values) {
      /** @type {Fields} */
      const change = { Name, ResetSettings: [] };
      for (const name of names) {
        const text = values[name].trim();
        if (text === shown(name)) continue;
        if (text) change[name] = name === "RetryStatuses" ? statuses(text) : Number(text);
        else change.ResetSettings.push(name);
      }
      return { service: "sources", operation: "UpdateApiDestinationSettings", input: change };
    },
    done,
  });
}

/**
 * @param {string} Name
 * @param {View} view
 */
export function settingsCard(Name, view) {
  const load = async () => {
    const description = await call("sources", "DescribeApiDestinationSettings", { Name });
    const { Settings, Effective } = description;
    /** @param {string} name */
    const cap = (name) =>
      Settings[name] > Effective[name] ? ` (set to ${Settings[name]}, but limited by the operator)` : "";
    return padded([
      facts({
        Timeout: count(Effective.TimeoutSeconds, "second") + cap("TimeoutSeconds"),
        "Further statuses to retry": Effective.RetryStatuses?.join(", ") ?? "None",
        Concurrency: Effective.Concurrency
          ? `At most ${count(Effective.Concurrency, "request")} at a time${cap("Concurrency")}`
          : "Adapts to the endpoint",
      }),
      actions(button("Change settings", () => editSettings(description, view.reload))),
    ]);
  };
  return card("Delivery settings", live(view.signal, load));
}
