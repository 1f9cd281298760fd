import SansIO

/// The last field of the envelope of an event that came as a CloudEvent: its id and extensions, as Base64 of a JSON object.
///
/// Inside the envelope, they pass through every stored and wire format, and through earlier releases. Targets get the envelope
/// without the field (docs/internals/decisions/sources.md#cloudevents-20).
package enum CloudEventField {
    private static let opening: [UInt8] = Array(#","busbar-cloudevent":""#.utf8)
    private static var quote: UInt8 { UInt8(ascii: "\"") }
    private static var brace: UInt8 { UInt8(ascii: "}") }

    /// Adds the field to bytes that end with an envelope.
    package static func append(_ attributes: [UInt8], to envelope: inout [UInt8]) {
        envelope.removeLast()
        envelope += opening
        envelope += Base64.encode(attributes).utf8
        envelope += [quote, brace]
    }

    /// The JSON text in the field; nil without one.
    package static func attributes(in envelope: ArraySlice<UInt8>) -> [UInt8]? {
        guard let start = start(in: envelope) else { return nil }
        let text = Array(envelope[(start + opening.count)...].dropLast(2))
        return Base64.decode(text.span)
    }

    /// The envelope without the field. Other envelopes are not copied.
    package static func removed(from envelope: ArraySlice<UInt8>) -> ArraySlice<UInt8> {
        guard let start = start(in: envelope) else { return envelope }
        return envelope[..<start] + [brace]
    }

    /// Other envelopes end with the object `detail`, so one byte rules them out.
    private static func start(in envelope: ArraySlice<UInt8>) -> Int? {
        guard envelope.count > 2, envelope[envelope.endIndex - 2] == quote, envelope.last == brace,
            let value = envelope.dropLast(2).lastIndex(of: quote),
            envelope[...value].suffix(opening.count).elementsEqual(opening)
        else { return nil }
        return value + 1 - opening.count
    }
}
