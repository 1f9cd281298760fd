import Cluster
import EventModel
import Membership
import NodeSettings
import Queues
import Replication
import Router
import SansIO

/// `GET /cluster`, `GET /cluster/events`, and the changes that `busbar cluster` makes by POST.
final class ClusterEndpoints {
    /// Why a request is refused; the client gets the text with status 400.
    private struct Refusal: Error {
        let text: String
    }

    typealias RingChange = @Sendable (inout GossipKeyRing) throws -> Void

    /// Changes the key ring of the cell; nil for a lone node, which changes its file.
    var changeSharedRing: ((@escaping RingChange, @escaping (Result<GossipKeyRing, any Error>) -> Void) -> Void)?
    private let cluster: ClusterNode
    /// The most accounts in `GET /cluster`; every account also has its own path.
    private static let shownAccounts = 1000
    private static let accountPath = "/cluster/accounts/"

    init(cluster: ClusterNode) {
        self.cluster = cluster
    }

    static func isMeant(by target: String) -> Bool {
        let path = target.prefix { $0 != "?" }
        return path == "/cluster" || path.hasPrefix("/cluster/")
    }

    /// Answers a request for one of these paths; false for any other path.
    func answer(_ request: HTTPRequest, _ reply: any HTTPReply) -> Bool {
        guard Self.isMeant(by: request.target) else { return false }
        let parts = request.target.split(separator: "?", maxSplits: 1)
        let path = parts.first ?? ""
        do throws(Refusal) {
            switch (request.method, path) {
            case ("GET", "/cluster"): reply.send(AdminResponse.json(view))
            case ("GET", "/cluster/events"): reply.send(AdminResponse.json(try events(parts.dropFirst().first)))
            case ("GET", _) where path.hasPrefix(Self.accountPath):
                reply.send(AdminResponse.json(try account(path.dropFirst(Self.accountPath.count))))
            case ("POST", "/cluster/leave"): try leave(request, reply)
            case ("POST", "/cluster/keys"): try changeKeys(try body(request), reply)
            default: reply.send(AdminResponse.json(["error": "there is no such page"], status: 404))
            }
        } catch {
            reply.send(AdminResponse.json(["error": .string(error.text)], status: 400))
        }
        return true
    }

    var view: JSONObject {
        let signs = ClusterSigns(of: cluster, waiting: cluster.router.eventsWaitingForOtherCells)
        var view: JSONObject = [
            "node": .string(cluster.identity.uri), "trustDomain": .string(cluster.configuration.trustDomain),
            "role": .string(cluster.configuration.role.rawValue),
            "links": .array(cluster.forwarder.cells.map(\.json)),
            "uplinks": signs.uplinksJSON,
            "tunnels": .array(cluster.tunnels.outbound.map(\.json)),
            "remoteCells": .array(cluster.follower.cells.map(\.json)),
        ]
        let dialled = cluster.dialled
        if !dialled.isEmpty {
            view["dialled"] = .array(
                dialled.map { $0.json(hosting: $0.peer.map(cluster.dialledAccounts.accounts) ?? []) }
            )
        }
        view["slowedAccounts"] = .array(
            cluster.receiver.slowedAccounts.map { account, entries in
                .object(["account": .string(account.description), "entries": .integer(Int64(clamping: entries))])
            }
        )
        guard let gossip = cluster.gossip else {
            view["members"] = .array([])
            return view
        }
        let driver = gossip.driver
        view["present"] = .integer(Int64(driver.presentCount))
        view["leaves"] = .integer(Int64(driver.edgeCount))
        view["localHealth"] = .integer(Int64(driver.localHealth))
        view["view"] = .string(String(driver.viewFingerprint, radix: 16))
        view["members"] = .array(driver.members.map(signs.json))
        view["edges"] = .array(driver.edgeViews.map(signs.json))
        view["unknownKeys"] = signs.unknownKeysJSON
        let directory = driver.directory
        view["accountCount"] = .integer(Int64(directory.accountCount))
        view["accounts"] = .array(
            directory.accounts.prefix(Self.shownAccounts).compactMap { account in
                directory.entry(for: account).map { .object($0.json(account: account)) }
            }
        )
        view["sharesKeys"] = .bool(changeSharedRing != nil)
        view["keys"] = .array(gossip.sealer.ring.keys.map { .string($0.name) })
        return view
    }

