import MemoryPorts
import Replication
import SansIO

/// What the changes in the log mean to tenants, and the checks of that.
///
/// A ``StoreModel`` is only a hash. ``CellChecker`` verifies that all stores apply the same changes, so the content of a store follows
/// from its index.
final class TenantLedger {
    struct Content {
        /// The store of the leader's node.
        var image: MemoryStore.Image?
        var state: CellState = CellState(entries: TenantLedger.firstEntries)
        /// When the latest messages were sent, by the steady clock and in truth.
        var messages: [(sentAt: Timestamp, truth: Moment)] = []
    }

    /// The true time, and how often the clock had to be carried over until then.
    struct Moment {
        var time: Duration
        var takeovers: Int
        var boots: UInt64
    }

    static let account: String = "identity/111122223333"
    static let setting: String = "setting/allowedNetworks"
    static let firstEntries: [String: String] = [account: "", setting: "0"]

    static var ports: IdentityPorts { IdentityPorts { key, _ in String(key.split(separator: "/").last ?? "") } }

    /// The keys whose revocation was acknowledged.
    var revoked: Set<String> = []
    /// The keys whose grant was acknowledged.
    var granted: Set<String> = []
    /// The keys that an operator has deleted from some file.
    var withdrawn: Set<String> = []
    /// The values of the setting that an operator has reloaded, or has put into the files of a majority.
    var intended: Set<String> = ["0"]

    private unowned let workload: CellWorkload
    private var proposed: [UInt64: Content] = [:]
    private var history: [(index: UInt64, content: Content)] = []

    init(_ workload: CellWorkload) { self.workload = workload }

    var moment: Moment {
        Moment(
            time: workload.world?.elapsed ?? .zero,
            takeovers: workload.checker.figures["takeovers", default: 0],
            boots: workload.sites.reduce(0) { $0 + $1.clock.boots }
        )
    }

    func propose(_ content: Content, as change: UInt64) { proposed[change] = content }

    func applied(_ change: UInt64, at index: UInt64) {
        if let content = proposed.removeValue(forKey: change) { history.append((index, content)) }
    }

    func content(of site: CellSite) -> Content {
        history.last { $0.index <= site.store.state.index }?.content ?? Content()
    }

    /// Checks what a leader would answer now.
    func check(_ content: Content, now: Timestamp, on member: String) {
        let (checker, entries, present) = (workload.checker, content.state.entries, moment)
        if let key = revoked.filter({ entries[$0] != nil }).min() {
            checker.report("\(member) admits the revoked \(key)")
        }
        if let key = granted.filter({ entries[$0] == nil && !withdrawn.contains($0) }).min() {
            checker.report("\(member) has lost \(key)")
        }
        if !intended.contains(entries[Self.setting] ?? "") {
            checker.report("\(member) uses a setting that has drifted")
        }
        for (sentAt, then) in content.messages {
            let (age, trueAge) = (now - sentAt, present.time - then.time)
            // A steady clock follows corrections of less than a second. After a power failure, wall clocks may have to tell the
            // time, and the general faults move all of them by up to 30 s at a time.
            let slack: Duration = .seconds(present.boots == then.boots ? 3 + present.takeovers - then.takeovers : 180)
            guard age > trueAge + slack || age < trueAge - slack else { continue }
            return checker.report("on \(member), a message is \(age) old after \(trueAge)")
        }
    }
}
