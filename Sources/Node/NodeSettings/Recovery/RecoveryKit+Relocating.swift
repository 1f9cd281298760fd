import Foundation
import SansIO
import Yams

/// Fits the files of another machine to this one.
extension RecoveryKit {
    /// Moves the files to another configuration file and data directory.
    ///
    /// Root installs them, and whoever can write a backup may have written its escrow. So a file goes into the data directory or gets
    /// the instance's name, unless `trusted` has it too: in its configuration's folder, or at the same path if `target` is its own
    /// layout and this machine has no other content there.
    package mutating func relocate(to target: JoinLayout, trusting trusted: RecoveryKit?) throws {
        let isInPlace: Bool = trusted?.configuration.path == target.configuration && trusted?.data == target.data
        let kit: RecoveryKit? = isInPlace ? trusted : nil
        let named: [NamedPath] = try namedPaths()
        let secrets: String? = Self.fleetSecrets(of: try reading().configuration)
        let identities: String? = try omittedIdentityFile()
        var places: [String: String] = [:]
        for (number, path) in (files.map(\.path) + named.map(\.path)).enumerated() where places[path] == nil {
            let uses: [NamedPath] = named.filter { $0.path == path }
            let isWritten: Bool = uses.contains { $0.isOutput || $0.key == "gossip.keyRing" }
            let name: String = "\(number)-\(path.split(separator: "/").last ?? "")"
            let other: String = isWritten ? target.inData(name) : target.beside(name)
            let own: String? = try place(ofOwn: path, in: target, trusting: trusted)
            // The node's user writes the identities from the store.
            places[path] = path == identities ? target.inData(name) : own ?? (mayStay(path, uses, kit) ? path : other)
        }
        let movedSecrets: String? = try secrets.map { try place(ofFleetSecrets: $0, &places, in: target, trusted) }
        let audit: String? = try setting(["audit", "file"]).flatMap { try place(ofAuditLog: $0, in: target, kit) }
        let rotations: String? = try kit?.setting(["secrets"])
        try editConfiguration { root in
            root = Self.rewritten(root, at: "") { key, text in
                named.first { $0.key == key && $0.text == text }.flatMap { places[$0.path] }
            }
            root["data"] = Self.quoted(target.data)
            if let movedSecrets { root["uplink"]?["fleet"]?["secrets"] = Self.quoted(movedSecrets) }
            if root["audit"]?["file"] != nil { root["audit"]?.mapping?["file"] = audit.map(Self.quoted) }
            root.mapping?["secrets"] = rotations.map(Self.quoted)
        }
        for index in files.indices { files[index].path = places[files[index].path] ?? files[index].path }
        configuration.path = target.configuration
        data = target.data
        // A way of writing YAML that the reader knows and this function does not must not let a path through.
        let placed: Set<String> = Set(places.values).union([target.data])
        let node: NodeConfiguration = try reading().configuration
        guard try namedPaths().allSatisfy({ placed.contains($0.path) }), node.audit.file == audit,
            (node.secretsDirectory == nil) == (rotations == nil)
        else { throw Failure("the paths of the backup's configuration cannot be fitted to this machine") }
    }

    private func mayStay(_ path: String, _ uses: [NamedPath], _ kit: RecoveryKit?) -> Bool {
        let content: Data? = files.first { $0.path == path }?.content
        // It is only read.
        if content == nil, uses.allSatisfy(\.isKeyHolderLogin) { return true }
        guard kit?.files.contains(where: { $0.path == path }) == true else { return false }
        return content == nil || !Self.exists(path) || FileManager.default.contents(atPath: path) == content
    }

    /// Nil unless the path is in the data directory, has the instance's name, or is also in the folder of `kit`'s configuration.
    func place(ofOwn given: String, in target: JoinLayout, trusting kit: RecoveryKit?) throws -> String? {
        let path: String = URL(fileURLWithPath: given).standardized.path
        let own: JoinLayout = layout
        if path == own.data { return target.data }
        if path.hasPrefix(own.data + "/") { return target.data + path.dropFirst(own.data.count) }
        let stem: String = own.beside("")
        if path.hasPrefix(stem) { return target.beside(String(path.dropFirst(stem.count))) }
        guard let kit, path.hasPrefix(own.folder + "/") else { return nil }
        let relative: String = String(path.dropFirst(own.folder.count))
        let known: String = kit.layout.folder + relative
        if kit.files.contains(where: { $0.path == known }) { return target.folder + relative }
        // Secrets may have been added to this directory since.
        guard let secrets: String = Self.fleetSecrets(of: try kit.reading().configuration) else { return nil }
        let parent: String = URL(fileURLWithPath: known).deletingLastPathComponent().path
        let isInside: Bool = secrets.hasPrefix(kit.layout.folder + "/") && [known, parent].contains(secrets)
        return isInside ? target.folder + relative : nil
    }

