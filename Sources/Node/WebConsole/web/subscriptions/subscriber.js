// A subscription to a retained bus, with the names and descriptions of `busbar subscription create`.
// The subscriber comes last, so no event arrives before its whole path exists.
import { ownArn } from "../api/catalog.js";
import { APIError, isDenied } from "../api/http.js";
import { tenant } from "../api/session.js";
import { count } from "../ui/format.js";
import { isDeniedByResource, read } from "./calls.js";
import { deleteConnection, deleteWebhook, ownName, readRole } from "./parts.js";
import { isEquivalent } from "./policies.js";
import { checkReceiver, prepareQueue, prepareReceiver, refusePullQueues } from "./receivers.js";
import { deleteRole } from "./removal.js";
import { checkOwnership, pruneRole, putRole } from "./setup.js";

/** @typedef {import("./calls.js").Changes} Changes */
/** @typedef {ReturnType<typeof subscriberParts>} Parts */

/**
 * @typedef {object} Wanted
 * @property {string} bus
 * @property {string} pattern Empty for all events.
 * @property {import("./receivers.js").Receiver} receiver
 * @property {string} letters The name of a queue, or empty.
 * @property {import("../ui/position.js").Position} start
 * @property {boolean} isOrdered
 */

/** @param {string} name */
export function subscriberParts(name) {
  const mark = `Created by busbar subscription for the subscriber ${name} in ${tenant().region}`;
  return {
    name,
    Name: `subscriber-${name}`,
    mark,
    policyName: ownName,
    // The ID of the subscriber is not known before it exists.
    fromItsRules: { ArnLike: { "aws:SourceArn": ownArn("events", `subscriber/${name}/*`) } },
    /** @param {Fields} [resource] */
    isOwn: (resource) => resource?.Description === mark,
  };
}

/**
 * @param {string} name Of the subscription.
 * @param {boolean} isOrdered
 */
export const pullQueueName = (name, isOrdered) => name.replaceAll(".", "_") + (isOrdered ? ".fifo" : "");

/** @param {Parts} parts */
async function readLocal({ Name }) {
  const [role, connection, destination] = await Promise.all([
    readRole(Name),
    read("events", "DescribeConnection", { Name }),
    read("events", "DescribeApiDestination", { Name }),
  ]);
  return { role, connection, destination };
}

/** @param {Wanted["start"]} start Any but `latest`. */
function pointInTime(start) {
  if (typeof start === "object") return { PointType: "SEQUENCE", StartingSequence: start.sequence };
  return start === "start" ? { PointType: "HORIZON" } : { PointType: "TIMESTAMP", StartingPoint: start };
}

/**
 * @param {Changes} changes
 * @param {Parts} parts
 * @param {Wanted} wanted
 * @param {string} TargetArn
 */
function create(changes, { name, Name, mark }, { bus, pattern, receiver, letters, start, isOrdered }, TargetArn) {
  return changes.make("eventbridgev2", "CreateSubscriber", {
    Name: name,
    EventBusArn: bus,
    Description: mark,
    Type: isOrdered || receiver.queue?.endsWith(".fifo") ? "FIFO" : "UNORDERED",
    InvokeConfiguration: { TargetArn, RoleArn: ownArn("iam", `role/${Name}`) },
    // The receiver gets one event and not an array, as from a classic bus.
    ...(!receiver.queue && { BatchConfiguration: { MaxBatchSize: 1 } }),
    ...(pattern && { FilterConfiguration: { Filters: [{ Scope: "DATA", Pattern: pattern }] } }),
    ...(letters && { OnFailureConfiguration: { Arn: ownArn("sqs", letters) } }),
    ...(start !== "latest" && { StartingPosition: "POINT_IN_TIME", PointInTimeConfiguration: pointInTime(start) }),
  });
}

/**
 * Keeps what the user has added, such as a retry policy, a transformer or a filter on metadata.
 * @param {Changes} changes
 * @param {Fields} present
 * @param {Wanted} wanted
 */
async function update(changes, { SubscriberArn, FilterConfiguration, OnFailureConfiguration }, { pattern, letters }) {
  /** @type {Fields[]} */
  const former = FilterConfiguration?.Filters ?? [];
  const own = pattern ? [{ Scope: "DATA", Pattern: pattern }] : [];
  const Filters = [...own, ...former.filter(({ Scope }) => Scope !== "DATA")];
  const Arn = letters ? ownArn("sqs", letters) : undefined;
  const changed = {
    ...(!isEquivalent(Filters, former) && { FilterConfiguration: Filters.length > 0 ? { Filters } : {} }),
    ...(OnFailureConfiguration?.Arn !== Arn && { OnFailureConfiguration: { Arn } }),
  };
  if (Object.keys(changed).length > 0)
    await changes.make("eventbridgev2", "UpdateSubscriber", { SubscriberArn, ...changed });
}

