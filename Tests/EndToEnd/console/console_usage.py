"""The console plots usage and finds tenants, among more accounts than one response has."""

import by_hand  # noqa: F401

# isort: split
import json
import time

import clock
import cluster
from browser import Browser
from console_scene import TOKEN, Tenant, configure, fetch
from harness import A, B, check, equal

clock.avoid_midnight()
LAST = "999900000000"
node = configure(cluster.Node("main", "main-1", [A, B, *(str(500_000_000_000 + number) for number in range(1_000)), LAST]))
cluster.issue([node])
node.start()
for account, copies in ((A, 3), (LAST, 7)):
    tenant = Tenant(node, account)
    tenant.rule("all", {"source": ["shop"]}, tenant.queue("one"), tenant.queue("two"))
    tenant.put("shop", copies=copies)
    for queue in ("one", "two"):
        tenant.await_depth(queue, copies)

browser = Browser()


def plotted(days=None):
    """The values of the days that have one. The present month ends today."""
    hints = browser.evaluate("[...document.querySelectorAll('.chart title')].map(e => e.textContent.split(': ')[1])")
    equal(len(hints), days or time.gmtime().tm_mday)
    return [hint for hint in hints if hint != "0"]


browser.sign_in(node.admin_url, token=TOKEN)
browser.click("Usage")
browser.see("1,003 accounts")
equal(plotted(), ["10"])
check(browser.text().index(LAST) < browser.text().index(A), "the largest comes first")
browser.look("usage")
browser.click("Plot")
browser.see("Deliveries per day")
equal(plotted(), ["20"])
browser.click(A)
browser.see(f"Deliveries per day of {A}")
equal(plotted(), ["6"])
browser.go("usage?month=2001-02")
browser.see("No usage")
equal(plotted(28), [])
browser.evaluate("{ const menu = document.querySelector('main select'); menu.selectedIndex = 0; menu.dispatchEvent(new Event('change')) }")
browser.see("1,003 accounts")

for page in ("usage", "tenants"):
    browser.go(page)
    browser.search("00000987")
    browser.wait("document.querySelectorAll('tbody tr').length === 1")
    browser.see("500000000987")
browser.search(LAST)
browser.see("1 of 1,003 accounts")
browser.see("No fixed quota")
browser.look("tenants")
chosen = fetch(f"{node.admin_url}/quotas?accounts={LAST}", headers={"Authorization": f"Bearer {TOKEN}"})[2]
equal([row["account"] for row in json.loads(chosen)["accounts"]], [LAST])
equal(browser.errors, [])
browser.close()
