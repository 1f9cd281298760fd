import ArgumentParser
import Authorization
import EmbeddedStore
import EventModel
import Foundation
import NodeRuntime
import NodeSettings
import Transport
import Trust
import Webhooks

struct DevCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dev",
        abstract: "Run one node for development and tests, with accounts and AWS profiles ready to use.",
        discussion: """
            Keeps everything in the data directory: the store, its root key, the access keys made at first start, and the AWS profiles \
            'a' (account 111122223333) and 'b' (account 444455556666). Accounts and keys that options add stay \
            there for later starts.

            For tests: busbar dev --temporary --port 0 --json
            """
    )

    @Option(help: "The data directory; by default .busbar-dev.")
    var data: String?

    @Flag(help: "Use a new data directory in TMPDIR, and delete it when the node stops.")
    var temporary: Bool = false

    @Option(help: ArgumentHelp("A further account, with the name of its profile. Repeatable.", valueName: "name=id"))
    var account: [String] = []

    @Option(
        help: ArgumentHelp(
            "A fixed access key for a profile. The secret has at least 16 characters. Repeatable.",
            valueName: "name=key-id:secret"
        )
    )
    var key: [String] = []

    @Flag(help: "When the node is ready, print its addresses and keys as one line of JSON instead of instructions.")
    var json: Bool = false

    @Option(
        help: "The IP address to listen on; 0.0.0.0 in a container. Beyond 127.0.0.0/8, the admin API needs a token."
    )
    var host: String = "127.0.0.1"

    @Option(help: "A private network that HTTP targets may be in, besides loopback, like 192.168.0.0/16. Repeatable.")
    var allowNetwork: [String] = []

    @Option(help: "The port for plain HTTP; HTTPS is on the next one. 0 lets the system choose both.")
    var port = 8080

    @Option(help: "A directory with node.pem and node.key for HTTPS; an empty one gets them, with ca.pem to trust.")
    var certs: String?

    @Option(help: "How much to log: trace, debug, info, notice, warning, error, critical.")
    var log = "info"

    @Option(
        help: "Megabytes of history for 'busbar explain'; 0 disables it. 1024 last two days at 100 events a second."
    )
    var history = 1_024

    @Option(help: "An aws.* source that the webhook sources of all accounts may deliver. Repeat it for several.")
    var serviceEvents: [String] = ["aws.s3"]

    func run() async throws {
        guard let level = NodeConfiguration.level(log) else {
            throw ValidationError("--log must be one of trace, debug, info, notice, warning, error, critical.")
        }
        guard (0...65_534).contains(port) else { throw ValidationError("--port must be from 0 to 65534.") }
        guard (0...1_048_576).contains(history) else { throw ValidationError("--history must be from 0 to 1048576.") }
        guard serviceEvents.allSatisfy(ServiceEventGrant.canGrant) else {
            throw ValidationError("--service-events must name a service, like aws.ec2.")
        }
        guard host.isAddress else { throw ValidationError("--host must be an IP address, like 0.0.0.0.") }
        guard data == nil || !temporary else { throw ValidationError("--temporary and --data exclude each other.") }
        let networks = allowNetwork.compactMap(AddressGuard.network)
        guard networks.count == allowNetwork.count else {
            throw ValidationError("--allow-network must be an address or a network, like 192.168.0.0/16.")
        }
        let profiles = try DevelopmentProfiles(accounts: account, keys: key)
        let directory: String = try temporary ? Self.makeTemporaryDirectory() : data ?? ".busbar-dev"
        defer { if temporary { Self.remove(directory) } }
        if temporary { Self.stopOnHangUp() }
        var environment = try DevelopmentEnvironment(
            directory: directory,
            certificates: certs,
            profiles: profiles,
            host: host
        )
        environment.logLevel = level
        var configuration = environment.configuration(port: port)
        configuration.store.historyBytes = history << 20
        configuration.endpoints.allowedNetworks += networks
        configuration.serviceEvents = [ServiceEventGrant(account: nil, name: nil, sources: serviceEvents)]
        try configuration.addIdentities(environment: ProcessInfo.processInfo.environment)
        try await NodeProcess(configuration, ready: announcement(of: environment, in: directory)).run()
    }

    private func announcement(of environment: DevelopmentEnvironment, in directory: String)
        -> @Sendable (RunningNode) async -> Void
    {
        let setup: String = DevelopmentTerminal(data: directory).invocation
        return { [json, temporary] node in
            defer { fflush(nil) }
            do {
                try environment.writeProfiles(endpoint: environment.endpoint(of: node))
            } catch {
                StandardStreams.say("The AWS profiles could not be written: \(error)")
                // The instructions need the profiles, but the report has the keys itself.
                guard json else { return }
            }
            if json {
                print(environment.report(node).text)
            } else {
                StandardStreams.printLines(environment.instructions(node, setup: setup, isTemporary: temporary) + "\n")
            }
        }
    }

    private static func makeTemporaryDirectory() throws -> String {
        let parent: String = ProcessInfo.processInfo.environment["TMPDIR"].flatMap { $0.isEmpty ? nil : $0 } ?? "/tmp"
        let path: String = "\(parent)/busbar-dev-\(UUID().uuidString.lowercased())"
        guard mkdir(path, 0o700) == 0 else {
            let reason = String(cString: strerror(errno))
            throw ValidationError("No directory can be made in \(parent): \(reason). Set TMPDIR to another one.")
        }
        return path
    }

    /// A closed terminal then leaves no directory. Under nohup, the node is meant to outlast its terminal.
    private static func stopOnHangUp() {
        guard unsafeBitCast(signal(SIGHUP, SIG_IGN), to: Int.self) != 1 else { return }
        signal(SIGHUP) { _ in _ = kill(getpid(), SIGTERM) }
    }

    private static func remove(_ directory: String) {
        do {
            try FileManager.default.removeItem(atPath: directory)
        } catch {
            StandardStreams.say("\(directory) could not be deleted: \(error)")
        }
    }
}
