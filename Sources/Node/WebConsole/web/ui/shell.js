// The frame around the pages: navigation, region, theme and identity.
import { switchTeam } from "../api/provider.js";
import { settings, signOut, switchRegion } from "../api/session.js";
import { dialog } from "./dialog.js";
import { fill, h } from "./dom.js";
import { select } from "./forms.js";
import { icon } from "./icons.js";
import { describe } from "./names.js";
import { button, failure, link } from "./widgets.js";

const prefersDark = matchMedia("(prefers-color-scheme: dark)");
prefersDark.addEventListener("change", applyTheme);

export function applyTheme() {
  document.documentElement.dataset.theme = localStorage.getItem("theme") ?? (prefersDark.matches ? "dark" : "light");
}

function toggleTheme() {
  localStorage.setItem("theme", document.documentElement.dataset.theme === "dark" ? "light" : "dark");
  applyTheme();
}

export const brand = () => link("#/", [h("img", { src: "icon.svg", "aria-hidden": "true" }), "Busbar"], "brand");

/** @param {string} region */
function regionMenu(region) {
  const menu = select("region", settings.regions, region);
  menu.ariaLabel = "Region";
  menu.addEventListener("change", () => switchRegion(menu.value));
  return menu;
}

/** @param {Membership} membership */
function teamMenu({ role, teams }) {
  const menu = select("team", Object.fromEntries(teams.map((one) => [one.role, `${one.name} · ${one.account}`])), role);
  menu.ariaLabel = "Team";
  menu.addEventListener("change", () => {
    switchTeam(menu.value).catch((error) => dialog("Switch team", failure(error)));
    menu.value = role;
  });
  return menu;
}

/**
 * Returns the place for the page.
 * @param {Session} session
 * @param {Section[]} sections
 * @param {Section} [current]
 */
export function shell(session, sections, current) {
  const main = h("main", { class: "stack", tabindex: -1 });
  const links = sections.map((section) => [
    section.group && h("small", "muted", section.group),
    h(
      "a",
      { href: `#/${Object.keys(section.pages)[0]}`, "aria-current": section === current && "page" },
      icon(section.icon),
      section.title,
    ),
  ]);
  const menu = button(
    [icon("menu"), "Menu"],
    () => {
      menu.ariaExpanded = String(side.classList.toggle("open"));
    },
    "quiet menu",
  );
  const isTenant = session.kind === "tenant";
  const identity = h(
    "div",
    { class: "identity", title: session.user },
    h("strong", "", (isTenant && session.membership?.person) || describe(session.user).name),
    h("small", "muted", isTenant ? `Account ${session.account}` : "Operator view"),
  );
  const side = h(
    "aside",
    "side",
    h("header", "", brand(), menu),
    h("nav", { "aria-label": "Sections" }, links),
    h(
      "footer",
      "",
      identity,
      isTenant && session.membership && teamMenu(session.membership),
      isTenant && regionMenu(session.region),
      button([icon("theme"), "Switch theme"], toggleTheme, "quiet"),
      button([icon("leave"), "Sign out"], signOut, "quiet"),
    ),
  );
  fill(document.body, h("div", "shell", side, main), document.querySelector(".toast"));
  return main;
}
