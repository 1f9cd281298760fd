import AdminAPI
import ArgumentParser
import Enrollment
import Foundation
import NodeSettings
import SansIO
import TLS

struct InitCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "init",
        abstract: "Make this machine the first node of a new installation, which others can join.",
        discussion: CommandScope.node.help(
            """
            It makes the CAs, certificates, keys and admin token, and a configuration with TLS, encryption, the console and \
            enrollment. It also writes a recovery kit, which alone has the key of the root CA. It overwrites nothing. If it is \
            interrupted, run it again.
            """
        )
    )

    @Option(help: "The host name or IP address at which clients and other nodes reach this machine.")
    var address: String

    @Option(help: "A further name or IP address for the API's certificate, such as one for all members. Repeatable.")
    var name: [String] = []

    @Option(help: "The name of the cell. This node is CELL-1.")
    var cell: String = "hub"

    @Option(help: "How many cells run on each machine, 1 to 16. The further ones are CELL-b, CELL-c and so on.")
    var cells: Int = 1

    @Option(help: "The domain in the names of all certificates. It needs no DNS record, and cannot change later.")
    var trustDomain: String = "busbar.internal"

    @Option(
        help:
            "What the edge CA permits: a range like 7000xxxxxxxx, an account or an organization. Repeatable. By default all, including the accounts of core cells."
    )
    var edgeAccounts: [String] = []

    @Option(help: "The recovery kit to write; by default CELL.kit in the working directory.")
    var kit: String?

    @Option(help: "The configuration file to write; by default BUSBAR_CONFIG, or /etc/busbar/CELL.yaml.")
    var config: String?

    @Option(
        help:
            "The data directory; by default /var/lib/busbar/NAME for the configuration NAME.yaml. With several cells, each gets a directory in it."
    )
    var data: String?

    @Option(help: "HOST:PORT of the API; by default port 443 of all addresses.")
    var listen: String?

    @Option(help: "HOST:PORT of the admin API, on loopback.")
    var adminListen: String = "127.0.0.1:9090"

    @Option(help: "The TCP port for other nodes. With several cells, each takes a block of ten ports from here on.")
    var peerPort: UInt16 = 7401

    @Option(help: "The UDP port for gossip.")
    var gossipPort: UInt16 = 7402

    @Option(help: "The TCP port for nodes and edges that have no valid certificate.")
    var enrollmentPort: UInt16 = 7410

    @Option(help: "The lifetime of the certificates of nodes and edges; by default 30 days.")
    var certificateSeconds: Int?

    @Flag(help: "Enable and start the systemd unit busbar@NAME of each cell, and wait until it serves.")
    var start: Bool = false

    static let startLimit: Duration = .seconds(120)

    private var file: String {
        config ?? ProcessInfo.processInfo.environment["BUSBAR_CONFIG"] ?? "/etc/busbar/\(cell).yaml"
    }

    var hosts: [String] { ([address] + name).map { $0.lowercased() } }

    private var edgeSubtrees: [String] {
        edgeAccounts.compactMap { EdgeCoverage.subtree(for: $0, trustDomain: trustDomain) }
    }

    func validate() throws {
        func require(_ condition: Bool, _ text: String) throws {
            if !condition { throw ValidationError(text) }
        }
        try require(
            hosts.allSatisfy(CellFounding.isHost),
            "--address and --name take a host name or an IP address, without a port"
        )
        try require(
            cell.wholeMatch(of: #/[A-Za-z0-9][A-Za-z0-9_-]{0,59}/#) != nil,
            "--cell takes 1 to 60 letters, digits, '-' and '_', and begins with a letter or digit"
        )
        try require((1...GroupSettings.mostCells).contains(cells), "--cells takes 1 to \(GroupSettings.mostCells)")
        try require(
            trustDomain.wholeMatch(of: #/[a-z0-9-]+(\.[a-z0-9-]+)+/#) != nil && CellFounding.isHost(trustDomain)
                && trustDomain.utf8.count <= 100,
            "--trust-domain takes a domain name in lower case, like example.com, of at most 100 characters"
        )
        // The CA is part of each edge's chain, and gossip carries at most 8 KB of that.
        try require(
            edgeSubtrees.count == edgeAccounts.count && edgeAccounts.count <= 20
                && edgeAccounts.allSatisfy { $0.hasPrefix("o-") } == edgeAccounts.isEmpty,
            "--edge-accounts takes up to 20 values: ranges like 7000xxxxxxxx or accounts, and optionally organizations"
        )
        let (api, admin) = (NodeEndpoint(text: listen ?? "0.0.0.0:443"), NodeEndpoint(text: adminListen))
        guard let api, let admin else {
            throw ValidationError("--listen and --admin-listen must be like 127.0.0.1:8443")
        }
        try require(
            HostCheck.isLoopback(admin.host),
            "--admin-listen must be a loopback address, because it has no TLS"
        )
        let ports = Set([api.port, admin.port, peerPort, enrollmentPort])
        try require(
            ports.count == 4 && !ports.contains(0) && gossipPort != 0,
            "The TCP ports must differ, and no port may be 0"
        )
        try require(
            certificateSeconds.map((6...366 * 86_400).contains) ?? true,
            "--certificate-seconds takes 6 seconds to 366 days"
        )
        let url = URL(fileURLWithPath: file).standardizedFileURL
        try require(
            !start || url.deletingLastPathComponent().path == "/etc/busbar" && url.pathExtension == "yaml",
            "--start needs a configuration that the systemd unit reads: /etc/busbar/NAME.yaml"
        )
    }

    func run() async throws {
        let node = try founding()
        let fresh = try FirstKit.make(for: node, hosts: hosts, edgeSubtrees: edgeSubtrees, now: .system)
        let template: GroupTemplate? = try machine().map { try GroupTemplate(node.configuration, on: $0) }
        let run = try UnfinishedInit(fresh, kitFile: kit ?? "\(cell).kit") {
            try Self.checkPorts(of: node)
            try template?.requireMemory(for: cells)
            try template?.requireRoom(for: groupCells)
        }
        print("Wrote the recovery kit \(run.kitFile)")
        for line in try run.kit.install(founds: true) { print(line) }
        let problems = try ConfigurationFile.check(node.layout.configuration).problems
        guard problems.isEmpty else {
            throw ConfigurationFile.Invalid(file: node.layout.configuration, problems: problems)
        }
        if let template { try installFurtherCells(beside: node, kit: run.kit, template) }
        if start { try await startNode(node, unit: run.kit.unit) }
        if start, let template { try await startFurtherCells(on: template.machine) }
        for line in nextSteps(node, run) { print(line) }
        _ = StandardStreams.flush()
        run.complete()
    }

    /// Nil for a single cell.
    func machine() throws -> GroupMachine? {
        cells > 1 ? try GroupMachine(name: cell, file: file, data: data) : nil
    }

    func founding() throws -> CellFounding {
        guard let ipAddress = CellFounding.ipAddress(of: hosts[0]) else {
            throw ValidationError(
                "\(address) does not resolve here, or only to a loopback address. Use --address IP --name \(address)"
            )
        }
        var node = CellFounding(
            configuration: file,
            data: try machine()?.first.data ?? data,
            cell: cell,
            node: "\(cell)-1",
            trustDomain: trustDomain,
            address: NodeEndpoint(host: hosts[0], port: peerPort),
            ipAddress: ipAddress,
            issuer: (cell, ["\(NodeEndpoint(host: hosts[0], port: enrollmentPort))"])
        )
        node.gossip = NodeEndpoint(host: ipAddress, port: gossipPort)
        node.api = listen.flatMap { NodeEndpoint(text: $0) } ?? node.api
        node.admin = NodeEndpoint(text: adminListen) ?? node.admin
        node.enrollment = (enrollmentPort, certificateSeconds)
        if cells > 1 {
            let ports: GroupPorts = try GroupPorts(of: cell, first: cell, firstPeerPort: Int(peerPort))
            node.group = GroupSettings(cells: groupCells, port: Int(ports.api))
        }
        guard !(node.layout.folder + "/").hasPrefix(node.layout.data + "/") else {
            throw ValidationError(
                "--config must be outside the data directory, because the root key is written beside it"
            )
        }
        return node
    }

    private static func checkPorts(of node: CellFounding) throws {
        let others = [node.address.port, node.enrollment?.port].compactMap { $0 }.map {
            NodeEndpoint(host: node.anyHost, port: $0)
        }
        let listeners = ([node.api, node.admin] + others).map {
            NodeConfiguration.Listener(host: $0.host, port: Int($0.port), tls: nil)
        }
        guard let problem = AddressCheck.takenPorts(of: listeners).first else { return }
        throw RecoveryKit.Failure("\(problem). Nothing was changed; `busbar init --help` has the options for ports")
    }

    private func startNode(_ node: CellFounding, unit: String) async throws {
        _ = StandardStreams.flush()
        do {
            try JoinCommand.execute(["systemctl", "enable", "--now", unit])
        } catch {
            throw RecoveryKit.Failure("\(unit) has not started; see `journalctl -u \(unit)`, and run the command again")
        }
        let client = try AdminOptions.parse(["--config", node.layout.configuration]).client(nil)
        let deadline = ContinuousClock.now + Self.startLimit
        // The leader loads its CAs and edges a moment after its election, and the next command needs them.
        while try client.ifAvailable(\.cell)?.role != .active
            || client.ifAvailable(\.doctor)?.findings.contains(where: { $0.check == "enrollment" }) != false
        {
            guard .now < deadline else {
                throw RecoveryKit.Failure("\(node.node) does not serve yet; `busbar doctor` shows why")
            }
            try await Task.sleep(for: .milliseconds(200))
        }
    }

    private func nextSteps(_ node: CellFounding, _ run: UnfinishedInit) -> [String] {
        let url = "https://\(NodeEndpoint(host: node.address.host, port: node.api.port))"
        let isFound = (try? TenantFiles.path(nil)) == node.layout.configuration
        let option = isFound || cells > 1 ? "" : " --config \(node.layout.configuration)"
        let isGroupFound: Bool = config == nil || node.layout.folder == "/etc/busbar"
        let sudo: String = cells == 1 || isGroupFound ? "sudo" : "sudo BUSBAR_CONFIG=\(node.layout.configuration)"
        let units: String = ([run.kit.unit] + groupCells.dropFirst().map { "busbar@\($0)" }).joined(separator: " ")
        let whose: String = cells == 1 ? "" : " for the cells \(groupCells.joined(separator: ", "))"
        return [
            "",
            "\(node.node) \(start ? "serves" : "will serve") \(url)\(whose), with the console at /console/.",
            "Clients trust \(node.beside("ca.pem")), for example with AWS_CA_BUNDLE.",
            KitCommand.advice(for: run.kitFile),
            "",
            "Next:",
        ] + (start ? [] : ["  sudo systemctl enable --now \(units)"]) + [
            "  \(sudo) busbar cell invite\(option)    # prints a token for a further member; three survive the loss of one",
            "  sudo busbar join TOKEN --start    # on that machine",
            "  \(sudo) busbar tenant add 111122223333 --name shop\(option)    # prints an access key",
        ]
    }
}
