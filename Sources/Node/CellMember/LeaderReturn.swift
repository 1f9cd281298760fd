import AdminAPI
import Consensus
import EmbeddedStore
import Logging
import NodeRuntime
import NodeSettings
import NodeSupport
import Replication
import Router
import SansIO
import StorePorts

/// Runs the ``ReturnPolicy`` on a leader, and stores its record. Belongs to the shard.
final class LeaderReturn {
    static let key: String = "leader/return"

    private let setup: CellSetup
    private let core: NodeCore
    private let control: CellNodeControl
    private var policy: ReturnPolicy
    /// In a group, it changes with the members.
    private var preferred: String?
    /// Why the preferred member does not lead; nil if it does, or if there is none.
    private(set) var obstacle: String? {
        didSet { if obstacle != oldValue { obstacleSince = core.router.now } }
    }
    private var obstacleSince: Timestamp = .zero
    /// Covers the interval of the checks and the handover itself.
    private static let returnMargin: Duration = .seconds(2)

    init(_ setup: CellSetup, _ core: NodeCore, _ control: CellNodeControl, entry: ConfigurationEntry?) {
        (self.setup, self.core, self.control) = (setup, core, control)
        let record = entry.flatMap { ReturnPolicy.Record(json: $0.value) } ?? ReturnPolicy.Record()
        policy = ReturnPolicy(setup.member.members, record: record)
        control.leaderReturn = self
        if hasPreference { tick() }
    }

    private var hasPreference: Bool {
        setup.member.members.preferredLeader != nil || setup.member.members.leaderSlot != nil
    }

    /// Notes that an operator chooses the next leader.
    func hold(completion: @escaping () -> Void) {
        guard hasPreference else { return completion() }
        policy.record.isHeld = true
        save(completion: completion)
    }

    var findings: [Finding] {
        guard let obstacle, let preferred, !isReturning else { return [] }
        let problem = "\(setup.configuration.node) leads instead of \(preferred): \(obstacle)"
        let remedy = "Run `busbar cell hand-over \(preferred)` when that member is ready."
        return [Finding(.warning, "leader", setup.configuration.cell, problem, remedy: remedy)]
    }

    /// Whether all is well, and only the usual delay has not passed yet.
    private var isReturning: Bool {
        let status: CellStatus = control.status
        return !policy.record.isHeld && activity == nil
            && status.members.contains { $0.member.name == preferred && $0.isPreferred }
            && status.members.allSatisfy { status.objection(to: $0) == nil }
            && core.router.now - obstacleSince < setup.member.members.returnDelay + Self.returnMargin
    }

    /// What a handover would interrupt.
    private var activity: String? {
        if core.router.isDraining { return "the cell is drained" }
        if core.admin.backup.isRunning { return "a backup is running" }
        return core.router.catalog.state.moving.isEmpty ? nil : "an account is moving"
    }

    private func tick() {
        _ = core.router.clock.schedule(after: .milliseconds(500), for: .node) { [weak self] in self?.tick() }
        let status: CellStatus = control.status
        let former: String? = preferred
        preferred = setup.member.members.preferredLeader(among: status.members.map(\.member))
        guard preferred != setup.configuration.node else {
            obstacle = nil
            // A hold that was noted during this term is for the next one.
            guard preferred != former, policy.record.isHeld else { return }
            policy.record.isHeld = false
            return save {}
        }
        switch policy.check(status, activity: activity, now: core.router.now) {
        case .wait(let reason): obstacle = reason
        case .handOver(let name):
            save { [self] in
                guard !policy.record.isHeld else { return }
                setup.log.notice("handing over to the preferred leader", metadata: ["member": "\(name)"])
                control.beginHandOver(to: name) { [self] in obstacle = $0 ?? obstacle }
            }
        }
    }

    /// A full disk must not prevent a handover.
    private func save(completion: @escaping () -> Void) {
        core.store.configure([ConfigurationChange(key: Self.key, value: policy.record.jsonBytes)]) {
            [log = setup.log] result in
            if case .failure(let error) = result {
                log.warning("the choice of the leader cannot be stored", metadata: ["error": "\(error)"])
            }
            completion()
        }
    }
}

extension ReturnPolicy.Record: JSONRecord {}
