// What the map shows of retained buses: those of the account, and those of others that it subscribes to.
import { call } from "./client.js";
import { isDenied } from "./http.js";
import { readPolicy, readRetainedBuses, readSubscribers } from "./retained.js";

const [mostBuses, mostSubscribers] = [10, 8];
/** The node takes only a few such calls of an account at a time. */
const busesAtOnce = 2;

/** Returns a function that reads the present state. It never fails: what cannot be read is a `problem`. */
export function retainedMapReader() {
  /** @type {Map<string, Promise<any>>} */
  const kept = new Map();
  /** @type {string | undefined} */
  let problem;
  /**
   * Each refusal is written to the audit log, so none is repeated.
   * @template Result
   * @param {string} key
   * @param {() => Promise<Result>} read
   * @param {boolean} [isSteady] Whether to keep the result.
   * @returns {Promise<Result | undefined>}
   */
  async function attempt(key, read, isSteady = false) {
    const reading = kept.get(key) ?? read();
    try {
      const result = await reading;
      if (isSteady) kept.set(key, reading);
      return result;
    } catch (error) {
      if (isDenied(error)) kept.set(key, reading);
      problem = /** @type {Error} */ (error).message;
      return undefined;
    }
  }
  /** @param {string} bus */
  async function readOwn(bus) {
    const [log, page, access] = await Promise.all([
      attempt(`log ${bus}`, () => call("inspect", "GetRetainedBus", { bus })),
      attempt(`readers ${bus}`, () => call("inspect", "ListBusSubscribers", { bus, limit: mostSubscribers })),
      attempt(`policy ${bus}`, () => readPolicy(bus), true),
    ]);
    return { arn: bus, log, policy: access?.Policy, subscribers: page?.subscribers, hasMore: Boolean(page?.cursor) };
  }
  /**
   * @param {string} arn
   * @param {Fields[]} all The account's subscribers.
   */
  async function readForeign(arn, all) {
    const own = all.filter((one) => one.EventBusArn === arn);
    const statuses = own
      .slice(0, mostSubscribers)
      .map(({ SubscriberArn: subscriber }) =>
        attempt(subscriber, () => call("inspect", "GetSubscriberStatus", { subscriber })),
      );
    return { arn, subscribers: (await Promise.all(statuses)).filter(Boolean), hasMore: own.length > mostSubscribers };
  }
  /** @returns {Promise<RetainedMap>} */
  return async () => {
    problem = undefined;
    /** @type {(Fields[] | undefined)[]} */
    const [listed = [], subscribers = []] = await Promise.all([
      attempt("buses", readRetainedBuses),
      attempt("subscribers", () => readSubscribers(100)),
    ]);
    const own = listed.map((bus) => bus.EventBusArn);
    const foreign = [...new Set(subscribers.map((one) => one.EventBusArn))].filter((arn) => !own.includes(arn));
    const readers = [
      ...own.slice(0, mostBuses).map((arn) => () => readOwn(arn)),
      ...foreign.slice(0, mostBuses).map((arn) => () => readForeign(arn, subscribers)),
    ];
    /** @type {RetainedMap["buses"]} */
    const buses = [];
    while (readers.length > 0) buses.push(...(await Promise.all(readers.splice(0, busesAtOnce).map((read) => read()))));
    const hasMoreSubscribers = foreign.length > mostBuses || subscribers.length >= 100;
    return { buses, moreBuses: Math.max(0, own.length - mostBuses), hasMoreSubscribers, problem };
  };
}
