import AdminAPI
import ArgumentParser
import Backups
import EmbeddedStore
import EventModel
import Foundation
import NodeSettings
import NodeSupport
import Offsite
import SansIO

/// One run of `busbar recover` that makes this machine the cell. It begins a recovery, or continues an interrupted one.
final class RecoveryRun {
    private let command: RecoverCommand
    private let steps: RecoverySteps
    private let directory: RecoveryDirectory
    private var stop: PlannedStop?

    private static let startLimit: Duration = .seconds(120)
    private static let followUpLimit: Duration = .seconds(20)

    private var layout: JoinLayout { steps.layout }
    private var recovery: Recovery { steps.progress.recovery }
    private var unit: String { "busbar@\(layout.instance)" }

    /// `progress` is that of a new recovery.
    init(_ command: RecoverCommand, source: RecoverySource, layout: JoinLayout, progress: RecoveryProgress) {
        self.command = command
        steps = RecoverySteps(source, layout: layout, progress: progress)
        steps.issuer = command.issuer.flatMap { NodeEndpoint(text: $0) }
        directory = RecoveryDirectory(path: layout.data)
    }

    /// Makes it part of the recovery of a group, which asks the operator once for all cells.
    func join(_ group: GroupPart) { steps.group = group }

    /// Whether an earlier run has completed this recovery.
    var isFinished: Bool { get throws { try resumable().map { $0.recovery.next == nil } ?? false } }

    /// What the operator must agree to. It throws if this machine cannot take the cell, and changes nothing.
    func consequences() throws -> [String] {
        guard let stored: RecoveryProgress = try resumable() else {
            return consequences(with: try inspect().consequences)
        }
        guard try !isCommitted(stored) else { return [] }
        try directory.requireStopped()
        return consequences(with: [])
    }

    func run() async throws {
        let lock: FileHandle = try layout.lockFolder(against: "another `busbar recover` or `busbar init` is running")
        defer { withExtendedLifetime(lock) {} }
        try cancelFormerSwitch()
        if try !resume() { try begin() }
        do {
            while let step: Recovery.Step = recovery.next, step != .serve {
                let outcome: Recovery.Outcome = try await perform(step)
                try steps.progress.recovery.finish(outcome)
                try steps.progress.write(in: layout.data)
            }
        } catch {
            if try !isCommitted(steps.progress) { stop?.cancel() }
            guard error as? SwitchFailure == .withdrawn else { throw error }
            throw RecoveryFailure("\(error). Run the command again, with --set-aside")
        }
        stop = nil
        for line in recovery.leftToOperator(since: try backupTime()) { StandardStreams.say("note: \(line)") }
        for line in recovery.warnings + steps.lostPeers { StandardStreams.say("warning: \(line)") }
        if let until = steps.progress.request.until {
            StandardStreams.say(
                "warning: resources with their Allows and secrets are back at \(until), but IAM is not, and the Denies of both times apply. "
                    + "Repeat later changes and deployments before clients connect"
            )
        }
        for line in foreignAddress { StandardStreams.say("warning: \(line). `busbar cell set-address` corrects it") }
        if recovery.next == .serve { try steps.progress.recovery.finish(.done) }
        try steps.progress.write(in: layout.data)
        try serve()
        if let left: String = try await completeAddressChange() { return print(left) }
        if steps.group == nil { print(nextSteps) }
    }

    /// When the state is from that has supplied keys and revocations.
    private func backupTime() throws -> String {
        if case .directory(let path) = steps.source.place { return try Backup(at: path).manifest.time }
        return steps.report.map { CivilTime($0.accessTime).iso8601 } ?? "the end of the backup"
    }

