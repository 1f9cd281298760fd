import AWSWire
import Accounting
import Archiving
import Authorization
import EventModel
import Explain
import KeyManagement
import Router
import SansIO
import StorePorts

/// The events of the history and of archives.
extension InspectionService {
    /// All accounts share the thread that reads the history.
    private static let maximumSearches: Int = 4

    var eventOperations: [DeclaredOperation] {
        let readers: [DeclaredAction] = [
            .init("busbar:ExplainEvent", on: ["event-bus"]), .listRules, .listTargets,
            .init("events:DescribeRule", on: ["event-bus"]), .queue("GetQueueAttributes"),
        ]
        let archive = Resolver(["archive"], field: "archive", length: 1...48, pattern: .name) { [router] name, call in
            router.resources.archive(ArchiveAddress(region: call.region, account: call.caller.account, name: name))
        }
        return [
            operation("ExplainEvent", .data, on: .account, fields: ["id"], asking: readers).run(explainEvent),
            operation("SampleArchive", .data, on: archive, fields: ["archive", "from", "limit"])
                .requiring("events:DescribeArchive", on: "archive") { $0.resource }.run(sampleArchive),
        ]
    }

    private func explainEvent(_ request: Call<AccountID>, respond: @escaping Respond) throws(AWSError) {
        let (account, call) = (request.address, request.call)
        var input = ConstraintChecker(call.input)
        let id = input.string("id", required: true) ?? ""
        try input.finish()
        guard EventStory.isID(id) else {
            throw .validation("An event ID looks like 5c8a3f0e-0a5c-4e1b-9d53-0f4a3c2b1a00. PutEvents returns it.")
        }
        let access = access(of: request)
        try access.requireWholeEvents(on: call.anyResource)
        let reader = StoryReader(account: account, principal: call.caller.arn) { place in
            let resource = access.resource(place)
            guard BusAddress(arn: place) != nil else { return access.allows("sqs:GetQueueAttributes", on: resource) }
            let actions =
                resource.account == account ? ["busbar:ExplainEvent", "events:ListRules"] : ["events:DescribeRule"]
            return actions.allSatisfy { access.allows($0, on: resource) } && !access.hidesFields(on: resource)
        }
        guard searches[account, default: 0] < Self.maximumSearches else {
            throw AWSError(.throttling, "An account can explain \(Self.maximumSearches) events at a time.")
        }
        guard let reservation = router.context.ledger.memory[account].reserve(EventStory.reservedBytes, for: .responses)
        else {
            throw AWSError(.throttling, "There is no memory for another explanation now.")
        }
        searches[account, default: 0] += 1
        explainer.story(of: id, for: reader) { [self] story in
            defer { withExtendedLifetime(reservation) {} }
            searches[account] = searches[account].flatMap { $0 > 1 ? $0 - 1 : nil }
            do throws(AWSError) {
                try Self.requireTargets(in: story, access)
            } catch {
                return respond(.failure(error))
            }
            guard !call.work.isExhausted else { return respond(.failure(.workExceeded)) }
            var output = story.json
            // As text too, because a browser's JSON parser rounds large numbers.
            output["excerpts"] = .array(story.arrivals.map { .string(JSONValue.object($0.event).text) })
            output["lines"] = .array(story.lines.map(JSONValue.string))
            respond(.success(output))
        }
    }

    /// The cause, the advice and later hops all name targets, so a story cannot be shown without them.
    private static func requireTargets(in story: EventStory, _ access: CallerAccess) throws(AWSError) {
        for arrival in story.arrivals {
            guard let bus = BusAddress(arn: arrival.bus), bus.account == access.call.caller.account else { continue }
            for rule in arrival.rules where !rule.targets.isEmpty {
                try access.require("events:ListTargetsByRule", on: access.resource(bus.ruleARN(rule.name)))
            }
        }
    }

    /// Reads one page from a time on, and returns its last events.
    private func sampleArchive(_ request: Call<ArchiveAddress>, respond: @escaping Respond) throws(AWSError) {
        let (address, call) = (request.address, request.call)
        var input = ConstraintChecker(call.input)
        let from = input.time("from") ?? Timestamp(milliseconds: .min)
        let limit = input.integer("limit", range: 1...100) ?? 100
        try input.finish()
        guard let archive = router.catalog.state.archive(address) else {
            throw AWSError(.resourceNotFound, "Archive \(address.name) does not exist.")
        }
        try access(of: request).requireWholeEvents(on: router.resources.bus(archive.bus).resource)
        try access(of: request).requireKey(of: address.keyed, for: .bus(archive.bus.arn))
        archives.exportEvents(of: archive, from: from, before: .distantFuture, after: nil) { result in
            switch result {
            case .failure(let error):
                respond(.failure(AWSError(.illegalStatus, "Archive \(address.name) cannot be read: \(error.reason)")))
            case .success(let page):
                let events = page.events.suffix(limit).map {
                    JSONValue.string(String(decoding: $0.envelope, as: UTF8.self))
                }
                respond(.success(["events": .array(events), "isDamaged": .bool(!page.damage.isEmpty)]))
            }
        }
    }
}
