"""Drives a headless Chromium through the DevTools protocol, on pipes. Every error that the browser reports is kept."""

import base64
import json
import os
import select
import subprocess
import tempfile
from pathlib import Path

import harness

FLAGS = [
    "--headless", "--no-sandbox", "--disable-gpu", "--disable-dev-shm-usage", "--hide-scrollbars", "--no-first-run",
    "--remote-debugging-pipe", "--disable-background-networking", "--disable-component-update", "--no-proxy-server",
    "--host-resolver-rules=MAP insecure.test 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.*",
]
SCOPE = "([...document.querySelectorAll('dialog[open]')].pop() ?? document.body)"


class Browser:
    """One tab. Chromium ends when its pipe closes, so it never outlives the script."""

    def __init__(self):
        self.errors, self.buffer, self.last_id, self.session = [], b"", 0, {}
        profile = tempfile.mkdtemp(dir=harness.WORK)
        self.process = subprocess.Popen(
            ["sh", "-c", 'exec chromium "$@" 3<&0 4>&1 </dev/null >"$0" 2>&1', f"{profile}/log", *FLAGS, f"--user-data-dir={profile}", "about:blank"],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE,
        )
        target = self.send("Target.createTarget", url="about:blank")
        self.session = self.send("Target.attachToTarget", flatten=True, **target)
        for domain in ("Runtime", "Log", "Page"):
            self.send(f"{domain}.enable")
        self.resize(1440)

    def close(self):
        self.process.stdin.close()
        self.process.wait(60)

    def send(self, method, **params):
        self.last_id += 1
        self.process.stdin.write(json.dumps({"id": self.last_id, "method": method, "params": params, **self.session}).encode() + b"\0")
        self.process.stdin.flush()
        while (message := self._read()).get("id") != self.last_id:
            event, details = message.get("method"), message.get("params", {})
            if event in ("Runtime.exceptionThrown", "Runtime.consoleAPICalled", "Page.javascriptDialogOpening"):
                self.errors.append(json.dumps(details))
            elif event == "Log.entryAdded" and details["entry"]["level"] in ("error", "warning"):
                self.errors.append(f"{details['entry']['text']} {details['entry'].get('url')}")
        # A page that reloads has no result for what was asked of it.
        harness.check("result" in message or method == "Runtime.evaluate", method, message)
        return message.get("result", {})

    def _read(self):
        while b"\0" not in self.buffer:
            harness.check(select.select([self.process.stdout], [], [], 120)[0], "Chromium does not respond")
            chunk = os.read(self.process.stdout.fileno(), 1 << 20)
            harness.check(chunk, "Chromium has ended")
            self.buffer += chunk
        text, _, self.buffer = self.buffer.partition(b"\0")
        return json.loads(text)

    def evaluate(self, expression):
        response = self.send("Runtime.evaluate", expression=expression, awaitPromise=True, returnByValue=True)
        harness.check("exceptionDetails" not in response, expression, response)
        return response.get("result", {}).get("value")

    def wait(self, expression):
        try:
            return harness.until(expression, lambda: self.evaluate(f"document.body && ({expression})"), 30)
        except AssertionError as failure:
            raise AssertionError(f"{failure}\n{self.text()}\n{self.errors}") from None

    def text(self):
        return self.evaluate(f"{SCOPE}.innerText")

    def see(self, text):
        self.wait(f"{SCOPE}.innerText.includes({json.dumps(text)})")

    def settle(self):
        self.wait("!!document.querySelector('main') && !document.querySelector('.skeleton, .stale, .samples:empty')")

    def open(self, url):
        """Loads the document anew."""
        self.send("Page.navigate", url="about:blank")
        self.wait("location.href === 'about:blank'")
        self.send("Page.navigate", url=url)
        self.settle()

    def go(self, path):
        """Shows another view of the open console."""
        self.evaluate(
            f"document.querySelector('main').classList.add('stale'); history.pushState(null, '', {json.dumps('#/' + path)});"
            "dispatchEvent(new Event('hashchange'))"
        )
        self.settle()

    def click(self, label):
        """Activates the first control with this text, with the keyboard."""
        self.wait(
            f"[...{SCOPE}.querySelectorAll('a, button:enabled, summary')]"
            f".filter(e => (e.ariaLabel ?? e.innerText).trim() === {json.dumps(label)}).some(e => (e.focus(), true))"
        )
        for kind in ("keyDown", "keyUp"):
            self.send("Input.dispatchKeyEvent", type=kind, key="Enter", windowsVirtualKeyCode=13, text="\r")

    def type(self, **fields):
        for name, text in fields.items():
            self.wait(f"[...{SCOPE}.querySelectorAll('[name={name}]')].some(e => (e.focus(), e.select(), true))")
            self.send("Input.insertText", text=text)

    def choose(self, **fields):
        """Selects options by their text, in menus by their name or that of the field which they fill."""
        for name, label in fields.items():
            self.wait(
                f"[...{SCOPE}.querySelectorAll('select:is([name={name}], [data-for={name}]):enabled option')]"
                f".filter(e => e.text === {json.dumps(label)})"
                ".some(e => (e.selected = true, e.parentNode.dispatchEvent(new Event('input', {bubbles: true})), true))"
            )

    def search(self, text):
        self.type(search=text)
        self.evaluate("document.querySelector('main').classList.add('stale'); document.querySelector('[name=search]').form.requestSubmit()")
        self.settle()

    def texts(self, selector):
        return self.evaluate(f"[...{SCOPE}.querySelectorAll({json.dumps(selector)})].map(e => e.innerText.trim())")

    def look(self, name):
        """The view must fit a phone and a desktop. With BUSBAR_SCREENSHOTS=DIRECTORY, both are saved."""
        self.settle()
        for width, height in ((360, 1_800), (1440, 1_100)):
            self.resize(width, height)
            harness.check(self.evaluate(f"{SCOPE}.scrollWidth <= {SCOPE}.clientWidth"), name, "overflows at", width)
            if directory := os.environ.get("BUSBAR_SCREENSHOTS"):
                self.screenshot(f"{directory}/{name}-{width}.png")

    def sign_in(self, origin, **fields):
        self.open(f"{origin}/console/")
        self.type(**fields)
        self.click("Sign in")
        self.see("Sign out")
        self.settle()

    def sign_out(self):
        self.click("Sign out")
        self.see("Sign in")

    def resize(self, width, height=900, theme="light"):
        self.send("Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=1, mobile=False)
        self.send("Emulation.setEmulatedMedia", features=[{"name": "prefers-color-scheme", "value": theme}])

    def screenshot(self, path):
        Path(path).write_bytes(base64.b64decode(self.send("Page.captureScreenshot", optimizeForSpeed=True)["data"]))