    /// A run that was killed has left the original stopped, and that hears no other request while it waits.
    private func cancelFormerSwitch() throws {
        // Without --planned, what the original accepted from now on would be lost.
        guard recovery.purpose == .plannedSwitch, case .bucket(let backup) = steps.source.place,
            let stored: RecoveryProgress = try RecoveryProgress(in: layout.data),
            stored.request.source == steps.source.name, stored.request.purpose == .plannedSwitch,
            [.stopOriginal, .promote].contains(stored.recovery.next), try !isCommitted(stored)
        else { return }
        let original: Incarnation = try backup.repository.highestIncarnation()
        try SwitchRequest(backup.repository, id: stored.recovery.incarnationID, of: original).cancel(now: .system)
        print("Cancelled the interrupted switch, so that the original serves until this run is ready.")
    }

    /// Whether the store has been changed for its promotion, so that only that can go on.
    private func isCommitted(_ progress: RecoveryProgress) throws -> Bool {
        guard progress.recovery.isPrepared else { return false }
        return try Unpromoted(in: layout.data).map { $0.promotingTo != nil } ?? true
    }

    /// The progress of an earlier run that this one continues.
    private func resumable() throws -> RecoveryProgress? {
        guard let stored: RecoveryProgress = try RecoveryProgress(in: layout.data), !command.setAside,
            stored.request == steps.progress.request, try Superseded(in: layout.data) == nil
        else { return nil }
        // A directory cannot be restored on top of an interrupted restore.
        if case .directory = steps.source.place, stored.recovery.next == .restore { return nil }
        return stored.recovery.next == .install ? nil : stored
    }

    /// False if there is no recovery to continue.
    private func resume() throws -> Bool {
        guard var stored: RecoveryProgress = try resumable() else { return false }
        let isCommitted: Bool = try isCommitted(stored)
        if !isCommitted {
            try directory.requireStopped()
            try confirm([])
        }
        stored.recovery.resume(isCommitted: isCommitted, random: .random(in: 1 ... .max))
        steps.progress = stored
        print(
            stored.recovery.next == nil
                ? "Cell \(recovery.subject.cell) is recovered already." : "Continuing the recovery."
        )
        return true
    }

    /// What a new recovery does with the machine before its first step.
    private struct Clearing {
        let files: RecoveryKit
        let stopsUnit: Bool
        let keepsCopy: Bool
        let consequences: [String]
    }

    private func inspect() throws -> Clearing {
        let content: RecoveryDirectory.Content = try directory.content(for: steps.source.name)
        let isOwnAttempt: Bool = try RecoveryProgress(in: layout.data).map { !$0.recovery.isPrepared } ?? false
        guard content != .store || command.setAside || isOwnAttempt else {
            throw RecoveryFailure(
                "\(layout.data) has a store that is not known to be superseded. --set-aside moves it away"
            )
        }
        try directory.requireStopped()
        if case .bucket(let backup) = steps.source.place,
            let until: Timestamp = steps.progress.request.until.flatMap({ Timestamp(rfc3339: $0) })
        {
            try backup.repository.requireCheckpoint(before: until)
        }
        let files: RecoveryKit = try steps.plannedFiles()
        let stopsUnit: Bool = content == .superseded && command.start
        if !stopsUnit { try requireFreePorts(of: files) }
        let keepsCopy: Bool = content == .copy && !command.setAside
        var local: [String] = files.displacedFiles.map { "\($0) is replaced, and kept under another name." }
        if !keepsCopy, content != .noStore {
            local.append(
                "The data in \(layout.data) is set aside. `busbar export` saves its unsent events before that."
            )
        }
        return Clearing(files: files, stopsUnit: stopsUnit, keepsCopy: keepsCopy, consequences: local)
    }

    /// Checks the machine, asks the operator, and clears the data directory.
    private func begin() throws {
        let clearing: Clearing = try inspect()
        try confirm(clearing.consequences)
        if clearing.stopsUnit {
            guard ChildCommand.succeeds(["systemctl", "stop", unit]) else {
                throw RecoveryFailure("`systemctl stop \(unit)` failed; stop the node, and run this command again")
            }
            try requireFreePorts(of: clearing.files)
        }
        if try Unpromoted(in: layout.data) != nil { try directory.endFollower() }
        if !clearing.keepsCopy, let place: String = try directory.setAside() {
            print("Moved the former data to \(place).")
        }
        print(steps.source.summary)
    }

