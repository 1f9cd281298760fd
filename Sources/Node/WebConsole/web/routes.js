// The URL of each page, and the sections of the navigation.

import { archivePage, archivesPage } from "./pages/archives.js";
import { busesPage, busPage } from "./pages/buses.js";
import { clusterPage } from "./pages/cluster.js";
import { connectionPage, connectionsPage } from "./pages/connections.js";
import { deadLetterQueuesPage, deadLettersPage } from "./pages/dead-letters.js";
import { destinationPage, destinationsPage } from "./pages/destinations.js";
import { eventsPage } from "./pages/events.js";
import { functionPage, functionsPage } from "./pages/functions.js";
import { healthPage } from "./pages/health.js";
import { historyPage } from "./pages/history.js";
import { mqttDestinationPage, mqttDestinationsPage } from "./pages/mqtt-destinations.js";
import { offerPage, offersPage } from "./pages/offers.js";
import { certificatesPage, doctorPage, edgesPage, tenantsPage } from "./pages/operator.js";
import { overviewPage } from "./pages/overview.js";
import { pipePage } from "./pages/pipes.js";
import { pollersPage } from "./pages/pollers.js";
import { queuePage, queuesPage } from "./pages/queues.js";
import { retainedBusPage } from "./pages/retained-bus.js";
import { rulePage } from "./pages/rule.js";
import { scheduleGroupPage, schedulePage, schedulesPage } from "./pages/schedules.js";
import { searchPage } from "./pages/search.js";
import { sourcePage, sourcesPage } from "./pages/sources.js";
import { subscriberPage, subscriptionPage } from "./pages/subscription.js";
import { subscriptionsPage } from "./pages/subscriptions.js";
import { timelinePage } from "./pages/timeline.js";
import { usagePage } from "./pages/usage.js";

/** @type {Record<Session["kind"], Section[]>} */
export const sections = {
  tenant: [
    { title: "Overview", icon: "map", pages: { "": overviewPage } },
    { title: "Health", icon: "good", pages: { health: healthPage } },
    { title: "Events", icon: "pulse", pages: { events: eventsPage, "events/*": timelinePage, search: searchPage } },
    { title: "Past events", icon: "history", pages: { history: historyPage } },
    {
      title: "Dead letters",
      icon: "letter",
      pages: { "dead-letters": deadLetterQueuesPage, "dead-letters/*": deadLettersPage },
    },
    { group: "Receive", title: "Sources", icon: "source", pages: { sources: sourcesPage, "sources/*": sourcePage } },
    {
      title: "Schedules",
      icon: "clock",
      pages: { schedules: schedulesPage, "schedules/*": scheduleGroupPage, "schedules/*/*": schedulePage },
    },
    {
      group: "Route",
      title: "Buses and rules",
      icon: "bus",
      pages: {
        buses: busesPage,
        "buses/*": busPage,
        "buses/*/new-rule": rulePage,
        "buses/*/rules/*": rulePage,
        "retained-buses/*/*": retainedBusPage,
      },
    },
    { title: "Catalog", icon: "log", pages: { catalog: offersPage, "catalog/*": offerPage } },
    {
      title: "Subscriptions",
      icon: "rule",
      pages: {
        subscriptions: subscriptionsPage,
        "subscriptions/*": subscriptionPage,
        "subscribers/*/*": subscriberPage,
      },
    },
    { title: "Pipes and mappings", icon: "target", pages: { pollers: pollersPage, "pipes/*": pipePage } },
    { title: "Archives", icon: "archive", pages: { archives: archivesPage, "archives/*": archivePage } },
    { group: "Deliver", title: "Queues", icon: "queue", pages: { queues: queuesPage, "queues/*": queuePage } },
    { title: "Functions", icon: "function", pages: { functions: functionsPage, "functions/*": functionPage } },
    {
      title: "Destinations",
      icon: "send",
      pages: {
        destinations: destinationsPage,
        "destinations/*": destinationPage,
        connections: connectionsPage,
        "connections/*": connectionPage,
        "mqtt-destinations": mqttDestinationsPage,
        "mqtt-destinations/*": mqttDestinationPage,
      },
    },
  ],
  operator: [
    { title: "Cluster", icon: "map", pages: { "": clusterPage } },
    { title: "Tenants", icon: "account", pages: { tenants: tenantsPage } },
    { title: "Usage", icon: "archive", pages: { usage: usagePage } },
    { title: "Edges", icon: "source", pages: { edges: edgesPage } },
    { title: "Certificates", icon: "shield", pages: { certificates: certificatesPage } },
    { title: "Doctor", icon: "pulse", pages: { doctor: doctorPage } },
  ],
};

/**
 * @param {Session["kind"]} kind
 * @param {string} path
 */
export function findRoute(kind, path) {
  for (const section of sections[kind]) {
    for (const [pattern, page] of Object.entries(section.pages)) {
      const match = path.match(`^${pattern.replaceAll("*", "([^/]+)")}$`);
      if (!match) continue;
      // Unlike decodeURIComponent, this accepts a damaged escape.
      const params = match.slice(1).map((part) => new URLSearchParams(`p=${part}`).get("p") ?? "");
      return { section, page, params };
    }
  }
  return undefined;
}
