import AWSWire
import Authorization
import EventModel
import Partners
import Router
import ServiceKit

/// The partner's operations on event sources (spec: control §4.11).
extension EventService {
    private var sources: PartnerSources { router.partners.sources }

    func addPartnerOperations() {
        addChange("CreatePartnerEventSource") { [unowned self] call, answer throws(AWSError) in
            let (key, customer) = try offer(call, "events:CreatePartnerEventSource")
            let output: JSONObject = ["EventSourceArn": .string(call.ownBus(key.name).eventSourceARN)]
            sources.create(key, for: customer) { answer($0.response { output }) }
        }
        addChange("DeletePartnerEventSource") { [unowned self] call, answer throws(AWSError) in
            let (key, customer) = try offer(call, "events:DeletePartnerEventSource")
            sources.delete(key, for: customer) { answer($0.response { nil }) }
        }
        addImmediate("DescribePartnerEventSource") { [unowned self] call throws(AWSError) in
            let bus = try eventSource(call, "events:DescribePartnerEventSource")
            guard let output = summary(try ownSource(bus.name, call), call) else {
                throw AWSError(PartnerError.notFound(bus.name))
            }
            return output
        }
        addImmediate("ListPartnerEventSources") { [unowned self] call throws(AWSError) in try listOwnSources(call) }
        addChange("ListPartnerEventSourceAccounts") { [unowned self] call, answer throws(AWSError) in
            try listCustomers(call, answer)
        }
        addChange("PutPartnerEvents") { [unowned self] call, answer throws(AWSError) in
            try putPartnerEvents(call, answer)
        }
    }

    private func offer(_ call: APICall, _ action: String) throws(AWSError) -> (ResourceKey, AccountID) {
        var checker = ConstraintChecker(call.input)
        let name = checker.sourceName("Name") ?? ""
        let account = checker.string("Account", required: true, length: 12...12, pattern: .accountID) ?? ""
        try checker.finish()
        guard let customer = AccountID(account) else { throw .validation("Parameter Account is not valid.") }
        let bus = try authorize(call, action, on: resources.eventSource(of: call.ownBus(name)))
        return (try ownSource(bus.name, call), customer)
    }

    /// Refuses unless the caller's account is registered for the domain in a name.
    private func ownSource(_ name: String, _ call: APICall) throws(AWSError) -> ResourceKey {
        guard router.partners.registry.account(call.caller.account, owns: name) else {
            throw Self.notRegistered(call, as: "the partner \(SourceName.partner(of: name))")
        }
        return sources.key(name, of: call.caller.account, region: call.region)
    }

    private static func notRegistered(_ call: APICall, as role: String) -> AWSError {
        let text = "Account \(call.caller.account) is not registered as \(role)."
        return AWSError(.accessDenied, "\(text) The operator registers partners with the setting `partners`.")
    }

    private func summary(_ key: ResourceKey, _ call: APICall) -> JSONObject? {
        sources.exists(key) ? ["Arn": .string(call.ownBus(key.name).eventSourceARN), "Name": .string(key.name)] : nil
    }

    private func listOwnSources(_ call: APICall) throws(AWSError) -> JSONObject {
        var checker = ConstraintChecker(call.input)
        let prefix = checker.string("NamePrefix", required: true, length: 1...256, pattern: .sourcePrefix) ?? ""
        let page = try Page(&checker)
        try checker.finish()
        try authorizeWithoutResource(call, "events:ListPartnerEventSources")
        let partner = try ownSource(prefix, call).account
        return page.list("PartnerEventSources", of: sources.names(of: partner, region: call.region), prefix: prefix) {
            summary(sources.key($0, of: partner, region: call.region), call)
        }
    }

    private func listCustomers(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let name = checker.sourceName("EventSourceName") ?? ""
        let page = try Page(&checker)
        try checker.finish()
        // A source has one customer, so there is no second page.
        guard page.after == nil else { throw Page.foreignToken }
        try authorize(call, "events:ListPartnerEventSourceAccounts", on: resources.eventSource(of: call.ownBus(name)))
        sources.describe(try ownSource(name, call)) { result in
            answer(
                result.response { source in
                    let item = source.output(after: ["Account": .string(source.customer.description)])
                    return ["PartnerEventSourceAccounts": .array([.object(item)])]
                }
            )
        }
    }

    private func putPartnerEvents(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        let entries = try readPartnerEntries(call)
        let count = {
            [router, account = call.caller.account, region = call.region, start = call.now]
            (outcome: PartnerCallOutcome) in
            router.countPartnerCall(outcome, by: account, in: region, since: start)
        }
        do throws(AWSError) {
            try authorizeWithoutResource(call, "events:PutPartnerEvents")
            guard router.partners.registry.owners.values.contains(call.caller.account) else {
                throw Self.notRegistered(call, as: "a partner")
            }
            guard !router.isDraining else { throw AWSError(.throttling, PutEventsFailure.draining.text) }
        } catch {
            count(.refused(isThrottled: error.kind == .throttling))
            throw error
        }
        router.partners.events.put(entries, by: call.caller.account, region: call.region) { results in
            let throttles = results.compactMap { result -> String? in
                if case .refused(EntryCode.throttled, let message) = result { message } else { nil }
            }
            // Clients retry a call that fails as a whole, but not single entries.
            if let message = throttles.first, throttles.count == results.count {
                count(.refused(isThrottled: true))
                return answer(.failure(AWSError(.throttling, message)))
            }
            count(.accepted(entries: results.count, failed: results.count(where: \.isRefused)))
            answer(.success(Self.output(results)))
        }
    }

    private func readPartnerEntries(_ call: APICall) throws(AWSError) -> [PutEventsEntry] {
        var checker = ConstraintChecker(call.input)
        let elements = checker.list("Entries", required: true, length: 1...PartnerEvents.maximumEntries) ?? []
        var entries: [PutEventsEntry] = []
        let trace = TraceHeader(call)
        checker.objects(elements.prefix(PartnerEvents.maximumEntries), of: "Entries") { checker in
            let entry = PutEventsEntry(
                source: checker.sourceName("Source", required: false) ?? "",
                detailType: checker.string("DetailType") ?? "",
                detail: Array((checker.string("Detail") ?? "").utf8),
                resources: checker.strings("Resources", element: 0...2_048) ?? [],
                time: checker.time("Time"),
                traceHeader: trace.ofEvent(nil)
            )
            entries.append(entry)
        }
        try checker.finish()
        guard entries.size <= catalog.state.quotas.putEventsBytes else {
            throw .validation("Total size of the entries in the request is over the limit.")
        }
        return entries
    }
}

extension TextPattern {
    fileprivate static let accountID: TextPattern = TextPattern(#"\d{12}"#) { AccountID($0) != nil }

    fileprivate static let sourcePrefix: TextPattern = TextPattern(
        #"aws\.partner/[\.\-_A-Za-z0-9]+/[/\.\-_A-Za-z0-9]*"#
    ) { text in
        busName.matches(text) && text.hasPrefix(SourceName.prefix) && text.hasPrefix(SourceName.partner(of: text) + "/")
            && SourceName.isWellFormed(SourceName.partner(of: text) + "/x")
    }
}
