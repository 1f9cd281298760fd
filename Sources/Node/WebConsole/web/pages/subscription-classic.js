// What the page of a subscription has only for a classic bus.
import { changesDialog } from "../subscriptions/dialog.js";
import { partsOf } from "../subscriptions/parts.js";
import { unsubscribe } from "../subscriptions/removal.js";
import { busActivity } from "../ui/activity.js";
import { dialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { eventsCall } from "../ui/forms.js";
import { describe, href, resource, ruleOf } from "../ui/names.js";
import { pauseButton } from "../ui/resources.js";
import { button, failure, link } from "../ui/widgets.js";
import { whenFull } from "./subscribers.js";
import { editSubscription, presentValues } from "./subscription-form.js";

const pauseTag = "busbar:paused";

/**
 * @param {string} ResourceARN The rule behind the inbox.
 * @param {boolean} isPaused
 * @param {() => void} done
 */
function pause(ResourceARN, isPaused, done) {
  const consequences = {
    pause: "Its events wait in your account. They count for your storage, and do not expire.",
    resume: "The events that have waited are delivered.",
  };
  const change = isPaused
    ? eventsCall("UntagResource", { ResourceARN, TagKeys: [pauseTag] })
    : eventsCall("TagResource", { ResourceARN, Tags: [{ Key: pauseTag, Value: "true" }] });
  return pauseButton(isPaused, consequences, change, done);
}

/** @param {Fields} subscription */
const explainRewind = ({ name, arn }) =>
  dialog(
    `Rewind ${name}`,
    h("p", "", "A classic bus keeps no past events, so only a subscription to a retained bus can be rewound."),
    h("p", "", "If this bus has an archive, its owner can replay a period to your rule alone: ", h("code", "", arn)),
  );

/**
 * @param {Fields} subscription
 * @param {() => void} done
 * @returns {import("./subscription.js").Kind}
 */
export function classicKind(subscription, done) {
  const { name, arn, bus, inbox, isPaused, targets: [target] = [] } = subscription;
  /** @type {string[]} */
  const rules = describe(inbox ?? "").url ? (subscription.rules ?? []) : [];
  const parts = partsOf(name, bus);
  const isMadeHere = parts.inbox === inbox;
  const edit = () =>
    presentValues(parts).then(
      (present) => editSubscription(present, done),
      (error) => dialog(`Subscription ${name}`, failure(error)),
    );
  const remove = () =>
    changesDialog(`Unsubscribe ${name}?`, {
      label: "Unsubscribe",
      style: "danger",
      fields: h("p", "", "No more events will arrive. Your queues, functions and dead letters stay."),
      run: (changes) => unsubscribe(changes, parts),
      done: () => location.assign("#/subscriptions"),
    });
  const own = inbox && describe(inbox).url && describe(inbox).name;
  return {
    controls: [
      rules.length === 1 && pause(rules[0], isPaused, done),
      button("Rewind…", () => explainRewind(subscription)),
      isMadeHere && button("Edit", edit),
    ],
    removal: isMadeHere && button("Unsubscribe", remove, "caution"),
    retries: rules
      .map(ruleOf)
      .map((rule) => ({ service: "inspect", operation: "RetryRule", input: { bus: rule.bus, rule: rule.name } })),
    details: {
      "Owner's bus": h("code", "", bus),
      "Arrives on": inbox && [resource(inbox), own && [" · ", link(href(["history"], { bus: own }), "Past events")]],
      "Made by": !isMadeHere && "Hand, so it cannot be edited here",
      "Dead-letter queue": target && (target.deadLetterQueue ? resource(target.deadLetterQueue) : "None"),
      "At the owner": link(href(["dead-letters", arn]), "Letters at the owner"),
      "When its share is full": whenFull[target?.whenFull],
      Role: target?.role && resource(target.role),
    },
    letters: href(["dead-letters"]),
    activity: rules.length > 0 ? busActivity(own) : undefined,
  };
}
