import Foundation
import SansIO
import Yams

/// Where a joining node has its files. All paths are absolute.
package struct JoinLayout: Sendable {
    package var configuration: String
    package var data: String
    package var certificate: String
    package var key: String
    package var roots: String

    /// The defaults are those of the systemd unit and the manual.
    package init(configuration: String, data: String?, certificate: String?, key: String?, roots: String?) {
        func absolute(_ path: String) -> String { URL(fileURLWithPath: path).standardizedFileURL.path }
        let file = URL(fileURLWithPath: absolute(configuration))
        let folder = file.deletingLastPathComponent().path
        self.configuration = file.path
        self.data = absolute(data ?? "/var/lib/busbar/\(file.deletingPathExtension().lastPathComponent)")
        self.certificate = absolute(certificate ?? "\(folder)/node.pem")
        self.key = absolute(key ?? "\(folder)/node.key")
        self.roots = absolute(roots ?? "\(folder)/ca.pem")
    }

    /// The layout of a node whose certificates come from a node CA. It rewrites them, so they are in its data directory.
    package init(enrolledAt configuration: String, data: String?) {
        self.init(configuration: configuration, data: data, certificate: nil, key: nil, roots: nil)
        (certificate, key, roots) = (inData("node.pem"), beside("node.key"), inData("roots.pem"))
    }

    /// A file beside the configuration, such as `/etc/busbar/hub.api.key`.
    package func beside(_ suffix: String) -> String { "\(folder)/\(instance).\(suffix)" }

    package func inData(_ name: String) -> String { "\(data)/\(name)" }

    package var folder: String { URL(fileURLWithPath: configuration).deletingLastPathComponent().path }

    /// The instance name of the systemd unit.
    package var instance: String { URL(fileURLWithPath: configuration).deletingPathExtension().lastPathComponent }

    /// Never the package's `root.key`, on which another node of the machine may depend.
    func rootKeyName(isPrevious: Bool = false) -> String { "\(instance).\(isPrevious ? "previous-" : "")root.key" }
}

