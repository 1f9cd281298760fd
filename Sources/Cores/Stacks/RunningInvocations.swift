import EventModel
import SansIO
import StackCalls
import StackResources

/// The invocations that may still run after a rollback has restored their function or stopped their source. A bus accepts their
/// events whether or not a rule matches them, so its rules stay until they have ended. No call tells when that is, but the timeout does.
struct RunningInvocations {
    /// For the start of the program.
    private static let margin: Int = 2
    private static let defaultTimeout: Int = 3

    private let forwarding: Forwarding
    private let run: StackRun
    /// The functions that a rule has invoked. Each delays the rollback only once for its rules.
    private var noted: Set<TextKey> = []
    /// When the last invocation that may send to a bus has ended, by the site's clock.
    private var ends: [TextKey: Duration] = [:]

    init(_ forwarding: Forwarding, in run: StackRun) {
        self.forwarding = forwarding
        self.run = run
    }

    /// Call it after an entry is restored or deleted.
    mutating func noteUndoing(of entry: Entry) {
        guard entry.identity != nil, Activity.brake(of: entry.type) != nil || entry.type.hasBytePrefix("AWS::Lambda::")
        else { return }
        let ownBus: TextKey? = forwarding.route(of: entry).bus
        for function in forwarding.functions(behind: entry) where ownBus == nil || noted.insert(function.key).inserted {
            let timeouts: [Int] = function.versions.map { $0.properties["Timeout"]?.integer ?? Self.defaultTimeout }
            let end: Duration = run.inspector.site.clock.elapsed + .seconds((timeouts.max() ?? 0) + Self.margin)
            for bus in forwarding.extending(forwarding.route(of: function), of: function).targets where bus != ownBus {
                ends[bus] = max(ends[bus] ?? end, end)
            }
        }
    }

    /// Call it before an entry is restored or deleted.
    func wait(beforeUndoing entry: Entry) throws(StackError) {
        let site: ResourceSite = run.inspector.site
        guard entry.identity != nil, let bus = forwarding.route(of: entry).bus, let end = ends[bus],
            site.clock.elapsed < end
        else { return }
        let seconds: Int64 = (end - site.clock.elapsed + .milliseconds(999)).components.seconds
        run.report(.note("Waiting \(seconds) s for running invocations that may send events to \(entry.logicalID)."))
        while site.clock.elapsed < end {
            try run.pause(for: .milliseconds(250))
        }
    }
}
