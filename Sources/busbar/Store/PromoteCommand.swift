import ArgumentParser
import EmbeddedStore
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import RootKeys
import SansIO
import StorePorts
import TLS

struct PromoteCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "promote",
        abstract: "Let a data directory that was restored from a bucket replace the original cell.",
        discussion: CommandScope.node.help(
            """
            It cannot be undone: the original stops for good as soon as it learns of it, from the bucket or from a peer. A \
            running `busbar restore --follow` ends after its last poll. After an interruption, run the command again.
            """
        )
    )

    @Option(help: "The node's configuration file; by default BUSBAR_CONFIG, or the only one in /etc/busbar.")
    var config: String?

    @Flag(help: "Enable and start the node's systemd unit afterwards.")
    var start: Bool = false

    func run() async throws { try await Self.promote(config: TenantFiles.path(config), start: start) }

    /// Promotes the data directory of a configuration, and prints the result. The caller must not have a ``PromotionLock``.
    static func promote(config: String, start: Bool = false) async throws {
        let environment = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: config)
        let node = try LoadedConfiguration(config, environment: environment).configuration
        if try Unpromoted(in: node.dataDirectory) == nil {
            print(
                "\(node.dataDirectory) is promoted already, to incarnation \(try incarnation(in: node.dataDirectory))."
            )
        } else {
            let outcome = try await promoteRestored(node, config: config, environment: environment)
            print("Promoted cell \(node.cell) to incarnation \(outcome.succession.incarnation).")
            print("The recovery point is \(CivilTime(outcome.time).iso8601Milliseconds).")
        }
        let instance = URL(fileURLWithPath: config).deletingPathExtension().lastPathComponent
        let command = ["systemctl", "enable", "--now", "busbar@\(instance)"]
        let text = command.joined(separator: " ")
        guard start else { return print("Start the node with `\(text)`, or `busbar serve --config \(config)`.") }
        _ = StandardStreams.flush()
        guard ChildCommand.succeeds(command) else {
            throw PromotionFailure("`\(text)` failed. The promotion is complete: start the node")
        }
    }

    /// Throws unless an earlier promotion has completed.
    private static func incarnation(in data: String) throws -> Incarnation {
        if let record = try Superseded(in: data) {
            throw PromotionFailure("\(record.details). To return here, move the data away, and restore from the bucket")
        }
        let row = try? ReadOnlyRows.configuration(SuccessionRows.ownKey, in: data)
        guard let own = row.flatMap({ CellSuccession(bytes: $0.value) }), own.incarnation > .first else {
            throw PromotionFailure(
                "\(data) has no restore from a bucket that this user can read: run `busbar restore URL`"
            )
        }
        return own.incarnation
    }

    private static func promoteRestored(_ node: NodeConfiguration, config: String, environment: [String: String])
        async throws -> Promotion.Outcome
    {
        let data = node.dataDirectory
        guard let settings = node.offsite?.bucket else {
            throw PromotionFailure(
                "\(config) has no section `offsite`, so the original could not learn of the promotion"
            )
        }
        // A configuration that the node would refuse must not end the original.
        var complete = node
        if node.cellMembers == nil { try complete.addIdentities(environment: environment) }
        let bucket = try settings.open()
        defer { bucket.close() }
        let key = try Repository.storeKey(in: bucket) { try RootKeyCheck.open($0, with: config) }
        let owner = try DataOwner(of: data)
        defer { owner.end() }
        let lock = try await takeLock(in: data)
        defer { withExtendedLifetime(lock) {} }
        if let url = try Unpromoted(in: data)?.url, url != "\(settings.url)" {
            throw PromotionFailure("\(data) was restored from \(url), but \(config) names \(settings.url)")
        }
        return try Promotion(node.store, repository: Repository(bucket: bucket, key: key)) {
            try CellSuccession(promoting: node, to: $0, now: .system)
        }.run()
    }

    /// Asks a follower to end, and waits for that or for the end of another command.
    private static func takeLock(in data: String) async throws -> PromotionLock {
        var request: PromotionLock?
        defer { withExtendedLifetime(request) {} }
        if let lock = try PromotionLock.work(in: data) { return lock }
        StandardStreams.say("Waiting for the restore of \(data) to end.")
        while true {
            request = try request ?? PromotionLock.request(in: data)
            if let lock = try PromotionLock.work(in: data) { return lock }
            try await Task.sleep(for: .milliseconds(50))
        }
    }
}
