// The dialogs that create and change a source, and that show its secret.
import { listBuses, listStandardQueues, ownArn } from "../api/catalog.js";
import { brokerChanges, brokerFields, textArea } from "../ui/broker-fields.js";
import { choice } from "../ui/choice.js";
import { formDialog, secretDialog } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { advanced, field, input, pair, required, secret, select } from "../ui/forms.js";
import { href } from "../ui/names.js";
import { actions, button, notice } from "../ui/widgets.js";

/** @typedef {Record<string, string>} Values */
/** @typedef {{ label: string, needs?: string[], takes: string[], secretHint?: string }} Kind */

const naming = ["Sources", "DetailType", "DetailTypeFrom", "KeepHeaders"];
const timed = [...naming, "ToleranceSeconds"];
const signature = ["Algorithm", "Encoding", "SignaturePrefix", "SignedText", "TimestampHeader", "TimestampPrefix"];

/**
 * Each kind with the settings that it needs, and its optional ones.
 * @type {Record<string, Kind>}
 */
export const kinds = {
  github: { label: "GitHub", takes: naming },
  stripe: {
    label: "Stripe",
    takes: timed,
    secretHint: "Stripe chooses it once it has the URL. Leave this empty for now, and then rotate to Stripe's.",
  },
  slack: { label: "Slack", takes: timed, secretHint: "The signing secret of the app." },
  shopify: { label: "Shopify", takes: naming, secretHint: "The app's client secret, or that of the store's webhooks." },
  standard: { label: "Standard Webhooks or Svix", takes: timed },
  hmac: {
    label: "Other HMAC signature",
    needs: ["Header"],
    takes: [...signature, "Delimiter", "SecretEncoding", ...timed, "IdFrom"],
  },
  bearer: { label: "Bearer token", takes: [...naming, "IdFrom", "Header"] },
  basic: { label: "HTTP Basic", needs: ["User"], takes: [...naming, "IdFrom"] },
  s3: { label: "S3 bucket notifications", takes: ["Header"] },
  aws: { label: "Events forwarded from AWS", needs: ["Sources"], takes: ["Header"] },
  mqtt: {
    label: "MQTT broker",
    needs: ["Topics"],
    takes: ["Sources", "DetailType", "TrimNul", "MinimumSessionSeconds"],
  },
};

/** @type {Record<string, [label: string, hint?: string, options?: Values]>} */
const settings = {
  Sources: ["Event source", "The field source of the events."],
  DetailType: ["Detail type", "A fixed detail-type for the events."],
  DetailTypeFrom: ["Detail type from", "A header, or a field like $.type."],
  IdFrom: ["Delivery id from", "A header, or a field like $.id. A repeated id makes no second event."],
  Header: ["Header", "The header with the signature or the secret."],
  KeepHeaders: ["Headers to keep", "One on each line. Events have them in detail.busbar-headers."],
  User: ["User name"],
  ToleranceSeconds: ["Tolerance in seconds", "The greatest age of a signed timestamp. By default 300."],
  Algorithm: ["Hash function", "", { "": "SHA-256", sha1: "SHA-1", sha512: "SHA-512" }],
  Encoding: ["Encoding of the signature", "", { "": "Hexadecimal", base64: "Base64" }],
  SecretEncoding: ["Encoding of the secret", "", { "": "None", base64: "Base64" }],
  Delimiter: [
    "Between the header's entries",
    "",
    { "": "Nothing", ",": "Comma", ";": "Semicolon", " ": "Space", "|": "Bar" },
  ],
  SignaturePrefix: ["Prefix of the signature", "Such as sha256=."],
  SignedText: ["Signed text", "With {body}, {timestamp} and {id}. By default {body}."],
  TimestampHeader: ["Header with the timestamp", "In seconds since 1970."],
  TimestampPrefix: ["Prefix of the timestamp", "If it is in the signature's header, such as t=."],
  TrimNul: ["Trailing NUL bytes", "Some devices end JSON with one.", { "": "Keep", true: "Remove from JSON and text" }],
  MinimumSessionSeconds: ["Shortest session in seconds", "A broker that keeps the session for less is a problem."],
  Topics: ["Topic filters", "One on each line, such as shop/+/freezer/#."],
};

