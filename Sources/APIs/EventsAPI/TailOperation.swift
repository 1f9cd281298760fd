import AWSWire
import Authorization
import EventModel
import EventPattern
import Router
import SansIO

/// `TailEvents`, which AWS does not have: `busbar tail` calls it, with the signature of `events`.
extension EventService {
    private static let action = "busbar:TailEvents"
    private static let longestWait = 20
    /// The field of a note with the name of a tail. Such a call only keeps the tail from ending.
    private static let prolongField: String = "Prolong"
    /// Well within the time for which a tail waits for its next call.
    private static let prolongInterval: Duration = .seconds(4)

    private typealias Tail = Request<BusAddress, (pattern: String?, name: String?, wait: Int)>

    var tailOperation: DeclaredOperation {
        AWSOperation("TailEvents", action: Self.action, on: anyBus(), audit: .data) { [self] input in
            (
                pattern: input.string("EventPattern", length: 0...catalog.state.quotas.eventPatternCharacters),
                name: input.string("Tail", length: 1...20),
                wait: input.integer("WaitSeconds", range: 0...Self.longestWait) ?? 0
            )
        }
        .checking(DeclaredAction(Self.action, on: ["event-bus"], keys: [FieldFilter.key]))
        .waiting { _ in .seconds(Self.longestWait) }.inCallerCell(hideFields)
        .limited(by: "16 tails of an account, each with one call and 1 MiB of events").run(tailEvents)
    }

    /// Applies the caller's own policies to the fields of events from another cell, which applies only the policy of the bus.
    private func hideFields(_ request: Tail, _ send: @escaping ForeignAccess.Send, _ answer: @escaping Respond)
        throws(AWSError)
    {
        guard router.context.isRemote(request.address.account) else { return send(nil, answer) }
        let fieldFilter = { FieldFilter(request.access, Self.action, on: request.resource.inRemoteCell) }
        if request.fields.name == nil { try requireVisible(request.fields.pattern, fieldFilter(), request.call.work) }
        send(nil) { [self] result in
            guard case .success(var output?) = result else { return answer(result) }
            let pattern: String? = output["Pattern"]?.string
            output["Pattern"] = nil
            guard let filter = fieldFilter() else { return answer(.success(output)) }
            do throws(AWSError) { try requireVisible(pattern, filter, request.call.work) } catch {
                return answer(.failure(error))
            }
            let events: [ArraySlice<UInt8>] = (output["Events"]?.array ?? []).map { Array(($0.string ?? "").utf8)[...] }
            var isCancelled: Bool = false
            request.call.onCancel { isCancelled = true }
            let owner: WorkOwner = .account(request.call.caller.account)
            let note: JSONObject = [Self.prolongField: output["Tail"] ?? .null]
            var askedAt: Timestamp = router.clock.now
            filter.filter(events[...], for: owner, on: router.clock) { [self] in
                // The watcher cannot ask again before it has this page. If the tail ends nevertheless, its next call says so.
                if !isCancelled, router.clock.now - askedAt >= Self.prolongInterval {
                    askedAt = router.clock.now
                    send(note) { _ in }
                    // Each call to the other cell replaces this handler.
                    request.call.onCancel { isCancelled = true }
                }
                return !isCancelled
            } then: { [output] shown in
                var page: JSONObject = output
                page["Events"] = .array(shown.map { .string(String(decoding: $0, as: UTF8.self)) })
                page["Lost"] = .integer(min(output["Lost"]?.integer ?? 0, .max / 2) + (events.count - shown.count))
                answer(.success(page))
            }
        }
    }

    /// Waits for events of a bus, and answers without any when none come.
    ///
    /// The first call begins a tail, and gets its name. The policies are asked each time, so a change of them counts at once.
    private func tailEvents(_ request: Tail, _ answer: @escaping Respond) throws(AWSError) {
        let (call, bus, (pattern, tail, wait)) = (request.call, request.address, request.fields)
        let access: CallAuthorizer = request.access.withoutRemotePolicies
        let fieldFilter = { [self] in FieldFilter(access, Self.action, on: resources.bus(bus).resource) }
        guard catalog.state.bus(bus) != nil else {
            throw AWSError(.resourceNotFound, "Event bus \(bus.name) does not exist.")
        }
        if let name: String = call.note?[Self.prolongField]?.string {
            router.tails.prolong(try known(name, on: bus))
            return answer(.success([:]))
        }
        let view = fieldFilter()
        let id: UInt64
        if let tail {
            id = try known(tail, on: bus)
            try requireVisible(router.tails.pattern(of: id), view, call.work)
        } else {
            try requireVisible(pattern, view, call.work)
            id = try begin(on: bus, pattern, call.work)
        }
        var isCancelled: Bool = false
        router.tails.next(id, wait: .seconds(wait)) { [router] page in
            if !page.events.isEmpty, let text = request.refusalAfterWait(on: router.resources.bus(bus).resource) {
                return answer(.failure(AWSError(.accessDenied, text)))
            }
            let send: ([[UInt8]]) -> Void = { shown in
                let events = shown.map { JSONValue.string(String(decoding: $0, as: UTF8.self)) }
                let lost = page.lost + page.events.count - shown.count
                var output: JSONObject = [
                    "Tail": .string(String(id)), "Events": .array(events), "Lost": .integer(lost),
                ]
                // The caller's own policies may have come to hide a field of the pattern.
                if call.isFromAnotherCell { output.put("Pattern", router.tails.pattern(of: id)) }
                answer(.success(output))
            }
            // The policies may have changed while the call waited.
            guard let filter = fieldFilter(), !page.events.isEmpty else { return send(page.events.map { Array($0) }) }
            router.tails.setBusy(true, id)
            filter.filter(page.events[...], for: .account(call.caller.account), on: router.clock) {
                !isCancelled
            } then: { shown in
                router.tails.setBusy(false, id)
                send(shown)
            }
        }
        // Another cell reports only in this way that its client has gone.
        if call.isFromAnotherCell { call.onClientEnd { [router] in router.tails.endWait(id) } }
        call.onCancel { [router] in
            isCancelled = true
            router.tails.end(id)
        }
    }

    private func known(_ text: String, on bus: BusAddress) throws(AWSError) -> UInt64 {
        guard let id = UInt64(text), router.tails.bus(of: id) == bus else {
            throw AWSError(.resourceNotFound, "The tail has ended, because nobody asked for its events.")
        }
        return id
    }

    /// Refuses a pattern that would tell what the members contain that the caller may not see.
    private func requireVisible(_ pattern: String?, _ view: FieldFilter?, _ work: WorkBudget) throws(AWSError) {
        guard let view else { return }
        let paths = pattern.flatMap { try? Pattern.parse($0, mode: .stored, work: work) }?.paths ?? []
        let hidden = paths.first { !view.allows(path: $0) }
        guard !work.isExhausted else { throw .workExceeded }
        guard let hidden else { return }
        let text = "Your policies hide \(String(decoding: hidden, as: UTF8.self)), so the pattern cannot contain it."
        throw AWSError(.accessDenied, text)
    }

    private func begin(on bus: BusAddress, _ pattern: String?, _ work: WorkBudget) throws(AWSError) -> UInt64 {
        do throws(EventTails.Fault) {
            return try router.beginTail(on: bus, pattern: pattern, work: work)
        } catch {
            switch error {
            case .pattern(let text): throw AWSError(.invalidEventPattern, text)
            case .tooMany: throw AWSError(.throttling, error.text)
            }
        }
    }
}
