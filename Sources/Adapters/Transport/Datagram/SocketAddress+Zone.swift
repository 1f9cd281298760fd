import Glibc
import NIOCore
import SansIO

/// Zones of link-local addresses. Such an address, for example `fe80::1`, may exist in each network that a machine is in, so it needs
/// the name of an interface: `fe80::1%eth0`.
extension SocketAddress {
    /// The address that an endpoint stands for on this machine; nil if its host is no IP address, or if its zone is unknown.
    ///
    /// Other nodes tell the names of their own interfaces. So an unknown zone becomes the zone of the socket that sends.
    ///
    /// - Parameters:
    ///   - endpoint: where to send to.
    ///   - local: the address that the socket is bound to.
    init?(_ endpoint: NodeEndpoint, from local: SocketAddress) {
        let port = Int(endpoint.port)
        if let address = try? SocketAddress(ipAddress: endpoint.host, port: port), !address.lacksZone {
            self = address
            return
        }
        let host = endpoint.host.prefix { $0 != "%" }
        guard let zone = local.zone, let address = try? SocketAddress(ipAddress: "\(host)%\(zone)", port: port) else {
            return nil
        }
        self = address
    }

    /// `sockaddr_in6`: the address follows the family, the port and the flow information, and the zone comes last.
    private func read<Value>(_ body: (_ address: ArraySlice<UInt8>, _ zone: UInt32) -> Value) -> Value? {
        guard case .v6 = self else { return nil }
        let bytes = withSockAddr { Array(UnsafeRawBufferPointer(start: $0, count: $1)) }
        return body(bytes[8..<24], bytes.withUnsafeBytes { $0.loadUnaligned(fromByteOffset: 24, as: UInt32.self) })
    }

    private var lacksZone: Bool {
        read { address, zone in zone == 0 && address[8] == 0xFE && address[9] & 0xC0 == 0x80 } ?? false
    }

    /// The name of the interface, or its number if it is gone.
    private var zone: String? {
        guard let number = read({ $1 }), number != 0 else { return nil }
        var name = [CChar](repeating: 0, count: Int(IF_NAMESIZE))
        return if_indextoname(number, &name).map { String(cString: $0) } ?? "\(number)"
    }

    /// The address and port, with the zone if there is one.
    var endpoint: NodeEndpoint? {
        guard let address = ipAddress, let port else { return nil }
        return NodeEndpoint(host: address + (zone.map { "%\($0)" } ?? ""), port: UInt16(clamping: port))
    }
}
