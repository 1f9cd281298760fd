import Accounting
import EventModel

/// Limits the parsed form of requests. A value can take one byte on the wire and sixty in memory, so the limits for bodies do
/// not bound it.
package struct ParsedInputs {
    /// Leaves room for the levels that a stored record adds, so that every release can read the record.
    private static let maximumDepth: Int = 1_024
    static let maximumValues: Int = 500_000
    static var tooManyValues: AWSError { .validation("The request exceeds the limit of \(maximumValues) values.") }
    private static let valueBytes: Int = 64
    /// Smaller calls are bounded by their number.
    static let uncountedValues: Int = 128

    let memory: MemoryLedger

    /// Checks the input of a call, which must keep the result until it ends.
    package func admit(_ input: JSONObject, of account: AccountID, throttling: AWSErrorKind) throws(AWSError)
        -> MemoryReservation?
    {
        let values = try Self.count(.object(input), depth: 1)
        guard values > Self.uncountedValues else { return nil }
        guard values <= Self.maximumValues else { throw Self.tooManyValues }
        guard let reservation = memory[account].reserve(values * Self.valueBytes, for: .requests) else {
            throw AWSError(throttling, "The open calls of account \(account) have too many values for its memory.")
        }
        return reservation
    }

    /// Whether an input is so small that it is always admitted, without a reservation.
    static func isUncounted(_ input: JSONObject) -> Bool {
        (try? count(.object(input), depth: 1)) ?? .max <= uncountedValues
    }

    private static func count(_ value: JSONValue, depth: Int) throws(AWSError) -> Int {
        var total = 1
        switch value {
        case .null, .bool, .number, .string: break
        case _ where depth > maximumDepth:
            throw .validation("The request exceeds the limit of \(maximumDepth) levels of nesting.")
        case .array(let elements): for element in elements { total += try count(element, depth: depth + 1) }
        case .object(let object): for member in object.members { total += try count(member.value, depth: depth + 1) }
        }
        return total
    }
}
