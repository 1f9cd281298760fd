import Encryption
import EventModel
import RetainedModel
import Router
import SansIO
import ServiceKit
import StorePorts

/// What the events of a log do not tell. The row is named by the ID of its bus, and outlives the bus until the events are gone.
struct LogRow: ResourceRecord, Equatable {
    struct Epoch: Equatable {
        /// About the wall time at which it began, in milliseconds, unless the former one had a higher number.
        let number: UInt64
        /// The sequence of its first event.
        let start: UInt64
    }

    static let kind: ResourceKey.Kind = ResourceKey.Kind("retained-log")
    static let restoration: Restoration = .goesBack
    static let pluralName: String = "logs of retained buses"

    let bus: RetainedBusARN
    /// The archive that has the events.
    var number: UInt64
    /// The origin that the store had when the last epoch began, or when the log came to this cell.
    var origin: UInt64
    /// Oldest first; never empty.
    private(set) var epochs: [Epoch]
    /// The events before this sequence have expired.
    var first: UInt64 = 1
    /// The head is not below this sequence, even if no event is left.
    var floor: UInt64 = 1
    /// No event that the bus took after this wall time has expired.
    var windowStart: Timestamp

    init(_ bus: RetainedBusARN, number: UInt64, origin: UInt64, at time: Timestamp) {
        (self.bus, self.number, self.origin, windowStart) = (bus, number, origin, time)
        epochs = [Epoch(number: UInt64(max(1, time.milliseconds)), start: 1)]
    }

    init?(_ object: JSONObject) {
        let word: (JSONValue?) -> UInt64? = { $0?.string.flatMap { UInt64($0) } }
        guard let bus = object["bus"]?.string.flatMap({ RetainedBusARN($0) }), let number = word(object["number"]),
            let origin = word(object["origin"]), let first = word(object["first"]), let floor = word(object["floor"]),
            let start = object["windowStart"]?.integer, let listed = object["epochs"]?.array,
            first >= 1, first <= floor, floor < Self.sequenceLimit
        else { return nil }
        self.init(bus, number: number, origin: origin, at: Timestamp(milliseconds: Int64(start)))
        (self.first, self.floor) = (first, floor)
        epochs = listed.compactMap { value in
            guard let number = word(value.object?["number"]), let start = word(value.object?["start"]), number < 1 << 62
            else { return nil }
            return Epoch(number: number, start: start)
        }
        guard !epochs.isEmpty, epochs.count == listed.count else { return nil }
    }

    /// No log reaches this sequence, and the store can address all below it.
    static let sequenceLimit: UInt64 = 1 << 48

    var object: JSONObject {
        [
            "bus": .string(bus.description), "number": .string("\(number)"), "origin": .string("\(origin)"),
            "first": .string("\(first)"), "floor": .string("\(floor)"),
            "windowStart": .integer(windowStart.milliseconds),
            "epochs": .array(
                epochs.map { .object(["number": .string("\($0.number)"), "start": .string("\($0.start)")]) }
            ),
        ]
    }

    var epoch: UInt64 { epochs[epochs.count - 1].number }

    /// Begins an epoch at the head if the store has been restored since the last one began.
    mutating func renew(for origin: UInt64, head: UInt64, at time: Timestamp) {
        guard origin != self.origin else { return }
        self.origin = origin
        floor = max(floor, head)
        // The origin is random. Its part keeps two restores of one backup apart if their clocks are wrong.
        let number: UInt64 = max(epoch + 1, UInt64(max(0, time.milliseconds))) + origin % 1_000
        epochs.append(Epoch(number: number, start: head))
    }

    /// The highest sequence up to which a reader at a position has missed nothing.
    func resolve(_ position: BusPosition) -> UInt64 {
        guard position.epoch != epoch else { return position.next }
        // The present epoch counts also if a wrong clock has given an abandoned one a higher number.
        return epochs.reduce(position.next) {
            $1.number > position.epoch || $1.number == epoch ? min($0, $1.start) : $0
        }
    }

    static func key(of bus: RetainedBusARN) -> ResourceKey {
        ResourceKey(kind, region: bus.region, account: bus.account, name: bus.id)
    }

    /// The key of the row whose events a resource holds; nil for the resource of another service.
    static func key(of resource: KeyedResource) -> ResourceKey? {
        guard resource.kind == .archive, resource.name.utf8.starts(with: RetainedBusARN.keyedPrefix.utf8) else {
            return nil
        }
        let id: String = String(
            decoding: resource.name.utf8.dropFirst(RetainedBusARN.keyedPrefix.utf8.count),
            as: UTF8.self
        )
        return ResourceKey(kind, region: resource.region, account: resource.account, name: id)
    }
}