    /// The directory moves as a whole if one of its files does.
    private func place(
        ofFleetSecrets folder: String,
        _ places: inout [String: String],
        in target: JoinLayout,
        _ kit: RecoveryKit?
    ) throws -> String {
        if let inside: String = try place(ofOwn: folder, in: target, trusting: kit) { return inside }
        let paths: [String] = files.map(\.path).filter { $0.hasPrefix(folder + "/") }
        guard paths.contains(where: { places[$0] != $0 }) else { return folder }
        let moved: String = target.beside("fleet-secrets")
        for path in paths { places[path] = "\(moved)/\(URL(fileURLWithPath: path).lastPathComponent)" }
        return moved
    }

    /// Nil for the default, which is in the data directory.
    private func place(ofAuditLog path: String, in target: JoinLayout, _ kit: RecoveryKit?) throws -> String? {
        let folder: String = URL(fileURLWithPath: path).deletingLastPathComponent().path
        if folder == data { return try place(ofOwn: path, in: target, trusting: nil) }
        return try kit?.setting(["audit", "file"]) == path && Self.exists(folder) ? path : nil
    }

    /// A copy without anchors, in which `replacement` has changed scalars. It gets the keys as ``NamedPath`` has them.
    private static func rewritten(_ node: Node, at key: String, _ replacement: (String, String) -> String?) -> Node {
        if let mapping = node.mapping {
            return Node(
                mapping.map { pair -> (Node, Node) in
                    let inner: String = (key.isEmpty ? "" : key + ".") + (pair.key.scalar?.string ?? "")
                    return (pair.key, rewritten(pair.value, at: inner, replacement))
                }
            )
        }
        if let sequence = node.sequence {
            return Node(
                sequence.enumerated().map { rewritten($1, at: $1.scalar == nil ? "\(key)[\($0)]" : key, replacement) }
            )
        }
        guard let scalar = node.scalar else { return node }
        return replacement(key, scalar.string).map(quoted) ?? Node(scalar.string, .implicit, scalar.style)
    }

    /// Removes the other members, and what refers to them.
    package mutating func standAlone() throws {
        try dropOtherMembers()
        try editConfiguration { root in
            for key in ["preferredLeader", "returnSeconds"] { root["cell"]?.mapping?[key] = nil }
        }
    }

    /// Gives this machine's IP address to the listeners that have one of another machine.
    package mutating func rebindListeners(to host: String) throws {
        guard CellFounding.isHost(host), let address: String = CellFounding.ipAddress(of: host) else {
            throw Failure("--address must be an IP address, or a host name that resolves to one which others can reach")
        }
        try editListeners { listener in
            guard let former: String = listener["host"]?.string, !["0.0.0.0", "::"].contains(former),
                !HostCheck.isLoopback(former), !AddressCheck.isOwn(former)
            else { return }
            listener["host"] = Self.quoted(address)
        }
    }

    private mutating func editListeners(_ edit: (inout Node) throws -> Void) throws {
        try editConfiguration { root in
            for key in ["admin", "monitoring", "webhooks", "peers", "gossip", "enrollment"] {
                guard var section: Node = root[key], section["port"] != nil else { continue }
                try edit(&section)
                root[key] = section
            }
            guard let sequence = root["listeners"]?.sequence else { return }
            var listeners: [Node] = Array(sequence)
            for index in listeners.indices { try edit(&listeners[index]) }
            root["listeners"] = Node(listeners)
        }
    }

