import Delivery
import EventModel
import Router
import SansIO
import StorePorts

extension Explainer {
    /// What this cell knows about a bus of a remote cell: its host, the route to the host, the waiting events, the latest
    /// failure.
    ///
    /// - Parameters:
    ///   - bus: a bus of an account that this cell does not host.
    ///   - target: the key of the target revision that leads to the bus; nil for PutEvents.
    /// - Returns: lines for a person.
    func linesOnBus(_ bus: BusAddress, target: UInt64?) -> [String] {
        lines(on: bus.arn, of: bus.account, target: target)
    }

    /// The same for any resource of a remote cell.
    func lines(on arn: String, of owner: AccountID, target: UInt64?) -> [String] {
        var lines = describeCell(owner)
        if let target {
            lines.append(linesOnQueue(router.targets.delivery.backlog(of: target), target))
            if !router.targets.hasRoom(target) { lines.append("its queue is full and refuses events") }
        }
        if let line = context.recentVerdicts.line(of: arn, now: context.clock.now) { lines.append(line) }
        return lines
    }

    private func linesOnQueue(_ size: BacklogSize, _ target: UInt64) -> String {
        guard size.count > 0 else { return "nothing of this target waits" }
        let waiting = "\(size.count) events of this target wait, \(size.bytes) bytes"
        guard let limits = router.targets.backlogLimits(of: target), limits.isBounded else { return waiting }
        let bounds = [
            limits.maximumDeliveries.map { "\($0) events" }, limits.maximumBytes.map { "\($0) bytes" },
        ].compactMap(\.self)
        return "\(waiting); its queue holds at most \(bounds.joined(separator: " and ")) (\(limits.overflow.rawValue))"
    }
}
