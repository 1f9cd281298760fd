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
import Transport

struct PromoteCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "promote",
        abstract: "Let a restored data directory replace the original cell.",
        discussion: CommandScope.node.help(
            """
            It cannot be undone: the original stops for good as soon as it learns of it, from the bucket or from a peer. The \
            copy first catches up with the bucket, and a running `busbar restore --follow` ends. After an interruption, run the command again.
            """
        )
    )

    @Option(help: "The node's configuration file; by default BUSBAR_CONFIG, or the only one in /etc/busbar.")
    var config: String?

    @Flag(help: "Enable and start the node's systemd unit afterwards.")
    var start: Bool = false

    @Flag(
        help: "Do not catch up with the bucket. Its later events are lost, and keys that were deleted since work again."
    )
    var asIs: Bool = false

    func run() async throws { try await Self.promote(config: TenantFiles.path(config), start: start, asIs: asIs) }

    /// Promotes the data directory of a configuration, and prints the result. The caller must not have a ``PromotionLock``.
    static func promote(config: String, start: Bool = false, asIs: Bool = false) async throws {
        let environment = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: config)
        let node = try LoadedConfiguration(config, environment: environment).configuration
        try DirectoryPromotion.prepare(node, config: config)
        if try Unpromoted(in: node.dataDirectory) == nil {
            print(
                "\(node.dataDirectory) is promoted already, to incarnation \(try incarnation(in: node.dataDirectory))."
            )
        } else {
            let outcome = try await promoteRestored(node, config: config, environment: environment, asIs: asIs)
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

    private static func promoteRestored(
        _ node: NodeConfiguration,
        config: String,
        environment: [String: String],
        asIs: Bool
    )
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
        let backup = try OffsiteBackup(settings.url, config: config)
        let owner = try DataOwner(of: data)
        defer { owner.end() }
        let lock = try await takeLock(in: data)
        defer { withExtendedLifetime(lock) {} }
        if let url = try Unpromoted(in: data)?.url, url != "\(settings.url)" {
            throw PromotionFailure("\(data) was restored from \(url), but \(config) names \(settings.url)")
        }
        // An interrupted promotion has changed the store, so the original's changes no longer fit.
        if !asIs, let marker = try Unpromoted(in: data), marker.promotingTo == nil {
            try catchUp(node.store, with: backup, lock: lock)
        }
        let marker = try Unpromoted(in: data)
        let outcome = try Promotion(node.store, repository: backup.repository) {
            try CellSuccession(promoting: node, to: $0, now: .system)
        }.run()
        // The promotion is complete, so a failure to find a warning must not fail the command.
        if (try? marker?.lags(behind: backup.repository)) == true {
            StandardStreams.say(
                "warning: the bucket has later changes than this copy. Repeat later revocations and deletions of keys, "
                    + "and run `busbar export` on the original if it is still there"
            )
        }
        if let own = try? WrappedStoreKey.read(in: data), let latest = try? backup.repository.latestKey(),
            own.rootKey != latest.rootKey, own.time <= latest.time
        {
            StandardStreams.say(
                "warning: this cell uses the retired root key \(own.rootKey); the original had rotated to \(latest.rootKey). "
                    + "Rotate again: make the new key encryption.rootKey, list the retired one in "
                    + "encryption.previousRootKeys, start the node, and run `busbar encryption rotate`"
            )
        }
        return outcome
    }

    private static func catchUp(_ store: EmbeddedStoreConfiguration, with backup: OffsiteBackup, lock: PromotionLock)
        throws
    {
        FileDescriptorLimit.raise()
        do { try backup.restore(into: store, lock: lock).catchUpForPromotion() } catch {
            var remedies = ["correct that and run the command again"]
            if let point = try Unpromoted(in: store.directory)?.point {
                let time = CivilTime(point.time).iso8601
                remedies.append("add --as-is to promote the state of \(time), without later events and revocations")
            } else if let time = (error as? RepositoryDamage)?.lastRestorable {
                remedies.append("run `busbar restore` with --until \(CivilTime(time).iso8601) first")
            }
            throw PromotionFailure(
                "the copy is not promoted, because it cannot catch up with the bucket: "
                    + "\((error as? StoreError)?.message ?? "\(error)"). To go on, \(remedies.joined(separator: ", or "))"
            )
        }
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
