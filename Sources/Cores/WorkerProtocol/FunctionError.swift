import EventModel
import EventTransform
import SansIO

/// The error of a function, as runtimes describe it in JSON.
public struct FunctionError: Sendable, Equatable, CustomStringConvertible {
    /// `errorType`, e.g. `KeyError`.
    public var type: String
    /// `errorMessage`
    public var message: String

    /// The type for a function that took too long.
    public static let timeout = "Sandbox.Timedout"
    /// The longest text of an error in a dead letter and in the log.
    private static let maximumCharacters = 1_000

    /// Reads an error; members that are missing are empty.
    public init(_ bytes: [UInt8]) {
        let fields: JSONFields? = JSONFields(["errorType", "errorMessage"], in: bytes)
        type = Self.text(fields?.string("errorType"))
        message = Self.text(fields?.string("errorMessage"))
    }

    private static func text(_ value: String?) -> String {
        CombiningMarks.limited(String((value ?? "").unicodeScalars.prefix(maximumCharacters)))
    }

    package var isTimeout: Bool { type == Self.timeout }

    /// Type and message, or that the function failed.
    public var description: String {
        let parts = [type, message].filter { !$0.isEmpty }
        return parts.isEmpty ? "The function failed without a message." : parts.joined(separator: ": ")
    }
}
