import EventModel
import Replication
import SansIO
import Yams

/// Reads `cell`: the name of the cell, or a mapping with its name and its members.
package enum CellReader {
    private static let example = "{name: west, members: {west-1: 10.0.0.1:7401, west-2: 10.0.0.2:7401}}"
    package static let mostMembers: Int = InvitationOrder.mostMembers

    /// Reads the whole section. `configuration` must already have the node's name.
    static func read(_ reader: ConfigurationReader, into configuration: inout NodeConfiguration) {
        guard let value = reader.value("cell") else { return }
        guard value.sequence == nil else {
            return reader.note("must be a name, or for several nodes a mapping like \(example)", at: value, key: "cell")
        }
        guard value.mapping != nil, let section = reader.nested("cell") else {
            configuration.cell = reader.string("cell") ?? configuration.cell
            return
        }
        if let name = section.string("name") {
            configuration.cell = name
        } else {
            section.miss("name")
        }
        if section.has("members") {
            configuration.remembersMembers =
                reader.value("peers")?.mapping?["enrolledBy"] != nil || section.value("members")?.mapping?.count == 1
            configuration.cellMembers = members(section, configuration)
        } else {
            section.miss("members", "are missing: without them, write only the name, as in cell: west")
        }
        let megabytes = section.integer("logMegabytes", in: 64...1_000_000)
        if let megabytes { configuration.cellMembers?.logBytes = megabytes << 20 }
        readPreference(
            section,
            isComplete: !configuration.remembersMembers,
            isInGroup: reader.has("group"),
            into: &configuration.cellMembers
        )
        section.finish()
    }

    private static func readPreference(
        _ section: ConfigurationReader,
        isComplete: Bool,
        isInGroup: Bool,
        into settings: inout CellSettings?
    ) {
        let name = section.string("preferredLeader")
        settings?.preferredLeader = name
        // Not an error, because a node must still start after that member was replaced.
        if let name, isComplete, settings?.members.contains(where: { $0.name == name }) == false {
            section.warn("is \(name), which is not in cell.members", key: "preferredLeader")
        }
        guard let seconds = section.integer("returnSeconds", in: 1...3_600) else { return }
        settings?.returnDelay = .seconds(seconds)
        if name == nil, !isInGroup { section.miss("preferredLeader", "is missing: returnSeconds needs it") }
    }

    private static func members(_ section: ConfigurationReader, _ configuration: NodeConfiguration) -> CellSettings? {
        guard let value = section.value("members") else { return nil }
        guard value.sequence == nil else {
            let text = "must map names to addresses, without dashes: {west-1: 10.0.0.1:7401, west-2: 10.0.0.2:7401}"
            section.note(text, at: value, key: "members")
            return nil
        }
        guard let mapping = value.mapping, let reader = section.nested("members") else {
            section.note("must be a mapping like \(example)", at: value, key: "members")
            return nil
        }
        var members: [CellSettings.Member] = []
        for (key, _) in mapping {
            let name = key.scalar?.string ?? "?"
            guard let endpoint = address(of: name, reader) else { continue }
            if let other = members.first(where: { $0.endpoint.isSame(as: endpoint) }) {
                reader.note("has the address of \(other.name), \(endpoint)", at: reader.value(name), key: name)
            }
            members.append(CellSettings.Member(name: name, endpoint: endpoint))
        }
        let names = mapping.compactMap { $0.key.scalar?.string }
        checkCount(names.count, section, at: value, configuration)
        if !names.isEmpty, !names.contains(configuration.node) {
            let hint = Suggestion.closest(to: configuration.node, among: names).map { "; did you mean '\($0)'?" } ?? ""
            let text = "do not name this node, which is called \(configuration.node)\(hint)"
            section.note(text, at: value, key: "members", unless: ["node"])
        }
        return CellSettings(members: members.sorted { $0.name < $1.name })
    }

    private static func checkCount(
        _ count: Int,
        _ section: ConfigurationReader,
        at value: Node,
        _ configuration: NodeConfiguration
    ) {
        func note(_ text: String) { section.note(text, at: value, key: "members") }
        func warn(_ text: String) {
            if !configuration.remembersMembers { section.warn(text, at: value, key: "members") }
        }
        switch count {
        case 0: note("are missing: a cell has one to \(mostMembers), and three are recommended")
        case 2: warn("are two, which cannot lose one: with a third node, the cell goes on when any one fails")
        case 4: warn("are four, which can lose one, as three can: three or five are recommended")
        case ...mostMembers: break
        default: note("name \(count) nodes: a cell has at most \(mostMembers)")
        }
    }

    private static func address(of name: String, _ reader: ConfigurationReader) -> NodeEndpoint? {
        // The reader must know the key even if the name is wrong.
        let value = reader.valueIfAny(name)
        guard NodeIdentity(authority: "d", cell: "c", node: name) != nil else {
            let hint = value == nil && name.contains(":") ? "; a space belongs after the colon" : ""
            let rule = "is no name of a node, which has 1 to 64 letters, digits, '-', '_' and '.'\(hint)"
            reader.note(rule, at: value, key: name)
            return nil
        }
        guard let value else {
            reader.note(
                "has no address: after the name, write a colon, a space, and an address like 10.0.0.1:7401",
                key: name
            )
            return nil
        }
        guard let text = value.scalar?.string else {
            reader.note(
                #"must be an address like 10.0.0.1:7401 or "[2001:db8::7]:7401", in quotes"#,
                at: value,
                key: name
            )
            return nil
        }
        if !text.contains(":") || text.hasSuffix("]") {
            let text = "has no port: write \(text):7401, with the port of that node's peer listener"
            reader.note(text, at: value, key: name)
            return nil
        }
        guard let endpoint = reader.endpoint(name) else { return nil }
        guard !["0.0.0.0", "::"].contains(endpoint.host) else {
            reader.note("must be an address that other nodes can reach, not \(endpoint)", at: value, key: name)
            return nil
        }
        return endpoint
    }
}

