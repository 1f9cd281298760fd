import EventModel
import Health
import RetainedBuses
import Router
import ServiceKit
import Subscribers

extension MetricsPage {
    /// The retained buses and the subscribers of these accounts.
    mutating func add(_ buses: RetainedBusCatalog, _ subscribers: SubscriberCatalog, of accounts: Set<AccountID>) {
        let logs: [BusLog] = accounts.flatMap(buses.table.keys).compactMap {
            buses.table[$0].flatMap { buses.log(of: $0.arn) }
        }
        single("busbar_retained_buses", logs.count)
        single("busbar_retained_bytes", logs.reduce(0) { $0 + $1.storedBytes })
        let records: [SubscriberRecord] = accounts.flatMap(subscribers.table.keys).compactMap { subscribers.table[$0] }
        let revoked: Int = records.count(where: \.isRevoked)
        let running: Int = records.count { $0.isRunning && !$0.isRevoked }
        family("busbar_subscribers")
        sample("busbar_subscribers", [("state", "running")], running)
        sample("busbar_subscribers", [("state", "stopped")], records.count - running - revoked)
        sample("busbar_subscribers", [("state", "revoked")], revoked)
        single("busbar_subscriber_waiting_bytes", subscribers.waitingBytes)
    }

    mutating func add(subscribersIn health: HealthMonitor) {
        let problems: (unattended: Int, holding: Int) = health.subscriberProblems
        single("busbar_subscribers_unattended", problems.unattended)
        single("busbar_subscribers_holding", problems.holding)
    }
}
