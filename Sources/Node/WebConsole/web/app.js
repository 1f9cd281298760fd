// Shows the page that the URL names.
import { isBackFromProvider } from "./api/provider.js";
import { currentSession, loadSettings, redeemLink, watchExpiry } from "./api/session.js";
import { arrivalPage, entrancePage, signInPage } from "./pages/sign-in.js";
import { findRoute, sections } from "./routes.js";
import { fill } from "./ui/dom.js";
import { applyTheme, shell } from "./ui/shell.js";
import { empty, failure, link, skeleton } from "./ui/widgets.js";

let controller = new AbortController();

async function render() {
  const secret = document.querySelector("dialog.secret[open]");
  if (secret) {
    secret.addEventListener("close", render);
    return;
  }
  controller.abort();
  controller = new AbortController();
  const { signal } = controller;
  const [path, query] = location.hash.slice(2).split("?");
  for (const dialog of document.querySelectorAll("dialog")) dialog.close();
  if (path.startsWith("link/")) {
    history.replaceState(null, "", "#/");
    await redeemLink(path.slice("link/".length)).catch((error) => fill(document.body, signInPage(error)));
    return;
  }
  const session = currentSession();
  if (!session || isBackFromProvider()) {
    const page = await (isBackFromProvider() ? arrivalPage() : entrancePage(path === "sign-in"));
    if (!signal.aborted) fill(document.body, page);
    return;
  }
  if (path === "sign-in") return location.replace("#/");
  const route = findRoute(session.kind, path);
  const main = shell(session, sections[session.kind], route?.section);
  fill(main, skeleton());
  // A call may finish after its page was left, and must not discard what is typed on the next one.
  const reload = async () => {
    if (!signal.aborted) await render();
  };
  const view = { params: route?.params ?? [], query: new URLSearchParams(query), signal, reload };
  const content = route
    ? await route.page(view).catch((error) => failure(error, render))
    : empty("There is no such page", "The link may be incomplete.", link("#/", "Go to the start page"));
  if (signal.aborted) return;
  fill(main, content);
  document.title = `${main.querySelector("h1")?.textContent ?? "Console"} · Busbar`;
  main.focus({ preventScroll: true });
}

applyTheme();
loadSettings().then(
  () => {
    watchExpiry();
    addEventListener("hashchange", render);
    // The browser may restore the page as it was when it left for the provider.
    addEventListener("pageshow", (event) => event.persisted && render());
    return render();
  },
  (error) =>
    fill(
      document.body,
      failure(error, () => location.reload()),
    ),
);
