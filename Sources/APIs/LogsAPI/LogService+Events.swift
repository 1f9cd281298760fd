import AWSWire
import Authorization
import EventModel
import KeyManagement
import Logs
import Router
import SansIO
import ServiceKit

/// Writing and reading log events (spec: logs §2, §3).
extension LogService {
    private struct Query {
        let start: Timestamp
        let end: Timestamp?
        let limit: Int
        let token: String?
        let startsFromHead: Bool?

        init(_ input: inout ConstraintChecker) {
            start = LogService.time(&input, "startTime") ?? .zero
            end = LogService.time(&input, "endTime")
            limit = input.integer("limit", range: 1...10_000) ?? 10_000
            token = input.string("nextToken", length: 1...512)
            startsFromHead = input.bool("startFromHead")
            // No data protection policy masks anything.
            _ = input.bool("unmask")
        }

        func cursor() throws(AWSError) -> LogCursor? {
            guard let token else { return nil }
            guard let cursor = LogCursor(token: token) else { throw .foreignToken }
            return cursor
        }
    }

    private typealias Filtering = (query: Query, pattern: String?, names: [String]?, prefix: String?)

    private static let maximumBatchBytes: Int = 1 << 20
    /// Later than any event, and early enough for a position's minute.
    private static let endOfTime: Timestamp = Timestamp(milliseconds: 1 << 47)

    var eventOperations: [DeclaredOperation] {
        [
            AWSOperation("PutLogEvents", on: resolver(hasStream: true), audit: .data, decode: Self.events)
                .ignoring([IgnoredField("entity", "log events belong to no entity")])
                .limited(calls: 256, bytes: 64 << 10).run(put),
            AWSOperation("GetLogEvents", on: resolver(hasStream: true, takesIdentifier: true), audit: .read) {
                Query(&$0)
            }.limited(calls: 8, bytes: LogSearch.reservedBytes).run(get),
            AWSOperation("FilterLogEvents", on: resolver(takesIdentifier: true), audit: .read) { input -> Filtering in
                (
                    Query(&input), input.string("filterPattern", length: 0...1_024),
                    input.strings("logStreamNames", length: 1...100, element: 1...512),
                    input.string("logStreamNamePrefix", length: 1...512, pattern: .logStream)
                )
            }.limited(calls: 8, bytes: LogSearch.reservedBytes).run(filter),
        ]
    }

    private static func time(_ input: inout ConstraintChecker, _ field: String, required: Bool = false) -> Timestamp? {
        input.integer(field, required: required, range: 0...Int.max).map {
            min(endOfTime, Timestamp(milliseconds: Int64(max(0, $0))))
        }
    }

    private static func events(_ input: inout ConstraintChecker) -> [LogEvent] {
        var events: [LogEvent] = []
        let elements = input.list("logEvents", required: true, length: 1...10_000) { _ in "…" } ?? []
        input.objects(elements[...], of: "logEvents") { event in
            let time = time(&event, "timestamp", required: true) ?? .zero
            events.append(LogEvent(time: time, message: event.string("message", required: true) ?? ""))
        }
        return events
    }

    private func put(_ request: Request<StreamAddress, [LogEvent]>, respond: @escaping Respond) throws(AWSError) {
        let (address, events, now) = (request.address, request.fields, request.call.now)
        guard !events.contains(where: \.message.isEmpty) else {
            throw .invalid("The message of a log event cannot be empty.")
        }
        let bytes = events.reduce(0) { $0 + $1.bytes }
        guard bytes <= Self.maximumBatchBytes else {
            throw .invalid("Upload too large: \(bytes) bytes exceeds limit of \(Self.maximumBatchBytes)")
        }
        guard zip(events, events.dropFirst()).allSatisfy({ $0.time <= $1.time }) else {
            throw .invalid("Log events in a single PutLogEvents request must be in chronological order.")
        }
        _ = try translating { () throws(LogFault) in try groups.stream(address) }
        let (times, horizon) = (LogEvent.acceptedTimes(at: now), groups.table[address.group]?.horizon(at: now) ?? .zero)
        let (old, expired) = (events.count { $0.time < times.lowerBound }, events.count { $0.time < horizon })
        let accepted = events[max(old, expired)..<events.count { $0.time <= times.upperBound }]
        if let first = accepted.first, let last = accepted.last, last.time - first.time > .seconds(86_400) {
            throw .invalid("The batch of log events in a single PutLogEvents request cannot span more than 24 hours.")
        }
        var rejected: JSONObject = [:]
        if old > 0 { rejected["tooOldLogEventEndIndex"] = .integer(old) }
        if expired > old { rejected["expiredLogEventEndIndex"] = .integer(expired) }
        if accepted.endIndex < events.count { rejected["tooNewLogEventStartIndex"] = .integer(accepted.endIndex) }
        // Older clients send the token back. AWS ignores it too.
        var output: JSONObject = ["nextSequenceToken": .string("\(now.milliseconds)")]
        if !rejected.members.isEmpty { output["rejectedLogEventsInfo"] = .object(rejected) }
        groups.append(Array(accepted), to: address, createsStream: false) { [output] result in
            respond(result.map { output }.mapError { AWSError(fault: $0) })
        }
    }

