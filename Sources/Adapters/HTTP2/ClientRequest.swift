import SansIO

/// A client's request, for every protocol version.
package struct ClientRequest {
    /// Copies of a request share its head, so that they cost little and are known at once to have the same one.
    private final class Head: Sendable {
        let method: String
        let target: String
        let authority: String
        let headers: [HTTPField]
        let spellings: [String]

        init(_ method: String, _ target: String, _ authority: String, _ headers: [HTTPField], spellings: [String]) {
            self.method = method
            self.target = target
            self.authority = authority
            self.headers = headers
            self.spellings = spellings
        }
    }

    private let head: Head

    /// The method in upper case.
    package var method: String { head.method }
    /// Path and query.
    package var target: String { head.target }
    /// Host and port as the server knows them.
    package var authority: String { head.authority }
    /// The header fields without `host`.
    package var headers: [HTTPField] { head.headers }
    /// How HTTP/1.1 spells the names of some fields.
    package var spellings: [String] { head.spellings }
    /// The whole body, or the first part of a body that is sent in parts.
    package var body: ArraySlice<UInt8>
    /// The limit for the response's body; ``HTTP2Settings/maximumBodyBytes`` applies, too.
    package var maximumResponseBytes: Int

    /// Creates a request.
    package init(
        method: String = "POST",
        target: String,
        authority: String,
        headers: [HTTPField] = [],
        spellings: [String] = [],
        body: ArraySlice<UInt8> = [],
        maximumResponseBytes: Int = .max
    ) {
        head = Head(method, target, authority, headers, spellings: spellings)
        self.body = body
        self.maximumResponseBytes = maximumResponseBytes
    }
}

extension ClientRequest {
    /// Whether another request differs only in its body and the limit for its response.
    package func hasHead(of other: ClientRequest) -> Bool {
        if head === other.head { return true }
        return method == other.method && target == other.target && authority == other.authority
            && Self.areSame(headers, other.headers) && spellings == other.spellings
    }

    /// Compares the bytes of fields, because Swift treats some texts with different bytes as equal.
    private static func areSame(_ left: [HTTPField], _ right: [HTTPField]) -> Bool {
        // The requests of a target mostly share one array.
        let isShared = left.withUnsafeBufferPointer { left in
            right.withUnsafeBufferPointer { left.baseAddress == $0.baseAddress && left.count == $0.count }
        }
        return isShared
            || left.elementsEqual(right) {
                $0.name.utf8.elementsEqual($1.name.utf8) && $0.value.utf8.elementsEqual($1.value.utf8)
            }
    }
}
