import SansIO

/// The trace that a call belongs to, as `X-Amzn-Trace-Id` writes it: `Root=1-5759e988-bd862e3fe1be46a994272793;Sampled=1`.
///
/// A trace header of an event or a message wins over that of the HTTP request. A malformed one counts as none
/// (spec: patterns §1.10).
package struct TraceHeader {
    private static let maximumBytes = 500

    /// The well-formed header of the HTTP request, or nil.
    package let ofCall: String?
    private let requestID: String
    private let now: Timestamp

    package init(_ call: APICall) {
        ofCall = call.traceHeader.isEmpty || !Self.isWellFormed(call.traceHeader) ? nil : call.traceHeader
        requestID = call.requestID
        now = call.now
    }

    /// The header that an event gets; `own` is its member `TraceHeader`.
    package func ofEvent(_ own: String?) -> String? {
        guard let text = own ?? ofCall, own == nil || Self.isWellFormed(text) else { return nil }
        return withRoot(text)
    }

    /// Targets of the same event must share a trace, so a header without a valid root gets one.
    private func withRoot(_ text: String) -> String {
        let parts = text.split(separator: ";")
        guard !parts.contains(where: Self.isRoot) else { return text }
        let time = String(UInt32(truncatingIfNeeded: now.seconds), radix: 16)
        let zeros = String(repeating: "0", count: 8 - time.utf8.count)
        let root = "Root=1-\(zeros)\(time)-\(requestID.filter { $0 != "-" }.prefix(24))"
        return ([root] + parts.filter { !$0.hasPrefix("Root=") }.map(String.init)).joined(separator: ";")
    }

    /// `NAME=VALUE` between semicolons, in printable ASCII.
    private static func isWellFormed(_ text: String) -> Bool {
        guard text.utf8.count <= maximumBytes, text.utf8.allSatisfy({ $0 >= 0x20 && $0 < 0x7F }) else { return false }
        return text.utf8.split(separator: UInt8(ascii: ";")).allSatisfy { part in
            part.drop { $0 == 0x20 }.firstIndex(of: UInt8(ascii: "=")).map { $0 > part.startIndex } ?? false
        }
    }

    /// `Root=1-`, the time in 8 hexadecimal digits, `-`, and 24 others.
    private static func isRoot(_ part: Substring) -> Bool {
        let fields = part.drop { $0 == " " }.split(separator: "-", omittingEmptySubsequences: false)
        return fields.count == 3 && fields[0] == "Root=1" && fields[1].utf8.count == 8 && fields[2].utf8.count == 24
            && fields[1...].allSatisfy { $0.allSatisfy(\.isHexDigit) }
    }
}
