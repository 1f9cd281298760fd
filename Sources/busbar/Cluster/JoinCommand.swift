import ArgumentParser
import Enrollment
import Foundation
import NodeSettings
import SansIO

struct JoinCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "join",
        abstract:
            "Make this machine a member, a further cell or an edge, with a token from `cell invite` or `edge invite`.",
        discussion: CommandScope.node.help(
            """
            It makes the node's keys, gets its certificates, and writes its configuration. A member also gets the cell's shared \
            keys; when it starts, the cell adds it, and it copies the store. If the command fails or is interrupted, correct \
            the cause and run it again. With a token of `cell invite --again`, an existing node gets new keys and keeps its data. \
            The token of a cell group adds the machine to all cells that it lacks; --config then names the first cell's file.

            If the cell's certificates come from an outside CA, install the member's certificate first: it names the node.
            """
        )
    )

    @Argument(help: "The token, or - to read it from standard input.")
    var token: String

    @Option(help: "The configuration file to write; by default BUSBAR_CONFIG, or /etc/busbar/CELL.yaml.")
    var config: String?

    @Option(
        help:
            "The data directory; by default /var/lib/busbar/NAME for the configuration NAME.yaml. In a cell group, each cell gets a directory in it."
    )
    var data: String?

    @Option(
        help:
            "HOST or HOST:PORT at which other nodes reach this one; by default the address in the token or the one it calls from, with the members' port or 7401."
    )
    var address: String?

    @Option(help: "With an outside CA: the node's certificate; by default node.pem beside the configuration.")
    var certificate: String?

    @Option(help: "Its private key; by default node.key beside the configuration.")
    var key: String?

    @Option(help: "The cell's root certificates; by default ca.pem beside the configuration.")
    var roots: String?

    @Option(help: "For an edge or a further cell: HOST:PORT of its API; by default 127.0.0.1:8080 or 0.0.0.0:443.")
    var listen: String?

    @Option(help: "For an edge or a further cell: HOST:PORT of its admin API; by default 127.0.0.1:9090.")
    var adminListen: String?

    @Option(help: "For an edge: the PEM file of the certificate with which its API serves HTTPS.")
    var tlsCertificate: String?

    @Option(help: "For an edge: the PEM file of that certificate's private key.")
    var tlsKey: String?

    @Flag(name: .customLong("plain-http"), help: "For an edge: serve plain HTTP at an address that is not loopback.")
    var plainHTTP: Bool = false

    @Option(help: "For a further cell: the UDP port for gossip; by default 7402.")
    var gossipPort: UInt16?

    @Option(help: "For an edge: the URL of an HTTP proxy, or env to follow HTTPS_PROXY.")
    var proxy: String?

    @Flag(help: "For an edge: accept no templates from the cell.")
    var noFleet: Bool = false

    @Flag(help: "Enable and start the systemd unit busbar@NAME, and wait until the node has caught up or connected.")
    var start: Bool = false

    @Option(help: "With --start: seconds to wait for that.")
    var wait: Int = 600

    func validate() throws {
        if start, let file = config.map({ URL(fileURLWithPath: $0).standardizedFileURL }),
            file.deletingLastPathComponent().path != "/etc/busbar" || file.pathExtension != "yaml"
        {
            throw ValidationError("--start needs a configuration that the systemd unit reads: /etc/busbar/NAME.yaml")
        }
        guard (0...86_400).contains(wait) else { throw ValidationError("--wait takes 0 to 86400 seconds") }
        if [listen, adminListen].compactMap({ $0 }).contains(where: { NodeEndpoint(text: $0) == nil }) {
            throw ValidationError("--listen and --admin-listen must be like 127.0.0.1:8080")
        }
        if let address, NodeEndpoint(text: address) == nil, !CellFounding.isHost(address.lowercased()) {
            throw ValidationError("--address must be like 10.0.0.4:7401 or 10.0.0.4")
        }
        guard (tlsCertificate == nil) == (tlsKey == nil), tlsKey == nil || !plainHTTP else {
            throw ValidationError("Give both --tls-certificate and --tls-key, or else --plain-http")
        }
        guard gossipPort != 0 else { throw ValidationError("--gossip-port takes 1 to 65535") }
    }

    func run() async throws {
        let text = token == "-" ? try TextFile.read(token, limit: .document) : token
        if tlsKey != nil || plainHTTP, try GroupToken.isStart(text) || JoinToken(text: text).edge == nil {
            throw ValidationError("--tls-certificate, --tls-key and --plain-http are only for an edge")
        }
        if GroupToken.isStart(text) { return try await join(GroupToken(text: text)) }
        let invitation = try JoinToken(text: text)
        let cell = invitation.edge?.name ?? invitation.cell
        let file = config ?? ProcessInfo.processInfo.environment["BUSBAR_CONFIG"] ?? "/etc/busbar/\(cell).yaml"
        guard !noFleet || invitation.edge != nil else { throw ValidationError("--no-fleet is only for an edge") }
        if let node = invitation.node {
            return try await enroll(text, invitation, node, JoinLayout(enrolledAt: file, data: data))
        }
        let layout = JoinLayout(configuration: file, data: data, certificate: certificate, key: key, roots: roots)
        if let edge = invitation.edge { return try await enroll(text, invitation, edge, layout) }
        guard listen == nil, adminListen == nil, proxy == nil, gossipPort == nil else {
            throw ValidationError(
                "The token invites a member, which takes no --listen, --admin-listen, --gossip-port or --proxy"
            )
        }
        let client = try JoinClient(token: text, layout: layout)
        try await fetchFiles(client, invitation, at: peerAddress(for: invitation).map { "\($0)" }, layout)
        try await startMember(client, of: cell, layout)
    }

    /// `--address`, with the default port if it has none.
    func peerAddress(for token: JoinToken) -> NodeEndpoint? {
        address.map { $0.lowercased() }.map { NodeEndpoint(text: $0) ?? NodeEndpoint(host: $0, port: token.peerPort) }
    }

    /// Redeems the token at the cell's leader, and writes the files of a member.
    func fetchFiles(_ client: JoinClient, _ token: JoinToken, at address: String?, _ layout: JoinLayout) async throws {
        let installer = try JoinInstaller(layout)
        let bundle: JoinBundle
        do {
            bundle = try await client.redeem(claim: installer.claim, address: address)
        } catch JoinError.refused(let reason) {
            installer.abandon()
            throw JoinError.refused(reason)
        }
        CommandScope.node.announce(member: "\(token.cell)/\(client.node)")
        try Self.repeatably {
            let plan = try JoinPlan(bundle, node: client.node, layout: layout, token: token)
            for line in try installer.install(plan) { print(line) }
            print("Cell \(token.cell) adds \(client.node) at \(plan.address) when it starts.")
        }
    }

    /// Runs a step that follows the use of the token.
    static func repeatably(_ step: () throws -> Void) throws {
        do { try step() } catch {
            StandardStreams.say("Correct the following, and run the command again with the same token.")
            throw error
        }
    }

    func startMember(_ client: JoinClient, of cell: String, _ layout: JoinLayout) async throws {
        guard try startUnit(layout, advice: "Start it within an hour:") else { return }
        guard try await client.hasCaughtUp(within: .seconds(wait)) else {
            throw JoinFailure(
                "\(client.node) has not caught up within \(wait) s, and keeps trying; `busbar doctor` on another member shows why"
            )
        }
        print("\(client.node) has caught up, and is a member of cell \(cell).")
    }

    /// Without `--start`, only prints the command and returns false.
    func startUnit(_ layout: JoinLayout, advice: String) throws -> Bool {
        let command = ["systemctl", "enable", "--now", "busbar@\(layout.instance)"]
        guard start else {
            print("\(advice) `\(command.joined(separator: " "))`, or `busbar serve --config \(layout.configuration)`.")
            return false
        }
        _ = StandardStreams.flush()
        try Self.execute(command)
        return true
    }

    static func execute(_ command: [String]) throws {
        guard ChildCommand.succeeds(command) else {
            throw JoinFailure(
                "`\(command.joined(separator: " "))` failed. The files are complete: start the node, a member within an hour"
            )
        }
    }
}
