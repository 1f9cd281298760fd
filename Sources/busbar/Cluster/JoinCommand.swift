import ArgumentParser
import Enrollment
import Foundation
import NodeSettings
import SansIO

struct JoinCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "join",
        abstract: "Make this machine a member of a cell or an edge, with a token from `cell invite` or `edge invite`.",
        discussion: CommandScope.node.help(
            """
            An edge needs only the token: the command makes its key, gets a certificate, and writes its configuration.

            For a member, install the node's certificate first: it names the node. The command fetches the cell's settings and shared keys over \
            mutual TLS, and writes them. When the node starts, the cell adds it, and it copies the store. If the command fails \
            before it has written the configuration, correct the cause and run it again.
            """
        )
    )

    @Argument(help: "The token, or - to read it from standard input.")
    var token: String

    @Option(help: "The configuration file to write; by default BUSBAR_CONFIG, or /etc/busbar/CELL.yaml.")
    var config: String?

    @Option(help: "The data directory; by default /var/lib/busbar/NAME for the configuration NAME.yaml.")
    var data: String?

    @Option(
        help:
            "HOST:PORT at which the members reach this node; by default the IP address that the leader sees, with the leader's port."
    )
    var address: String?

    @Option(help: "The node's certificate; by default node.pem beside the configuration.")
    var certificate: String?

    @Option(help: "Its private key; by default node.key beside the configuration.")
    var key: String?

    @Option(help: "The cell's root certificates; by default ca.pem beside the configuration.")
    var roots: String?

    @Option(help: "For an edge: HOST:PORT of its API; by default 127.0.0.1:8080.")
    var listen: String?

    @Option(help: "For an edge: HOST:PORT of its admin API; by default 127.0.0.1:9090.")
    var adminListen: String?

    @Option(help: "For an edge: the URL of an HTTP proxy, or env to follow HTTPS_PROXY.")
    var proxy: String?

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
        if let address, NodeEndpoint(text: address) == nil {
            throw ValidationError("--address must be like 10.0.0.4:7401")
        }
    }

    func run() async throws {
        let text = token == "-" ? try TextFile.read("/dev/stdin") : token
        let invitation = try JoinToken(text: text)
        let cell = invitation.edge?.name ?? invitation.cell
        let file = config ?? ProcessInfo.processInfo.environment["BUSBAR_CONFIG"] ?? "/etc/busbar/\(cell).yaml"
        let layout = JoinLayout(configuration: file, data: data, certificate: certificate, key: key, roots: roots)
        if let edge = invitation.edge { return try await enroll(text, invitation, edge, layout) }
        guard listen == nil, adminListen == nil, proxy == nil else {
            throw ValidationError("The token invites a member, which takes no --listen, --admin-listen or --proxy")
        }
        let client = try JoinClient(token: text, layout: layout)
        let installer = try JoinInstaller(layout)
        let bundle: JoinBundle
        do {
            bundle = try await client.redeem(claim: installer.claim, address: address)
        } catch let refusal as JoinClient.Refusal {
            installer.abandon()
            throw refusal
        }
        CommandScope.node.announce(member: "\(cell)/\(client.node)")
        do {
            let plan = try JoinPlan(bundle, node: client.node, layout: layout)
            for line in try installer.install(plan) { print(line) }
            print("Cell \(cell) adds \(client.node) at \(plan.address) when it starts.")
        } catch {
            StandardStreams.say("Correct the following, and run the command again with the same token.")
            throw error
        }
        let command = ["systemctl", "enable", "--now", "busbar@\(layout.instance)"]
        guard start else {
            return print(
                "Start it within an hour: `\(command.joined(separator: " "))`, or `busbar serve --config \(layout.configuration)`."
            )
        }
        _ = StandardStreams.flush()
        try Self.execute(command)
        guard try await client.hasCaughtUp(within: .seconds(wait)) else {
            throw JoinFailure(
                "\(client.node) has not caught up within \(wait) s, and keeps trying; `busbar doctor` on another member shows why"
            )
        }
        print("\(client.node) has caught up, and is a member of cell \(cell).")
    }

    static func execute(_ command: [String]) throws {
        let process = try Process.run(URL(fileURLWithPath: "/usr/bin/env"), arguments: command)
        process.waitUntilExit()
        guard process.terminationStatus == 0 else {
            throw JoinFailure(
                "`\(command.joined(separator: " "))` failed. The files are complete: start the node, a member within an hour"
            )
        }
    }
}
