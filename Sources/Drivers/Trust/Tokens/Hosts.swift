import EventModel
import SansIO

extension String {
    /// Whether the text is an IP address. An IPv6 address may name its zone.
    package var isAddress: Bool { addressBits != nil }

    /// Whether the text is an IP address or a host name that can be in a certificate.
    package var isHost: Bool {
        if isAddress { return !["0.0.0.0", "::"].contains(self) && !contains("%") }
        let labels: [Substring] = split(separator: ".", omittingEmptySubsequences: false)
        return utf8.count <= 253 && labels.last?.allSatisfy(\.isNumber) == false
            && labels.allSatisfy { label in
                (1...63).contains(label.utf8.count) && label.first != "-" && label.last != "-"
                    && label.allSatisfy { $0.isASCII && ($0.isLowercase || $0.isNumber || $0 == "-") }
            }
    }

    /// The one spelling of a host name or an IP address (RFC 5952). An IPv4 address is never mapped.
    package var canonicalHost: String {
        guard let bits = addressBits else { return lowercased() }
        if bits >> 32 == 0xFFFF {
            return [24, 16, 8, 0].map { String(UInt8(truncatingIfNeeded: bits >> $0)) }.joined(separator: ".")
        }
        let groups: [UInt16] = (0..<8).map { UInt16(truncatingIfNeeded: bits >> (112 - 16 * $0)) }
        var zeros: Range<Int> = 0..<0
        for start in groups.indices {
            let count: Int = groups[start...].prefix { $0 == 0 }.count
            if count > Swift.max(1, zeros.count) { zeros = start..<start + count }
        }
        func text(_ part: ArraySlice<UInt16>) -> String { part.map { String($0, radix: 16) }.joined(separator: ":") }
        guard !zeros.isEmpty else { return text(groups[...]) }
        return text(groups[..<zeros.lowerBound]) + "::" + text(groups[zeros.upperBound...])
    }

    /// An IPv4 address is mapped into IPv6.
    private var addressBits: UInt128? {
        let bytes: [UInt8] = Array(utf8)
        if let short = IPAddressText.v4(bytes.span, bytes.indices) { return 0xFFFF << 32 | UInt128(short) }
        let end: Int = bytes.firstIndex(of: UInt8(ascii: "%")) ?? bytes.count
        return end == bytes.count - 1 ? nil : IPAddressText.v6(bytes.span, 0..<end)
    }
}

extension NodeEndpoint {
    /// Reads `HOST:PORT`, with brackets around an IPv6 address; nil for any other text.
    package init?(text: String) {
        guard let colon = text.lastIndex(of: ":"), let port = UInt16(text[text.index(after: colon)...]), port > 0 else {
            return nil
        }
        var host: String = String(text[..<colon])
        if host.hasPrefix("["), host.hasSuffix("]") {
            host = String(host.dropFirst().dropLast())
        } else if host.contains(":") {
            return nil
        }
        guard !host.isEmpty, host.allSatisfy({ $0.isASCII && !$0.isWhitespace && $0 != "/" }) else { return nil }
        self.init(host: host, port: port)
    }
}

extension HTTPConnectionInfo {
    /// The caller's IP address. A listener on `::` sees IPv4 callers as mapped addresses.
    package var callerHost: String {
        remoteAddress.contains(".") && remoteAddress.hasPrefix("::ffff:")
            ? String(remoteAddress.dropFirst(7)) : remoteAddress
    }
}
