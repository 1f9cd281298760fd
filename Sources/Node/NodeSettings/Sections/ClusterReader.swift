import Cluster
import EventModel
import Foundation
import Membership
import NIOCore
import Replication
import SansIO
import Transport
import Yams

/// Reads the sections about other nodes: `trustDomain`, `role`, `peers`, `gossip`, `uplink` and `cells`.
enum ClusterReader {
    /// The cluster section; nil when it is missing or incomplete. `configuration` must already have cell, node and accounts.
    static func cluster(
        _ reader: ConfigurationReader,
        _ configuration: NodeConfiguration
    ) -> NodeConfiguration.Cluster? {
        let domain = reader.string("trustDomain")
        let role = reader.choice("role", NodeConfiguration.Role.self)
        let uplink = reader.nested("uplink").flatMap { UplinkReader.uplink($0) }
        let mayOnlyDial = role == .edge || reader.has("uplink")
        let section = reader.nested("peers")
        let member = configuration.cellMembers?.members.first { $0.name == configuration.node }
        let peers = section.flatMap {
            Self.peers($0, member: member, mayOnlyDial: mayOnlyDial, gossips: reader.has("gossip"))
        }
        // A wrong port is one mistake, not two.
        let isDialOnly = peers != nil && section?.has("port") == false
        let gossip = reader.nested("gossip").flatMap {
            Self.gossip($0, peers, isDialOnly: isDialOnly, isMember: member != nil)
        }
        let cells = reader.list("cells").compactMap { cell($0) }
        let relay = RelayReader.settings(in: reader)
        guard section != nil else {
            let keys = ["trustDomain", "role", "uplink", "gossip", "cells", "relay"].filter { reader.has($0) }
            // The members of a cell say so themselves.
            if let key = keys.first, configuration.cellMembers == nil {
                let others = keys.count == 1 ? "" : ", and so do \(keys.dropFirst().joined(separator: ", "))"
                let text = "needs peers: the listener and the certificate of this node\(others)"
                reader.note(text, key: key, unless: ["peers"])
            }
            return nil
        }
        if domain == nil { reader.miss("trustDomain", "is missing: peers need it") }
        guard let domain else { return nil }
        guard NodeIdentity(authority: domain, cell: configuration.cell, node: configuration.node) != nil else {
            noteNames(reader, domain, configuration)
            return nil
        }
        if role == .edge, !reader.has("uplink") {
            reader.note("is edge, which needs uplink", key: "role", unless: ["uplink"])
        }
        if role == .core, reader.has("uplink") { reader.note("is core, which has no uplink", key: "role") }
        check(cells, reader, domain, configuration)
        guard let peers else { return nil }
        if gossip != nil { checkHost(peers, section) }
        if uplink?.registrar != nil, peers.revocationLists.count != 1 || peers.key == peers.certificate {
            let text =
                "needs one file each for certificate, key, roots and revocationLists, because of uplink.enrolledBy"
            section?.note(text, unless: ["peers.revocationLists"])
        }
        let cluster = NodeConfiguration.Cluster(
            trustDomain: domain,
            peers: peers,
            gossip: gossip,
            uplink: uplink,
            cells: cells,
            relay: relay
        )
        checkCertificate(cluster, reader, section, configuration)
        return cluster
    }

    /// Gossip tells other nodes the host of the peer listener, in a message of limited size.
    private static func checkHost(_ peers: NodeConfiguration.Peers, _ section: ConfigurationReader?) {
        guard let host = peers.advertiseHost ?? peers.listener?.host, host.utf8.count > MembershipLimits.hostBytes
        else { return }
        let key = peers.advertiseHost == nil ? "host" : "advertiseHost"
        let text = "has \(host.utf8.count) bytes: gossip tells other nodes at most \(MembershipLimits.hostBytes)"
        section?.note(text, at: section?.value(key), key: key)
    }

