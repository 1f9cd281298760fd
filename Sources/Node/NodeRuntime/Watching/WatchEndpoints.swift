import EventModel
import Polling
import Router
import SansIO

/// `/overview`, which `busbar top` asks, and `/tail`, which `busbar tail` asks.
struct WatchEndpoints {
    let router: EventRouter

    /// Answers a request for one of the two paths; false for any other request.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        switch (request.method, request.target) {
        case ("POST", "/overview"): overview(request.jsonBody ?? [:], reply)
        case ("POST", "/tail"):
            guard let body = request.jsonBody else {
                MaintenanceEndpoints.refuse("the body must be a JSON object, sent as application/json", reply)
                return true
            }
            if let id = body["tail"]?.string.flatMap({ UInt64($0) }) {
                next(id, body, reply)
            } else {
                begin(body, reply)
            }
        default: return false
        }
        return true
    }

    private func overview(_ body: JSONObject, _ reply: any HTTPReply) {
        let text = body["account"]?.string
        let account = text.flatMap { AccountID($0) }
        guard text == nil || account != nil else {
            return MaintenanceEndpoints.refuse("an account has twelve digits", reply)
        }
        router.overview(of: account) { [router] overview in
            let pollers = router.pollers.mostUrgent(Overview.mostTargets, of: account)
            var fields = overview.json(router)
            fields["pollers"] = .array(pollers.first.map(\.json))
            fields["otherPollers"] = .integer(pollers.others)
            reply.send(AdminResponse.json(fields))
        }
    }

    private func begin(_ body: JSONObject, _ reply: any HTTPReply) {
        let state = router.catalog.state
        let account = body["account"]?.string.flatMap { AccountID($0) }
        let only = state.accounts.count == 1 ? state.accounts.first : nil
        let name = body["bus"]?.string
        let address: BusAddress?
        if let name, name.hasPrefix("arn:") {
            address = BusAddress(arn: name)
        } else if let owner = account ?? only {
            let region = body["region"]?.string ?? "us-east-1"
            address = BusAddress(region: region, account: owner, name: name ?? BusAddress.defaultName)
        } else {
            let text = "this cell hosts \(state.accounts.count) accounts: name one with --account, or the ARN of a bus"
            return MaintenanceEndpoints.refuse(text, reply)
        }
        guard let address, state.bus(address) != nil else {
            let text = "there is no event bus \(address?.arn ?? name ?? ""): `busbar map` shows the buses of this cell"
            return MaintenanceEndpoints.refuse(text, status: 404, reply)
        }
        do throws(EventTails.Fault) {
            let id = try router.beginTail(on: address, pattern: body["pattern"]?.string)
            reply.send(AdminResponse.json(["tail": .string(String(id)), "bus": .string(address.arn)]))
        } catch {
            MaintenanceEndpoints.refuse(error.text, reply)
        }
    }

    private func next(_ id: UInt64, _ body: JSONObject, _ reply: any HTTPReply) {
        guard router.tails.bus(of: id) != nil else {
            return MaintenanceEndpoints.refuse(
                "the tail has ended, because nobody asked for its events",
                status: 404,
                reply
            )
        }
        router.tails.next(id, wait: .seconds(min(20, max(0, body["wait"]?.integer ?? 0)))) { page in
            let events = page.events.map { JSONValue.string(String(decoding: $0, as: UTF8.self)) }
            reply.send(AdminResponse.json(["events": .array(events), "lost": .integer(page.lost)]))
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
                members.members += account.work.json.members
                members["oldest"] = account.oldest.map { .integer($0.milliseconds) }
                return .object(members)
            }
        )
        members["otherAccounts"] = .integer(otherAccounts)
        members["targets"] = .array(targets.map { .object($0.json(router)) })
        members["otherTargets"] = .integer(otherTargets)
        return members
    }
}
