// What the pages of API destinations, connections and MQTT destinations share.
import { h } from "../ui/dom.js";
import { pauseButton } from "../ui/resources.js";
import { badge, heading, notice } from "../ui/widgets.js";

const tabs = { destinations: "Webhooks", connections: "Connections", "mqtt-destinations": "MQTT" };

/**
 * @param {keyof typeof tabs} current
 * @param {string} subtitle
 * @param {Content} control
 */
export const destinationsHeading = (current, subtitle, control) => [
  heading("Destinations", subtitle, control),
  h(
    "nav",
    { class: "segments tabs", "aria-label": "Kinds of destinations" },
    Object.entries(tabs).map(([path, title]) =>
      h("a", { href: `#/${path}`, "aria-current": path === current && "page" }, title),
    ),
  ),
];

export const pausedBadge = () => badge("warn", "Paused");

export const pausedNotice = () =>
  notice("warn", "Paused", "Events wait, and do not expire. They count for the account's storage quota.");

/**
 * @param {"Connection" | "ApiDestination" | "Destination"} noun
 * @param {Fields} resource
 * @param {() => void} done
 */
export function pauseDeliveries(noun, { Name, Paused }, done) {
  const what = noun === "Connection" ? `the destinations of ${Name}` : Name;
  const consequences = {
    pause: `Events for ${what} will wait until you resume. They use no attempts, and do not expire.`,
    resume: `The events that have waited for ${what} will be sent, along with new ones.`,
  };
  const operation = `${Paused ? "Resume" : "Pause"}${noun}`;
  return pauseButton(Paused, consequences, { service: "sources", operation, input: { Name } }, done);
}
