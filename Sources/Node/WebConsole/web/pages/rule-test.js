// Tests the pattern in the editor on recent events while it is typed.

import { call } from "../api/client.js";
import { isUnknownOperation } from "../api/health.js";
import { isDenied } from "../api/http.js";
import {
  findSample,
  maximumSamples,
  remember,
  sampleArchive,
  sampleHistory,
  samples,
  tail,
  testPattern,
  toSample,
  withoutKnown,
} from "../api/samples.js";
import { warningNotices } from "../ui/advice.js";
import { code, editor } from "../ui/code.js";
import { dialog } from "../ui/dialog.js";
import { fill, h } from "../ui/dom.js";
import { field, form } from "../ui/forms.js";
import { icon } from "../ui/icons.js";
import { compact, parseField, pretty } from "../ui/json.js";
import { debounced, lazy, repeat } from "../ui/live.js";
import { actions, badge, button, card, empty, muted, notice, padded } from "../ui/widgets.js";
import { fieldsDialog } from "./rule-fields.js";

/** @typedef {ReturnType<typeof editor>} Editor */

const excerptNote = "The history has only the fields that rules read then, so a test of any other field fails.";

export class PatternTest {
  /**
   * @param {string} bus
   * @param {Editor} patternEditor
   */
  constructor(bus, patternEditor) {
    this.bus = bus;
    this.editor = patternEditor;
    /**
     * The event whose failing predicate is marked.
     * @type {Sample | undefined}
     */
    this.selected = undefined;
    /** @type {Sample[]} */
    this.past = [];
    this.verdict = h("div", "part");
    this.summary = h("span");
    this.detail = h("div", "part");
    this.list = h("div", "samples");
    this.update = debounced(this.list, (isCurrent) => this.run(isCurrent));
    patternEditor.input.addEventListener("input", this.update);
  }

  get events() {
    const { selected } = this;
    const recent = samples(this.bus);
    const isListed = !selected || [...recent, ...this.past].some(({ id }) => id === selected.id);
    const known = isListed ? recent : [selected, ...recent];
    return [...known, ...withoutKnown(this.past, known)].slice(0, maximumSamples);
  }

  /** @param {Sample | undefined} sample */
  select(sample) {
    this.selected = sample;
    this.update();
  }

  scrollToSelected() {
    const row = this.list.querySelector("[aria-pressed=true]");
    if (row) this.list.scrollTop += row.getBoundingClientRect().top - this.list.getBoundingClientRect().top;
  }

  /** @param {() => boolean} isCurrent */
  async run(isCurrent) {
    const [events, pattern] = [this.events, compact(this.editor.input.value)];
    const untested = { problem: "", results: undefined, warnings: undefined };
    const { problem, results, warnings } = pattern ? await testPattern(pattern, events) : untested;
    if (!isCurrent()) return undefined;
    // A rule that works must not open with a mismatch.
    const first = events.find((_, place) => results?.[place].matches) ?? events[0];
    if (!this.selected) requestAnimationFrame(() => this.scrollToSelected());
    // The whole event replaces an excerpt once it is known.
    this.selected = events.find(({ id }) => id === this.selected?.id) ?? first;
    const index = events.findIndex(({ id }) => id === this.selected?.id);
    const result = results?.[index];
    this.editor.mark(result?.path);
    fill(
      this.verdict,
      problem && notice("warn", "The pattern is not valid", problem),
      warningNotices(warnings),
      result &&
        notice(
          result.matches ? "good" : "bad",
          `The selected event ${result.matches ? "matches" : "does not match"}`,
          result.reason,
        ),
    );
    const matching = results?.filter(({ matches }) => matches).length;
    fill(this.summary, result && badge(matching ? "good" : "plain", `${matching} of ${events.length} match`));
    fill(
      this.detail,
      this.selected &&
        padded(
          code(this.selected.text, result?.path),
          this.selected.origin === "excerpt" && h("small", "muted", excerptNote),
          actions(this.fieldsButton(this.selected)),
        ),
    );
    if (events.length === 0)
      return empty("No recent events", "Events appear as the bus accepts them. You can also paste one.");
    return events.map((sample, place) => this.row(sample, results?.[place], place === index));
  }

  /**
   * @param {Sample} sample
   * @param {Verdict | undefined} result
   * @param {boolean} isSelected
   */
  row(sample, result, isSelected) {
    const tone = result?.matches ? "good" : "plain";
    return h(
      "button",
      { "aria-pressed": String(isSelected), onclick: () => this.select(sample) },
      h("span", `dot ${tone}`, icon(tone)),
      h("strong", "", sample.fields["detail-type"]),
      h("span", "grow muted", result && (result.reason ?? "matches")),
      h("small", "", muted(sample.origin)),
    );
  }

  /** @param {Sample} sample */
  fieldsButton(sample) {
    /** @param {string} pattern */
    const use = (pattern) => {
      this.editor.input.value = pretty(pattern);
      this.editor.input.dispatchEvent(new Event("input", { bubbles: true }));
    };
    const label = "Make the pattern from this event";
    return button(label, () => fieldsDialog(label, sample, { label: "Replace the pattern" }, use));
  }

  paste() {
    const fields = field("Event", editor("event", '{\n  "source": "shop",\n  "detail": {}\n}').element);
    const element = dialog(
      "Test with your own event",
      form(fields, { label: "Use event" }, async ({ event }) => {
        parseField("The event", event);
        this.select(toSample(event, "pasted"));
        element.close();
      }),
    );
  }

  async loadArchived() {
    const { Arn } = await call("events", "DescribeEventBus", { Name: this.bus });
    const { Archives } = await call("events", "ListArchives", { EventSourceArn: Arn, Limit: 3 });
    for (const archive of Archives) remember(this.bus, await sampleArchive(archive.ArchiveName));
    this.update();
    return undefined;
  }

  /** @param {string} [rule] */
  async loadPast(rule) {
    try {
      this.past = await sampleHistory(this.bus, rule);
    } catch (error) {
      if (!isDenied(error) && !isUnknownOperation(error)) throw error;
      return h(
        "footer",
        "muted",
        "Past events are not shown: they need a newer node, or busbar:ListEvents and busbar:ExplainEvent.",
      );
    }
    this.update();
    return undefined;
  }

  /**
   * @param {string | null} event The ID of the event to select.
   * @param {AbortSignal} signal
   * @param {string} [rule] Its name, unless it is new.
   */
  card(event, signal, rule) {
    const next = tail(this.bus, signal);
    let tailed = 0;
    const sources = [
      event && lazy(async () => void this.select(await findSample(this.bus, event))),
      lazy(() => this.loadArchived()),
      lazy(() => this.loadPast(rule)),
      repeat(signal, 2, async () => {
        const { events } = await next();
        if (events.length > 0) this.update();
        tailed += events.length;
        return tailed < maximumSamples / 2;
      }),
    ];
    this.update();
    return card(
      ["Recent events", this.summary],
      [this.list, this.detail, sources],
      button("Paste an event", () => this.paste()),
    );
  }
}