    /// The certificate must name this node, be valid, and cover the accounts of the file.
    private static func checkCertificate(
        _ cluster: NodeConfiguration.Cluster,
        _ reader: ConfigurationReader,
        _ section: ConfigurationReader?,
        _ configuration: NodeConfiguration
    ) {
        let check = PeerCertificateCheck(cluster, cell: configuration.cell, node: configuration.node)
        // One wrong name or file is one mistake, whatever else does not fit then.
        if let problem = check.problems.first {
            let names = ["cell", "node", "trustDomain"]
            section?.note(problem.text, at: section?.value(problem.key), key: problem.key, unless: names)
            return
        }
        if let text = check.warning { section?.warn(text, at: section?.value("certificate"), key: "certificate") }
        if let text = check.excess(in: cluster) {
            section?.obstruct(text, at: section?.value("certificate"), key: "certificate")
        }
        for entry in reader.list("accounts") {
            guard let account = entry.value("id")?.scalar.flatMap({ AccountID($0.string) }) else { continue }
            guard !check.covers(account) else { continue }
            let text: String = "is not covered by the certificate of peers: other nodes would not believe it"
            // The cell may have removed the account, and a certificate that is renewed follows the cell.
            if cluster.peers.registrar != nil {
                entry.warn(text, key: "id")
            } else if configuration.cellMembers != nil {
                entry.obstruct(text, key: "id")
            } else {
                entry.note(text, key: "id")
            }
        }
        for (account, id, name) in check.uncoveredOrganizations(of: configuration.accounts) {
            let text =
                "puts \(account) into \(id), which other cells ignore: the certificate of peers needs the name \(name)"
            reader.warn(text, at: reader.value("accounts"), key: "accounts")
        }
        let (count, most) = (configuration.accounts.count, MembershipLimits.accountsPerNode)
        if count > most, cluster.gossip != nil || cluster.uplink != nil {
            reader.note("has \(count) entries: a node can announce at most \(most) accounts", key: "accounts")
        }
    }

    private static func noteNames(_ reader: ConfigurationReader, _ domain: String, _ node: NodeConfiguration) {
        if NodeIdentity(authority: domain, cell: "c", node: "n") == nil {
            let lowered = domain.lowercased()
            let isUpper = lowered != domain && NodeIdentity(authority: lowered, cell: "c", node: "n") != nil
            let advice = isUpper ? ": \(lowered)" : " like example.com"
            reader.note("must be a domain name in lower case\(advice)", key: "trustDomain")
        }
        let rule = "must be 1 to 64 letters, digits, '-', '_' and '.', for it is part of the certificate's URI"
        if NodeIdentity(authority: "d", cell: node.cell, node: "n") == nil { reader.note(rule, key: "cell") }
        if NodeIdentity(authority: "d", cell: "c", node: node.node) == nil { reader.note(rule, key: "node") }
    }

    /// Reads `peers`. `member` is this node in a cell of several, which tells where others reach it.
    private static func peers(
        _ reader: ConfigurationReader,
        member: CellSettings.Member?,
        mayOnlyDial: Bool,
        gossips: Bool
    ) -> NodeConfiguration.Peers? {
        let host = reader.host("host") ?? "127.0.0.1"
        let port = reader.integer("port", in: 0...65_535)
        if port == nil, !mayOnlyDial {
            let text = "is missing: only a node with an uplink can do without a peer listener"
            reader.miss("port", text, unless: ["uplink"])
        }
        var advertiseHost = reader.advertisedHost("advertiseHost")
        if port != nil, !reader.has("advertiseHost"), ["0.0.0.0", "::"].contains(host) {
            advertiseHost = member?.endpoint.host
            // Only gossip tells other nodes this address.
            if member == nil, gossips { reader.miss("advertiseHost", "is missing: other nodes cannot dial \(host)") }
        }
        let advertisePort = reader.integer("advertisePort", in: 1...65_535)
        let files = ["certificate", "key", "roots"].map { reader.file($0, isRequired: true) }
        let lists = reader.files("revocationLists")
        if let key = files[1] { reader.warnOfReaders(key, key: "key") }
        // Without a file, the other keys must be read all the same: a key that nobody reads is unknown.
        var peers = NodeConfiguration.Peers(
            certificate: files[0] ?? "",
            key: files[1] ?? "",
            roots: files[2] ?? "",
            revocationLists: lists
        )
        peers.listener = port.map { NodeConfiguration.Listener(host: host, port: $0, tls: nil) }
        peers.advertiseHost = advertiseHost
        peers.advertisePort = advertisePort
        peers.registrar = reader.nested("enrolledBy").flatMap(EnrollmentReader.registrar)
        readTimes(reader, into: &peers)
        readForwarding(reader, into: &peers)
        if let flag = reader.bool("requireRevocationLists") { peers.requiresRevocationLists = flag }
        if let section = reader.nested("limits") {
            HTTPLimitsReader.read(section, into: &peers.limits)
            for problem in peers.limits.validate() { reader.note(problem, at: reader.value("limits"), key: "limits") }
        }
        reader.finish()
        return files.contains(nil) ? nil : peers
    }

