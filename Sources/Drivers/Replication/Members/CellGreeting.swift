import Consensus
import EventModel
import SansIO

/// What a member says of itself to the others.
package struct CellGreeting: Equatable, Sendable {
    struct Member: Hashable, Sendable {
        var id: UInt64
        var name: String
        var host: String
        var port: UInt16
    }

    package static let path = "/cell/v1/greeting"

    var version = 1
    package var name: String
    var id: UInt64
    /// The members in its configuration, each with its address.
    package var configured: [String] = []
    /// Whether it has a store with data, but no log.
    package var hasStore = false
    /// The ids of the members in its log; empty without a log.
    package var members: [UInt64] = []
    /// The members with which the cell began; empty when the log does not tell it any more.
    var first: [Member] = []
    /// The host that an operator has just given it. The log may still have the former one.
    var movedTo: String?

    package var encoded: [UInt8] {
        var object: JSONObject = [
            "version": .integer(version), "name": .string(name), "id": .integer(id),
            "configured": .array(configured.map(JSONValue.string)), "hasStore": .bool(hasStore),
            "members": .array(members.map { .integer($0) }), "first": .array(first.map(\.json)),
        ]
        if let movedTo { object["movedTo"] = .string(movedTo) }
        return JSONValue.object(object).bytes
    }

    package init(name: String, id: UInt64) {
        self.name = name
        self.id = id
    }

    /// Reads a greeting; nil for anything else.
    init?(_ bytes: [UInt8]) {
        guard let object = (try? JSONValue(parsing: bytes))?.object, let version = object["version"]?.integer,
            let name = object["name"]?.string, let id = object["id"]?.unsigned,
            let configured = object["configured"]?.elements(\.string), let hasStore = object["hasStore"]?.bool,
            let members = object["members"]?.elements(\.unsigned),
            let first = object["first"]?.elements(Member.init(json:))
        else { return nil }
        self.init(name: name, id: id)
        (self.version, self.configured, self.hasStore) = (version, configured, hasStore)
        (self.members, self.first) = (members, first)
        movedTo = object["movedTo"]?.string.flatMap { (1...253).contains($0.utf8.count) ? $0 : nil }
    }
}

extension CellGreeting.Member {
    init(_ member: CellMember) {
        self.init(id: member.id, name: member.name, host: member.endpoint.host, port: member.endpoint.port)
    }

    init?(json: JSONValue) {
        guard let object = json.object, let id = object["id"]?.unsigned, let name = object["name"]?.string,
            let host = object["host"]?.string, let port = object["port"]?.unsigned.flatMap(UInt16.init(exactly:))
        else { return nil }
        self.init(id: id, name: name, host: host, port: port)
    }

    var json: JSONValue {
        .object(["id": .integer(id), "name": .string(name), "host": .string(host), "port": .integer(port)])
    }

    var member: CellMember { CellMember(id: id, name: name, endpoint: NodeEndpoint(host: host, port: port)) }
}
