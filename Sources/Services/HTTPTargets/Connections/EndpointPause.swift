import EventModel
import SansIO
import StorePorts

/// Whether a connection or an API destination holds its deliveries back.
package struct EndpointPause: Sendable, Equatable {
    package private(set) var isOn: Bool = false
    /// When the last pause ended.
    private var ended: Timestamp?

    init() {}

    /// Reads the fields that ``write(to:)`` adds to a record.
    init(stored object: JSONObject) {
        isOn = object["paused"]?.bool ?? false
        ended = object["resumed"]?.integer.map { Timestamp(milliseconds: Int64($0)) }
    }

    func write(to object: inout JSONObject) {
        if isOn { object["paused"] = true }
        object["resumed"] = ended.map { .integer($0.milliseconds) }
    }

    mutating func set(_ isPaused: Bool, now: Timestamp) {
        if isOn, !isPaused { ended = now }
        isOn = isPaused
    }

    /// Deliveries do not expire during a pause, and for their maximum age after it.
    func protects(within age: Duration, now: Timestamp) -> Bool { isOn || ended.map { now - $0 < age } == true }
}
