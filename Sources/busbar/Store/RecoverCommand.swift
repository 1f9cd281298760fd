import ArgumentParser
import Backups
import EventModel
import Foundation
import NodeSettings
import Offsite
import SansIO
import StorePorts

struct RecoverCommand: AsyncParsableCommand {
    static let configuration: CommandConfiguration = CommandConfiguration(
        commandName: "recover",
        abstract:
            "Bring a cell, a cell group, an edge or a single node back on this machine, from a backup and a recovery kit.",
        discussion: CommandScope.node.help(
            """
            It installs the configuration and keys that the backup carries, restores the data, gives the node a new identity, \
            checks that it will serve, and supersedes the original. The node then revokes the lost ones. After an \
            interruption, run the command again.

            The backup and the kit of a cell group bring back all its cells, one after the other.

            With --rehearse, it does the same in a temporary directory, up to a node that serves in isolation. That only reads the \
            backup.
            """
        )
    )

    @Argument(help: "The URL of a continuous backup, s3://BUCKET/PREFIX or file:///PATH, or the directory of a backup.")
    var backup: String

    @Option(help: "The recovery kit.")
    var kit: String

    @Option(
        help: "The host name or IP address at which others reach this machine. A node that listens for peers needs it."
    )
    var address: String?

    @Option(
        help:
            "For a URL: recover the data of this time, such as 2026-12-22T10:04:00Z. Keys and revocations stay the latest."
    )
    var until: String?

    @Option(
        help:
            "In a cell group: a cell to recover, by default all. NAME=BACKUP names a backup in another place. Repeatable."
    )
    var cell: [String] = []

    @Flag(help: "For a URL: the original still serves. It stops and hands over, so that nothing is lost.")
    var planned: Bool = false

    @Flag(help: "Change nothing, but prove that the recovery would work.")
    var rehearse: Bool = false

    @Option(help: "With --rehearse: where the temporary directory is. It needs the space of the store.")
    var scratch: String?

    @Option(help: "The configuration file to write; by default the one of the kit's node.")
    var config: String?

    @Option(help: "The data directory; by default the one of the kit's node.")
    var data: String?

    @Option(help: "HOST:PORT of the issuing cell's enrollment listener, if that has moved since the backup ended.")
    var issuer: String?

    @Option(help: "The URL of Vault, KMS or their proxy, if that has changed since the kit was written. Repeatable.")
    var keyHolder: [String] = []

    @OptionGroup var bucket: BucketOptions

    @Flag(help: "For a directory: do not promote in the cell's bucket, because that is lost too.")
    var withoutBucket: Bool = false

    @Flag(help: "Move a store in the data directory away, although it is not superseded, and begin again.")
    var setAside: Bool = false

    @Flag(help: "Enable and start the systemd unit busbar@NAME, and wait until the node serves.")
    var start: Bool = false

    @Flag(help: "Do not ask for confirmation.")
    var yes: Bool = false

    func validate() throws {
        func require(_ condition: Bool, _ text: String) throws {
            if !condition { throw ValidationError(text) }
        }
        let isURL: Bool = BucketURL.isURL(backup)
        if isURL { do { _ = try BucketURL(backup) } catch { throw ValidationError("\(error)") } }
        try require(isURL || until == nil && !planned, "--until and --planned need the URL of a bucket")
        try require(
            !withoutBucket || !isURL && !bucket.isGiven,
            "--without-bucket needs a directory, and no options of a bucket"
        )
        try require(until == nil || !planned, "--planned loses nothing, so it excludes --until")
        try require(
            until.map { Timestamp(rfc3339: $0) != nil } ?? true,
            "--until must be an RFC 3339 time like 2026-12-22T10:04:00Z"
        )
        try require(
            address.map(CellFounding.isHost) ?? true,
            "--address takes a host name or an IP address, without a port"
        )
        try require(issuer.map { NodeEndpoint(text: $0) != nil } ?? true, "--issuer must be like 10.0.0.1:7410")
        try require(
            Set(choices.map(\.cell)).count == cell.count,
            "--cell takes NAME or NAME=BACKUP, and each cell only once"
        )
        try require(
            choices.compactMap(\.backup).allSatisfy { BucketURL.isURL($0) == isURL },
            "The backups of all cells must be URLs, or all must be directories"
        )
        try require(scratch == nil || rehearse, "--scratch needs --rehearse")
        let changesMachine: Bool =
            planned || setAside || start || withoutBucket || [config, data, issuer].contains { $0 != nil }
        try require(
            !rehearse || !changesMachine && (isURL || !bucket.isGiven),
            "--rehearse takes only --kit, --cell, --address, --until, --scratch, --key-holder and, with a URL, the options of the bucket"
        )
    }

