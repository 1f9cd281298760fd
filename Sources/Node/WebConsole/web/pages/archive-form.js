// Creates and changes archives.
import { listBuses, ownArn } from "../api/catalog.js";
import { call } from "../api/client.js";
import { choice } from "../ui/choice.js";
import { confirm } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { exactDialog, numberInput, patternField, patternText } from "../ui/editing.js";
import { count } from "../ui/format.js";
import { eventsCall, field, input, pair, required } from "../ui/forms.js";

/**
 * @param {Fields} archive Empty for a new one.
 * @param {(name: string) => void} done
 */
export function editArchive(archive, done) {
  const { ArchiveName: name, Description, EventPattern, RetentionDays: days } = archive;
  const text = (value = "") => value || (name ? "" : undefined);
  const buses = { load: listBuses, hint: "It cannot be changed later." };
  const retention = numberInput("days", name ? days || undefined : 30, 0, 2 ** 31 - 1, { placeholder: "Unlimited" });
  const hint = "Without a pattern, all events are kept. A change applies to new events.";
  exactDialog(
    name ? `Edit ${name}` : "New archive",
    { description: Description, pattern: EventPattern },
    {
      label: name ? "Save archive" : "Create archive",
      fields: [
        !name &&
          pair(
            field("Name", input("name", "", required)),
            choice("Bus", "bus", ownArn("events", "event-bus/default"), buses).element,
          ),
        pair(
          field("Description", input("description", Description)),
          field("Retention in days", retention, "Leave it empty to keep events forever."),
        ),
        patternField("Event pattern", "pattern", EventPattern, hint),
      ],
      request: (values) =>
        eventsCall(name ? "UpdateArchive" : "CreateArchive", {
          ArchiveName: name ?? values.name,
          EventSourceArn: values.bus?.trim(),
          Description: text(values.description),
          EventPattern: text(patternText(values.pattern, EventPattern)),
          RetentionDays: Number(values.days),
        }),
      replaces: name && {
        noun: "archive",
        shown: archive,
        read: () => call("events", "DescribeArchive", { ArchiveName: name }),
        fields: ["Description", "EventPattern", "RetentionDays"],
      },
      async review(values) {
        const wanted = Number(values.days);
        if (!name || wanted === 0 || (days > 0 && wanted >= days)) return true;
        const loss = h("p", "", `Events older than ${count(wanted, "day")} will be deleted at once, and for good.`);
        return confirm("Shorten the retention?", loss, "Delete older events");
      },
      done: (_, values) => done(name ?? values.name),
    },
  );
}
