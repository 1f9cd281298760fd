import Accounting
import Assembly
import EventModel
import Explain
import Polling
import Router
import SansIO

/// The routes of `busbar top`, `tail` and `explain`.
struct WatchEndpoints {
    let node: AssembledNode
    var router: EventRouter { node.router }

    func serve(_ routes: AdminDispatcher) {
        routes.serve(\.overview) { overview(try AccountEndpoints.filter($0.account), $1) }
        routes.serve(\.tail) { if let id = $0.id { next(id, wait: $0.wait ?? 0, $1) } else { begin($0, $1) } }
        routes.serve(\.explain, explain)
        routes.refuse(below: \.explain, "the method must be GET", status: 405)
    }

    private func explain(_ id: String, _ reply: AdminReply<JSONObject>) {
        guard EventStory.namesEvent(id) else {
            return reply.refuse("an event's id looks like 5c8a3f0e-0a5c-4e1b-9d53-0f4a3c2b1a00; PutEvents returns it")
        }
        node.explainer.story(of: id) { story in
            var answer = story.json
            answer["lines"] = .array(story.lines.map(JSONValue.string))
            answer["briefLines"] = story.briefLines.map { .array($0.map(JSONValue.string)) }
            reply.send(answer)
        }
    }

    private func overview(_ account: AccountID?, _ reply: AdminReply<JSONObject>) {
        node.explainer.overview(of: account) { [router] overview in
            let pollers = node.pollers.mostUrgent(Overview.mostTargets, of: account)
            var fields = overview.json(router)
            fields["pollers"] = .array(pollers.first.map { $0.json(for: router.operatorViewer) })
            fields["otherPollers"] = .integer(pollers.others)
            reply.send(fields)
        }
    }

    private func begin(_ body: TailInput, _ reply: AdminReply<TailView>) {
        let state = router.catalog.state
        let account = body.account.flatMap { AccountID($0) }
        let only = state.accounts.count == 1 ? state.accounts.first : nil
        let name = body.bus
        let address: BusAddress?
        if let name, name.hasPrefix("arn:") {
            address = BusAddress(arn: name)
        } else if let owner = account ?? only {
            let region = body.region ?? "us-east-1"
            address = BusAddress(region: region, account: owner, name: name ?? BusAddress.defaultName)
        } else {
            let text = "this cell hosts \(state.accounts.count) accounts: name one with --account, or the ARN of a bus"
            return reply.refuse(text)
        }
        guard let address, state.bus(address) != nil else {
            let text = "there is no event bus \(address?.arn ?? name ?? ""): `busbar map` shows the buses of this cell"
            return reply.refuse(text, status: 404)
        }
        do throws(EventTails.Fault) {
            let id = try router.beginTail(on: address, pattern: body.pattern, work: .ownerless)
            reply.send(TailView(tail: String(id), bus: address.arn))
        } catch {
            reply.refuse(error.text)
        }
    }

    private func next(_ id: UInt64, wait: Int, _ reply: AdminReply<TailView>) {
        guard router.tails.bus(of: id) != nil else {
            return reply.refuse("the tail has ended, because nobody asked for its events", status: 404)
        }
        router.tails.next(id, wait: .seconds(min(20, max(0, wait)))) { page in
            reply.send(TailView(events: page.events.map { String(decoding: $0, as: UTF8.self) }, lost: Int(page.lost)))
        }
    }
}

extension Overview {
    fileprivate func json(_ router: EventRouter) -> JSONObject {
        let now = router.now
        var members = total.json
        members["time"] = .integer(now.milliseconds)
        members["accounts"] = .array(
            accounts.map { account in
                var members: JSONObject = ["account": .string(account.account.description)]
                members.members += account.work.json.members + account.cost.json.members
                members["oldest"] = account.oldest.map { .integer($0.milliseconds) }
                return .object(members)
            }
        )
        members["keptLetters"] = .integer(keptLetters)
        members["otherAccounts"] = .integer(otherAccounts)
        members["targets"] = .array(targets.map { .object($0.json(for: router.operatorViewer)) })
        members["otherTargets"] = .integer(otherTargets)
        return members
    }
}
