import AWSWire
import Authorization
import BusFeeds
import EventModel
import EventPattern
import EventsV2API
import KeyManagement
import RetainedBuses
import Router
import RuleCatalog
import SansIO
import StorePorts

/// Reads a retained bus for a person. The caller keeps the position, so a tail has no state here and holds no event.
struct RetainedTail {
    private typealias Fields = (pattern: String?, from: Timestamp?, after: String?)
    private typealias Call = Request<RetainedBusARN, Fields>

    private static let action: String = "busbar:TailEvents"
    private static let pageBytes: Int = 256 << 10
    /// The field of a note by which the caller's cell says that it will hide fields.
    private static let hidingField: String = "IsHiding"

    unowned let service: InspectionService
    private var router: EventRouter { service.router }
    private var scope: RetainedScope { service.retained }

    var operation: DeclaredOperation {
        AWSOperation("TailRetainedBus", action: Self.action, on: scope.busResolver(isShared: true), audit: .data) {
            (input: inout ConstraintChecker) -> Fields in
            let longest: Int = router.catalog.state.quotas.eventPatternCharacters
            return (
                input.string("pattern", length: 1...longest), input.time("from"), input.string("after", length: 1...48)
            )
        }
        .checking(DeclaredAction(Self.action, on: [RetainedScope.busType], keys: [FieldFilter.key])) {
            request throws(AWSError) in
            try InspectionService.refuseUnknownFields(
                of: request.call.input,
                known: ["bus", "pattern", "from", "after"]
            )
        }
        .inCallerCell(hideForCaller).limited(calls: 4, bytes: 8 << 20).run(begin)
    }

    /// Applies the caller's own policies to events from another cell, which applies only the policy of the bus.
    private func hideForCaller(_ request: Call, _ send: @escaping ForeignAccess.Send, _ respond: @escaping Respond)
        throws(AWSError)
    {
        guard router.context.isRemote(request.address.account) else { return send(nil, respond) }
        let filter: () -> FieldFilter? = { FieldFilter(request.access, Self.action, on: request.resource.inRemoteCell) }
        send(filter() == nil ? nil : [Self.hidingField: true]) { result in
            guard case .success(let page?) = result else { return respond(result) }
            hide(filter(), in: page, request, respond)
        }
    }

    private func begin(_ request: Call, _ respond: @escaping Respond) throws(AWSError) {
        let log: BusLog = try scope.log(of: request.address)
        try Self.requireKey(of: log.bus, request.call, in: service)
        if let pattern = request.fields.pattern { _ = try Self.parse(pattern, work: request.call.work) }
        switch (request.fields.from, request.fields.after) {
        case (nil, nil): read(log, from: log.head.next, request, respond)
        case (let time?, nil):
            log.sequence(at: time) { result in
                switch result {
                case .success(let sequence): read(log, from: sequence, request, respond)
                case .failure(let error): respond(.failure(Self.unreadable(log, error)))
                }
            }
        case (nil, let cursor?):
            let parts: [Substring] = cursor.split(separator: "-")
            guard parts.count == 2, let epoch = UInt64(parts[0]), let next = UInt64(parts[1]) else {
                throw .validation("The field after must be the cursor of a response.")
            }
            read(log, from: log.resolve(BusPosition(epoch: epoch, next: next)).next, request, respond)
        default: throw .validation("Give only one of the fields from and after.")
        }
    }

    /// Throws unless the key of a bus of this cell works, and the caller may decrypt with it.
    static func requireKey(of bus: RetainedBusARN, _ call: APICall, in service: InspectionService) throws(AWSError) {
        guard let log = service.retained.buses.log(of: bus) else { return }
        let key: String? = service.retained.buses.keyARN(of: bus)
        let user: KeyFault? = key.flatMap {
            service.router.keys.fault(of: $0, .receive, for: .bus(bus.description), by: call.keyUser)
        }
        guard let fault = user ?? log.keyFault else { return }
        if case .denied(let text) = fault.reason { throw AWSError(.accessDenied, text) }
        throw AWSError(.illegalStatus, fault.message)
    }

    private func read(_ log: BusLog, from sequence: UInt64, _ request: Call, _ respond: @escaping Respond) {
        let call: APICall = request.call
        let payer: AccountID = call.isFromAnotherCell ? log.bus.account : call.caller.account
        let filter: () -> FieldFilter? = {
            FieldFilter(request.access.withoutRemotePolicies, Self.action, on: scope.buses.resource(log.bus))
        }
        log.read(from: sequence, bytes: Self.pageBytes, for: payer) { result in
            guard case .success(let found) = result else {
                return respond(result.map { _ in nil }.mapError { Self.unreadable(log, $0) })
            }
            let granted: Entitlement
            do throws(AWSError) { granted = try grant(of: call, on: log) } catch { return respond(.failure(error)) }
            var page: TailPage = TailPage(
                found,
                granted,
                matcher: request.fields.pattern.map { BusMatcher(pattern: $0, of: payer) },
                isHiding: call.note?[Self.hidingField] == true || filter() != nil
            )
            router.clock.inPieces(found.events[...], for: .account(payer), of: 32) {
                page.take($0, work: call.work)
            } then: {
                if let text = request.refusalAfterWait(on: scope.buses.resource(log.bus)) {
                    return respond(.failure(AWSError(.accessDenied, text)))
                }
                do throws(AWSError) {
                    guard page.isAllowed(by: try grant(of: call, on: log)) else {
                        return read(log, from: sequence, request, respond)
                    }
                } catch {
                    return respond(.failure(error))
                }
                hide(filter(), in: page.json(of: log), request, respond)
            }
        }
    }

