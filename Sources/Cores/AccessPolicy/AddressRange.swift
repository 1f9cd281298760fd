import EventModel

/// A block of IPv4 or IPv6 addresses.
///
/// An IPv4-mapped IPv6 address (`::ffff:a.b.c.d`) counts as the IPv4 address, because a listener for both families
/// reports IPv4 clients in this form.
public struct AddressRange: Sendable, Hashable {
    /// The first address; an IPv4 address fills the lowest 32 bits.
    public let address: UInt128
    /// The number of fixed bits.
    public let prefix: UInt8
    /// False for IPv4.
    public let isIPv6: Bool

    /// Parses an address with an optional prefix length. The bits after the prefix are cleared.
    public init?(_ text: Span<UInt8>) {
        var addressEnd = text.count
        var prefix: Int?
        for index in 0..<text.count where text[index] == UInt8(ascii: "/") {
            guard prefix == nil, let value = IPAddressText.number(text, (index + 1)..<text.count, maximum: 128) else {
                return nil
            }
            addressEnd = index
            prefix = value
        }
        if let value = IPAddressText.v4(text, 0..<addressEnd) {
            let length = prefix ?? 32
            guard length <= 32 else { return nil }
            self.init(address: UInt128(value), prefix: length, isIPv6: false)
        } else if let value = IPAddressText.v6(text, 0..<addressEnd) {
            let length = prefix ?? 128
            if value >> 32 == 0xFFFF, length >= 96 {
                self.init(address: value & 0xFFFF_FFFF, prefix: length - 96, isIPv6: false)
            } else {
                self.init(address: value, prefix: length, isIPv6: true)
            }
        } else {
            return nil
        }
    }

    private init(address: UInt128, prefix: Int, isIPv6: Bool) {
        let width = isIPv6 ? 128 : 32
        let mask: UInt128 = prefix == 0 ? 0 : UInt128.max << UInt128(width - prefix)
        self.address = address & mask
        self.prefix = UInt8(prefix)
        self.isIPv6 = isIPv6
    }

    /// Whether this block contains the whole other block.
    public func contains(_ other: AddressRange) -> Bool {
        guard isIPv6 == other.isIPv6, other.prefix >= prefix else { return false }
        guard prefix > 0 else { return true }
        let free = UInt128((isIPv6 ? 128 : 32) - Int(prefix))
        return other.address >> free == address >> free
    }
}
