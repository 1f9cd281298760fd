import EventModel
import SansIO

extension JSONReader {
    /// Reads on to the first value at a path of field names, without building a tree. Nil if there is none.
    mutating func seek(_ path: [String]) throws(JSONError) -> JSONToken? {
        var value = try next()
        for name in path {
            guard value.kind == .objectStart else { return nil }
            while true {
                let key = try next()
                guard key.kind == .key else { return nil }
                value = try next()
                let text = key.hasEscapes ? JSONStrings.utf8(bytes, key)[...] : bytes[key.range]
                if text.count == name.utf8.count, text.elementsEqual(name.utf8) { break }
                try skip(value)
            }
        }
        return value
    }

    /// The bytes of a delivery id. Unpaired surrogates are not replaced, so ids that differ only in them stay different.
    func identifier(_ token: JSONToken) -> [UInt8] {
        guard token.hasEscapes else { return Array(bytes[token.range]) }
        var decoded: [UInt8] = []
        JSONStrings.decode(bytes, token, into: &decoded)
        return decoded
    }
}

extension WebhookRefusal {
    package init(_ error: JSONError) { self = .malformed("The body is not a valid JSON object: \(error).") }
}