    private func requireFreePorts(of files: RecoveryKit) throws {
        // The kernel lets only the user of the other cells share their ports.
        let hasOthers: Bool = try files.groupCells().contains {
            $0 != files.cell && RecoveryKit.exists("\(layout.folder)/\($0).yaml")
        }
        let listeners: [NodeConfiguration.Listener] = try files.reading().configuration.allListeners
        let problems: [String] = AddressCheck.takenPorts(of: listeners.filter { !$0.isShared || !hasOthers })
        guard let taken: String = problems.first(where: { $0.contains(String(cString: strerror(EADDRINUSE))) }) else {
            return
        }
        throw RecoveryFailure("the node \(taken). Nothing was changed; stop the process that has the port")
    }

    private func confirm(_ local: [String]) throws {
        guard steps.group == nil else { return }
        let question: String = "Recover \(recovery.subject.cell) here?"
        try Confirmation.ask(consequences: consequences(with: local), question: question, yes: command.yes)
    }

    private func consequences(with local: [String]) -> [String] {
        let cell: String = recovery.subject.cell
        var lines: [String] = ["This machine becomes \(cell), and the original stops for good."]
        if recovery.purpose == .plannedSwitch {
            lines.append("Clients are refused from the moment the original stops until this node serves.")
        } else {
            let end: String = steps.progress.request.until ?? "the end of the backup"
            lines.append("What \(cell) has accepted after \(end) is lost.")
        }
        if case .directory = steps.source.place {
            let advice: String = " If the cell's bucket has later changes, recover from its URL, which keeps them."
            lines.append(
                "Revocations and rotations after the backup are undone." + (command.withoutBucket ? "" : advice)
            )
        }
        if recovery.hasLostNodes { lines.append("All other nodes of \(cell) are revoked.") }
        return lines + local + foreignAddress.map { "Warning: \($0)." }
    }

    /// A line if the address leads to another machine. The node would serve all the same, but no peer would reach it.
    private var foreignAddress: [String] {
        guard let address: String = steps.progress.request.address.flatMap(CellFounding.ipAddress),
            AddressCheck.lacks(address)
        else { return [] }
        return [
            "\(address) is no address of this machine, so peers reach the node only if it is forwarded here, as by NAT"
        ]
    }

    private func perform(_ step: Recovery.Step) async throws -> Recovery.Outcome {
        switch step {
        case .install:
            for line in try steps.plannedFiles().overwrite(asCaller: false) { print(line) }
            try steps.source.kit.record(beside: layout)
            print("Wrote \(layout.configuration) and its files.")
        case .restore:
            // A directory's copy is complete, and stays as it is.
            if case .directory = steps.source.place, try directory.content(for: "") == .store {
                try steps.readAcquaintances()
                return .done
            }
            if try Unpromoted(in: layout.data) != nil { try directory.endFollower() }
            try steps.restore()
            for line in steps.report?.lines ?? [] { print(line) }
        case .issue: try steps.issue()
        case .enroll: return try await steps.enroll()
        case .check: try steps.check()
        case .stopOriginal: try stopOriginal()
        case .promote:
            try await promote()
            try steps.beginAddressChange()
        case .standIn, .serve: preconditionFailure("\(step) is no step of this loop")
        }
        return .done
    }

    private func stopOriginal() throws {
        guard let backup: OffsiteBackup = try steps.backup() else { throw RecoveryFailure("--planned needs a bucket") }
        print("Waiting for the original to stop and to upload its last changes.")
        _ = StandardStreams.flush()
        stop = try PlannedStop(in: backup.repository, id: recovery.incarnationID)
        try stop?.awaitStop()
        try steps.restore()
        try stop?.require(Unpromoted(in: layout.data)?.point)
    }

