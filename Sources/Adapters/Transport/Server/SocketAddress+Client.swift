import NIOCore

extension SocketAddress {
    /// Names the client that the address belongs to. One client often has all IPv6 addresses with the same first half.
    var clientName: String {
        guard case .v6 = self else { return ipAddress ?? "" }
        // The address follows the family, the port and the flow information in `sockaddr_in6`.
        let bytes = withSockAddr { Array(UnsafeRawBufferPointer(start: $0, count: $1).dropFirst(8).prefix(16)) }
        // The loopback address, and IPv4 addresses that are written as IPv6 ones.
        guard bytes.prefix(10).contains(where: { $0 != 0 }) else { return ipAddress ?? "" }
        return bytes.prefix(8).map { String($0, radix: 16) }.joined(separator: ":")
    }
}
