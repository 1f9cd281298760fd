import EventModel
import Metrics
import Monitoring
import Queues
import Router
import SansIO
import ServiceKit
import StorePorts
import Transport

/// A page of metrics in the text format of Prometheus.
package struct MetricsPage {
    /// The page as the answer sends it, so that a page of many megabytes needs no copy.
    private var bytes: [UInt8] = []

    package init() {}

    var text: String { String(decoding: bytes, as: UTF8.self) }

    /// The answer with the page.
    package var response: HTTPResponse {
        let type = HTTPField("content-type", "text/plain; version=0.0.4; charset=utf-8")
        return HTTPResponse(status: 200, headers: [type], body: bytes)
    }

    /// Starts a family of series, as ``SeriesDeclaration/declared`` describes it.
    mutating func family(_ name: String) {
        guard let series = SeriesDeclaration.named(name) else { return assertionFailure("\(name) is not declared") }
        bytes += "# HELP \(name) \(series.meaning)\n# TYPE \(name) \(series.kind.rawValue)\n".utf8
    }

    mutating func sample(_ name: String, _ labels: [(String, String)], _ value: some BinaryInteger) {
        write(name, Self.text(labels), value)
    }

    private mutating func write(_ name: String, _ labels: String, _ value: some BinaryInteger) {
        bytes += name.utf8
        bytes += labels.utf8
        bytes += " \(value)\n".utf8
    }

    /// Adds the families of another page.
    mutating func append(_ other: MetricsPage) { bytes += other.bytes }

    private static func text(_ labels: [(String, String)]) -> String {
        guard !labels.isEmpty else { return "" }
        return "{\(labels.map { "\($0.0)=\"\(escape($0.1))\"" }.joined(separator: ","))}"
    }

    private static func text(_ bus: BusAddress) -> String {
        text([("account", bus.account.description), ("region", bus.region), ("bus", bus.name)])
    }

    /// Adds a family with one series.
    mutating func single(_ name: String, _ value: some BinaryInteger) {
        family(name)
        sample(name, [], value)
    }

    private static func escape(_ text: String) -> String {
        guard text.utf8.contains(where: { "\\\"\n".utf8.contains($0) }) else { return text }
        var result = ""
        for character in text.unicodeScalars {
            switch character {
            case "\\": result += "\\\\"
            case "\"": result += "\\\""
            case "\n": result += "\\n"
            default: result.unicodeScalars.append(character)
            }
        }
        return result
    }

    /// The counters of each bus. Quotas limit the number of accounts and buses.
    mutating func add(books: [BusAddress: BusBook]) {
        let sorted = books.map { (arn: $0.key.arn, labels: Self.text($0.key), book: $0.value) }
            .sorted { $0.arn < $1.arn }
        // A page of many megabytes is not copied as it grows. Each bus has 18 lines, with about 50 bytes besides the labels.
        bytes.reserveCapacity(bytes.count + 18 * sorted.reduce(0) { $0 + $1.labels.utf8.count + 50 })
        func add(_ name: String, _ place: KeyPath<BusBook, UInt64>) {
            family(name)
            for index in sorted.indices { write(name, sorted[index].labels, sorted[index].book[keyPath: place]) }
        }
        add("busbar_events_accepted_total", \.accepted)
        add("busbar_events_matched_total", \.matched)
        add("busbar_events_unmatched_total", \.unmatched)
        add("busbar_rules_triggered_total", \.triggeredRules)
        add("busbar_deliveries_created_total", \.created)
        add("busbar_deliveries_recovered_total", \.recovered)
        add("busbar_deliveries_delivered_total", \.delivered)
        add("busbar_deliveries_retried_total", \.retried)
        add("busbar_delivery_attempts_failed_total", \.failedAttempts)
        add("busbar_deliveries_held_back_total", \.heldBack)
        add("busbar_deliveries_dead_lettered_total", \.deadLettered)
        add("busbar_deliveries_dropped_total", \.dropped)
        add("busbar_deliveries_expired_total", \.expired)
        add("busbar_deliveries_kept_total", \.kept)
        add("busbar_events_denied_total", \.denied)
        add("busbar_events_duplicate_total", \.duplicates)
        add("busbar_deliveries_waiting", \.backlog)
    }

    mutating func add(pausedDeliveries: [BusAddress: UInt64]) {
        family("busbar_deliveries_paused")
        for (bus, count) in pausedDeliveries.sorted(by: { $0.key.arn < $1.key.arn }) {
            write("busbar_deliveries_paused", Self.text(bus), count)
        }
    }

    mutating func add(waitingBytes: [BusAddress: UInt64], fullest: Int) {
        family("busbar_deliveries_waiting_bytes")
        let sorted = waitingBytes.map { (arn: $0.key.arn, bus: $0.key, bytes: $0.value) }.sorted { $0.arn < $1.arn }
        for (_, bus, bytes) in sorted { write("busbar_deliveries_waiting_bytes", Self.text(bus), bytes) }
        single(
            "busbar_forward_queue_fullest_permille",
            fullest
        )
    }

    mutating func add(_ calls: CallMemory.Statistics) {
        single("busbar_calls_repeated_total", calls.repeated)
        single("busbar_calls_in_doubt_total", calls.inDoubt)
        single("busbar_calls_evicted_total", calls.evicted)
        single("busbar_call_memory_bytes", calls.bytes)
    }

    mutating func add(_ statistics: RouterStatistics, active: Int) {
        single("busbar_put_events_calls_total", statistics.putEventsCalls)
        single("busbar_put_events_refused_total", statistics.putEventsRefused)
        single("busbar_put_events_entries_total", statistics.entries)
        single("busbar_put_events_failed_entries_total", statistics.failedEntries)
        single("busbar_events_unknown_bus_total", statistics.unknownBus)
        single("busbar_event_loops_total", statistics.loops)
        single("busbar_deliveries_orphaned_total", statistics.orphaned)
        single("busbar_deliveries_lost_total", statistics.lost)
        single("busbar_order_gaps_total", statistics.orderGaps)
        single(
            "busbar_deliveries_overflowed_total",
            statistics.overflowed
        )
        single(
            "busbar_events_queue_full_total",
            statistics.queueFull
        )
        single("busbar_deliveries_active", active)
        add(statistics.peers)
    }

    mutating func add(_ statistics: StoreStatistics) {
        single("busbar_store_records_total", statistics.appendedRecords)
        single("busbar_store_syncs_total", statistics.synchronisations)
        single(
            "busbar_store_journal_written_bytes_total",
            statistics.journalBytesWritten
        )
        single("busbar_store_journal_bytes", statistics.journalBytes)
        single(
            "busbar_store_unresolved_deliveries",
            statistics.unresolvedDeliveries
        )
        single("busbar_store_parked_deliveries", statistics.parkedDeliveries)
        single(
            "busbar_store_unreadable_records_total",
            statistics.unreadableRecords
        )
        single("busbar_store_resident_bytes", statistics.residentBytes)
        single("busbar_store_dead_bytes", statistics.deadBytes)
        single("busbar_store_reclaimed_bytes_total", statistics.reclaimedBytes)
        single("busbar_store_full", statistics.isFull ? 1 : 0)
        if let free = statistics.freeBytes {
            single("busbar_store_free_bytes", free)
        }
    }

    mutating func add(_ statistics: QueueStatistics) {
        single("busbar_queue_messages_sent_total", statistics.sent)
        single("busbar_queue_messages_received_total", statistics.received)
        single("busbar_queue_messages_deleted_total", statistics.deleted)
        single("busbar_queue_messages_expired_total", statistics.expired)
        single("busbar_queue_messages_redriven_total", statistics.redriven)
        single("busbar_queue_waiters", statistics.waiters)
        single("busbar_queues", statistics.queues)
        single(
            "busbar_queue_delivery_milliseconds_total",
            statistics.deliveryMilliseconds
        )
    }

    /// The counters of a listener; the series of the peer listener have their own prefix.
    mutating func add(_ counters: HTTPServerCounters, prefix: String = "busbar") {
        single("\(prefix)_connections_total", counters.connectionsAccepted)
        single("\(prefix)_connections_open", counters.connectionsOpen)
        single("\(prefix)_connections_refused_total", counters.connectionsRefused)
        single("\(prefix)_tls_handshake_failures_total", counters.handshakeFailures)
        single("\(prefix)_http_protocol_errors_total", counters.protocolErrors)
        single("\(prefix)_http_timeouts_total", counters.timeouts)
        family("\(prefix)_http_requests_total")
        sample("\(prefix)_http_requests_total", [("version", "1")], counters.http1Requests)
        sample("\(prefix)_http_requests_total", [("version", "2")], counters.http2Requests)
        family("\(prefix)_http_limit_hits_total")
        for limit in HTTPLimit.allCases {
            sample("\(prefix)_http_limit_hits_total", [("limit", limit.rawValue)], counters[limit])
        }
    }

    package mutating func add(_ figures: ProcessFigures) {
        single("process_resident_memory_bytes", figures.residentBytes)
    }
}