    private var choices: [GroupSources.Choice] { cell.compactMap { GroupSources.Choice($0) } }

    func run() async throws {
        do {
            let kit: RecoveryKit = try RecoveryKit(file: kit)
            let group: GroupSources = try GroupSources(backup, kit: kit, choosing: choices) {
                try RecoverySource($0, kit: $1, options: bucket, keyHolders: keyHolder, isReadOnly: rehearse)
            }
            guard group.names.count == 1 else {
                let recovery: GroupRecovery = GroupRecovery(self, of: group, kit: kit)
                if rehearse { try recovery.rehearse() } else { try await recovery.run() }
                return
            }
            let source: RecoverySource = group.sources[0]
            guard !rehearse else {
                return try Rehearsal(source, address: address, until: until, scratch: scratch).run(reportingTo: nil)
            }
            try await makeRun(of: source, named: nil).run()
        } catch {
            throw Self.explained(error)
        }
    }

    /// An error of a restore, as the operator should read it.
    static func explained(_ error: any Error) -> any Error {
        if let damage = error as? RepositoryDamage {
            let advice: String? = damage.lastRestorable.map { ". To accept that, add --until \(CivilTime($0).iso8601)" }
            return RecoveryFailure("\(damage)\(advice ?? "")")
        }
        guard let failure = error as? StoreError else { return error }
        return RecoveryFailure(failure.message)
    }

    func request(for source: RecoverySource) -> RecoveryProgress.Request {
        RecoveryProgress.Request(
            source: source.name,
            purpose: planned ? .plannedSwitch : .disaster,
            address: address,
            until: until
        )
    }

    /// `name` is for the new node; nil for a random one.
    func makeRun(of source: RecoverySource, named name: String?) throws -> RecoveryRun {
        let layout: JoinLayout = try layout(for: source)
        var progress: RecoveryProgress = try source.begin(request(for: source))
        let subject: Recovery.Subject = progress.recovery.subject
        guard issuer == nil || [.nodeAuthority, .edgeAuthority].contains(subject.issuer) else {
            throw ValidationError("--issuer needs a node that another cell has enrolled")
        }
        if let name {
            let purpose: Recovery.Purpose = progress.recovery.purpose
            progress.recovery = Recovery(
                purpose,
                of: subject,
                now: .system,
                random: .random(in: 1 ... .max),
                name: name
            )
        }
        return RecoveryRun(self, source: source, layout: layout, progress: progress)
    }

    private func layout(for source: RecoverySource) throws -> JoinLayout {
        let layout: JoinLayout = JoinLayout(
            configuration: config ?? source.kit.configuration.path,
            data: data ?? source.kit.data,
            certificate: nil,
            key: nil,
            roots: nil
        )
        guard try address != nil || source.files.setting(["peers", "port"]) == nil else {
            throw ValidationError("Give --address: the host name or IP address at which peers reach this machine")
        }
        guard !(layout.folder + "/").hasPrefix(layout.data + "/") else {
            throw ValidationError(
                "--config must be outside the data directory, because the root key is written beside it"
            )
        }
        guard !start || layout.folder == "/etc/busbar" && layout.configuration.hasSuffix(".yaml") else {
            throw ValidationError("--start needs a configuration that the systemd unit reads: /etc/busbar/NAME.yaml")
        }
        let place: String =
            source.name.hasPrefix("file://") ? String(source.name.dropFirst("file://".count)) : source.name
        guard !(place + "/").hasPrefix(layout.data + "/") else {
            throw ValidationError("The backup must be outside the data directory, whose content is set aside")
        }
        return layout
    }
}
