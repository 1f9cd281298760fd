// The buses that the account may subscribe to, and the types of their events.
import { call } from "./client.js";

/**
 * @param {string} [search]
 * @param {AbortSignal} [signal]
 * @returns {Promise<{ buses: Fields[], silentCells: Fields[], isPartial: boolean }>}
 */
export const listOffers = (search, signal) => call("inspect", "ListCatalog", { search }, signal);

/**
 * @param {string} bus
 * @param {Fields} [choice] Further fields of the call.
 * @param {AbortSignal} [signal]
 * @returns {Promise<Fields & { types: Fields[] }>}
 */
export const describeOffer = (bus, choice, signal) => call("inspect", "DescribeCatalog", { bus, ...choice }, signal);

/** @param {Fields} type */
export const typeName = ({ source, detailType, contentType }) => contentType ?? `${detailType} from ${source}`;

/**
 * The fields that the publisher has chosen, without the members that every envelope has.
 * @param {Fields} type
 * @returns {Fields[]}
 */
export const publishedFields = ({ source, fields }) =>
  fields.filter((/** @type {Fields} */ { path }) => source === undefined || path.startsWith("detail."));

/** @param {Fields} field */
export const presenceText = ({ presence }) => (presence < 0.01 ? "< 1 %" : `${Math.floor(presence * 100 + 0.001)} %`);

/**
 * The pattern for all events of a type. Raw events have no field that tells their type.
 * @param {Fields} type
 */
export const typePattern = ({ source, detailType }) =>
  source === undefined ? "" : JSON.stringify({ source: [source], "detail-type": [detailType] });
