// The names of accounts beside their IDs. The node tells only those that this account may know.
import { call } from "../api/client.js";
import { currentSession } from "../api/session.js";
import { fill, h } from "./dom.js";

const [perCall, keptMilliseconds] = [100, 60000];
/** @type {Map<string, { name?: string, time: number, reading: Promise<string | undefined> }>} */
const known = new Map();
/** @type {{ accounts: string[], names: Promise<Fields> } | undefined} */
let batch;

/**
 * The IDs that a page asks for at once share a call. After a failure, the IDs are enough.
 * @param {string} id
 * @returns {Promise<string | undefined>}
 */
async function read(id) {
  if (!batch || batch.accounts.length === perCall) {
    /** @type {string[]} */
    const accounts = [];
    const names = Promise.resolve().then(async () => {
      batch = undefined;
      return (await call("inspect", "ListAccountNames", { accounts }).catch(() => ({}))).names ?? {};
    });
    batch = { accounts, names };
  }
  batch.accounts.push(id);
  return (await batch.names)[id];
}

/**
 * An element that is drawn again when the name arrives.
 * @param {string} id Any other text has no name.
 * @param {(name?: string) => Content} show
 */
export function named(id, show) {
  const element = h("span", "", show(known.get(id)?.name));
  if (!/^\d{12}$/.test(id) || currentSession()?.kind !== "tenant") return element;
  const last = known.get(id);
  const entry =
    last && Date.now() - last.time < keptMilliseconds ? last : { ...last, time: Date.now(), reading: read(id) };
  known.set(id, entry);
  entry.reading.then((name) => {
    entry.name = name;
    fill(element, show(name));
  });
  return element;
}

/** @param {string} id */
export const account = (id) => named(id, (name) => (name ? [name, " ", h("span", "muted", `(${id})`)] : id));