    /// Reads the settings of `peers` that the members of a cell share. A missing one gets its default.
    static func readForwarding(_ reader: ConfigurationReader?, into peers: inout NodeConfiguration.Peers) {
        let defaults = NodeConfiguration.Peers(certificate: "", key: "", roots: "")
        func duration(_ key: String, _ range: ClosedRange<Int>, unit: Int) -> Duration? {
            reader?.integer(key, in: range).map { .seconds($0 * unit) }
        }
        peers.retention = duration("retentionHours", 1...8_760, unit: 3_600) ?? defaults.retention
        peers.putTimeout = duration("putTimeoutSeconds", 1...300, unit: 1) ?? defaults.putTimeout
        peers.newAccountTime = duration("newAccountMinutes", 0...1_440, unit: 60) ?? defaults.newAccountTime
        peers.accountEventsPerSecond = reader?.integer("accountEventsPerSecond", in: 1...1_000_000)
        peers.acceptsGateways = reader?.bool("acceptGateways") ?? defaults.acceptsGateways
        peers.queues = reader.map(UplinkReader.queues) ?? defaults.queues
    }

    /// Reads the keys of `peers` that a cell shares from its copy of the file.
    static func readShared(_ root: ConfigurationReader, into node: inout NodeConfiguration) {
        let section: ConfigurationReader? = root.nested("peers")
        if var cluster = node.cluster {
            readForwarding(section, into: &cluster.peers)
            node.cluster = cluster
        }
        section?.finish()
    }

    private static func readTimes(_ reader: ConfigurationReader, into peers: inout NodeConfiguration.Peers) {
        if let seconds = reader.integer("clockSkewSeconds", in: 0...3_600) { peers.clockSkew = .seconds(seconds) }
        if let hours = reader.integer("revocationStalenessHours", in: 0...87_600) {
            peers.revocationStaleness = .seconds(hours * 3_600)
        }
        if let seconds = reader.integer("reloadSeconds", in: 1...86_400) { peers.reloadInterval = .seconds(seconds) }
    }

