// What the page of a subscription has only for a retained bus.

import { call } from "../api/client.js";
import { retainedCall } from "../api/retained.js";
import { changesDialog } from "../subscriptions/dialog.js";
import { deleteSubscriber, subscriberParts } from "../subscriptions/subscriber.js";
import { subscriberActivity } from "../ui/activity.js";
import { dialog, formDialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { count, date, duration, number } from "../ui/format.js";
import { describe, href, lettersUrl, resource } from "../ui/names.js";
import { pointFields, positionOf } from "../ui/position.js";
import { pauseButton } from "../ui/resources.js";
import { button, failure, muted } from "../ui/widgets.js";
import { queueUrl } from "./queues.js";
import { editSubscription, subscriberValues } from "./subscription-form.js";

/** @type {Record<string, string>} */
const bodies = { RAW: "The event's data", WITH_METADATA: "The data and its metadata" };

/** @param {Fields} subscriber */
function startOf({ PointInTimeConfiguration: point, CreationTime }) {
  if (!point) return `At its creation, ${date(CreationTime * 1000)}`;
  if (point.StartingSequence !== undefined) return `At sequence ${point.StartingSequence}`;
  return point.PointType === "HORIZON" ? "At the beginning of the bus" : date(point.StartingPoint * 1000);
}

/** @param {Fields} subscriber */
function detailsOf(subscriber) {
  const { EventBusArn: bus, InvokeConfiguration: invoke, Transformer, RetryPolicy: retry } = subscriber;
  const [letters, end] = [subscriber.OnFailureConfiguration?.Arn, subscriber.PointInTimeConfiguration?.EndPoint];
  const expression = Transformer?.JsonataConfiguration?.Expression;
  const batch = subscriber.BatchConfiguration?.MaxBatchSize;
  const getsArrays = /:(lambda|states):|:api-destination\//.test(invoke.TargetArn);
  return {
    Description: !subscriberParts(subscriber.Name).isOwn(subscriber) && subscriber.Description,
    Bus: describe(bus).url ? resource(bus) : h("code", "", bus),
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
  };
}

/**
 * @param {Fields} subscriber
 * @param {boolean} isPull
 * @param {() => void} done
 */
const rewind = ({ Name, SubscriberArn: subscriber }, isPull, done) =>
  formDialog(`Rewind ${Name}`, {
    label: "Rewind",
    service: "inspect",
    fields: [
      pointFields("Go on from", {
        time: "A time",
        sequence: "A sequence number",
        start: "The beginning",
        latest: "Now, and skip all unread events",
      }),
      muted("Events that it has had arrive again, with the same IDs. Other subscribers notice nothing."),
      isPull && muted("They replace the unread messages of the pull queue."),
    ],
    request(values) {
      const point = positionOf(values);
      const place = typeof point === "object" ? point : { [typeof point === "number" ? "time" : "to"]: point };
      return { service: "inspect", operation: "RewindSubscriber", input: { subscriber, ...place } };
    },
    done,
  });

/**
 * @param {Fields} subscription
 * @param {() => void} done
 * @returns {Promise<import("./subscription.js").Kind>}
 */
export async function retainedKind({ arn: SubscriberArn, bus, queue: target }, done) {
  const subscriber = await call("eventbridgev2", "DescribeSubscriber", { SubscriberArn });
  const { Name, State, Revoked } = subscriber;
  const isPaused = State === "STOPPED";
  const isPull = Boolean(target?.isPull);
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
        isPull && " Its pull queue then has only the messages that were received and not deleted, or were set aside.",
      ),
      run: (changes) => deleteSubscriber(changes, subscriber),
      done: () => location.assign("#/subscriptions"),
    });
  const queue = subscriber.OnFailureConfiguration?.Arn;
  return {
    controls: !Revoked && [
      pauseButton(isPaused, consequences, change, done),
      button("Rewind…", () => rewind(subscriber, isPull, done)),
      subscriberParts(Name).isOwn(subscriber) && button("Edit", edit),
    ],
    removal: button("Unsubscribe", remove, "caution"),
    retries: [{ service: "inspect", operation: "RetrySubscriber", input: { subscriber: SubscriberArn } }],
    details: {
      "Pull queue": isPull && h("code", "", queueUrl(describe(subscriber.InvokeConfiguration.TargetArn).name)),
      ...detailsOf(subscriber),
    },
    letters: (queue && lettersUrl(queue)) || href(["dead-letters", `kept:subscriber/${Name}`]),
    activity: subscriberActivity(describe(bus).name, Name),
  };
}
