import EventModel
import Router
import SansIO

extension TargetName {
    private static let holdID: String = "hold"

    /// The record with which the owner of a bus hears that a subscriber holds the log. The subscriber may be the owner's own.
    init(holdOf subscriber: SubscriberARN, on bus: RetainedBusARN) {
        self.init(
            kind: .reader,
            rule: subscriber.description,
            id: Self.holdID,
            account: bus.account,
            region: bus.region
        )
    }

    var isHold: Bool { kind == .reader && id == Self.holdID }
}

extension TargetCondition {
    /// A hold counts once its subscriber has stalled, and then until that has caught up. So a crawling one is announced once.
    mutating func follow(_ hold: LogHold?) {
        guard let hold, hold.isStalled || heldFrom != nil else {
            heldFrom = nil
            return
        }
        heldFrom = hold.oldest ?? heldFrom
        waiting = hold.events
    }

    /// What the owner of the bus runs to end the hold of a subscriber; nil without a hold.
    package func command(toRevoke subscriber: String) -> String? {
        // Another cell may have sent a name that CreateSubscriber refuses, and that means something to a shell.
        let isPlain: Bool = subscriber.unicodeScalars.allSatisfy {
            $0.properties.isAlphabetic || "0123456789_.-:/".unicodeScalars.contains($0)
        }
        guard heldFrom != nil, isPlain else { return nil }
        return "busbar subscription revoke \(subscriber) --bus \(target)"
    }
}

extension HealthMonitor {
    /// Begins the record of a hold, or has it reviewed when the hold has ended.
    func noteHold(of subscriber: SubscriberARN, on bus: RetainedBusARN) {
        let name = TargetName(holdOf: subscriber, on: bus)
        var condition: TargetCondition = self[name]?.condition ?? TargetCondition(target: bus.description)
        let wasHeld: Bool = condition.heldFrom != nil
        condition.follow(context.subscribers.logHold?(name.rule, name.account))
        guard wasHeld != (condition.heldFrom != nil) else { return }
        entry(name, target: bus.description)?.condition = condition
        review(name.account, within: HealthPace.soon)
    }
}
