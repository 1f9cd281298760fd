import EventModel
import SansIO
import ServiceKit

/// Says that deliveries of a rule or schedule group to a target have waited for a key. The name of the row identifies both.
struct KeyPauseRecord: ResourceRecord {
    static let kind: ResourceKey.Kind = ResourceKey.Kind("key-pause")
    static let restoration: Restoration = .goesBack
    static let pluralName: String = "targets that waited for a key"

    init() {}
    init?(_ object: JSONObject) {}

    var object: JSONObject { [:] }
}

/// When targets last waited for a key, or for a paused rule. A node that takes an account over assumes that its stored pauses have lasted until then:
/// only an attempt reveals the state of some keys, and an expired delivery would get none.
final class KeyPauses {
    private struct Pause {
        var seen: Timestamp
        /// Whether it has protected a delivery since the last sweep.
        var isUsed: Bool = true
        var nextWrite: Timestamp = .zero
    }

    /// Much longer than the interval at which the delivery driver checks the age of each backlog.
    private static let sweepInterval: Duration = .seconds(600)
    private static let writeInterval: Duration = .seconds(10)

    let table: ResourceTable<KeyPauseRecord>
    private let context: RouterContext
    private var pauses: [ResourceKey: Pause] = [:]
    private var isSweepScheduled: Bool = false

    init(_ context: RouterContext) {
        self.context = context
        table = ResourceTable(context.resourceStorage, quota: .max)
        table.onAccountChange = { [weak self] in self?.renew($0) }
        table.onReplace = { [weak self] key, _, record in if record != nil { self?.renew(key) } }
    }

    /// Records that a target waits now.
    func note(_ target: RuleTarget) {
        let (key, now) = (key(of: target), context.clock.now)
        renew(key)
        guard table[key] == nil, let pause = pauses[key], now >= pause.nextWrite else { return }
        pauses[key]?.nextWrite = now + Self.writeInterval
        table.put(key) { _ throws(ResourceError) in
            KeyPauseRecord()
        } completion: { [context] result in
            guard case .failure(let error) = result else { return }
            let text = "a pause for a key is not stored yet; a restart now could expire its deliveries"
            let fields = ["rule": target.rule, "reason": "\(error)"]
            context.notice(.service(ServiceNotice(kind: "key pause", .warning, text, fields: fields)))
        }
    }

    /// Whether a target has waited within `age`. A moving account makes no attempts, so its pauses last.
    func protects(_ target: RuleTarget, within age: Duration) -> Bool {
        guard !pauses.isEmpty else { return false }
        let key = key(of: target)
        guard let pause = pauses[key], context.clock.now - pause.seen < age || isMoving(key) else { return false }
        pauses[key]?.isUsed = true
        return true
    }

    private func isMoving(_ key: ResourceKey) -> Bool { context.catalog.state.paused.contains(key.account) }

    /// The key of a revision would not do, because a move changes it.
    private func key(of target: RuleTarget) -> ResourceKey {
        table.key(String(Fingerprint.of("\(target.rule) \(target.revision.target.arn)".utf8)), of: target.account)
    }

    private func renew(_ key: ResourceKey) {
        pauses[key] = Pause(seen: context.clock.now, nextWrite: pauses[key]?.nextWrite ?? .zero)
        scheduleSweep()
    }

    private func scheduleSweep() {
        guard !isSweepScheduled, !pauses.isEmpty else { return }
        isSweepScheduled = true
        _ = context.clock.schedule(after: Self.sweepInterval, for: .node) { [weak self] in self?.sweep() }
    }

    /// Deletes the rows of pauses that protect nothing. The next sweep forgets them, or repeats a deletion that has failed.
    private func sweep() {
        isSweepScheduled = false
        pauses = pauses.filter { $0.value.isUsed || table[$0.key] != nil }
        let unused = pauses.filter { !$0.value.isUsed && !isMoving($0.key) }.keys
        for key in unused.sorted(by: { $0.text < $1.text }) {
            table.delete(key) { (_: Result<KeyPauseRecord, ResourceError>) in }
        }
        for key in Array(pauses.keys) { pauses[key]?.isUsed = false }
        scheduleSweep()
    }
}
