"""A team subscribes in Chromium with the default, a pull queue. It sees the depth, rewinds to a sequence number, and unsubscribes."""

import by_hand  # noqa: F401

# isort: split
import json

from browser import Browser
from console_scene import Tenant, start_node
from harness import A, check, equal, part, receive
from subscription_scene import command

# A node says so only after 15 minutes without a receive.
UNATTENDED = """{
  const real = fetch, mark = (key, value) => key === "verdict" ? "unattended" : key === "isUnattended" || value;
  window.fetch = async (...call) => {
    const response = await real(...call), text = await response.clone().text();
    return text.includes('"isUnattended"') ? new Response(JSON.stringify(JSON.parse(text, mark)), response) : response;
  };
}"""


def finish(label):
    """Submits a dialog, and waits for the page that follows it."""
    browser.evaluate("document.querySelector('main').classList.add('stale')")
    browser.click(label)
    browser.wait("!document.querySelector('dialog')")
    browser.settle()


def await_stat(label, value):
    browser.wait(f"[...document.querySelectorAll('.stat')].some(e => e.innerText.startsWith({json.dumps(f'{label}{chr(10)}{value}{chr(10)}')}))")


def receiver():
    return browser.evaluate("document.querySelector('dialog [name=kind]').value")


def next_order():
    return json.loads(receive(sqs, QUEUE)["Body"])["detail"]["order"]


QUEUE = "billing_eu.fifo"
team, browser = Tenant(start_node(), A), Browser()
sqs = team.client("sqs")
sqs.create_queue(QueueName="copies")
bus = team("eventbridgev2:CreateEventBus", Name="orders")["EventBusArn"]
team("eventbridgev2:PutEvents", EventBusArn=bus, Entries=[{"Source": "shop", "DetailType": "placed", "Detail": json.dumps({"order": n})} for n in range(1, 6)])

part("a pull queue is the default only for a retained bus, and never takes the place of another queue")
team.sign_in(browser)
browser.go("subscriptions")
browser.click("Subscribe")
browser.type(name="copies", bus=bus)
equal(receiver(), "pull")
browser.type(bus=f"arn:aws:events:us-east-1:{A}:event-bus/default")
equal((receiver(), browser.texts("[name=kind] option")), ("queue", ["Queue", "Webhook", "Function"]))
browser.type(bus=bus, pattern=" ")
browser.click("Save subscription")
browser.see("You have a queue copies already, which is no pull queue")

part("it starts at a sequence number, and its page shows the queue")
browser.type(name="billing.eu")
browser.evaluate("document.querySelector('dialog [name=ordered]').click()")
browser.choose(point="At a sequence number")
browser.type(sequence="3")
browser.look("pull-subscribe")
finish("Save subscription")
equal(sqs.list_queue_tags(QueueUrl=QUEUE)["Tags"], {"busbar:pull": "true"})
browser.click("billing.eu")
await_stat("Pull queue", QUEUE)
await_stat("Messages", 3)
browser.see(f"/{A}/{QUEUE}")
browser.see("At sequence 3")
browser.look("pull-subscription")
page = browser.evaluate("location.hash")[2:]
equal(next_order(), 3)
await_stat("Messages", 2)

part("a rewind takes a sequence number")
browser.click("Rewind…")
browser.choose(point="A sequence number")
browser.type(sequence="99")
browser.click("Rewind")
browser.see("That did not work")
browser.type(sequence="2")
finish("Rewind")
await_stat("Messages", 4)
equal(next_order(), 2)

part("the queue's pages say where its events are, and no form offers it as a target")
browser.go("queues")
browser.see("Pull queue. Its unread events are in the bus")
browser.click(QUEUE)
browser.see("Its unread events are in the bus orders, behind the position of billing.eu.")
await_stat("Available", 3)
browser.look("pull-queue")
browser.click("Purge queue")
browser.see("The subscriber skips all unread events")
browser.click("Close")
team("events:PutRule", Name="all", EventPattern='{"source": ["shop"]}')
browser.go("buses/default/rules/all")
browser.click("Add target")
browser.choose(arn="copies")
check(QUEUE not in browser.texts("[data-for=arn] option"))
browser.click("Close")

part("a queue without a consumer is not green")
browser.go(page)
browser.evaluate(UNATTENDED)
await_stat("State", "No consumer")
browser.see("Nobody receives from its queue")
browser.look("pull-unattended")
browser.click("Subscriptions")
browser.wait("document.querySelector('tbody .badge.bad')?.innerText === 'No consumer'")

part("unread events need a second answer")
browser.go(page)
browser.click("Unsubscribe")
browser.click("Unsubscribe")
browser.see("It is 3 events behind")
equal(len(team("eventbridgev2:ListSubscribers")["Subscribers"]), 1)
finish("Continue")
browser.see("No subscriptions")
browser.go(f"queues/{QUEUE}")
browser.see("This pull queue has no subscriber")
check(all("Failed to load resource" in error for error in browser.errors), browser.errors)
browser.close()

part("the command uses the same queue")
command(team, "subscription", "create", "billing.eu", "--bus", bus, "--ordered")
equal([one["TargetArn"].split(":")[-1] for one in team("eventbridgev2:ListSubscribers")["Subscribers"]], [QUEUE])
