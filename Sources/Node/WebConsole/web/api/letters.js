// Goes through the dead letters of a queue, a page at a time, and adds up the pages.
import { call } from "./client.js";

/** @type {Record<string, string>} */
const ofSubscription = {
  GetDeadLetterCauses: "GetSubscriptionLetterCauses",
  PeekDeadLetters: "PeekSubscriptionLetters",
  TestRedrive: "TestSubscriptionRedrive",
  RedriveDeadLetters: "RedriveSubscriptionLetters",
};

/**
 * The letters of a subscription lie with the owner of the bus, and the ARN of its rule stands for their queue.
 * @param {string} queue
 */
export const isSubscription = (queue) => /^arn:[^:]*:events:/.test(queue);

/**
 * @param {string} operation One for a queue. A subscription's letters cannot be purged or sent elsewhere.
 * @param {Fields} fields
 */
export function callLetters(operation, fields) {
  const { queue, ...rest } = fields;
  if (!isSubscription(queue)) return call("inspect", operation, fields);
  return call("inspect", ofSubscription[operation], { ...rest, rule: queue }, undefined, queue.split(":")[3]);
}

export class LetterWalk {
  /**
   * @param {string} operation
   * @param {Fields} choice The queue, and which of its letters.
   */
  constructor(operation, choice) {
    this.operation = operation;
    this.input = { ...choice };
    /** @type {Map<string, LetterGroup>} */
    this.byCause = new Map();
    this.done = 0;
    this.received = 0;
    this.others = 0;
    this.withheld = 0;
    this.isComplete = false;
    /** Why the node asks for a pause. */
    this.wait = "";
  }

  /** The largest first. */
  get groups() {
    return [...this.byCause.values()].sort((left, right) => right.count - left.count);
  }

  /** @param {(group: LetterGroup) => unknown} [isMeant] */
  count(isMeant = () => true) {
    return this.groups.filter(isMeant).reduce((sum, group) => sum + group.count, 0);
  }

  /**
   * @param {AbortSignal} signal
   * @param {() => void} onPage
   * @param {number} [pages]
   */
  async run(signal, onPage, pages = Infinity) {
    for (let page = 0; page < pages && !this.isComplete && !signal.aborted; page++) {
      this.add(await callLetters(this.operation, this.input));
      onPage();
      if (this.wait) await new Promise((resolve) => setTimeout(resolve, 250));
    }
  }

  /** @param {Fields} page */
  add(page) {
    // With the end of the first page, letters that fail again are left alone.
    Object.assign(this.input, { after: page.cursor, end: page.end });
    this.isComplete = page.isLast;
    this.wait = page.wait ?? "";
    this.done += page.done;
    this.received += page.received;
    this.others += page.others;
    this.withheld += page.withheld ?? 0;
    for (const group of page.groups) {
      const key = JSON.stringify([group.reason, group.rule, group.target, group.obstacle]);
      const { count = 0, oldest = Infinity } = this.byCause.get(key) ?? {};
      this.byCause.set(key, { ...group, count: count + group.count, oldest: Math.min(oldest, group.oldest) });
    }
  }
}