    /// Makes this the node of a rehearsal: it listens at free ports of the loopback address, and its only admin has `token`.
    package mutating func isolate(adminToken token: String, freePort: () throws -> UInt16) throws {
        let loopback: Node = Self.quoted("127.0.0.1")
        try editListeners { listener in
            listener["host"] = loopback
            listener["port"] = Node(String(try freePort()))
            if listener["advertiseHost"] != nil { listener["advertiseHost"] = loopback }
            listener.mapping?["advertisePort"] = nil
        }
        try renameVariables()
        let tokenFile: String = layout.beside("rehearsal.token")
        let name: String = node
        files.append(File(tokenFile, Data((token + "\n").utf8)))
        try editConfiguration { root in
            let user: Node = ["name": "rehearsal", "role": "operator", "tokenFile": Self.quoted(tokenFile)]
            let adminPort: Node = root["admin"]?["port"] ?? "0"
            if root["group"] != nil { root["group"]?["port"] = Node(String(try freePort())) }
            root["admin"] = ["host": loopback, "port": adminPort, "users": Node([user])]
            guard root["cell"]?["members"] != nil, let port: String = root["peers"]?["port"]?.string else { return }
            root["cell"]?["members"] = Node([(Self.quoted(name), Self.quoted("127.0.0.1:\(port)"))])
        }
    }

    /// The start of the names of an isolated node's variables. Others could change how its program is loaded.
    package static let isolatedVariablePrefix: String = "BUSBAR_REHEARSED_"

    private mutating func renameVariables() throws {
        let names: Set<String> = Set(JoinBundle.variables(in: try reading().tree))
        let values: [String: String] = withFiles {
            TenantFiles.environment(ProcessInfo.processInfo.environment, beside: configuration.path)
        }
        let prefix: String = Self.isolatedVariablePrefix
        let lines: [String] = names.sorted().compactMap { name in
            values[name].map { "\(prefix)\(name)=\"\($0.asSecret)\"\n" }
        }
        let path: String = Self.variablesFile(beside: configuration.path)
        files.removeAll { $0.path == path }
        files.append(File(path, Data(lines.joined().utf8)))
        try editConfiguration { root in
            root = Self.rewritten(root, at: "") { key, text in
                key.hasSuffix("Environment") && !key.contains(".tags.") && names.contains(text) ? prefix + text : nil
            }
        }
    }

    /// Adds an enrollment listener of the issuing cell, and for an edge the peer listener on the same host.
    package mutating func addIssuer(_ endpoint: NodeEndpoint) throws {
        func adding(_ text: String, to list: Node?) -> Node {
            let items: [Node] = list?.sequence.map(Array.init) ?? [list].compactMap { $0 }
            return Node([Self.quoted(text)] + items.filter { $0.string != text })
        }
        let node: NodeConfiguration = try reading().configuration
        try editConfiguration { root in
            for section in ["peers", "uplink"] {
                let list: Node = adding("\(endpoint)", to: root[section]?["enrolledBy"]?["addresses"])
                root[section]?["enrolledBy"]?["addresses"] = list
            }
            guard let port: UInt16 = node.cluster?.uplink?.seeds.first?.port else { return }
            let seeds: Node = adding("\(NodeEndpoint(host: endpoint.host, port: port))", to: root["uplink"]?["seeds"])
            root["uplink"]?["seeds"] = seeds
        }
    }

    /// Makes a file the only root key.
    package mutating func setRootKey(file: String) throws {
        try editConfiguration { $0["encryption"] = ["rootKey": ["file": Self.quoted(file)]] }
    }

    /// Gives the section `offsite` the credentials with which this machine has reached the same bucket, because a file's would win.
    package mutating func useCredentials(of bucket: BucketSettings) throws {
        guard let key = bucket.credentials, key.sessionToken == nil, try setting(["offsite", "url"]) != nil,
            let own: BucketSettings = try reading().configuration.offsite?.bucket, own.url == bucket.url,
            own.credentials != key || own.endpoint != bucket.endpoint
        else { return }
        let secret: String = layout.beside("recovered-bucket.secret")
        files.removeAll { $0.path == secret }
        files.append(File(secret, Data((key.secret + "\n").utf8)))
        try editConfiguration { root in
            root["offsite"]?["credentials"] = ["id": Self.quoted(key.id), "secretFile": Self.quoted(secret)]
            root["offsite"]?["region"] = Self.quoted(bucket.region)
            if let endpoint = bucket.endpoint { root["offsite"]?["endpoint"] = Self.quoted(endpoint) }
            if let roots = bucket.roots { root["offsite"]?["roots"] = Self.quoted(roots) }
        }
    }
}

extension AddressCheck {
    /// Whether this machine can listen at a host.
    fileprivate static func isOwn(_ host: String) -> Bool {
        takenPorts(of: [NodeConfiguration.Listener(host: host, port: 0)]).isEmpty
    }
}