    private func promote() async throws {
        var promotion: NodePromotion = try steps.promotion(in: steps.backup())
        promotion.options = command.bucket
        var outcome: CellPromotion.Outcome?
        if case .directory = steps.source.place, try command.withoutBucket || !hasBucket(promotion.node) {
            outcome = try promotion.runWithoutBucket()
            StandardStreams.say(
                "warning: no bucket has a record of this recovery. Make sure that the original cannot start again, and "
                    + "run `busbar backup enable` if the cell is to have an offsite backup"
            )
            StandardStreams.say(
                "note: if the cell was recovered or promoted after this backup, its peers may know a later incarnation. They "
                    + "then refuse this node, and their `busbar doctor` names both. In that case, back up this node, stop it, "
                    + "and repeat this command with the new backup and --set-aside. Each repetition raises the epoch by one"
            )
        } else {
            outcome = try await promoteInBucket(promotion)
        }
        guard let outcome else { return }
        print(
            "Promoted cell \(recovery.subject.cell) to incarnation \(outcome.succession.incarnation), with the node \(recovery.node)."
        )
        if let time: Timestamp = outcome.time { print("The recovery point is \(CivilTime(time).iso8601Milliseconds).") }
    }

    private func hasBucket(_ node: NodeConfiguration) throws -> Bool {
        try command.bucket.isGiven || StoredSettings(storeIn: layout.data).offsite(for: node) != nil
    }

    private func promoteInBucket(_ promotion: NodePromotion) async throws -> CellPromotion.Outcome? {
        do { return try await promotion.run() } catch {
            guard case .directory = steps.source.place else { throw error }
            throw RecoveryFailure("\(error). If the cell's bucket is lost too, add --without-bucket")
        }
    }

    private func serve() throws {
        let start: [String] = ["systemctl", "enable", "--now", unit]
        guard command.start else {
            return print(
                "Start the node with `\(start.joined(separator: " "))`, or `busbar serve --config \(layout.configuration)`."
            )
        }
        _ = StandardStreams.flush()
        guard ChildCommand.succeeds(start) else {
            throw RecoveryFailure("\(unit) has not started. The recovery is complete; see `journalctl -u \(unit)`")
        }
        let client: AdminClient = try AdminOptions.parse(["--config", layout.configuration]).client(nil)
        let deadline: ContinuousClock.Instant = .now + Self.startLimit
        while try client.ifAvailable(\.kits) == nil {
            guard .now < deadline else {
                throw RecoveryFailure("\(recovery.node) does not serve yet; `busbar doctor` shows why")
            }
            Thread.sleep(forTimeInterval: 0.2)
        }
        print("\(recovery.node) serves \(recovery.subject.cell).")
        for line in try KitCommand.awaitPending(at: client, within: Self.followUpLimit) {
            StandardStreams.say("note: the node is still \(line)")
        }
    }

    /// Gets the certificate for this machine's address, if that is pending. Returns what is left to the operator.
    private func completeAddressChange() async throws -> String? {
        guard let pending: PendingAddress = try PendingAddress.read(in: layout.data),
            pending.host == command.address?.canonicalHost
        else { return nil }
        let arguments: [String] = [pending.host, "--config", layout.configuration]
        if command.start {
            do {
                let limit: [String] = ["--timeout", "\(Self.followUpLimit.components.seconds)"]
                try await SetAddressCommand.parse(arguments + limit).run()
                return nil
            } catch {
                StandardStreams.say("warning: the node has no certificate for its address yet: \(error)")
            }
        }
        return "TLS clients refuse this node at \(pending.host), because its certificate is that of the lost machine. "
            + "When the node and the issuing cell serve, run `busbar cell set-address \(arguments.joined(separator: " "))`. "
            + "Then send clients here, and add members with `busbar cell invite`."
    }

    private var nextSteps: String {
        switch recovery.subject.issuer {
        case .own, .nodeAuthority:
            "It revokes the lost nodes by itself. Send clients here, and add members with `busbar cell invite`."
        case .edgeAuthority: "Send clients here."
        case .outside: "Send clients here. If the lost machines had certificates of their own, revoke them at your CA."
        }
    }
}
