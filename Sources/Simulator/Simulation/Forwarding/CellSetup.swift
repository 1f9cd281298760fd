import Cluster
import EventModel
import Membership
import Queues
import Router
import SansIO
import StorePorts

extension World {
    /// Adds a machine whose certificate names a node and covers accounts. Its address follows from its index.
    func addMachine(_ name: String, uri: String, dnsNames: [String]) -> Machine {
        let number = machines.count + 1
        return addMachine(
            name: name,
            endpoint: NodeEndpoint(host: "10.0.\(number / 256).\(number % 256)", port: 7443),
            certificate: network.certificates.issue(CertificateIdentity(uris: [uri], dnsNames: dnsNames))
        )
    }

    /// Adds the only node of a cell of a ``CellPlan``.
    func addCell(_ cell: Int, name: String) -> Machine {
        let names = ["\(CellPlan.account(cell)).account.\(ForwardingWorkload.trustDomain)"]
        return addMachine(name, uri: CellPlan.uri(CellPlan.Site(cell: cell, node: 0)), dnsNames: names)
    }
}

extension Machine {
    var peerAddress: PeerAddress { PeerAddress(endpoint: endpoint, uri: nodeIdentity?.uri) }

    /// The route to the cell whose only node this is.
    var route: AccountRoute? {
        nodeIdentity.map {
            AccountRoute(cell: CellIdentity(of: $0), nodes: [PeerNode(identity: $0, endpoint: endpoint)])
        }
    }

    /// The root user of a cell's account, who puts events here and now.
    func putter(of cell: Int) -> EventPutter {
        let account = CellPlan.account(cell)
        return EventPutter(account: account, arn: "arn:aws:iam::\(account):root", region: CellPlan.region, now: now)
    }
}

extension EventRouter {
    /// The kept queues of all accounts that have letters.
    var filledKeptQueues: [QueueKey] {
        queues.accountsWithKeptQueues.flatMap(queues.wholeKeptQueues(of:)).filter { $0.size.count > 0 }.map(\.key)
    }
}

extension BusAddress {
    /// Creates a rule with one target, which has the fields of `more` too.
    func putRule(
        _ name: String,
        _ pattern: String,
        to target: String,
        _ more: JSONObject = [:],
        by subscriber: Subscription? = nil,
        on router: EventRouter
    ) {
        var rule = Rule(name: name, createdBy: account)
        rule.pattern = pattern
        var definition: JSONObject = ["Id": "t", "Arn": .string(target)]
        definition.members += more.members
        router.catalog.putRule(rule, on: self) { _ in
            router.putTargets([(id: "t", arn: target, definition: definition)], rule: name, on: self, by: subscriber) {
                _ in
            }
        }
    }
}
