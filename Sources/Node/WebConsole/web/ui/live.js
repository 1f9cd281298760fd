// Parts of a page that load or refresh by themselves. A failure stays inside its part.
import { isDenied } from "../api/http.js";
import { fill, h, refill } from "./dom.js";
import { failure, skeleton } from "./widgets.js";

/** @param {() => Promise<Content>} load */
export function lazy(load) {
  const part = h("div", "part", skeleton());
  /** @returns {Promise<void>} */
  const run = () =>
    load()
      .catch((error) => failure(error, run))
      .then((content) => fill(part, content));
  run();
  return part;
}

/**
 * Repeats a step until it returns false or is denied. A hidden tab sends nothing.
 * @param {AbortSignal} signal
 * @param {number | number[]} seconds The pause between steps. Of several, the last one repeats.
 * @param {() => Promise<boolean | void>} step
 * @returns The place where failures appear.
 */
export function repeat(signal, seconds, step) {
  const problem = h("div", "part");
  const pauses = [seconds].flat();
  async function run(round = 0) {
    if (signal.aborted) return;
    const pause = pauses[Math.min(round, pauses.length - 1)];
    try {
      if (round === 0 || !document.hidden) {
        const goesOn = await step();
        fill(problem);
        if (goesOn === false) return;
      }
      setTimeout(run, pause * 1000, round + 1);
    } catch (error) {
      if (!signal.aborted) fill(problem, failure(error));
      if (!isDenied(error)) setTimeout(run, Math.max(5, pause) * 1000, round + 1);
    }
  }
  run();
  return problem;
}

/**
 * After a failure, the last content stays.
 * @param {AbortSignal} signal
 * @param {() => Promise<Content>} load
 * @param {number | number[]} seconds
 */
export function live(signal, load, seconds = 5) {
  const placeholder = skeleton();
  const part = h("div", "part", placeholder);
  const problem = repeat(signal, seconds, async () => {
    const selection = getSelection();
    if (selection?.type === "Range" && part.contains(selection.anchorNode)) return;
    // A refresh could ask for what is being deleted.
    if (!placeholder.parentNode && document.querySelector("dialog[open] .danger")) return;
    refill(part, await load().finally(() => placeholder.remove()));
  });
  return [problem, part];
}

/**
 * Returns a trigger that shows the result of `load` once typing pauses, and drops outdated results.
 * @param {Element} part
 * @param {(isCurrent: () => boolean) => Promise<Content>} load
 */
export function debounced(part, load) {
  let latest = 0;
  return () => {
    clearTimeout(latest);
    const timer = setTimeout(async () => {
      const content = await load(() => timer === latest).catch((error) => failure(error));
      if (timer === latest) refill(part, content);
    }, 150);
    latest = timer;
  };
}
