import AWSWire
import BusFeeds
import EventModel
import RetainedBuses
import Router
import SansIO
import ServiceKit
import Subscribers

/// DescribeSubscriber and ListSubscribers (spec: retained-buses §5, §7).
struct SubscriberReads {
    private typealias Listing = Request<AccountID, (bus: String?, prefix: String?, page: Page)>

    static let shapes: [WireMember] =
        RetainedScope.times + [
            WireMember(
                "PointInTimeConfiguration",
                .structure([WireMember("StartingPoint", .time), WireMember("EndPoint", .time)])
            ),
            WireMember("Subscribers", .list(.structure(RetainedScope.times))),
        ]
    /// A page ends early once it has looked at this many subscribers.
    private static let maximumScanned: Int = 2_000

    let scope: RetainedScope

    var all: [DeclaredOperation] {
        var pages: PageDialect = RetainedScope.pages
        pages.maximumScanned = Self.maximumScanned
        return [
            AWSOperation("DescribeSubscriber", on: scope.ownSubscriber, audit: .read, output: Self.shapes).returning {
                request throws(AWSError) in description(of: try scope.existing(request.address))
            },
            AWSOperation("ListSubscribers", on: .account, audit: .read, output: Self.shapes) {
                [pages] input throws(AWSError) in
                let bus: String? = input.string("EventBusArn", length: RetainedScope.arnLength)
                return (bus: bus, prefix: input.namePrefix(), page: try Page(&input, pages))
            }
            .checking(DeclaredAction("events:ListSubscribers", on: [RetainedScope.busType])).returning(list),
        ]
    }

    private static func summary(of link: FeedLink, isOrdered: Bool, isRunning: Bool, times: (Timestamp, Timestamp))
        -> JSONObject
    {
        [
            "SubscriberArn": .string(link.subscriber.description), "Name": .string(link.subscriber.name),
            "EventBusArn": .string(link.bus.description), "Type": isOrdered ? "FIFO" : "UNORDERED",
            "State": isRunning ? "RUNNING" : "STOPPED", "CreationTime": times.0.jsonSeconds,
            "LastModifiedTime": times.1.jsonSeconds,
        ]
    }

    private static func summary(of record: SubscriberRecord) -> JSONObject {
        summary(
            of: record.link,
            isOrdered: record.isOrdered,
            isRunning: record.isRunning,
            times: (record.createdAt, record.modifiedAt)
        )
    }

    /// The response to a change.
    static func outline(of record: SubscriberRecord) -> JSONObject? {
        var output: JSONObject = summary(of: record)
        output["StartingPosition"] = record.start == .latest ? "LATEST" : "POINT_IN_TIME"
        guard record.start != .latest else { return output }
        var point: JSONObject = ["PointType": record.start == .horizon ? "HORIZON" : "TIMESTAMP"]
        if case .time(let time) = record.start { point["StartingPoint"] = time.jsonSeconds }
        if let sequence = record.startSequence {
            point = ["PointType": "SEQUENCE", "StartingSequence": .integer(sequence)]
        }
        point["EndPoint"] = record.end?.jsonSeconds
        output["PointInTimeConfiguration"] = .object(point)
        return output
    }

    private func description(of record: SubscriberRecord) -> JSONObject? {
        var output: JSONObject = Self.outline(of: record) ?? [:]
        output.members += record.configuration.members
        func fill(_ name: String, with defaults: JSONObject) {
            var block: JSONObject = defaults
            for member in output[name]?.object?.members ?? [] where !member.value.isNull {
                block[member.key] = member.value
            }
            output[name] = .object(block)
        }
        let size: Int = SubscriberTarget.batchSize(of: record.configuration)
        fill("BatchConfiguration", with: ["MaxBatchSize": .integer(size), "MaxBatchWindowInSeconds": 0])
        fill("Transformer", with: ["Type": "RAW"])
        fill("RetryPolicy", with: ["RetryStrategy": "ALL"])
        // Without a limit of its own, a subscriber does not have AWS's. A client that sent them back would set them.
        if output["RetryPolicy"]?.object?.members.contains(where: { $0.value.integer != nil }) == true {
            fill("RetryPolicy", with: ["MaxRetryAttempts": 5, "MaxEventAgeInSeconds": 300])
        }
        var logging: JSONObject = ["Level": "OFF"]
        logging["IncludePayload"] = record.notes[SubscriberRequest.logField]
        output[SubscriberRequest.logField] = .object(logging)
        output["Description"] = .string(record.description ?? "")
        output["FilterConfiguration"] = Self.json(record.filter)
        if scope.isRevoked(record) { output["Revoked"] = true }
        return output
    }

