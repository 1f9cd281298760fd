import AdminAPI
import ArgumentParser
import Backups
import Foundation
import NodeSettings
import NodeSupport
import Trust

/// One run of `cell go-alone --revoke-others`, for the cells of this machine. It continues an interrupted one.
struct GoAloneRun {
    /// The configuration files, that of the issuing cell first.
    let files: [String]
    let start: Bool
    let yes: Bool

    private static let startLimit: Duration = .seconds(120)
    private static let revocationLimit: Duration = .seconds(30)

    func run() throws {
        precondition(!files.isEmpty, "a machine without a configuration is refused earlier")
        let first: JoinLayout = try GoAloneSurvivor(file: files[0]).layout
        let lock: FileHandle = try first.lockFolder(against: "another command is changing the nodes of this machine")
        defer { withExtendedLifetime(lock) {} }
        let survivors: [GoAloneSurvivor] = try files.map { try GoAloneSurvivor(file: $0) }
        for survivor in survivors where start { try survivor.layout.requireUnitFile() }
        try confirm(survivors.filter { !$0.isDone })
        var prepared: [GoAloneSurvivor] = []
        // One cell's failure must not keep the others down.
        var isComplete: Bool = each(survivors) { survivor in
            try prepare(survivor)
            prepared.append(survivor)
        }
        isComplete = each(prepared.filter { start || $0.isRunning }, awaitServing) && isComplete
        guard isComplete else { throw RecoveryFailure("correct that, and run the command again") }
        let stopped: [String] = survivors.filter { !start && !$0.isRunning }.map(\.unit)
        if !stopped.isEmpty {
            let then: String = survivors[0].isEnrolled ? " It then revokes the lost nodes by itself." : ""
            print("Start each node, as with `systemctl start \(stopped.joined(separator: " "))`.\(then)")
        }
        print(
            survivors[0].isEnrolled
                ? "Add members with `busbar cell invite`."
                : "Revoke the certificates of the lost nodes at your CA, and add members with `busbar cell add`."
        )
    }

    /// Reports the failures, and returns whether there was none.
    private func each(_ survivors: [GoAloneSurvivor], _ work: (GoAloneSurvivor) throws -> Void) -> Bool {
        var isSound: Bool = true
        for survivor in survivors {
            do { try work(survivor) } catch {
                _ = StandardStreams.flush()
                StandardStreams.say("Error: cell \(survivor.node.cell): \(error)")
                isSound = false
            }
        }
        return isSound
    }

    private func confirm(_ survivors: [GoAloneSurvivor]) throws {
        guard !survivors.isEmpty else { return }
        var plan: ChangePlan = ChangePlan()
        let isAllowed: Bool = each(survivors) { survivor in
            plan.merge(try survivor.plan())
            guard survivor.isRunning, !start else { return }
            throw RecoveryFailure("its node runs: stop it first, or add --start")
        }
        guard isAllowed else {
            let advice: String = files.count > 1 ? ". With --config, the command acts on one cell" : ""
            throw RecoveryFailure("nothing was changed\(advice)")
        }
        let asked: ContinuousClock.Instant = .now
        try Confirmation.review(plan, question: "Continue alone?", yes: yes)
        // The others may have come back while the question was open.
        guard ContinuousClock.now < asked + .seconds(10) || each(survivors, { _ = try $0.plan() }) else {
            throw RecoveryFailure("nothing was changed")
        }
    }

    private func prepare(_ survivor: GoAloneSurvivor) throws {
        let name: String = survivor.node.node
        if survivor.isDone {
            print("\(name) is the only member of cell \(survivor.node.cell) already.")
        } else {
            if start { try systemctl("stop", survivor) }
            let kept: [String] = try survivor.leave(with: GainConsent(yes: yes))
            let advice: String = kept.isEmpty ? "" : " Remove \(kept.joined(separator: " and ")) when all is well."
            print("\(name) is now the only member of cell \(survivor.node.cell).\(advice)")
        }
        if start { try systemctl("start", survivor) }
    }

    private func systemctl(_ verb: String, _ survivor: GoAloneSurvivor) throws {
        _ = StandardStreams.flush()
        guard ChildCommand.succeeds(["systemctl", verb, survivor.unit]) else {
            throw RecoveryFailure(
                "`systemctl \(verb) \(survivor.unit)` has failed; see `journalctl -u \(survivor.unit)`"
            )
        }
    }

    private func awaitServing(_ survivor: GoAloneSurvivor) throws {
        let client: AdminClient = try GoAloneSurvivor.client(survivor.file)
        let deadline: ContinuousClock.Instant = .now + Self.startLimit
        while try client.ifAvailable(\.cell)?.serving != true {
            guard .now < deadline else { throw RecoveryFailure("it does not serve yet; `busbar doctor` shows why") }
            Thread.sleep(forTimeInterval: 0.2)
        }
        print("Cell \(survivor.node.cell) serves.")
        if try client.call(\.nodeDrainStatus).draining {
            StandardStreams.say("warning: this node is drained until `busbar drain --machine --cancel`")
        }
        guard try survivor.hasOrderedRevocation else { return }
        let end: ContinuousClock.Instant = .now + Self.revocationLimit
        while let pending = try client.read(\.kits).pending.first(where: { $0.task.hasPrefix("revoking") }) {
            guard .now < end else {
                throw RecoveryFailure(
                    "the lost nodes are not revoked yet: \(pending.problem ?? "the issuing cell does not respond"). "
                        + "The node keeps trying"
                )
            }
            Thread.sleep(forTimeInterval: 0.2)
        }
        print("The former nodes of cell \(survivor.node.cell) are revoked.")
    }
}