    private static func gossip(
        _ reader: ConfigurationReader,
        _ peers: NodeConfiguration.Peers?,
        isDialOnly: Bool,
        isMember: Bool
    ) -> NodeConfiguration.Gossip? {
        let host = reader.host("host") ?? peers?.listener?.host ?? "127.0.0.1"
        let advertiseHost = reader.advertisedHost("advertiseHost")
        if let advertiseHost, !advertiseHost.isAddress {
            reader.note("must be an IP address", at: reader.value("advertiseHost"), key: "advertiseHost")
        }
        let told = advertiseHost ?? peers?.advertiseHost.flatMap { $0.isAddress ? $0 : nil }
        if told == nil, !reader.has("advertiseHost"), ["0.0.0.0", "::"].contains(host) {
            let text = "is missing: other nodes cannot send to \(host)"
            reader.miss("advertiseHost", text, unless: ["peers.host", "peers.advertiseHost"])
        }
        if isDialOnly {
            let text = "needs a peer listener; a node that only dials out knows the cells of cells"
            reader.note(text, unless: ["peers.port"])
        }
        let port = reader.integer("port", in: 0...65_535)
        if port == nil { reader.miss("port") }
        let absentRing = isMember ? reader.path("keyRing").flatMap { access($0, F_OK) == 0 ? nil : $0 } : nil
        if absentRing != nil { reader.warn("does not exist: another member must have the key ring", key: "keyRing") }
        let keyRing = absentRing ?? reader.file("keyRing", isRequired: true)
        let advertisePort = reader.integer("advertisePort", in: 1...65_535)
        let preset = reader.choice("preset", NodeConfiguration.Gossip.Preset.self)
        let seeds = reader.endpoints("seeds")
        reader.finish()
        if let keyRing, absentRing == nil {
            reader.warnOfReaders(keyRing, key: "keyRing")
            do throws(GossipKeyRing.Failure) {
                _ = try GossipKeyRing.load(keyRing)
            } catch {
                reader.note("cannot be used: \(error)", at: reader.value("keyRing"), key: "keyRing")
            }
        }
        guard let port, let keyRing else { return nil }
        return NodeConfiguration.Gossip(
            host: host,
            port: port,
            advertiseHost: told,
            advertisePort: advertisePort,
            preset: preset ?? .lan,
            keyRing: keyRing,
            seeds: seeds
        )
    }

    static func cell(_ reader: ConfigurationReader) -> NodeConfiguration.Cell? {
        let name = reader.string("name")
        if name == nil { reader.miss("name") }
        let accounts = reader.items("accounts").compactMap { item in
            let account = AccountID(item.text)
            if account == nil { reader.note("must be twelve digits each, in quotes", at: item.node, key: "accounts") }
            return account
        }
        let nodes = reader.list("nodes").compactMap { node($0, cell: name) }
        if nodes.isEmpty { reader.miss("nodes", "needs at least one entry") }
        reader.finish()
        return name.map { NodeConfiguration.Cell(name: $0, accounts: accounts, nodes: nodes) }
    }

    private static func node(_ reader: ConfigurationReader, cell: String?) -> NodeConfiguration.CellNode? {
        let uri = reader.string("uri")
        let identity = uri.flatMap { NodeIdentity(uri: $0) }
        let example = "like spiffe://example.com/cell/west/node/west-1"
        if uri == nil {
            reader.miss("uri", "is missing: a URI \(example)")
        } else if identity == nil {
            reader.note("must be \(example)", key: "uri")
        }
        if let identity, let cell, identity.cell != cell {
            reader.note("names the cell \(identity.cell), not \(cell)", key: "uri")
        }
        let endpoint = reader.endpoint("address")
        if endpoint == nil { reader.miss("address") }
        reader.finish()
        guard let identity, let endpoint else { return nil }
        return NodeConfiguration.CellNode(identity: identity, endpoint: endpoint)
    }

    private static func check(
        _ cells: [NodeConfiguration.Cell],
        _ reader: ConfigurationReader,
        _ domain: String,
        _ configuration: NodeConfiguration
    ) {
        let own = Set(configuration.accounts.map(\.id))
        let list = reader.value("cells")
        let entries = list?.sequence.map(Array.init) ?? []
        var accounts: Set<AccountID> = []
        var identities: Set<NodeIdentity> = []
        for (index, cell) in cells.enumerated() {
            let entry = entries.count == cells.count ? entries[index] : list
            // Two cells of different authorities may have the same name.
            if cell.name == configuration.cell {
                reader.warn("names \(cell.name), as this node's own cell is called", at: entry, key: "cells")
            }
            for account in cell.accounts {
                let place = entry?.mapping?["accounts"] ?? entry
                if !accounts.insert(account).inserted {
                    reader.note("names account \(account) twice", at: place, key: "cells")
                }
                if own.contains(account) {
                    let text = "gives account \(account), which this node hosts, to the cell \(cell.name)"
                    reader.note(text, at: place, key: "cells")
                }
            }
            for node in cell.nodes {
                let place = entry?.mapping?["nodes"] ?? entry
                if !identities.insert(node.identity).inserted {
                    reader.note("names \(node.identity) twice", at: place, key: "cells")
                }
                if !node.identity.isIn(trustDomain: domain) {
                    let text = "names \(node.identity), which is not of the trust domain \(domain)"
                    reader.note(text, at: place, key: "cells")
                }
            }
        }
    }
}