    private static func json(_ filter: FeedFilter) -> JSONValue? {
        let scopes: [(String, String?)] = [
            ("DATA", filter.data), ("METADATA", filter.metadata), ("SYSTEM_METADATA", filter.systemMetadata),
        ]
        let filters: [JSONValue] = scopes.compactMap { scope, text in
            text.map { .object(["Scope": .string(scope), "Pattern": .string($0)]) }
        }
        return filters.isEmpty ? nil : .object(["Language": "EVENT_BRIDGE_PATTERN", "Filters": .array(filters)])
    }

    private static func item(_ summary: JSONObject, of account: AccountID, target: String, isRevoked: Bool)
        -> JSONObject
    {
        var item: JSONObject = summary
        item.put("SubscriberAccountId", account.description)
        item.put("TargetArn", target)
        if isRevoked { item["Revoked"] = true }
        return item
    }

    /// The owner of a bus sees all its subscribers. Everybody else sees their own.
    private func list(_ request: Listing) throws(AWSError) -> JSONObject? {
        let (account, region): (AccountID, String) = (request.address, request.call.region)
        var bus: RetainedBusARN?
        if let text = request.fields.bus { bus = try RetainedScope.parse(text) as RetainedBusARN }
        if let bus, bus.account == account { return try list(request, on: bus) }
        let table: ResourceTable<SubscriberRecord> = scope.subscribers.table
        return request.fields.page.output(
            "Subscribers",
            table.names(of: account, region: region),
            prefix: request.fields.prefix
        ) {
            guard let record = table[table.key($0, of: account, region: region)], bus ?? record.bus == record.bus else {
                return nil
            }
            return Self.item(
                Self.summary(of: record),
                of: account,
                target: record.targetARN,
                isRevoked: scope.isRevoked(record)
            )
        }
    }

    private func list(_ request: Listing, on bus: RetainedBusARN) throws(AWSError) -> JSONObject? {
        try request.access.require("events:ListSubscribers", on: scope.buses.resource(bus), needsAllow: false)
        _ = try scope.existing(bus)
        let page: Page = request.fields.page
        let last: SubscriberARN? = page.after.flatMap { SubscriberARN($0) }
        guard last != nil || page.after == nil else { throw RetainedScope.pages.foreignToken }
        let limit: Int = request.fields.prefix == nil ? page.limit + 1 : Self.maximumScanned
        let scanned: [ReaderView] = scope.readers.readers(of: bus, after: last, limit: limit)
        let matching: [ReaderView] = scanned.filter {
            $0.link.subscriber.name.utf8.starts(with: (request.fields.prefix ?? "").utf8)
        }
        let shown: ArraySlice<ReaderView> = matching.prefix(page.limit)
        let end: ReaderView? = matching.count > shown.count ? shown.last : scanned.count == limit ? scanned.last : nil
        let items: [JSONValue] = shown.map { reader in
            let known: FeedAttachment = reader.attachment
            let summary: JSONObject =
                Self.summary(
                    of: reader.link,
                    isOrdered: known.isOrdered,
                    isRunning: known.isRunning,
                    times: (reader.created, reader.modified)
                )
            return .object(
                Self.item(
                    summary,
                    of: reader.link.subscriber.account,
                    target: known.targetARN,
                    isRevoked: reader.isRevoked
                )
            )
        }
        return page.output("Subscribers", items, continuingAfter: end?.link.subscriber.description)
    }
}
