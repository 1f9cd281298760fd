import EventModel
import EventPattern
import Router
import SansIO

/// `TailEvents`, which AWS does not have: `busbar tail` calls it, with the signature of `events`.
extension EventService {
    private static let action = "busbar:TailEvents"
    /// The condition key with the path of a member, such as `detail.customer`.
    private static let memberKey = "busbar:Member"
    private static let longestWait = 20

    /// Waits for events of a bus, and answers without any when none come.
    ///
    /// The first call begins a tail, and gets its name. The policies are asked each time, so a change of them counts at once.
    func tailEvents(_ call: APICall, _ answer: @escaping (APIResult) -> Void) throws(AWSError) {
        var checker = ConstraintChecker(call.input)
        let name = checker.string("EventBusName", length: 1...1_600, pattern: .ownBusNameOrARN)
        let pattern = checker.string("EventPattern", length: 0...catalog.state.quotas.eventPatternCharacters)
        let tail = checker.string("Tail", length: 1...20)
        let wait = checker.integer("WaitSeconds", range: 0...Self.longestWait) ?? 0
        try checker.finish()
        let resolved = try bus(name, call)
        let bus = try authorize(call, Self.action, on: resolved)
        guard catalog.state.bus(bus) != nil else {
            throw AWSError(.resourceNotFound, "Event bus \(bus.name) does not exist.")
        }
        let view = MemberView { [unowned self] path in
            let context = [(key: Self.memberKey, values: [path])]
            do throws(AWSError) { try authorize(call, Self.action, on: resolved, context: context) } catch {
                return false
            }
            return true
        }
        let id: UInt64
        if let tail {
            id = try known(tail, on: bus)
            try requireVisible(router.tails.pattern(of: id), view)
        } else {
            try requireVisible(pattern, view)
            id = try begin(on: bus, pattern)
        }
        router.tails.next(id, wait: .seconds(wait)) { page in
            let events = page.events.map { JSONValue.string(String(decoding: view.visible($0), as: UTF8.self)) }
            answer(
                .success(["Tail": .string(String(id)), "Events": .array(events), "Lost": .integer(page.lost)])
            )
        }
        call.onCancel { [router] in router.tails.end(id) }
    }

    private func known(_ text: String, on bus: BusAddress) throws(AWSError) -> UInt64 {
        guard let id = UInt64(text), router.tails.bus(of: id) == bus else {
            throw AWSError(.resourceNotFound, "The tail has ended, because nobody asked for its events.")
        }
        return id
    }

    /// Refuses a pattern that would tell what the members contain that the caller may not see.
    private func requireVisible(_ pattern: String?, _ view: MemberView) throws(AWSError) {
        let paths = pattern.flatMap { try? Pattern.parse($0) }?.paths ?? []
        guard let hidden = paths.first(where: { !view.allows(path: $0) }) else { return }
        let text = "Your policies hide \(String(decoding: hidden, as: UTF8.self)), so the pattern cannot contain it."
        throw AWSError(.accessDenied, text)
    }

    private func begin(on bus: BusAddress, _ pattern: String?) throws(AWSError) -> UInt64 {
        do throws(EventTails.Fault) {
            return try router.beginTail(on: bus, pattern: pattern)
        } catch {
            switch error {
            case .pattern(let text): throw AWSError(.invalidEventPattern, text)
            case .tooMany: throw AWSError(.throttling, error.text)
            }
        }
    }
}

/// Leaves members out of events that a caller may not see.
final class MemberView {
    private let isVisible: (String) -> Bool
    /// What the policies said of paths.
    private var known: [String: Bool] = [:]

    init(isVisible: @escaping (String) -> Bool) { self.isVisible = isVisible }

    /// The event without the members whose path is refused. An event that cannot be read is left out as a whole.
    func visible(_ event: ArraySlice<UInt8>) -> [UInt8] {
        guard let value = try? JSONValue(parsing: Array(event)) else { return Array("{}".utf8) }
        return filter(value, under: "").bytes
    }

    private func filter(_ value: JSONValue, under path: String) -> JSONValue {
        if let list = value.array { return .array(list.map { filter($0, under: path) }) }
        guard let object = value.object else { return value }
        return .object(
            JSONObject(
                object.members.compactMap { member in
                    let place = path.isEmpty ? member.key : "\(path).\(member.key)"
                    // A key with a dot is the same path as nested keys, which something above them may hide.
                    let isPath = member.key.utf8.contains(UInt8(ascii: "."))
                    guard isPath ? allows(path: Array(place.utf8)) : allows(place) else { return nil }
                    return JSONObject.Member(key: member.key, value: filter(member.value, under: place))
                }
            )
        )
    }

    /// Whether the caller may see a path and all members that contain it.
    func allows(path: [UInt8]) -> Bool {
        let dots = path.indices.filter { path[$0] == UInt8(ascii: ".") }
        return (dots + [path.count]).allSatisfy { allows(String(decoding: path[..<$0], as: UTF8.self)) }
    }

    private func allows(_ path: String) -> Bool {
        if let answer = known[path] { return answer }
        let answer = isVisible(path)
        known[path] = answer
        return answer
    }
}