/// Reads the uplink section of an edge.
enum UplinkReader {
    static func uplink(_ reader: ConfigurationReader) -> NodeConfiguration.Uplink? {
        let seeds = reader.endpoints("seeds")
        if seeds.isEmpty { reader.miss("seeds", "needs at least one entry") }
        for (index, seed) in seeds.enumerated() where seeds[..<index].contains(seed) {
            reader.note("names \(seed) twice: a node takes one uplink", at: reader.value("seeds"), key: "seeds")
        }
        var uplink = NodeConfiguration.Uplink(seeds: seeds)
        uplink.queues = queues(reader)
        uplink.retentionHours = reader.integer("retentionHours", in: 1...8_760)
        uplink.isMetered = reader.bool("metered") ?? false
        uplink.bytesPerSecond = reader.integer("bytesPerSecond", in: 100...1_000_000_000)
        uplink.registrar = reader.nested("enrolledBy").flatMap(EnrollmentReader.registrar)
        uplink.fleet = reader.nested("fleet").map(fleet)
        if uplink.fleet != nil, !reader.has("enrolledBy") {
            reader.note("needs uplink.enrolledBy: only the cell that enrolled an edge may manage it", key: "fleet")
        }
        reader.finish()
        return seeds.isEmpty ? nil : uplink
    }

    private static func fleet(_ reader: ConfigurationReader) -> NodeConfiguration.Fleet {
        let (manage, parts) = (reader.items("manage"), NodeConfiguration.Fleet.parts)
        if manage.isEmpty { reader.miss("manage", "needs at least one of \(parts.joined(separator: ", "))") }
        for item in manage where !parts.contains(item.text) {
            reader.note("takes \(parts.joined(separator: ", ")), not \(item.text)", at: item.node, key: "manage")
        }
        defer { reader.finish() }
        return NodeConfiguration.Fleet(
            manage: Set(manage.map(\.text)),
            secrets: reader.string("secrets"),
            trimsSecrets: reader.bool("trimSecrets") ?? true
        )
    }

    /// Reads the settings of queues towards remote cells from `uplink` or `peers`.
    static func queues(_ reader: ConfigurationReader) -> NodeConfiguration.PeerQueues {
        NodeConfiguration.PeerQueues(
            queueEvents: reader.integer("queueEvents", in: 1...1_000_000_000),
            queueMegabytes: reader.integer("queueMegabytes", in: 1...1_000_000_000),
            whenFull: reader.choice("whenFull", NodeConfiguration.PeerQueues.Overflow.self),
            drainEventsPerSecond: reader.integer("drainEventsPerSecond", in: 1...1_000_000),
            compression: reader.choice("compression", ForwarderSettings.Compression.self)
        )
    }
}

extension ConfigurationReader {
    /// `HOST:PORT`, with brackets around an IPv6 address.
    func endpoint(_ key: String) -> NodeEndpoint? {
        string(key).flatMap { endpoint($0, key, at: value(key)) }
    }

    /// A list of `HOST:PORT`; empty when the key is absent.
    func endpoints(_ key: String) -> [NodeEndpoint] {
        items(key).compactMap { endpoint($0.text, key, at: $0.node) }
    }

    private func endpoint(_ text: String, _ key: String, at place: Node?) -> NodeEndpoint? {
        if let endpoint = NodeEndpoint(text: text) { return endpoint }
        let examples = "192.0.2.7:7443, [2001:db8::7]:7443 or node.example.com:7443"
        note("must be like \(examples), not \(text)", at: place, key: key)
        return nil
    }
}
