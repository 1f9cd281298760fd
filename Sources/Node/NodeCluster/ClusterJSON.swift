import Cluster
import EventModel
import Membership
import NodeSettings
import SansIO

extension [AccountID] {
    /// The accounts that a page shows for one node, besides their number.
    fileprivate var shown: [String] { prefix(64).map(\.description) }
}

extension Member {
    var view: ClusterView.Node {
        var view = ClusterView.Node(node: identity.uri, state: state.rawValue, incarnation: "\(incarnation)")
        (view.since, view.role) = (CivilTime(since).iso8601, description.role == .edge ? "edge" : "core")
        (view.gossip, view.peer) = (description.gossip.description, description.peer.description)
        (view.pressure, view.version) = (Int(description.pressure), description.version)
        (view.accounts, view.accountCount) = (description.accounts.shown, description.accounts.count)
        (view.certificate, view.certificateEnds) = (certificate.description, CivilTime(notAfter).iso8601)
        return view
    }
}

extension EdgeView {
    var view: ClusterView.Node {
        var view = ClusterView.Node(node: identity.uri, state: isAttached ? "attached" : "away", version: version)
        (view.sponsors, view.accounts, view.accountCount) = (sponsors.map(\.uri), accounts.shown, accounts.count)
        (view.certificate, view.certificateEnds) = (certificate.description, CivilTime(notAfter).iso8601)
        return view
    }
}

extension UplinkKeeper.Status {
    package func view(hosting accounts: [AccountID]) -> ClusterView.Dialled {
        let (place, shown, count) = (address.endpoint.description, accounts.shown, accounts.count)
        var view = ClusterView.Dialled(
            address: place,
            node: peer?.uri,
            isUp: isUp,
            accounts: shown,
            accountCount: count
        )
        view.silentSeconds = silence.map { Int($0.milliseconds / 1_000) }
        view.trouble = trouble
        return view
    }
}

extension DirectoryEntry {
    fileprivate var json: JSONObject {
        [
            "cell": .string(cell.description),
            "nodes": .array(
                nodes.map { node in
                    .object([
                        "node": .string(node.identity.uri),
                        // An edge cannot be dialled: it is reached through its sponsors.
                        "peer": node.sponsors.isEmpty ? .string(node.endpoint.description) : .null,
                        "pressure": .integer(Int64(node.pressure)), "isSuspect": .bool(node.isSuspect),
                        "sponsors": .array(node.sponsors.map { .string($0.uri) }),
                    ])
                }
            ),
        ]
    }

    /// The entry of an account in `GET /cluster`.
    package func json(account: AccountID) -> JSONObject {
        var object: JSONObject = ["account": .string(account.description)]
        object.members += json.members
        return object
    }
}

extension MembershipEvent {
    var kind: String {
        switch self {
        case .joined: "joined"
        case .suspected: "suspected"
        case .recovered: "recovered"
        case .died: "died"
        case .left: "left"
        case .ejected: "ejected"
        case .changed: "changed"
        case .directory: "directory"
        case .alarm: "alarm"
        case .leaveCompleted: "leaveCompleted"
        }
    }

    var text: String {
        switch self {
        case .joined(let member): "\(member.identity) joined from \(member.description.peer)"
        case .suspected(let member, let accuser): "\(member.identity) does not respond, says \(accuser)"
        case .recovered(let member): "\(member.identity) has shown that it is alive"
        case .died(let member): "\(member.identity) is held dead"
        case .left(let member): "\(member.identity) has left"
        case .ejected(let member, let reason): "\(member.identity) is ejected: its certificate is \(reason.rawValue)"
        case .changed(let member): "\(member.identity) describes itself anew"
        case .directory(let change):
            [("hosted anew:", change.hosted), ("hosted no more:", change.withdrawn)]
                .filter { !$0.1.isEmpty }.map { "\($0.0) \(Self.list($0.1))" }.joined(separator: "; ")
        case .alarm(let alarm): alarm.text
        case .leaveCompleted: "this node has left"
        }
    }

    /// Some of the accounts, and the number of the others.
    private static func list(_ accounts: [AccountID]) -> String {
        let shown = 4
        let names = accounts.prefix(shown).map(\.description).joined(separator: " ")
        let noun = accounts.count == 1 ? "account" : "accounts"
        return accounts.count > shown ? "\(noun) \(names) and \(accounts.count - shown) more" : "\(noun) \(names)"
    }
}

extension MembershipAlarm {
    var text: String {
        switch self {
        case .nameContested(let node, let held, let contender, let place):
            "another certificate (\(contender)) claims the name of \(node) (\(held)) at \(place); it was refused"
        case .nameReplaced(let node, let previous, let now):
            "\(node) came back with certificate \(now), for which the previous one, \(previous), did not vouch"
        case .duplicateSelf(let place): "another process at \(place) uses this node's own certificate"
        case .accountOutsideScope(let node, let account):
            "\(node) claims account \(account), which its certificate does not cover"
        case .accountContested(let account, let owner, let other):
            "cells \(owner) and \(other) both claim account \(account); \(owner) counts"
        case .suspicionFlood(let node): "\(node) suspects more nodes than is plausible"
        case .accountListTooLong(let node, let accounts):
            "\(node) announces a list of \(accounts) accounts, which cannot be; the first 64 count"
        case .accountListMissing(let node, let accounts):
            "the list of \(accounts) accounts of \(node) could not be had of anybody; events for some of them wait"
        case .tooManyAccounts(let limit):
            "nodes announce more than \(limit) accounts in long lists; some are missing here"
        case .attachmentFlood(let node): "\(node) says more about its edges than is plausible; some of it is ignored"
        case .ownClockAhead(let distance):
            "this node's clock was \(distance.components.seconds / 3600) h ahead and has been set back; "
                + "others did not believe what it said meanwhile"
        case .clockBehind(let node, let distance, let nodes):
            "\(node) is not believed: its words lie \(distance.components.seconds / 3600) h ahead of this node's clock"
                + (nodes > 1
                    ? "; \(nodes) nodes are ahead, so this node's own clock must be wrong"
                    : "; one of the clocks is wrong")
        case .clockWrong(let node, let lead, let isOwn, let isCertain):
            Self.text(ofClock: node, lead, isOwn: isOwn, isCertain: isCertain)
        case .unknownKey(let key, let place, let node):
            "datagrams from \(place)\(node.map { " (\($0))" } ?? "") cannot be read: they are sealed with key "
                + "\(GossipKeyRing.Key.name(key)), which this node's key ring does not have; give all nodes the same key ring"
        case .tooManyMembers(let limit): "there are more than \(limit) members; some are missing here"
        }
    }

    private static func text(ofClock node: NodeIdentity, _ lead: Duration, isOwn: Bool, isCertain: Bool) -> String {
        let distance = lead < .zero ? "\((.zero - lead).tenths) s behind" : "\(lead.tenths) s ahead of"
        if isOwn { return "this node's own clock is \(distance) the majority's clocks; correct it" }
        if isCertain { return "the clock of \(node) is \(distance) the majority's clocks; correct it" }
        return "the clock of \(node) is \(distance) this node's clock; one of them is wrong, and there are too few "
            + "nodes to tell which"
    }
}