    private func account(_ text: Substring) throws(Refusal) -> JSONObject {
        let driver = try gossip().driver
        guard let account = AccountID(text) else { throw Refusal(text: "the path must end with twelve digits") }
        guard let (entry, isHeldDead) = driver.host(of: account) else {
            return ["account": .string(account.description)]
        }
        var answer = entry.json(account: account)
        answer["isHeldDead"] = .bool(isHeldDead)
        return answer
    }

    private func events(_ query: Substring?) throws(Refusal) -> JSONObject {
        let gossip = try self.gossip()
        var after = 0
        if let query {
            guard query.hasPrefix("after="), let number = Int(query.dropFirst("after=".count)) else {
                throw Refusal(text: "the query is after=NUMBER")
            }
            after = number
        }
        return gossip.recent.events(after: after)
    }

    private func gossip() throws(Refusal) -> GossipNode {
        guard let gossip = cluster.gossip else { throw Refusal(text: "this node takes no part in gossip") }
        return gossip
    }

    /// Changes must be sent as JSON, because a page in a browser cannot send JSON to another origin.
    private func body(_ request: HTTPRequest) throws(Refusal) -> JSONObject {
        guard request.header("content-type") == "application/json",
            let object = (try? JSONValue(parsing: request.body))?.object
        else { throw Refusal(text: "the body must be a JSON object, sent as application/json") }
        return object
    }

    private func leave(_ request: HTTPRequest, _ reply: any HTTPReply) throws(Refusal) {
        _ = try body(request)
        _ = try gossip()
        cluster.leave { reply.send(AdminResponse.json(["left": true])) }
    }

    private func changeKeys(_ step: JSONObject, _ reply: any HTTPReply) throws(Refusal) {
        let gossip = try self.gossip()
        guard let file = cluster.configuration.gossip?.keyRing else { throw Refusal(text: "there is no key ring") }
        let change = try Self.ringChange(step)
        let respond = { (result: Result<GossipKeyRing, any Error>) in
            switch result {
            case .success(let ring):
                reply.send(AdminResponse.json(["keys": .array(ring.keys.map { .string($0.name) })]))
            case .failure(let error): reply.send(AdminResponse.json(["error": .string("\(error)")], status: 400))
            }
        }
        if let changeSharedRing { return changeSharedRing(change, respond) }
        respond(
            Result {
                // The file is read again, because someone may have changed it.
                var ring = try GossipKeyRing.load(file)
                try change(&ring)
                try ring.save(file)
                try gossip.use(ring)
                return ring
            }
        )
    }

    /// One step of a rotation: `{"add": HEX}`, `{"use": NUMBER}` or `{"remove": NUMBER}`.
    private static func ringChange(_ step: JSONObject) throws(Refusal) -> RingChange {
        if let text = step["add"]?.string {
            guard let key = GossipKeyRing.key(hexadecimal: text) else {
                throw Refusal(text: "add must be 64 hexadecimal digits")
            }
            return { try $0.add(key.bytes) }
        }
        if let name = step["use"]?.string, let number = UInt32(name, radix: 16) { return { try $0.use(number) } }
        if let name = step["remove"]?.string, let number = UInt32(name, radix: 16) { return { try $0.remove(number) } }
        throw Refusal(text: "the body must have add, use or remove")
    }

}

extension Cluster.CellStatus {
    fileprivate var json: JSONValue {
        var object: JSONObject = [
            "cell": .string(cell.description), "waiting": .integer(Int64(waiting)),
            "requests": .integer(Int64(requests)), "allowedRequests": .integer(Int64(allowedRequests)),
            "hasUplink": .bool(hasUplink), "isCompressing": .bool(isCompressing),
        ]
        if let trouble { object["trouble"] = .string(trouble) }
        return .object(object)
    }
}
