// The catalog: the buses that the account may subscribe to, and what each offers.
import { describeOffer, listOffers, presenceText, publishedFields, typeName, typePattern } from "../api/offers.js";
import { tenant } from "../api/session.js";
import { plainDescription } from "../subscriptions/parts.js";
import { account } from "../ui/accounts.js";
import { code } from "../ui/code.js";
import { dialog } from "../ui/dialog.js";
import { h } from "../ui/dom.js";
import { count, number, relative, sentence } from "../ui/format.js";
import { pretty } from "../ui/json.js";
import { lazy } from "../ui/live.js";
import { href } from "../ui/names.js";
import { isFound, searchBox, slice } from "../ui/search.js";
import { table } from "../ui/table.js";
import { actions, badge, button, card, disclosure, empty, heading, link, muted, padded } from "../ui/widgets.js";
import { silentNotice } from "./filter-builder.js";
import { editSubscription } from "./subscription-form.js";

/** @param {Fields} bus */
const kindBadge = ({ kind }) => badge(kind === "retained" ? "info" : "plain", sentence(kind));

/**
 * An account adds rules to its own classic buses instead.
 * @param {Fields} offer
 * @param {string} pattern
 * @param {string} [style]
 */
const subscribeButton = ({ bus, kind, owner }, pattern, style) =>
  (kind === "retained" || owner !== tenant().account) &&
  button("Subscribe", () => editSubscription({ bus, pattern }, () => location.assign("#/subscriptions")), style);

/** @param {View} view */
export async function offersPage(view) {
  const search = view.query.get("search") || undefined;
  const list = lazy(async () => {
    const { buses, silentCells, isPartial } = await listOffers(search, view.signal);
    const { rows, footer } = slice(view, buses);
    const listed = table(rows, [
      { title: "Bus", cell: ({ bus, name }) => link(href(["catalog", bus]), name) },
      { title: "Kind", cell: kindBadge },
      { title: "Owner", cell: ({ owner }) => (owner === tenant().account ? "You" : account(owner)) },
      { title: "Region", cell: ({ region }) => h("span", { title: region }, region) },
      { title: "Description", cell: ({ description }) => description && muted(plainDescription(description)) },
    ]);
    const none = empty("No buses", "A bus appears here once its owner allows your account to subscribe.");
    const more = isPartial && h("footer", "muted", "There are more buses than these. Search for them.");
    return [silentCells.length > 0 && padded(silentNotice(silentCells)), listed ?? none, footer, more];
  });
  return [
    heading("Catalog", "The buses that you may subscribe to, in all cells."),
    card("Buses", list, searchBox(view, "Search buses")),
  ];
}

/**
 * @param {string} bus
 * @param {Fields} type
 */
function showSchema(bus, type) {
  const { source, detailType } = type;
  const content = lazy(async () => {
    const { types } = await describeOffer(bus, { source, detailType, schemas: true });
    const schema = types.find((one) => typeName(one) === typeName(type))?.schema;
    if (!schema) return muted("The sample has no such events any more.");
    const file = `data:application/schema+json,${encodeURIComponent(pretty(schema))}`;
    const download = `${detailType ?? "events"}.schema.json`;
    return [actions(h("a", { class: "button", href: file, download }, "Download")), code(schema)];
  });
  dialog(`JSON Schema of ${typeName(type)}`, content);
}

/**
 * @param {Fields} offer
 * @param {Fields} type
 */
function typeCard(offer, type) {
  const { eventsPerHour: rate, lastSeen, sampled, example, metadata = [] } = type;
  const pace = rate >= 10 ? `${number(Math.round(rate))} an hour` : `${number(rate * 24)} a day`;
  const keys = metadata.map((/** @type {Fields} */ one) => ({ ...one, note: "metadata" }));
  /** @type {Column<Fields>[]} */
  const columns = [
    { title: "Field", cell: ({ path, note }) => [h("code", "", path), note && [" ", badge("plain", note)]] },
    { title: "Type", cell: ({ types }) => types.join(" or ") },
    { title: "Present", cell: presenceText, isNumber: true },
    { title: "Last seen", cell: (one) => relative(one.lastSeen) },
    { title: "Examples", cell: ({ examples = [] }) => h("span", "muted clamp", examples.join(", ")) },
  ];
  const about = padded(
    muted(`About ${pace}, the last `, relative(lastSeen), `. From a sample of ${count(sampled, "event")}.`),
    type.isPartial && muted("Some fields exceed the limits of the catalog."),
    example && disclosure("An example", () => code(example)),
  );
  const fields = table([...publishedFields(type), ...keys], offer.kind === "retained" ? columns : columns.slice(0, -1));
  return card(
    typeName(type),
    [about, fields],
    [
      type.fields.length > 0 && button("JSON Schema", () => showSchema(offer.bus, type)),
      type.source !== undefined && subscribeButton(offer, typePattern(type)),
    ],
  );
}

/** @param {View} view */
export async function offerPage(view) {
  const offer = await describeOffer(view.params[0], {}, view.signal);
  const found = offer.types.filter((type) =>
    isFound(view, typeName(type), ...type.fields.map((/** @type {Fields} */ { path }) => path)),
  );
  const { rows, footer } = slice(view, found);
  const reason = offer.kind === "retained" ? "has no such events for you" : "has had none since its node started";
  return [
    heading(
      offer.name,
      [kindBadge(offer), " ", offer.description && [offer.description, h("br")], offer.bus],
      [searchBox(view, "Search fields"), subscribeButton(offer, "", "primary")],
      link("#/catalog", "Catalog"),
    ),
    rows.map((type) => typeCard(offer, type)),
    found.length === 0 && card("Types of events", empty("No events", `The bus ${reason}.`)),
    offer.isPartial && muted("The bus has more types than the catalog holds."),
    footer,
  ];
}