/**
 * The settings that are numbers.
 * @type {Record<string, number>}
 */
const maxima = { ToleranceSeconds: 86400, MinimumSessionSeconds: 4294967295 };

/** @param {string} name */
export const settingLabel = (name) => settings[name]?.[0] ?? name;

/**
 * @param {string} kind
 * @param {string} name
 * @param {string | string[] | number | undefined} stored
 */
function settingField(kind, name, stored) {
  const [label, hint, options] = settings[name];
  const text = [stored].flat().join("\n");
  const attributes = { required: kinds[kind].needs?.includes(name), "data-setting": true };
  if (name === "Topics" || name === "KeepHeaders") return field(label, textArea(name, text, attributes), hint);
  if (name === "Sources" && kind === "aws") {
    const rule = "One on each line, such as aws.ec2. The operator must allow each.";
    return field("Event sources", textArea(name, text, attributes), rule);
  }
  const number = name in maxima && { type: "number", min: 1, max: maxima[name] };
  const control = options ? select(name, options, text.toLowerCase()) : input(name, text, { ...attributes, ...number });
  control.dataset.setting = "";
  return field(label, control, hint);
}

/**
 * @param {string} kind
 * @param {Fields} [source]
 */
function kindFields(kind, source) {
  const { needs = [], takes, secretHint } = kinds[kind];
  const fields = (/** @type {string[]} */ names) =>
    names.map((name) => settingField(kind, name, source?.Settings[name]));
  const optional = advanced("More settings", pair(fields(takes)));
  if (kind !== "mqtt") return [fields(needs), !source && secretField(secretHint, isGiven(kind)), optional];
  const queue = source?.Settings.DeadLetterQueue;
  const letters = choice("Dead-letter queue", "DeadLetterQueue", queue && ownArn("sqs", queue), {
    load: listStandardQueues,
    none: "None",
    hint: "For messages that can never become events. Without one, they are kept, unless keeping is turned off.",
  });
  return [brokerFields(source), fields(needs), letters.element, optional];
}

/**
 * Whether the sender has its secret before it knows the URL.
 * @param {string} kind
 */
const isGiven = (kind) => kind === "slack" || kind === "shopify";

/**
 * @param {string | undefined} hint
 * @param {boolean} isRequired
 */
const secretField = (hint, isRequired) =>
  field(
    "Secret",
    secret("Secret", false, { required: isRequired }),
    hint ?? "Leave it empty to have one generated, or give at least 16 characters.",
  );

/**
 * Returns a function that tells what the user has changed, so that an update leaves all other settings alone.
 * @param {Element} part
 * @param {Fields} [stored]
 */
function watchSettings(part, stored = {}) {
  const controls = /** @type {HTMLInputElement[]} */ ([
    ...part.querySelectorAll("[data-setting], [name=DeadLetterQueue]"),
  ]);
  const before = controls.map((control) => control.value);
  /** @param {HTMLInputElement} control */
  const read = ({ name, value }) => {
    if (name in maxima) return Number(value);
    if (name === "TrimNul") return true;
    // The API takes only the name. The ARN of a foreign queue stays whole, so that it is refused.
    if (name === "DeadLetterQueue") return value.trim().replace(ownArn("sqs", ""), "");
    if (!["Topics", "Sources", "KeepHeaders"].includes(name)) return value;
    // Spaces around a new entry are a slip, but those of a stored one have a meaning.
    return value
      .split("\n")
      .map((line) => (stored[name]?.includes(line) ? line : line.trim()))
      .filter(Boolean);
  };
  return () => {
    const changed = controls.filter((control, index) => control.value !== before[index]);
    return {
      Settings: Object.fromEntries(changed.filter((one) => one.value).map((one) => [one.name, read(one)])),
      ResetSettings: changed.filter((one) => !one.value).map((one) => one.name),
    };
  };
}

/** @param {string} [name] */
const busField = (name = "default") =>
  choice("Bus", "EventBusName", ownArn("events", `event-bus/${name}`), { load: listBuses }).element;

/**
 * @param {string} operation
 * @param {Fields} fields
 * @returns {Call}
 */
