import { svg } from "./dom.js";

const circle = "M3 12a9 9 0 1 0 18 0a9 9 0 1 0-18 0";
const paths = {
  account: "M8 8a4 4 0 1 0 8 0a4 4 0 1 0-8 0M4 21c1-7 15-7 16 0",
  archive: "M3 4h18v5H3zM5 9v11h14V9M10 13h4",
  bad: `${circle}M9 9l6 6M15 9l-6 6`,
  bus: "M3 12h18M7 12V5M17 12V5M12 12v7",
  clock: `${circle}M12 7v5l3 2`,
  function: "M8 7l-5 5 5 5M16 7l5 5-5 5M13.5 5l-3 14",
  good: `${circle}M8 12l3 3 5-6`,
  history: "M4 5h.1M8 5h12M4 12h.1M8 12h12M4 19h.1M8 19h12",
  info: `${circle}M12 11v5M12 8v.1`,
  leave: "M10 4H4v16h6M10 12h11M17 8l4 4-4 4",
  letter: "M3 5h18v14H3zM3 7l9 6 9-6",
  log: "M3 7h18v10H3zM7.5 7v10M12 7v10M16.5 7v10",
  map: "M2 9h6v6H2zM16 3h6v6h-6zM16 15h6v6h-6zM8 12h4M16 6h-4v12h4",
  menu: "M4 6h16M4 12h16M4 18h16",
  plain: `${circle}M8 12h8`,
  pulse: "M2 12h5l3-8 4 16 3-8h5",
  queue: "M4 4h16v6H4zM4 15h16M4 20h16",
  rule: "M3 5h18l-7 8v7l-4-2v-5z",
  send: "M21 3L3 10l7 4 4 7zM10 14L21 3",
  shield: "M12 3l8 3c0 8-2 12-8 15-6-3-8-7-8-15z",
  source: "M14 4h6v16h-6M3 12h11M10 8l4 4-4 4",
  target: `${circle}M9 12a3 3 0 1 0 6 0a3 3 0 1 0-6 0`,
  theme: `${circle}M12 3v18M12 9h8M12 15h8`,
  warn: "M12 3l10 17H2zM12 10v4M12 17v.1",
};

/** @typedef {keyof typeof paths} IconName */

/** @param {IconName} name */
export const icon = (name) =>
  svg("svg", { class: "icon", viewBox: "0 0 24 24", "aria-hidden": "true" }, svg("path", { d: paths[name] }));