    /// Responds with the events of a search and with the fields of `rest`. Many events take several turns.
    private func completion(
        of call: APICall,
        _ respond: @escaping Respond,
        isReversed: Bool = false,
        rest: @escaping (LogSearch) -> JSONObject
    ) -> LogSearch.Completion {
        { [clock = router.clock] result in
            switch result {
            case .failure(let fault): respond(.failure(AWSError(fault: fault)))
            case .success(let search):
                let order: [Int] = isReversed ? search.hits.indices.reversed() : Array(search.hits.indices)
                var events: [JSONValue] = []
                clock.inPieces(order[...], for: .account(call.caller.account), of: 1_000) { index in
                    events.append(Self.json(of: search.hits[index], showsStream: search.showsStreams))
                } then: {
                    var output: JSONObject = ["events": .array(events)]
                    output.members += rest(search).members
                    respond(.success(output))
                }
            }
        }
    }

    private static func json(of hit: LogSearch.Hit, showsStream: Bool) -> JSONValue {
        var event: JSONObject = [
            "timestamp": .integer(hit.time.milliseconds), "message": .string(hit.message),
            "ingestionTime": .integer(hit.ingested.milliseconds),
        ]
        if showsStream {
            event.put("logStreamName", hit.stream)
            event.put("eventId", hit.id)
        }
        return .object(event)
    }

    private func get(_ request: Request<StreamAddress, Query>, respond: @escaping Respond) throws(AWSError) {
        let (address, query) = (request.address, request.fields)
        let given: LogCursor? = try query.cursor()
        let search = try translating { () throws(LogFault) in
            try groups.requireKey(toRead: address.group, by: request.call.keyUser)
            return try groups.search(
                address,
                from: query.start,
                before: query.end ?? Self.endOfTime,
                work: request.call.work
            )
        }
        search.limit = query.limit
        let from: LogCursor = given ?? search.beginning(isForward: query.startsFromHead ?? false)
        let finish: LogSearch.Completion = completion(of: request.call, respond, isReversed: !from.isForward) {
            search in
            // At either end of the stream, the token stays the same.
            let next: LogCursor =
                from.isForward
                ? search.continuation ?? search.later ?? from
                : search.later ?? search.continuation?.reversed ?? given?.reversed ?? search.beginning(isForward: true)
            let previous: LogCursor =
                from.isForward ? search.earlier ?? from.reversed : search.continuation ?? search.earlier ?? from
            return ["nextForwardToken": .string(next.token), "nextBackwardToken": .string(previous.token)]
        }
        search.read(from: from, completion: finish)
    }

    private func filter(_ request: Request<StreamAddress, Filtering>, respond: @escaping Respond) throws(AWSError) {
        let (group, (query, pattern, names, prefix)) = (request.address.group, request.fields)
        guard names == nil || prefix == nil else {
            throw .invalid("Give either logStreamNames or logStreamNamePrefix.")
        }
        let given: LogCursor? = try query.cursor()
        let end = query.end.map { $0 + .milliseconds(1) } ?? Self.endOfTime
        let isDenied = { [logs, access = request.access] (name: String) in
            let stream = logs.access.resource(StreamAddress(group, name))
            return access.refusal(of: "logs:FilterLogEvents", on: stream, needsAllow: false) != nil
        }
        let search = try translating { () throws(LogFault) in
            try groups.requireKey(toRead: group, by: request.call.keyUser)
            let search = try groups.search(group, from: query.start, before: end, work: request.call.work) { name in
                (names?.contains { $0.utf8.elementsEqual(name.utf8) } ?? name.utf8.starts(with: (prefix ?? "").utf8))
                    && !isDenied(name)
            }
            search.limit = query.limit
            search.filter = try LogFilter(pattern ?? "", work: request.call.work)
            return search
        }
        search.showsStreams = true
        let finish: LogSearch.Completion = completion(of: request.call, respond) { search in
            var output: JSONObject = ["searchedLogStreams": .array([])]
            output["nextToken"] = search.continuation.map { .string($0.token) }
            return output
        }
        search.read(from: given ?? search.beginning(isForward: query.startsFromHead ?? true), completion: finish)
    }
}
