import ArgumentParser
import Backups
import EmbeddedStore
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import SansIO
import StorePorts

struct PromoteCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "promote",
        abstract: "Let a restored data directory replace the original cell.",
        discussion: CommandScope.node.help(
            """
            It cannot be undone: the original stops for good as soon as it learns of it, from the bucket or from a peer. The \
            copy first catches up with the bucket, and a running `busbar restore --follow` ends. Nothing is superseded unless the \
            node can serve. After an interruption, run the command again.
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

    @Flag(help: "Promote also if the node would not serve. Neither it nor the original may serve afterwards.")
    var force: Bool = false

    @Flag(help: "Do not ask if the copy gives access that was taken away later.")
    var yes: Bool = false

    @Option(help: "A recovery kit, if the root key alone does not open the backup.")
    var kit: String?

    @OptionGroup var bucket: BucketOptions

    func run() async throws {
        let config: String = try TenantFiles.path(config)
        let environment = TenantFiles.environment(ProcessInfo.processInfo.environment, beside: config)
        let node = try LoadedConfiguration(config, environment: environment).configuration
        var promotion: NodePromotion = NodePromotion(node, backup: nil, config: config)
        promotion.asIs = asIs
        promotion.isForced = force
        promotion.showsPlan = true
        promotion.gains = GainConsent(yes: yes)
        promotion.options = bucket
        promotion.kit = try kit.map { try RecoveryKit(file: $0) }
        if let outcome = try await promotion.run() {
            print("Promoted cell \(node.cell) to incarnation \(outcome.succession.incarnation).")
            if let time = outcome.time { print("The recovery point is \(CivilTime(time).iso8601Milliseconds).") }
        } else {
            print(
                "\(node.dataDirectory) is promoted already, to incarnation \(try Self.incarnation(in: node.dataDirectory))."
            )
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
            throw PromotionFailure("\(record.details). To return here, run `busbar recover`")
        }
        let row = try? ReadOnlyRows.configuration(SuccessionRows.ownKey, in: data)
        guard let own = row.flatMap({ CellSuccession(bytes: $0.value) }), own.incarnation > .first else {
            throw PromotionFailure(
                "\(data) has no restore from a bucket that this user can read: run `busbar restore URL`"
            )
        }
        return own.incarnation
    }
}