extension CellReader {
    /// Checks what the members need of the other sections. `configuration` must already have them.
    static func check(_ reader: ConfigurationReader, _ configuration: NodeConfiguration) {
        guard let members = configuration.cellMembers?.members, let section = reader.nested("cell") else { return }
        let place = section.value("members")
        if reader.value("role")?.scalar?.string == NodeConfiguration.Role.edge.rawValue || reader.has("uplink") {
            return section.note("are several, and an edge is always one node", at: place, key: "members")
        }
        guard reader.has("peers") else {
            let text =
                "need peers and trustDomain: the nodes of a cell talk over their peer listeners, with certificates"
            return section.note(text, at: place, key: "members", unless: ["peers"])
        }
        guard let peers = configuration.cluster?.peers, let listener = peers.listener,
            let own = members.first(where: { $0.name == configuration.node })
        else { return }
        guard !peers.isReached(at: own.endpoint) else { return }
        let text = "is \(own.endpoint), but the peer listener of this node is at \(listener.host):\(listener.port)"
        reader.nested("cell")?.nested("members")?.warn(text, at: place?.mapping?[Node(own.name)], key: own.name)
    }
}

extension NodeConfiguration.Peers {
    /// Whether the peer listener can be what others reach at an address. Where only a resolver could tell, the answer is yes.
    fileprivate func isReached(at endpoint: NodeEndpoint) -> Bool {
        guard let listener else { return false }
        let port = Int(endpoint.port)
        guard port == listener.port || port == advertisePort else { return false }
        let hosts = [listener.host, advertiseHost].compactMap { $0?.lowercased() }
        let host = endpoint.host.lowercased()
        if hosts.contains(host) || ["0.0.0.0", "::"].contains(listener.host) { return true }
        // Other machines never reach a loopback address, whatever name it has.
        if listener.host.isLoopback, advertiseHost == nil { return host.isLoopback }
        return !host.isAddress || !hosts.allSatisfy(\.isAddress)
    }
}

extension NodeEndpoint {
    fileprivate func isSame(as other: NodeEndpoint) -> Bool {
        port == other.port && host.lowercased() == other.host.lowercased()
    }
}

extension String {
    fileprivate var isLoopback: Bool { self == "localhost" || self == "::1" || isAddress && hasPrefix("127.") }
}
