import Assembly
import EventModel
import KeyManagement
import RetainedBuses
import Router
import Testing

extension ServiceFixture {
    static let retainedBuses = Self(evidence: "kept") {
        try $0.fillRetainedBus(key: nil)
    } read: {
        try $0.readRetainedBus()
    }

    static let retainedBusesWithKeys = Self(evidence: "kept") { client in
        let texts = try client.call("kms", "CreateKey").split(separator: "'")
        try client.fillRetainedBus(key: String(try #require(texts.first { $0.hasPrefix("arn:") })))
    } read: {
        try $0.readRetainedBus()
    }
}

extension TestClient {
    var retainedBus: RetainedBusRecord? {
        host.parts.retainedBuses.record(named: "log", of: account, region: "us-east-1")
    }

    @discardableResult
    func publish(_ texts: [String], id: String? = nil) throws -> [PublishReceipt] {
        let bus = try #require(retainedBus).arn
        let entries = texts.map { text in
            var entry = PublishedEntry(data: Array("\"\(text)\"".utf8)[...], contentType: "application/json")
            entry.deduplicationID = id
            return entry
        }
        return try host.wait {
            host.parts.retainedBuses.publish(entries, to: bus, by: account, contentBased: false, completion: $0)
        }.get()
    }

    func fillRetainedBus(key: String?) throws {
        let buses = host.parts.retainedBuses
        var record = buses.newBus(named: "log", of: account, region: "us-east-1")
        (record.retentionDays, record.tags) = (7, [Tag(key: "k", value: "v")])
        let user = KeyUser.events(for: record.arn.description, of: account)
        _ = try host.wait { buses.create(record, key: key.map { ($0, user) }, completion: $0) }.get()
        try publish(["first", "second"])
        try publish(["kept"], id: "once")
    }

    func retainedEvents() throws -> [RetainedEvent] {
        guard let log = retainedBus.flatMap({ host.parts.retainedBuses.log(of: $0.arn) }) else { return [] }
        var (events, next): ([RetainedEvent], UInt64) = ([], 1)
        while next < log.head.next {
            let page = try host.wait { log.read(from: next, bytes: 1 << 20, for: account, completion: $0) }.get()
            (events, next) = (events + page.events, page.next)
        }
        return events
    }

    func readRetainedBus() throws -> String {
        guard let record = retainedBus else { return "" }
        let key = host.parts.retainedBuses.keyARN(of: record.arn) ?? ""
        return "\(record) \(key) " + (try retainedEvents().map { String(decoding: $0.stored, as: UTF8.self) }.joined())
    }
}
