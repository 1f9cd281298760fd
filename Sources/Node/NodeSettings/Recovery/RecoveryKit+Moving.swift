import Foundation
import SansIO
import TLS
import Yams

extension RecoveryKit {
    /// Gives the node another host in the configuration. All ports stay.
    ///
    /// - Returns: the hosts that it had, and those that it has now.
    package mutating func setHost(_ host: String) throws -> (former: Set<String>, present: Set<String>) {
        guard CellFounding.isHost(host) else { throw Failure("--address must be a host name or an IP address") }
        guard let ip = CellFounding.ipAddress(of: host) else {
            throw Failure("\(host) does not resolve to an address that other machines can reach")
        }
        guard var root = try YAMLText.compose(TextFile.text([UInt8](configuration.content))), root["peers"] != nil
        else { throw Failure("--address has no effect, because the kit's configuration has no `peers`") }
        let quoted: (String) -> Node = Self.quoted
        func moved(_ node: Node?) -> Node? {
            node?.string.flatMap(NodeEndpoint.init(text:)).map { quoted("\(NodeEndpoint(host: host, port: $0.port))") }
        }
        let member = root["cell"]?["members"]?[node]
        let named = ["peers", "gossip"].flatMap { [root[$0]?["advertiseHost"]?.string, root[$0]?["host"]?.string] }
        let former = Set((named + [member?.string.flatMap(NodeEndpoint.init(text:))?.host]).compactMap { $0 })
            .subtracting(["0.0.0.0", "::"])
        func rebound(_ listener: Node) -> Node {
            var listener = listener
            if listener["host"]?.string.map(former.contains) == true { listener["host"] = quoted(ip) }
            return listener
        }
        for key in ["peers", "gossip", "enrollment", "admin"] {
            // Commands on the machine find the admin listener at a loopback address.
            guard let section = root[key], key != "admin" || section["host"]?.string.map(HostCheck.isLoopback) == false
            else { continue }
            root[key] = rebound(section)
        }
        if let listeners = root["listeners"]?.sequence { root["listeners"] = Node(listeners.map(rebound)) }
        if let address = moved(member) { root["cell"]?["members"]?[node] = address }
        if root["peers"]?["port"] != nil { root["peers"]?["advertiseHost"] = quoted(host) }
        if root["gossip"] != nil { root["gossip"]?["advertiseHost"] = quoted(ip) }
        // `Node` itself ignores the assignment of nil.
        root["enrollment"]?.mapping?["addresses"] = nil
        if root["enrollment"]?["nodes"] != nil, let own = moved(root["peers"]?["enrolledBy"]?["addresses"]?[0]) {
            root["peers"]?["enrolledBy"]?["addresses"] = Node([own])
        }
        configuration.content = Data(try Yams.serialize(node: root, width: -1, allowUnicode: true).utf8)
        return (former, [host, ip])
    }

    /// Runs `body` as if the files were installed.
    package func withFiles<Value>(_ body: () throws -> Value) rethrows -> Value {
        var contents: [String: [UInt8]] = (files + [configuration]).reduce(into: [:]) {
            $0[$1.path] = [UInt8]($1.content)
        }
        // Never this machine's own, or a check on a member would pass for a kit that opens nothing elsewhere.
        contents[rotatedSecrets.file] = rotated.map { Array($0.utf8) } ?? HeldSecrets().jsonBytes
        return try FileSnapshot.$current.withValue(FileSnapshot(contents), operation: body)
    }

    /// Where the node of these files keeps its rotated secrets. A configuration that cannot be read is reported by its first reader.
    var rotatedSecrets: RotatedSecrets {
        guard case .success(let directory?) = Result(catching: { try setting(["secrets"]) }) else {
            return RotatedSecrets(data: data)
        }
        return RotatedSecrets(
            data: data,
            directory: directory.hasPrefix("/") ? directory : "\(layout.folder)/\(directory)"
        )
    }
}
