import ArgumentParser
import EmbeddedStore
import Foundation
import NodeRuntime
import NodeSettings
import Transport
import Webhooks

struct DevCommand: AsyncParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "dev",
        abstract: "Run one node for development: two accounts, loopback only, AWS profiles ready to use.",
        discussion: """
            Keeps everything in the data directory: the store, its root key, the access keys made at first start, and the AWS profiles \
            'a' (account 111122223333) and 'b' (account 444455556666).
            """
    )

    @Option(help: "The data directory.")
    var data = ".busbar-dev"

    @Option(help: "The port for plain HTTP on loopback; HTTPS is on the next one. 0 lets the system choose both.")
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
        var environment = try DevelopmentEnvironment(directory: data, certificates: certs)
        environment.logLevel = level
        var configuration = environment.configuration(port: port)
        configuration.store.historyBytes = history << 20
        configuration.serviceEvents = [ServiceEventGrant(account: nil, name: nil, sources: serviceEvents)]
        try configuration.addIdentities(environment: ProcessInfo.processInfo.environment)
        let ready = environment
        let setup = DevelopmentTerminal(data: data).invocation
        try await NodeProcess(
            configuration,
            ready: { node in
                do {
                    try ready.writeProfiles(endpoint: "http://127.0.0.1:\(node.listeners.servers[0].port)")
                    StandardStreams.printLines(ready.instructions(node, setup: setup) + "\n")
                    fflush(nil)
                } catch {
                    print("The AWS profiles could not be written: \(error)")
                }
            }
        ).run()
    }
}
