// Where the notices about failing targets and dead letters go.
import { call } from "../api/client.js";
import { narrow, readHealth } from "../api/health.js";
import { changesDialog } from "../subscriptions/dialog.js";
import { Name, sendNotices } from "../subscriptions/notices.js";
import { h } from "../ui/dom.js";
import { about, healthState } from "../ui/health.js";
import { lazy } from "../ui/live.js";
import { resource } from "../ui/names.js";
import { actions, button, card, empty, facts, padded } from "../ui/widgets.js";
import { stateBadge } from "./buses.js";
import { webhookFields, webhookReceiver } from "./subscription-form.js";

const label = "Send notices to a webhook";
const purpose =
  "Busbar tells you when a target fails or recovers, and when events become dead letters, are about to expire, or are lost. A notice quotes no payload.";

/**
 * @param {Fields | undefined} webhook
 * @param {() => void} done
 */
function editNotices(webhook, done) {
  const connection = webhook?.ConnectionArn.split("/")[1];
  changesDialog(label, {
    label: "Send notices",
    fields: [
      h("p", "", purpose),
      webhookFields(webhook?.InvocationEndpoint, connection === Name ? undefined : connection),
      h("p", "muted", `This makes a webhook and a rule on the default bus, both named ${Name}. You can repeat it.`),
    ],
    run: (changes, values) => sendNotices(changes, webhookReceiver(values)),
    done,
  });
}

/** @param {View} view */
async function route({ reload }) {
  const [{ Rules }, { ApiDestinations }] = await Promise.all([
    call("events", "ListRules", { NamePrefix: Name, Limit: 1 }),
    call("events", "ListApiDestinations", { NamePrefix: Name, Limit: 1 }),
  ]);
  const [rule, webhook] = [Rules[0], ApiDestinations[0]].map((one) => (one?.Name === Name ? one : undefined));
  /** @type {Fields[]} */
  const targets = rule ? (await call("events", "ListTargetsByRule", { Rule: Name })).Targets : [];
  const edit = () => editNotices(webhook, reload);
  if (!webhook || !targets.some(({ Arn }) => Arn === webhook.ApiDestinationArn))
    return empty("Be told of failures", purpose, button(label, edit, "primary"));
  return padded(
    facts({
      State: healthState(narrow(await readHealth(), about(rule.Arn)), stateBadge(rule.State)),
      "Sent to": h("code", "", webhook.InvocationEndpoint),
      Rule: resource(rule.Arn),
      Webhook: resource(webhook.ApiDestinationArn),
    }),
    actions(button("Change the webhook", edit)),
  );
}

/** @param {View} view */
export const noticesCard = (view) =>
  card(
    "Notices",
    lazy(() => route(view)),
  );