export const sourceCall = (operation, fields) => ({ service: "sources", operation, input: fields });

/**
 * @param {string} label
 * @param {string} name
 * @param {string} text
 */
export function copyable(label, name, text) {
  const control = input(name, text, { readonly: true, "aria-label": label });
  const copy = button("Copy", async () => {
    control.select();
    await navigator.clipboard.writeText(text);
    copy.textContent = "Copied";
  });
  copy.ariaLabel = `Copy the ${label}`;
  return h("div", "field", h("span", "", label), h("div", "choice", control, copy));
}

/**
 * Shows a generated secret, which only this response has.
 * @param {Fields} source
 * @param {() => unknown} then
 */
function reveal(source, then) {
  if (!source.Secret) {
    then();
    return;
  }
  const element = secretDialog(
    `Connect the sender to ${source.Name}`,
    notice(
      "warn",
      "The secret is shown only this once",
      "Enter both at the sender. If you lose it, rotate the secret.",
    ),
    copyable("URL", "Url", source.Url),
    copyable("Secret", "Secret", source.Secret),
    actions(button("Done", () => element.close(), "primary")),
  );
  element.addEventListener("close", then);
}

/** @param {View} view */
export function createSource({ signal }) {
  const menu = select("Kind", Object.fromEntries(Object.entries(kinds).map(([kind, { label }]) => [kind, label])));
  const part = h("div", "stack");
  const show = () => {
    fill(part, kindFields(menu.value));
    return watchSettings(part);
  };
  let changes = show();
  menu.addEventListener("input", () => {
    changes = show();
  });
  const name = field("Name", input("Name", "", { ...required, maxlength: 64 }), "It is part of a webhook's URL.");
  formDialog("Create source", {
    label: "Create source",
    service: "sources",
    fields: [pair(name, field("Kind", menu, "Who sends, and how. It cannot be changed later.")), busField(), part],
    request: (values) => {
      const { Name, Kind, EventBusName } = values;
      const access = Kind === "mqtt" ? brokerChanges(values) : { Secret: values.Secret || undefined };
      return sourceCall("CreateSource", { Name, Kind, EventBusName, Settings: changes().Settings, ...access });
    },
    done: (source) => reveal(source, () => signal.aborted || location.assign(href(["sources", source.Name]))),
  });
}

/**
 * @param {Fields} source
 * @param {() => unknown} done
 */
export function editSource(source, done) {
  const part = h("div", "stack", kindFields(source.Kind, source));
  const changes = watchSettings(part, source.Settings);
  const effect =
    source.Kind === "mqtt"
      ? "With another URL or client id, the messages that wait at the broker stay behind in the former session."
      : "The URL and the secret stay.";
  formDialog(`Edit ${source.Name}`, {
    label: "Save source",
    service: "sources",
    fields: [h("p", "muted", effect), busField(source.EventBusName), part],
    request: (values) => {
      const isMoved = values.EventBusName !== ownArn("events", `event-bus/${source.EventBusName}`);
      const bus = isMoved && { EventBusName: values.EventBusName };
      const access = source.Kind === "mqtt" && brokerChanges(values, source);
      return sourceCall("UpdateSource", { Name: source.Name, ...bus, ...changes(), ...access });
    },
    done,
  });
}

/**
 * @param {Fields} source
 * @param {() => unknown} done
 */
export function rotateSecret({ Name, Kind }, done) {
  const overlaps = { 0: "Not at all: it has leaked", 3600: "For an hour", 86400: "For a day", 604800: "For a week" };
  const isStripe = Kind === "stripe";
  const hint = isStripe ? "The signing secret that Stripe shows for this URL." : kinds[Kind]?.secretHint;
  formDialog(`Rotate the secret of ${Name}`, {
    label: "Rotate secret",
    service: "sources",
    fields: [
      secretField(hint, isStripe || isGiven(Kind)),
      field("The present secret keeps working", select("overlap", overlaps, "86400"), "Any earlier one ends now."),
    ],
    request: ({ Secret, overlap }) =>
      sourceCall("RotateSourceSecret", { Name, Secret: Secret || undefined, OverlapSeconds: Number(overlap) }),
    done: (source) => reveal(source, done),
  });
}
