// The cause of a story, with its names and commands set apart, and its remedies as buttons.
import { call, signed } from "../api/client.js";
import { sampleOf } from "../api/samples.js";
import { tenant } from "../api/session.js";
import { canonicalQuery } from "../api/signing.js";
import { code } from "../ui/code.js";
import { dialog, formDialog } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { sentence } from "../ui/format.js";
import { eventsCall, form, queueCall } from "../ui/forms.js";
import { withStatement } from "../ui/json.js";
import { describe, href, ruleOf } from "../ui/names.js";
import { badge, button, facts, failure, link, notice, toast } from "../ui/widgets.js";
import { createBus } from "./buses.js";
import { newSid, statementsOf } from "./policy.js";
import { createQueue, queueUrl, readAttributes } from "./queues.js";
import { redriveDialog } from "./redrive.js";
import { makeRule } from "./rule-fields.js";

/** @typedef {{ kind: string, text: string, arn?: string }} Part */
/** @typedef {{ action: string, resource: string, rule?: string, target?: string, selection?: Fields }} Remedy */

/**
 * @param {Part[]} parts
 * @param {string} event
 */
const prose = (parts, event) =>
  parts.map(({ kind, text, arn }, index) => {
    if (kind === "name") {
      const place = arn ? describe(arn) : undefined;
      const url = place?.url && (place.kind === "Rule" ? ruleLink(arn ?? "", { event }) : place.url);
      return h(url ? "a" : "span", { class: "name", href: url, title: arn }, text);
    }
    if (kind === "code") return h("code", "", text.replace(/^`(.*)`$/, "$1"));
    if (kind === "quote") return h("q", "", text);
    if (kind !== "command") return index === 0 ? sentence(text) : text;
    const copy = () => navigator.clipboard.writeText(text).then(() => toast("Copied"));
    return h("span", "command", h("code", "grow", text), button("Copy", copy, "quiet"));
  });

/**
 * @param {string} arn
 * @param {Record<string, string | undefined>} query
 */
const ruleLink = (arn, query) => href(["buses", ruleOf(arn).bus, "rules", ruleOf(arn).name], query);

/**
 * Says what a call does, and makes it on request.
 * @param {string} label
 * @param {Content} effect
 * @param {Call} planned
 * @param {() => void} done
 */
const ask = (label, effect, planned, done) =>
  formDialog(`${label}?`, { label, fields: h("p", "", effect), request: () => planned, done });

/**
 * SQS can only replace a whole policy for this, so it is read again just before.
 * @param {string} arn
 * @param {string} rule
 * @param {() => void} done
 */
async function allowOnQueue(arn, rule, done) {
  const { name } = describe(arn);
  let { Policy: policy } = await readAttributes(name);
  const statement = {
    Sid: newSid("Rule"),
    Effect: "Allow",
    Principal: { Service: "events.amazonaws.com" },
    Action: "sqs:SendMessage",
    Resource: arn,
    Condition: { ArnEquals: { "aws:SourceArn": rule } },
  };
  /** @param {Fields} one */
  const effect = (one) => JSON.stringify({ ...one, Sid: undefined });
  if (statementsOf(policy).some((one) => effect(one) === effect(statement))) return done();
  formDialog("Allow the rule to send to the queue?", {
    label: "Add statement",
    fields: [
      policy
        ? h("p", "", "This statement joins the policy of the queue. All others stay, and a Deny still holds.")
        : notice("warn", "The queue has no policy now", "Once it has one, every other rule needs a statement too."),
      code(JSON.stringify(statement)),
    ],
    request: () =>
      queueCall("SetQueueAttributes", {
        QueueUrl: queueUrl(name),
        Attributes: { Policy: withStatement(policy, statement) },
      }),
    async review() {
      const former = policy;
      ({ Policy: policy } = await readAttributes(name));
      if (policy !== former) throw new Error("Somebody has changed the policy. Submit again to add to the new one.");
      return true;
    },
    done,
  });
}

/**
 * @param {string} arn
 * @param {string} SourceArn
 * @param {() => void} done
 */
function allowOnFunction(arn, SourceArn, done) {
  const [name, Qualifier] = arn.split(":").slice(6);
  const grant = { StatementId: newSid("Rule"), Action: "lambda:InvokeFunction", Principal: "events.amazonaws.com" };
  const url = `/2015-03-31/functions/${encodeURIComponent(name)}/policy?${canonicalQuery({ Qualifier })}`;
  const element = dialog(
    "Allow the rule to invoke the function?",
    form(
      [h("p", "", "One statement joins the policy of the function."), facts({ Rule: SourceArn, Function: arn })],
      { label: "Add statement" },
      async () => {
        const body = JSON.stringify({ ...grant, SourceArn });
        await signed("lambda", { url, headers: { "content-type": "application/json" }, body });
        element.close();
        done();
      },
    ),
  );
}

