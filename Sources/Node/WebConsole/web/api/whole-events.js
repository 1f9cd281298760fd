// Finds the whole of an event, to send it again. The history has only an excerpt, which must never be sent.
import { call } from "./client.js";
import { isDenied } from "./http.js";
import { samples, toSample } from "./samples.js";

const wholeOrigins = ["tailed", "archived", "sent"];
const mostArchives = 3;
const mostPages = 5;
/** An archive orders events by their own time, which is usually that of their arrival. */
const marginSeconds = 60;

/**
 * @param {string} archive
 * @param {string} id
 * @param {number} seconds
 * @returns {Promise<string | undefined>}
 */
async function searchArchive(archive, id, seconds) {
  const period = { from: Math.floor(seconds - marginSeconds), before: Math.ceil(seconds + marginSeconds) };
  /** @type {string | undefined} */
  let after;
  for (let count = 0; count === 0 || (after && count < mostPages); count++) {
    const page = await call("inspect", "SearchArchive", {
      archive,
      pattern: JSON.stringify({ id: [id] }),
      ...period,
      after,
      limit: 1,
    });
    if (page.events.length > 0) return page.events[0];
    after = page.cursor;
  }
  return undefined;
}

/**
 * @param {Fields} arrival
 * @param {string} id
 */
async function archived({ bus, time, event }, id) {
  const seconds = Date.parse(event.time ?? time) / 1000;
  if (Number.isNaN(seconds)) return undefined;
  /** @type {{ Archives: Fields[] }} */
  const { Archives } = await call("events", "ListArchives", { Limit: 100 });
  for (const { ArchiveName } of Archives.filter((one) => one.EventSourceArn === bus).slice(0, mostArchives)) {
    const text = await searchArchive(ArchiveName, id, seconds);
    if (text) return toSample(text, "archived");
  }
  return undefined;
}

/**
 * The event of an arrival, if this tab has seen it or an archive has it. A story leaves out the buses that hide fields from the caller.
 * @param {Fields} story
 * @param {number} index
 */
export async function wholeEventOf({ id, buses }, index) {
  const arrival = buses[index];
  if (!arrival || id.startsWith("ref-")) return undefined;
  const seen = samples(arrival.bus.split(":event-bus/")[1]);
  const event =
    seen.find((sample) => sample.id === id && wholeOrigins.includes(sample.origin)) ??
    (await archived(arrival, id).catch((error) => (isDenied(error) ? undefined : Promise.reject(error))));
  // PutEvents refuses the sources of services.
  return event?.fields.source.startsWith("aws.") ? undefined : event;
}

/**
 * @param {string} bus
 * @param {string} id
 */
export async function findWholeEvent(bus, id) {
  /** @type {{ buses: Fields[] }} */
  const story = await call("inspect", "ExplainEvent", { id });
  return wholeEventOf(
    story,
    story.buses.findIndex((one) => one.bus.endsWith(`:event-bus/${bus}`)),
  );
}
