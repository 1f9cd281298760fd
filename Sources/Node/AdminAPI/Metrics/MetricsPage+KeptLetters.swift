import EventModel
import Explain
import Queues
import Router
import SansIO
import StorePorts

extension MetricsPage {
    mutating func addKeptLetters(of router: EventRouter) {
        let statistics: KeptLetterStatistics = router.keptLetters.statistics
        let lost: UInt64 = router.statistics.lost
        single("busbar_kept_letters_enabled", router.keptLetters.isEnabled ? 1 : 0)
        single("busbar_letters_kept_total", statistics.kept)
        single("busbar_letters_evicted_total", statistics.evicted)
        single("busbar_letters_expired_total", statistics.expired)
        single("busbar_deliveries_not_kept_total", lost - min(lost, statistics.keptDeliveries))
        add(kept: KeptLetterTotal.all(in: router.queues), now: router.clock.now)
    }

    mutating func add(kept totals: [KeptLetterTotal], now: Timestamp) {
        let others: QueueSize = QueueSize(sumOf: totals.dropFirst(Self.namedAccounts).map { $0.size })
        func add(_ name: String, _ measure: (QueueSize) -> UInt64?) {
            family(name)
            for total in totals.prefix(Self.namedAccounts) {
                if let value = measure(total.size) { sample(name, [("account", total.account.description)], value) }
            }
            if others.count > 0, let value = measure(others) { sample(name, [("account", "other")], value) }
        }
        add("busbar_kept_letters") { $0.count }
        add("busbar_kept_letters_bytes") { $0.bytes }
        add("busbar_kept_letters_oldest_age_seconds") { size in
            size.oldest.map { UInt64(max(0, (now - $0).milliseconds / 1_000)) }
        }
    }
}