/// The files of a joining node, derived from those of the leader.
///
/// `busbar join` runs as root, so the leader does not choose directories: every file goes directly into the configuration's folder
/// or the data directory.
package struct JoinPlan {
    struct File: Equatable {
        var path: String
        var content: Data
        /// Whether it may replace a different file. The package generates an admin token on each machine.
        var mayReplace: Bool = false
    }

    private(set) var configuration: String = ""
    private(set) var files: [File] = []
    package let address: NodeEndpoint

    private let bundle: JoinBundle
    /// The new path for a key and its value in the leader's configuration.
    private var moved: [[String]: String] = [:]

    /// `token` is given if the node has got its certificates with it.
    package init(_ bundle: JoinBundle, node: String, layout: JoinLayout, token: JoinToken? = nil) throws {
        guard let address = bundle.members[node].flatMap({ NodeEndpoint(text: $0) }),
            let former = try? YAMLText.compose(bundle.configuration)
        else { throw JoinFailure("the leader's response has no configuration for \(node)") }
        (self.bundle, self.address) = (bundle, address)
        try placeFiles(in: layout, isEnrolled: token?.node != nil)
        try placeVariables(in: layout)
        var root = rewritten(former, at: "")
        root["node"] = Self.quoted(node)
        let members = bundle.members.sorted { $0.key < $1.key }.map { (Self.quoted($0.key), Self.quoted($0.value)) }
        root["cell"]?["members"] = Node(members)
        root["peers"]?["port"] = Node(String(address.port))
        // Gossip takes no host name, and a leader that has an IP address needs no such key.
        if !address.host.isAddress, root["gossip"] != nil, root["gossip"]?["advertiseHost"] == nil {
            root["gossip"]?["advertiseHost"] = Self.quoted(bundle.callerHost)
        }
        if let token, let addresses = token.node?.addresses.values.sorted() {
            root["peers"]?["enrolledBy"]?["addresses"] = Node(addresses.map(Self.quoted))
            configuration = NodeInstaller.heading(for: token)
        }
        configuration += try Yams.serialize(node: root, width: -1, allowUnicode: true)
    }

    private mutating func placeFiles(in layout: JoinLayout, isEnrolled: Bool) throws {
        let given = [
            "data": layout.data, "peers.certificate": layout.certificate, "peers.key": layout.key,
            "peers.roots": layout.roots,
        ]
        // By the leader's path. A file that serves peers and clients there does so here too.
        var places = isEnrolled ? renewedPlaces(in: layout) : [:]
        for named in bundle.paths where given[named.key] != nil { places[named.path] = given[named.key] }
        var taken = Set(given.values).union(places.values).union([layout.configuration])
        for named in bundle.paths {
            if places[named.path] == nil {
                let path = try place(of: named, in: layout, avoiding: taken)
                places[named.path] = path
                taken.insert(path)
                if let content = bundle.files[named.path] {
                    let isReplaceable =
                        named.key.isWithin("admin.users")
                        || named.key == "gossip.keyRing" && path.hasPrefix(layout.data + "/")
                    files.append(File(path: path, content: content, mayReplace: isReplaceable))
                }
            }
            moved[[named.key, named.text]] = given[named.key] ?? places[named.path]
        }
    }

    /// The files that this node has got from the node CA or made itself, by the leader's path.
    private func renewedPlaces(in layout: JoinLayout) -> [String: String] {
        var places: [String: String] = [:]
        func map(_ key: String, to path: String) {
            if let named = bundle.paths.first(where: { $0.key == key }) { places[named.path] = path }
        }
        map("peers.revocationLists", to: layout.inData("revocations.pem"))
        for named in bundle.paths
        where named.path == bundle.data + "/api.pem" && named.key.hasSuffix(".tls.certificate") {
            map(named.key, to: layout.inData("api.pem"))
            map(named.key.dropLast("certificate".count) + "key", to: layout.beside("api.key"))
        }
        return places
    }

    private func place(of named: NamedPath, in layout: JoinLayout, avoiding taken: Set<String>) throws -> String {
        guard var name = named.path.split(separator: "/").last, name != ".", name != "..", !name.contains("\0") else {
            throw JoinFailure("\(named.key) of the leader does not name a file")
        }
        if named.isRootKey { name = layout.rootKeyName(isPrevious: !named.key.isWithin("encryption.rootKey"))[...] }
        let isInData = named.path.hasPrefix(bundle.data + "/")
        // Nothing is written there, and whatever provides or collects the file on the leader does so at the same path here.
        let isExternal = named.isMachineSpecific || named.key == "audit.file"
        if isExternal, !isInData, bundle.files[named.path] == nil, !named.path.hasPrefix(bundle.folder + "/") {
            return named.path
        }
        let folder = isInData || named.isOutput || named.key == "gossip.keyRing" ? layout.data : layout.folder
        var (path, number) = ("\(folder)/\(name)", 1)
        while taken.contains(path) {
            number += 1
            path = "\(folder)/\(number)-\(name)"
        }
        return path
    }

    /// Variables go into the file from which the systemd unit reads them.
    private mutating func placeVariables(in layout: JoinLayout) throws {
        guard !bundle.variables.isEmpty else { return }
        let lines = try bundle.variables.sorted { $0.key < $1.key }.map { name, value in
            guard !(name + value.asSecret).contains(where: { $0.isNewline || "\"\\".contains($0) }) else {
                throw JoinFailure(
                    "\(name.shownVariable) contains a quote, a backslash or a line break; use a file for it"
                )
            }
            return "\(name)=\"\(value.asSecret)\"\n"
        }
        files.append(File(path: "\(layout.folder)/\(layout.instance).env", content: Data(lines.joined().utf8)))
    }

    /// A copy without anchors, with the paths and addresses of this machine.
    private func rewritten(_ node: Node, at key: String) -> Node {
        if let mapping = node.mapping {
            return Node(
                mapping.compactMap { pair -> (Node, Node)? in
                    let inner = (key.isEmpty ? "" : key + ".") + (pair.key.scalar?.string ?? "")
                    if ["peers.advertisePort", "gossip.advertisePort"].contains(inner) { return nil }
                    return (rewritten(pair.key, at: ""), rewritten(pair.value, at: inner))
                }
            )
        }
        if let sequence = node.sequence {
            return Node(sequence.enumerated().map { rewritten($1, at: $1.scalar == nil ? "\(key)[\($0)]" : key) })
        }
        guard let scalar = node.scalar else { return node }
        if let text = moved[[key, scalar.string]] ?? host(scalar.string, at: key) { return Self.quoted(text) }
        return Node(scalar.string, .implicit, scalar.style)
    }

    /// The replacement of an address of the leader's machine; nil for any other value.
    private func host(_ host: String, at key: String) -> String? {
        if key == "peers.advertiseHost" { return address.host }
        if key == "gossip.advertiseHost" { return address.host.isAddress ? address.host : bundle.callerHost }
        let isListener = ["listeners", "admin", "monitoring", "webhooks", "peers", "gossip", "enrollment"].contains {
            key.isWithin($0)
        }
        guard isListener, key.hasSuffix(".host"), !["0.0.0.0", "::"].contains(host) else { return nil }
        let leader = bundle.members[bundle.leader].flatMap { NodeEndpoint(text: $0) }
        return host == leader?.host || !HostCheck.isLoopback(host) ? address.host : nil
    }

    private static func quoted(_ text: String) -> Node { Node(text, .implicit, .doubleQuoted) }
}