    /// A tail shows another account no more than its subscribers would get.
    private func grant(of call: APICall, on log: BusLog) throws(AWSError) -> Entitlement {
        let author: Subscription = router.context.subscriptions.subscription(by: call.caller.subject)
        do throws(FeedRefusal) { return try scope.readers.tail(by: author, on: log.bus) } catch {
            throw AWSError(error.code == .denied ? .accessDenied : .illegalStatus, error.message)
        }
    }

    /// Leaves only the visible fields of each envelope. A policy names no fields of metadata or raw events, so they go too.
    private func hide(_ filter: FieldFilter?, in page: JSONObject, _ request: Call, _ respond: @escaping Respond) {
        guard let filter else { return respond(.success(page)) }
        do throws(AWSError) { try Self.requireVisible(request.fields.pattern, filter, work: request.call.work) } catch {
            return respond(.failure(error))
        }
        let texts: [String] = page["events"]?.array?.compactMap(\.string) ?? []
        let opening: [UInt8] = Array(#"{"Data":"#.utf8)
        let envelopes: [ArraySlice<UInt8>] = texts.compactMap { text in
            let bytes: ArraySlice<UInt8> = Array(text.utf8)[...]
            // The cell of the bus has hidden fields already.
            if bytes.starts(with: opening) { return bytes.dropFirst(opening.count).dropLast() }
            return RetainedDocument(bytes).flatMap { $0.hasEnvelope ? $0.data : nil }
        }
        let payer: AccountID = request.call.isFromAnotherCell ? request.address.account : request.call.caller.account
        filter.filter(envelopes[...], for: .account(payer), on: router.clock) {
            true
        } then: { shown in
            var output: JSONObject = page
            output["events"] = .array(shown.map { .string(String(decoding: opening + $0, as: UTF8.self) + "}") })
            output["lost"] = .integer(min(page["lost"]?.integer ?? 0, .max / 2) + texts.count - shown.count)
            respond(.success(output))
        }
    }

    private static func requireVisible(_ pattern: String?, _ filter: FieldFilter, work: WorkBudget) throws(AWSError) {
        guard let pattern else { return }
        let hidden: [UInt8]? = try parse(pattern, work: work).paths.first { !filter.allows(path: $0) }
        guard !work.isExhausted else { throw .workExceeded }
        guard let hidden else { return }
        let text: String =
            "Your policies hide \(String(decoding: hidden, as: UTF8.self)), so the pattern cannot contain it."
        throw AWSError(.accessDenied, text)
    }

    private static func parse(_ text: String, work: WorkBudget) throws(AWSError) -> Pattern {
        let pattern: Pattern
        do throws(PatternError) { pattern = try Pattern.parse(text, mode: .new, work: work) } catch {
            throw .validation(error.message)
        }
        if let refusal = PatternExpansion(pattern).refusal { throw .validation(refusal) }
        return pattern
    }

    private static func unreadable(_ log: BusLog, _ error: StoreError) -> AWSError {
        AWSError(.illegalStatus, "The events of \(log.bus.name) cannot be read: \(error.reason)")
    }
}

/// The events of one read that a tail shows.
private struct TailPage {
    private let matcher: BusMatcher?
    private let isHiding: Bool
    private var grant: Entitlement
    private var events: [JSONValue] = []
    private var originals: [RetainedEvent] = []
    private var lost: Int
    private var next: UInt64
    /// Whether the work of the call is used up. The next call goes on.
    private var isCut: Bool = false

    init(_ page: LogPage, _ grant: Entitlement, matcher: BusMatcher?, isHiding: Bool) {
        (self.grant, self.matcher, self.isHiding) = (grant, matcher, isHiding)
        (lost, next) = (page.lost?.count ?? 0, page.events.first?.sequence ?? page.next)
    }

    mutating func take(_ event: RetainedEvent, work: WorkBudget) {
        guard !isCut else { return }
        next = event.sequence + 1
        let view: EventView
        do throws(FeedRefusal) { view = try grant.view(of: event) } catch { view = .undecided }
        guard view != .withheld else { return }
        // The count must not tell whether a hidden event matches.
        guard let document = view.event?.document, !isHiding || document.hasEnvelope else { return lost += 1 }
        if let matcher {
            guard document.data.first == UInt8(ascii: "{") else { return }
            let outcome: BusMatcher.Outcome = matcher.match(Array(document.data), work: work)
            isCut = work.isExhausted
            guard outcome.isReadable else { return lost += 1 }
            guard outcome.matchedRules > 0 else { return }
        }
        events.append(.string(String(decoding: document.bytes, as: UTF8.self)))
        originals.append(event)
    }

    /// Whether a later grant shows these events too.
    func isAllowed(by later: Entitlement) -> Bool {
        var later: Entitlement = later
        do throws(FeedRefusal) {
            for event in originals where try !later.includes(event) { return false }
        } catch {
            return false
        }
        return later.limits == grant.limits
    }

    func json(of log: BusLog) -> JSONObject {
        [
            "bus": .string(log.bus.description), "events": .array(events), "lost": .integer(lost),
            "cursor": .string("\(log.head.epoch)-\(next)"), "isAtHead": .bool(next >= log.head.next),
        ]
    }
}
