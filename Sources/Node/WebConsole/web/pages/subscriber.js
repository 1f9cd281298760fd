// One subscriber of a retained bus, as its own account sees it.
import { ownArn } from "../api/catalog.js";
import { call } from "../api/client.js";
import { letterCount } from "../api/health.js";
import { retainedCall } from "../api/retained.js";
import { now, tenant } from "../api/session.js";
import { changesDialog } from "../subscriptions/dialog.js";
import { deleteSubscriber, subscriberParts } from "../subscriptions/subscriber.js";
import { code } from "../ui/code.js";
import { dialog, formDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { count, date, duration, number, relative } from "../ui/format.js";
import { attention } from "../ui/health.js";
import { live } from "../ui/live.js";
import { describe, href, lettersUrl, resource } from "../ui/names.js";
import { healthOf, lagTime, pointFields, pointOf, stateOf } from "../ui/position.js";
import { pauseButton } from "../ui/resources.js";
import { table } from "../ui/table.js";
import { button, card, empty, facts, failure, heading, link, muted, notice, padded, stat } from "../ui/widgets.js";
import { editSubscription, subscriberValues } from "./subscription-form.js";

const day = 86400000;

/** @type {Record<string, string>} */
const causes = {
  account: "It waits for your account",
  storage: "It waits for free storage",
  target: "It waits for its receiver",
  permission: "It waits for the owner's permission",
  key: "It waits for the key of the bus",
  bus: "Its bus has been deleted",
  owner: "It waits for the owner of the bus",
};

/** @type {Record<string, Parameters<typeof notice>>} */
const stops = {
  paused: ["info", "It is paused", "Its events wait in the bus, within the retention. Its retries wait too."],
  ended: ["info", "It has reached its end point", "It reads no later events. You can rewind it."],
  revoked: ["bad", "The owner has revoked it", "It gets no more events, and can only be deleted."],
};

/** @type {Record<string, string>} */
const scopes = { DATA: "Data", METADATA: "Metadata", SYSTEM_METADATA: "System metadata" };

/** @type {Record<string, string>} */
const bodies = { RAW: "The event's data", WITH_METADATA: "The data and its metadata" };

/** @param {Fields} status */
function stateNotices({ state, wait, expiry }) {
  const isUrgent = expiry - now() < day && state !== "running" && state !== "ended";
  return [
    wait && notice("warn", causes[wait.cause] ?? "It waits", wait.message),
    stops[state] && notice(...stops[state]),
    isUrgent && notice("warn", "It is about to lose events", ["Its next event expires ", relative(expiry), "."]),
  ];
}

/**
 * @param {Fields} status
 * @param {Content} letters The link to them.
 */
function figures(status, letters) {
  const { state, nextSequence, lagEvents, retrying, expiry, health } = status;
  const [tone, label] = stateOf({ state });
  const place = state === "running" && status.isReplaying ? "Reads the past, at" : "At";
  const unknown = lagEvents === undefined && state !== "revoked" && "The owner has not told it";
  const dead = health ? letterCount(health) : 0;
  const age = expiry ? ["Its next event expires ", relative(expiry)] : "The age of its next event";
  return h(
    "div",
    "stats",
    stat("State", label, `${place} sequence ${nextSequence}`, (tone === "warn" || tone === "bad") && tone),
    stat("Lag in events", number(lagEvents), unknown || "Matching or not"),
    stat("Lag in time", lagEvents === 0 ? "0 s" : lagTime(status), unknown || age),
    stat("Retrying", number(retrying), "Events that have failed", retrying > 0 && "warn"),
    stat("Letters", number(dead), letters, dead > 0 && "warn"),
  );
}

/** @param {Fields[]} gaps */
function gapsCard(gaps) {
  const rows = table(gaps, [
    { title: "Published before", cell: (gap) => date(gap.before) },
    { title: "From sequence", isNumber: true, cell: (gap) => String(gap.firstSequence) },
    { title: "Events", isNumber: true, cell: (gap) => number(gap.count) },
  ]);
  const why = "It has missed these events: they had expired, could not be read, or were too costly to filter.";
  return rows && card("Gaps", [rows, h("footer", "muted", why)]);
}

/** @param {Fields} subscriber */
function startOf({ PointInTimeConfiguration: point, CreationTime }) {
  if (!point) return `At its creation, ${date(CreationTime * 1000)}`;
  return point.PointType === "HORIZON" ? "At the beginning of the bus" : date(point.StartingPoint * 1000);
}

/** @param {Fields} subscriber */
function detailsCard(subscriber) {
  const { EventBusArn: bus, InvokeConfiguration: invoke, Transformer, RetryPolicy: retry } = subscriber;
  const [letters, end] = [subscriber.OnFailureConfiguration?.Arn, subscriber.PointInTimeConfiguration?.EndPoint];
  const expression = Transformer?.JsonataConfiguration?.Expression;
  const batch = subscriber.BatchConfiguration?.MaxBatchSize;
  const getsArrays = /:(lambda|states):|:api-destination\//.test(invoke.TargetArn);
  const details = facts({
    Bus: describe(bus).url ? resource(bus) : h("code", "", bus),
    "Delivers to": [resource(invoke.TargetArn), " ", muted(describe(invoke.TargetArn).kind)],
    Sends: expression ? h("code", "", expression) : bodies[Transformer?.Type ?? "RAW"],
    Batches: batch > 1 && getsArrays && `Up to ${count(batch, "event")}`,
    Order: subscriber.Type === "FIFO" ? "Kept within each group" : "Not kept",
    "First start": startOf(subscriber),
    End: end && date(end * 1000),
    Retries: retry?.MaxRetryAttempts !== undefined && [
      `Up to ${number(retry.MaxRetryAttempts)}`,
      retry.MaxEventAgeInSeconds && ` within ${duration(retry.MaxEventAgeInSeconds)}`,
    ],
    "Dead-letter queue": letters ? resource(letters) : "None",
    Role: resource(invoke.RoleArn),
  });
  return card("Details", padded(details));
}

/** @param {Fields} subscriber */
function filterCard({ FilterConfiguration }) {
  /** @type {Fields[]} */
  const filters = FilterConfiguration?.Filters ?? [];
  const shown = filters.map(({ Scope, Pattern }) => [muted(`${scopes[Scope] ?? Scope} must match`), code(Pattern)]);
  return card("Filter", shown.length > 0 ? padded(shown) : empty("No filter", "It gets every event of the bus."));
}

/**
 * @param {Fields} subscriber
 * @param {() => void} done
 */
const rewind = ({ Name, SubscriberArn: subscriber }, done) =>
  formDialog(`Rewind ${Name}`, {
    label: "Rewind",
    service: "inspect",
    fields: [
      pointFields("Go on from", { time: "A time", start: "The beginning", latest: "Now, and skip all that waits" }),
      muted("Events that it has had arrive again, with the same IDs. Other subscribers notice nothing."),
    ],
    request(values) {
      const point = pointOf(values);
      const input = typeof point === "number" ? { subscriber, time: point } : { subscriber, to: point };
      return { service: "inspect", operation: "RewindSubscriber", input };
    },
    done,
  });

/**
 * @param {Fields} subscriber
 * @param {() => void} done
 */
function controls(subscriber, done) {
  const { Name, SubscriberArn, State, Revoked } = subscriber;
  const isPaused = State === "STOPPED";
  const consequences = {
    pause: "It keeps its position. Its events wait in the bus, until the retention of the bus deletes them.",
    resume: "It goes on from its position, with the events that have waited.",
  };
  const change = retainedCall("UpdateSubscriber", { SubscriberArn, State: isPaused ? "RUNNING" : "STOPPED" });
  const edit = () =>
    subscriberValues(subscriber).then(
      (present) => editSubscription(present, done),
      (error) => dialog(`Subscription ${Name}`, failure(error)),
    );
  const remove = () =>
    changesDialog(`Unsubscribe ${Name}?`, {
      label: "Unsubscribe",
      style: "danger",
      fields: h(
        "p",
        "",
        "This deletes the subscriber with its position. Your queues, functions and dead letters stay.",
      ),
      run: (changes) => deleteSubscriber(changes, subscriber),
      done: () => location.assign("#/subscriptions"),
    });
  return [
    !Revoked && [
      subscriberParts(Name).isOwn(subscriber) && button("Edit", edit),
      pauseButton(isPaused, consequences, change, done),
      button("Rewind…", () => rewind(subscriber, done)),
    ],
    button("Unsubscribe", remove, "caution"),
  ];
}

/** @param {View} view */
export async function subscriberPage({ params: [name, id], signal, reload }) {
  const arn = ownArn("events", `subscriber/${name}/${id}`);
  const subscriber = await call("eventbridgev2", "DescribeSubscriber", { SubscriberArn: arn });
  const queue = subscriber.OnFailureConfiguration?.Arn;
  const letters = (queue && lettersUrl(queue)) || href(["dead-letters", `kept:subscriber/${name}`]);
  const state = live(signal, async () => {
    const status = await call("inspect", "GetSubscriberStatus", { subscriber: arn }, signal);
    // The buttons belong to the state that the page was loaded with.
    const isChanged =
      status.state === "revoked"
        ? !subscriber.Revoked
        : status.state === (subscriber.State === "STOPPED" ? "running" : "paused");
    return [
      isChanged && notice("info", "Its state has changed since this page was loaded", "", button("Reload", reload)),
      stateNotices(status),
      figures(status, link(letters, "Dead letters")),
      attention(healthOf(status)),
      gapsCard(status.gaps),
    ];
  }, [1, 3]);
  const bus = describe(subscriber.EventBusArn);
  const owner = bus.account === tenant().account ? "" : ` of account ${bus.account}`;
  const subtitle =
    (!subscriberParts(name).isOwn(subscriber) && subscriber.Description) ||
    `Subscriber of the retained bus ${bus.name}${owner}`;
  return [
    heading(name, subtitle, controls(subscriber, reload), link("#/subscriptions", "Subscriptions")),
    state,
    h("div", "columns", detailsCard(subscriber), filterCard(subscriber)),
  ];
}
