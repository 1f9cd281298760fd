// Where the events of a subscription end: a queue, a function or a webhook.
import { ownArn } from "../api/catalog.js";
import { read } from "./calls.js";
import { isPullQueue, queueAttributes } from "./parts.js";
import { allowing } from "./policies.js";

/** @typedef {import("./calls.js").Changes} Changes */
/** @typedef {{ Name: string, mark: string, outer?: { Name: string } }} Parts */
/** @typedef {Pick<import("./parts.js").Local, "connection" | "destination">} Local */

/**
 * It has one of `queue`, `function` and `url`.
 * @typedef {object} Receiver
 * @property {string} [queue]
 * @property {boolean} [isPull] Whether the queue must be a pull queue.
 * @property {string} [function]
 * @property {string} [url]
 * @property {string} [connection] Its name. Without one, the subscription has its own, which signs the requests.
 * @property {() => string} newSecret
 * @property {(secret: string) => void} showSecret Called once the connection has the secret.
 */

/** @param {string} queue */
const attributesFor = (queue) => (queue.endsWith(".fifo") ? { FifoQueue: "true" } : undefined);

/** @param {string} Name */
async function connectionArn(Name) {
  const connection = await read("events", "DescribeConnection", { Name });
  if (!connection) throw new Error(`There is no connection ${Name}. Create it under Destinations.`);
  return connection.ConnectionArn;
}

/**
 * Refuses a receiver that must exist beforehand and does not.
 * @param {Receiver} receiver
 */
export async function checkReceiver({ function: FunctionName, connection, queue, isPull }) {
  if (queue && isPull && (await isPullQueue(queue)) === false)
    throw new Error(`You have a queue ${queue} already, which is no pull queue. Choose another name.`);
  if (connection) await connectionArn(connection);
  if (FunctionName && !(await read("lambda", "GetFunctionConfiguration", { FunctionName })))
    throw new Error(`There is no function ${FunctionName}.`);
}

/** @param {(string | undefined)[]} queues The names of queues that are to get copies or dead letters. */
export async function refusePullQueues(...queues) {
  for (const queue of queues)
    if (queue && (await isPullQueue(queue)))
      throw new Error(`${queue} is a pull queue, which takes only the events of its subscriber. Choose another queue.`);
}

/**
 * @param {Changes} changes
 * @param {string} QueueName
 */
async function ensurePullQueue(changes, QueueName) {
  if (await isPullQueue(QueueName)) return;
  const input = { QueueName, Attributes: attributesFor(QueueName), tags: { "busbar:pull": "true" } };
  await changes.make("sqs", "CreateQueue", input);
  if (!changes.isPreview && !(await isPullQueue(QueueName)))
    throw new Error(
      `The node must be upgraded first. It has made ${QueueName} an ordinary queue, which you can delete.`,
    );
}

/**
 * Returns the attributes of a queue that has existed.
 * @param {Changes} changes
 * @param {string} QueueName
 * @param {string} [region]
 */
export async function ensureQueue(changes, QueueName, region) {
  const present = await queueAttributes(QueueName, region);
  if (!present) await changes.make("sqs", "CreateQueue", { QueueName, Attributes: attributesFor(QueueName) }, region);
  return present;
}

/**
 * @param {Changes} changes
 * @param {Parts} parts
 * @param {Receiver} receiver
 */
async function createConnection(changes, { Name, mark }, { newSecret, showSecret }) {
  const secret = changes.isPreview ? "SECRET" : newSecret();
  const AuthParameters = { ApiKeyAuthParameters: { ApiKeyName: "webhook-signature", ApiKeyValue: secret } };
  const input = { Name, Description: mark, AuthorizationType: "API_KEY", AuthParameters };
  const { ConnectionArn } = await changes.make("events", "CreateConnection", input);
  // At once, because a later call may fail, and a repetition cannot read the secret.
  if (!changes.isPreview) showSecret(secret);
  return ConnectionArn ?? ownArn("events", `connection/${Name}/ID`);
}

/**
 * @param {Changes} changes
 * @param {Parts} parts
 * @param {Local} local
 * @param {Receiver} receiver
 * @returns {Promise<string>}
 */
async function putWebhook(changes, parts, local, receiver) {
  const ConnectionArn = receiver.connection
    ? await connectionArn(receiver.connection)
    : (local.connection?.ConnectionArn ?? (await createConnection(changes, parts, receiver)));
  const input = { Name: parts.Name, InvocationEndpoint: receiver.url, ConnectionArn };
  const created = { ...input, HttpMethod: "POST", Description: parts.mark };
  const present = local.destination;
  if (present && Object.entries(input).some(([key, value]) => present[key] !== value))
    await changes.make("events", "UpdateApiDestination", input);
  const { ApiDestinationArn } = present ?? (await changes.make("events", "CreateApiDestination", created));
  return ApiDestinationArn ?? ownArn("events", `api-destination/${parts.Name}/ID`);
}

/**
 * Creates what the receiver lacks. Returns the fields of its target, and what the role needs.
 * @param {Changes} changes
 * @param {Parts} parts
 * @param {Local} local
 * @param {Receiver} receiver
 * @returns {Promise<{ fields: Fields, grants: Fields[] }>}
 */
export async function prepareReceiver(changes, parts, local, receiver) {
  const { queue, url } = receiver;
  if (!queue) {
    const Arn = url
      ? await putWebhook(changes, parts, local, receiver)
      : ownArn("lambda", `function:${receiver.function}`);
    return { fields: { Arn }, grants: [allowing(url ? "events:InvokeApiDestination" : "lambda:InvokeFunction", Arn)] };
  }
  if (receiver.isPull) await ensurePullQueue(changes, queue);
  const SqsParameters = queue.endsWith(".fifo") ? { MessageGroupId: parts.outer?.Name } : undefined;
  const grants = await (receiver.isPull
    ? queueGrants(queue, await queueAttributes(queue))
    : prepareQueue(changes, queue));
  return { fields: { Arn: ownArn("sqs", queue), SqsParameters }, grants };
}

/**
 * Creates a queue if it is missing, and returns what a role needs to send to it.
 * @param {Changes} changes
 * @param {string} queue
 */
export const prepareQueue = async (changes, queue) => queueGrants(queue, await ensureQueue(changes, queue));

/**
 * @param {string} queue
 * @param {Fields} [attributes]
 */
async function queueGrants(queue, attributes) {
  const KeyId = attributes?.KmsMasterKeyId;
  const key = KeyId && !KeyId.startsWith("alias/aws/") && (await read("kms", "DescribeKey", { KeyId }));
  const keyGrants = key ? [allowing(["kms:GenerateDataKey", "kms:Decrypt"], key.KeyMetadata.Arn)] : [];
  return [allowing("sqs:SendMessage", ownArn("sqs", queue)), ...keyGrants];
}
