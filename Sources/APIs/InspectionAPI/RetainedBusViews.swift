import AWSWire
import Authorization
import BusFeeds
import EventModel
import EventsV2API
import RetainedBuses
import Router
import SansIO
import StorePorts

/// What the owner of a retained bus sees of its log and its subscribers.
struct RetainedBusViews {
    private typealias Call = InspectionService.Call<RetainedBusARN>

    unowned let service: InspectionService
    private var scope: RetainedScope { service.retained }

    var all: [DeclaredOperation] {
        let (bus, type): (Resolver<RetainedBusARN>, String) = (scope.busResolver(), RetainedScope.busType)
        return [
            service.operation("GetRetainedBus", on: bus, fields: ["bus"])
                .requiring("events:DescribeEventBus", on: type) { $0.resource }
                .limited(calls: 8, bytes: 2 << 20).run(describe),
            service.operation("ListBusSubscribers", on: bus, fields: ["bus", "after", "limit"])
                .requiring("events:ListSubscribers", on: type) { $0.resource }
                .limited(calls: 8, bytes: 2 << 20).run(list),
        ]
    }

    private func describe(_ request: Call, respond: @escaping Respond) throws(AWSError) {
        let log: BusLog = try scope.log(of: request.address)
        let (first, end): (UInt64, UInt64) = (log.first, log.head.next)
        var output: JSONObject = [
            "bus": .string(log.bus.description), "events": .integer(end - min(first, end)),
            "bytes": .integer(log.storedBytes), "windowStart": .integer(log.windowStart.milliseconds),
        ]
        output["retentionDays"] = try scope.existing(log.bus).retentionDays.map { .integer($0) }
        output.put("keyProblem", log.keyFault?.message)
        guard first < end else { return respond(.success(output)) }
        output["firstSequence"] = .integer(first)
        output["lastSequence"] = .integer(end - 1)
        Self.findTimes(of: [first, end - 1], in: log) { times in
            output["oldest"] = times[first].map { .integer($0.milliseconds) }
            output["newest"] = times[end - 1].map { .integer($0.milliseconds) }
            respond(.success(output))
        }
    }

    private func list(_ request: Call, respond: @escaping Respond) throws(AWSError) {
        var input: ConstraintChecker = ConstraintChecker(request.call.input)
        let after: String? = input.string("after", length: 1...1_011)
        let limit: Int = input.integer("limit", range: 1...100) ?? 100
        try input.finish()
        let last: SubscriberARN? = after.flatMap { SubscriberARN($0) }
        guard last != nil || after == nil else {
            throw .validation("The field after must be the cursor of a response.")
        }
        let log: BusLog = try scope.log(of: request.address)
        let found: [ReaderView] = scope.readers.readers(of: log.bus, after: last, limit: limit + 1)
        let shown: ArraySlice<ReaderView> = found.prefix(limit)
        let positions: Set<UInt64> = Set(shown.filter { $0.lag > 0 && !$0.isRevoked }.map(\.position.next))
        Self.findTimes(of: positions.sorted()[...], in: log) { [clock = service.router.context.clock] times in
            let items: [JSONValue] = shown.map { Self.json($0, oldest: times[$0.position.next], now: clock.wall) }
            var output: JSONObject = ["subscribers": .array(items)]
            if found.count > limit { output.put("cursor", shown.last?.link.subscriber.description) }
            respond(.success(output))
        }
    }

    private static func json(_ reader: ReaderView, oldest: Timestamp?, now: Timestamp) -> JSONValue {
        let state: String =
            reader.isRevoked
            ? "revoked" : reader.withdrawn != nil ? "withdrawn" : reader.attachment.isRunning ? "running" : "paused"
        let subscriber: SubscriberARN = reader.link.subscriber
        var item: JSONObject = [
            "subscriber": .string(subscriber.description), "account": .string(subscriber.account.description),
            "target": .string(reader.attachment.targetARN), "state": .string(state),
            "isHolding": .bool(reader.isHolding),
        ]
        guard !reader.isRevoked else { return .object(item) }
        item["lastMatch"] = reader.lastMatch.map { .integer($0.milliseconds) }
        item["brokenFields"] = reader.brokenFields.json
        item["lagEvents"] = .integer(reader.lag)
        item["lagMilliseconds"] =
            reader.lag == 0 ? .integer(0) : oldest.map { .integer(max(0, now.milliseconds - $0.milliseconds)) }
        item["withdrawnSince"] = reader.withdrawn.map { .integer($0.milliseconds) }
        return .object(item)
    }

    /// Reads one block at a time. An event that cannot be read, as under a disabled key, has no time, and the counts still show.
    private static func findTimes(
        of sequences: ArraySlice<UInt64>,
        in log: BusLog,
        found: [UInt64: Timestamp] = [:],
        then: @escaping ([UInt64: Timestamp]) -> Void
    ) {
        guard let sequence = sequences.first else { return then(found) }
        log.time(of: sequence) { result in
            var found: [UInt64: Timestamp] = found
            if case .success(let time) = result { found[sequence] = time }
            findTimes(of: sequences.dropFirst(), in: log, found: found, then: then)
        }
    }
}
