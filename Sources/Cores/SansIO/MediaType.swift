/// The type and subtype in a `Content-Type` field. Case and parameters make no difference (RFC 9110 §8.3.1).
public struct MediaType: Hashable, Sendable {
    /// `type/subtype` in lower case.
    private let essence: [UInt8]

    /// Reads a field's value. A missing field has no type.
    public init(_ value: String?) {
        var bytes: [UInt8] = []
        for byte: UInt8 in (value ?? "").utf8.drop(while: Self.isSpace) {
            guard byte != UInt8(ascii: ";") else { break }
            bytes.append((0x41...0x5A).contains(byte) ? byte | 0x20 : byte)
        }
        while let last: UInt8 = bytes.last, Self.isSpace(last) { bytes.removeLast() }
        essence = bytes
    }

    /// Whether it is `name`, which must be in lower case.
    public func `is`(_ name: String) -> Bool { essence.elementsEqual(name.utf8) }

    /// Whether it is `name`, with or without a suffix such as `+json` (RFC 6838 §4.2.8).
    public func isFormat(of name: String) -> Bool {
        essence.prefix { $0 != UInt8(ascii: "+") }.elementsEqual(name.utf8)
    }

    /// Whether the content is one JSON value: the subtype is `json`, or has the suffix `+json` (RFC 6839 §3.1).
    public var isJSON: Bool {
        let end: ArraySlice<UInt8> = essence.suffix(5)
        return end.elementsEqual("/json".utf8) || end.elementsEqual("+json".utf8)
    }

    /// Whether the content is an HTML form in the encoding of a query.
    public var isForm: Bool { self.is("application/x-www-form-urlencoded") }

    private static func isSpace(_ byte: UInt8) -> Bool { byte == 0x20 || byte == 0x09 }
}

extension HTTPRequest {
    /// The type of the body.
    public var mediaType: MediaType { MediaType(header("content-type")) }
}

extension [HTTPField] {
    /// The type that these fields give to a body.
    public var mediaType: MediaType { MediaType(first { $0.name == "content-type" }?.value) }
}
