import EventModel

/// The messages of one ReceiveMessage, read from its response without a tree.
package struct ReceivedBatch: Sendable {
    /// The bodies as JSON Lines.
    package private(set) var lines: [UInt8] = []
    package private(set) var receipts: [String] = []
    /// The lowest and the highest `SequenceNumber`. A message without one counts as 0.
    package private(set) var sequences: ClosedRange<Int>?

    package var count: Int { receipts.count }

    package init(response: [UInt8]) throws(JSONError) {
        lines.reserveCapacity(response.count)
        var reader = JSONReader(response)
        guard try reader.next().kind == .objectStart else { throw JSONError(.unexpectedCharacter, at: 0) }
        while case let key = try reader.next(), key.kind == .key {
            let value: JSONToken = try reader.next()
            guard reader.has("Messages", at: key), value.kind == .arrayStart else {
                try reader.skip(value)
                continue
            }
            while try reader.next().kind == .objectStart { try readMessage(&reader) }
        }
    }

    private mutating func readMessage(_ reader: inout JSONReader) throws(JSONError) {
        var body: JSONToken?
        var receipt: JSONToken?
        var sequence: Int = 0
        // The members of `Attributes` are read as if they were the message's own.
        let depth: Int = reader.depth
        while reader.depth >= depth {
            let key: JSONToken = try reader.next()
            guard key.kind == .key, case let value = try reader.next(), value.kind == .string else { continue }
            if reader.has("Body", at: key) {
                body = value
            } else if reader.has("ReceiptHandle", at: key) {
                receipt = value
            } else if reader.has("SequenceNumber", at: key) {
                sequence = Int(JSONStrings.text(reader.bytes, value)) ?? 0
            }
        }
        guard let body, let receipt else { throw JSONError(.unexpectedEnd, at: reader.position) }
        JSONLine.append(JSONStrings.utf8(reader.bytes, body), to: &lines)
        receipts.append(JSONStrings.text(reader.bytes, receipt))
        sequences = min(sequences?.lowerBound ?? sequence, sequence)...max(sequences?.upperBound ?? sequence, sequence)
    }
}

extension JSONReader {
    fileprivate func has(_ name: StaticString, at key: JSONToken) -> Bool {
        key.end - key.start == name.utf8CodeUnitCount && name.withUTF8Buffer { $0.elementsEqual(bytes[key.range]) }
    }
}