/**
 * @param {string} Name
 * @param {() => void} done
 */
async function acceptSource(Name, done) {
  const { EventBuses } = await call("events", "ListEventBuses", { NamePrefix: Name, Limit: 1 });
  const planned =
    EventBuses[0]?.Name === Name
      ? eventsCall("ActivateEventSource", { Name })
      : eventsCall("CreateEventBus", { Name, EventSourceName: Name });
  ask("Accept source", `The partner can then put events on your bus ${Name}.`, planned, done);
}

/**
 * The label of a remedy, and either the page with its form or what its button does.
 * @param {Remedy} remedy
 * @param {Fields} story
 * @param {() => void} reload
 * @returns {[string, string | ((done: () => void) => unknown)] | undefined} Nothing for an action of a later release, or one that lacks the whole event.
 */
function step({ action, resource, rule = "", target, selection }, story, reload) {
  const { id: event, buses } = story;
  const { name } = describe(resource);
  const place = Math.max(
    0,
    buses.findLastIndex((/** @type {Fields} */ one) => one.bus === resource),
  );
  const from = describe(buses[place].bus).name;
  function createRule() {
    const sample = sampleOf(story, place);
    if (sample) makeRule(sample, name);
    else location.assign(href(["buses", name, "new-rule"]));
  }
  const enable = eventsCall("EnableRule", { Name: name, EventBusName: ruleOf(resource).bus });
  const move = queueCall("StartMessageMoveTask", { SourceArn: resource });
  /** @type {Record<string, ReturnType<typeof step>>} */
  const steps = {
    createBus: ["Create the bus", (done) => createBus(name, done)],
    acceptSource: ["Accept the source", (done) => acceptSource(name, done)],
    createRule: ["Make a rule", createRule],
    sendAgain: story.wholeEvents[place] && [
      from === name ? "Send the event again" : "Send it to that bus",
      href(["events"], { bus: name, again: event, from: from === name ? undefined : from }),
    ],
    enableRule: ["Enable the rule", (done) => ask("Enable rule", "It will match events from now on.", enable, done)],
    editPattern: ["Correct the pattern", ruleLink(resource, { event })],
    addTarget: ["Add a target", ruleLink(resource, { event, add: "target" })],
    editTarget: ["Edit the target", ruleLink(resource, { event, target })],
    createQueue: ["Create the queue", (done) => createQueue(name, done)],
    allowRule: [
      "Allow the rule",
      (done) => (resource.split(":")[2] === "sqs" ? allowOnQueue : allowOnFunction)(resource, rule, done),
    ],
    redrive: selection
      ? ["Redrive…", () => redriveDialog({ queue: name, ...(rule && { rule }), ...selection }, reload)]
      : ["Show the letters", href(["dead-letters", name], { rule })],
    moveBack: [
      "Move the messages back",
      (done) => ask("Move messages", "All messages of the dead-letter queue return to their sources.", move, done),
    ],
    explain: ["Show that event", href(["events", resource])],
  };
  return steps[action];
}

/**
 * The console acts only in the account and the region of its session.
 * @param {Remedy} remedy
 */
const isHere = ({ resource, rule }) =>
  [resource, rule].every(
    (arn) => !arn?.startsWith("arn:") || arn.split(":").slice(3, 5).join() === `${tenant().region},${tenant().account}`,
  );

/**
 * @param {Tone} tone
 * @param {Fields} story
 * @param {() => void} reload
 */
export function diagnosis(tone, story, reload) {
  const { advice, textParts, adviceParts, remedies = [] } = story.cause;
  const [controls, problem] = [h("span", "actions"), h("div", "part")];
  for (const remedy of remedies.filter(isHere)) {
    const [label, effect] = step(remedy, story, reload) ?? [];
    if (!effect) continue;
    const style = controls.firstChild ? "" : "primary";
    // The story tells of the past, so it would not show that a step is done.
    const done = () => {
      control.replaceWith(badge("good", `${label}: done`));
      controls.querySelector(/** @type {"button"} */ (".button"))?.focus();
    };
    const run = async () => {
      fill(problem);
      if (typeof effect !== "string") await effect(done);
    };
    const control =
      typeof effect === "string"
        ? link(effect, label, `button ${style}`)
        : button(label, () => run().catch((error) => fill(problem, failure(error))), style);
    controls.append(control);
  }
  const element = notice(tone, prose(textParts, story.id), advice && [prose(adviceParts, story.id), controls]);
  element.classList.add("diagnosis");
  return [element, problem];
}
