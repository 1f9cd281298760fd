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
            It first prints its plan: who stops being served, to which time the data goes back, and what is missing. Then it \
            installs the configuration and keys that the backup carries, restores the data, gives the node a new identity, \
            checks that it will serve, and supersedes the original. The node then revokes the lost ones. After an \
            interruption, run the command again.

            The backup and the kit of a cell group bring back all its cells, one after the other.

            With --rehearse, it does the same in a temporary directory, up to a node that serves in isolation. That only reads the \
            backup. It fails for a bucket to which the cell no longer uploads.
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
            "For a URL: recover the data of this time, such as 2026-12-22T10:04:00Z. What was revoked later stays revoked."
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

    @Option(help: "With --rehearse or --until: where the temporary directory is. It needs the space of the store.")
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
        try require(scratch == nil || rehearse || until != nil, "--scratch needs --rehearse or --until")
        let changesMachine: Bool =
            planned || setAside || start || withoutBucket || [config, data, issuer].contains { $0 != nil }
        try require(
            !rehearse || !changesMachine && (isURL || !bucket.isGiven),
            "--rehearse takes only --kit, --cell, --address, --until, --scratch, --key-holder and, with a URL, the options of the bucket"
        )
    }

    private var choices: [CellChoice] { cell.compactMap { CellChoice($0) } }

    private var options: RecoveryOptions {
        var options: RecoveryOptions = RecoveryOptions(rehearse ? .rehearsal : planned ? .plannedSwitch : .disaster)
        options.address = address
        options.until = until
        options.issuer = issuer.flatMap { NodeEndpoint(text: $0) }
        options.setsAside = setAside
        options.starts = start
        options.isWithoutBucket = withoutBucket
        return options
    }

    func run() async throws {
        do { try await RecoveryThread.run(recover) } catch { throw Self.explained(error) }
    }

    private func recover() throws {
        let kit: RecoveryKit = try RecoveryKit(file: kit)
        let consent: GainConsent = rehearse ? .reporting : GainConsent(yes: yes)
        let sources: GroupSources = try GroupSources(backup, kit: kit, isChosen: !cell.isEmpty) { place, kit in
            var source: RecoverySource =
                try RecoverySource(place, kit: kit, options: bucket, keyHolders: keyHolder, isReadOnly: rehearse)
            source.scratch = scratch
            source.hasBucket = !withoutBucket
            source.consent = consent
            return source
        }
        let selection: GroupSelection<RecoverySource> = try GroupSelection(sources, choosing: choices)
        let removals: LaterRemovals = try LaterRemovals(among: selection.roster.names, kit: kit)
        try removals.report(isRehearsal: rehearse)
        let terminal = RecoveryTerminal(yes: yes, consent: consent)
        if rehearse {
            let host: RehearsalPlaces =
                RehearsalPlaces(address: address, scratch: scratch, hasCheckedRemovals: removals.isComplete)
            try GroupRehearsal(of: selection, on: host, options: options, console: terminal).run()
        } else {
            let host: RecoveryPlaces = RecoveryPlaces(command: self, kit: kit, sources: selection.backups)
            try GroupRecovery(of: selection, on: host, options: options, console: terminal).run()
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
}