/**
 * Creates a subscription, or repairs and changes one. An existing one keeps its bus, receiver, order and position.
 * @param {Changes} changes
 * @param {Parts} parts
 * @param {Wanted} wanted
 * @param {string} [SubscriberArn] Of the one to change.
 */
export async function putSubscriber(changes, parts, wanted, SubscriberArn) {
  const { bus, receiver, letters } = wanted;
  if (!/^[a-z\d]/i.test(parts.name)) throw new Error("The name must begin with a letter or a digit.");
  const present = SubscriberArn && (await read("eventbridgev2", "DescribeSubscriber", { SubscriberArn }));
  if (SubscriberArn && !present) throw new Error("The subscription has been deleted.");
  const similar = present ? undefined : await read("eventbridgev2", "ListSubscribers", { NamePrefix: parts.name });
  if (similar?.Subscribers?.some((/** @type {Fields} */ one) => one.Name === parts.name))
    throw new Error(`You have a subscription ${parts.name} already. Edit it, or choose another name.`);
  const local = await readLocal(parts);
  checkOwnership(parts, local, receiver);
  await checkReceiver(receiver);
  await refusePullQueues(letters);

  const prepared = await prepareReceiver(changes, parts, local, receiver);
  if (present && !changes.isPreview && prepared.fields.Arn !== present.InvokeConfiguration.TargetArn)
    throw new Error("Its webhook has been deleted, and a subscription cannot change its receiver. Create another one.");
  const grants = [...prepared.grants, ...(letters ? await prepareQueue(changes, letters) : [])];
  const held = await putRole(changes, parts, local.role, grants);
  try {
    await (present ? update(changes, present, wanted) : create(changes, parts, wanted, prepared.fields.Arn));
  } catch (error) {
    // No page would show the role of a subscriber that was refused.
    const isRefused = error instanceof APIError && error.status >= 400 && error.status < 500;
    if (isRefused && !present && !local.role) await deleteRole(changes, parts.Name).catch(() => Promise.reject(error));
    const owner = bus.split(":")[4];
    if (!isDeniedByResource(error) || owner === tenant().account) throw error;
    throw new Error(
      `The bus does not allow this. If its ARN is right, ask account ${owner} to run: busbar subscription allow ${bus} --account ${tenant().account}`,
    );
  }
  await pruneRole(changes, parts, held, grants);
  if (!receiver.url) await deleteWebhook(changes, parts, local);
  else if (receiver.connection && receiver.connection !== parts.Name) await deleteConnection(changes, parts, local);
}

/**
 * What the deletion of a subscriber would leave unread, as a sentence; nothing if it has read all.
 * @param {string} subscriber
 */
async function unreadWarning(subscriber) {
  const unknown = "Its lag is unknown, so it may have unread events. They will not be delivered.";
  const status = await read("inspect", "GetSubscriberStatus", { subscriber }).catch((error) =>
    isDenied(error) ? /** @type {Fields} */ ({}) : Promise.reject(error),
  );
  if (!status || status.state === "revoked" || status.state === "ended" || status.wait?.cause === "bus") return "";
  if (status.lagEvents === undefined) return unknown;
  return status.lagEvents > 0 ? `It is ${count(status.lagEvents, "event")} behind. They will not be delivered.` : "";
}

/**
 * Deletes a subscriber, and the role and webhook that were made for it. Queues stay, because they hold data.
 * @param {Changes} changes
 * @param {Fields} subscriber As DescribeSubscriber returns it.
 */
export async function deleteSubscriber(changes, subscriber) {
  const { Name, SubscriberArn } = subscriber;
  const parts = subscriberParts(Name);
  const unread = changes.isPreview && (await unreadWarning(SubscriberArn));
  if (unread) changes.warnings.push(unread);
  const local =
    parts.isOwn(subscriber) &&
    (await readLocal(parts).catch((error) => {
      if (!isDenied(error)) throw error;
      changes.warnings.push(`The role and any webhook ${parts.Name} stay: ${error.message}`);
    }));
  // A repetition goes on where a failure has stopped it.
  if (await read("eventbridgev2", "DescribeSubscriber", { SubscriberArn }))
    await changes.make("eventbridgev2", "DeleteSubscriber", { SubscriberArn });
  if (!local) return;
  await deleteWebhook(changes, parts, local);
  if (parts.isOwn(local.role)) await deleteRole(changes, parts.Name);
}
