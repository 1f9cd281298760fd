import AWSWire
import EventModel
import Explain
import Router
import SansIO

/// The fields of ListEvents.
struct EventListRequest {
    private(set) var query: EventQuery
    private(set) var cursor: EventCursor = EventCursor()
    /// Stands for the filters and the cell, to which a cursor belongs.
    private(set) var search: UInt64 = 0

    /// `origin` identifies the cell.
    init(_ call: APICall, origin: UInt64) throws(AWSError) {
        query = EventQuery(region: call.region)
        var input = ConstraintChecker(call.input)
        let bus: String? = input.string("bus", length: 1...1_600)
        let rule: String? = input.string("rule", length: 1...1_600)
        query.target = input.string("target", length: 1...1_600)
        let outcome: String? = input.string("outcome", length: 1...64)
        let from: Timestamp = input.time("from") ?? query.period.lowerBound
        let before: Timestamp = input.time("before") ?? query.period.upperBound
        let fields: [String] = input.strings("fields", element: 1...2_048) ?? []
        let token: String? = input.string("after", length: 1...1_024)
        query.limit = input.integer("limit", range: 1...100) ?? query.limit
        try input.finish()
        guard from < before else { throw .validation("The start of the period must be before its end.") }
        query.period = from..<before
        try choose(bus: bus, rule: rule, for: call)
        if let outcome { try choose(outcome: outcome) }
        if !fields.isEmpty { try choose(fields: fields, work: call.work) }
        let filters: [String?] = [query.bus?.arn, query.rule, query.target, outcome] + fields
        let scope: String =
            "\(origin) \(call.caller.account) \(call.region) \(from.milliseconds) \(before.milliseconds)"
        search = Fingerprint.of(([scope] + filters.map { $0 ?? "" }).joined(separator: "\n").utf8)
        guard let token else { return }
        guard let given = EventCursor(token: token, for: search) else {
            throw .validation(
                "The field after must be the cursor of an earlier response with the same filters. "
                    + "If the account was moved since then, start again."
            )
        }
        cursor = given
    }

    private mutating func choose(bus: String?, rule: String?, for call: APICall) throws(AWSError) {
        query.bus = bus.map {
            BusAddress(arn: $0) ?? BusAddress(region: call.region, account: call.caller.account, name: $0)
        }
        query.rule = rule
        if let place = rule.flatMap({ BusAddress.rule(arn: $0) }) {
            guard query.bus == nil || query.bus == place.bus else {
                throw .validation("The rule is not on that bus.")
            }
            query.bus = place.bus
            query.rule = place.rule
        }
        if let name = query.rule, name.utf8.count > 64 || !TextPattern.name.matches(name) {
            throw .validation("Give the name or the ARN of a rule. Schedules and pipes have no list of past events.")
        }
        guard let address = query.bus else { return }
        guard address.account == call.caller.account, address.region == call.region, address.name.utf8.count <= 256,
            TextPattern.busName.matches(address.name)
        else { throw .validation("Name a bus of your account in \(call.region), or a rule on such a bus.") }
    }

    private mutating func choose(outcome name: String) throws(AWSError) {
        guard let outcome = EventQuery.Outcome(rawValue: name) else {
            let names: String = EventQuery.Outcome.allCases.map(\.rawValue).joined(separator: ", ")
            throw .validation("The outcome must be one of \(names).")
        }
        guard outcome != .unmatched || query.rule == nil && query.target == nil else {
            throw .validation("An unmatched event has no rule and no target. Choose it by its bus.")
        }
        query.outcome = outcome
    }

    private mutating func choose(fields: [String], work: WorkBudget) throws(AWSError) {
        let values: ArchiveQuery
        let presence: ArchiveQuery
        do throws(ArchiveQuery.Fault) {
            values = try ArchiveQuery(pattern: nil, fields: fields, work: work)
            presence = try ArchiveQuery(having: fields, work: work)
        } catch {
            throw .validation(error.description)
        }
        query.fields = { excerpt, work in
            if values.matches(excerpt, work: work) == true { return .matches }
            return presence.matches(excerpt, work: work) == true ? .differs : .notRecorded
        }
    }
}
