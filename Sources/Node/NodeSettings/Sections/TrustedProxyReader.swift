import AccessPolicy
import Transport

/// Reads the section `trustedProxies` of a listener.
enum TrustedProxyReader {
    private static let choices: String =
        "[x-forwarded-for, x-forwarded-proto], one of these two, [forwarded] or [proxy-protocol]"

    static func read(_ reader: ConfigurationReader) -> TrustedProxies? {
        let networks: [AddressRange] = networks(reader)
        let sources: Set<TrustedProxies.Source>? = sources(reader)
        let assumesTLS: Bool = reader.bool("assumeTLS") ?? false
        if assumesTLS, sources?.contains(.forwardedProto) == true {
            reader.note("cannot be combined with x-forwarded-proto, which gives the scheme", key: "assumeTLS")
        }
        reader.finish()
        guard let sources else { return nil }
        return TrustedProxies(sources: sources, assumesTLS: assumesTLS) { text in
            guard let address: AddressRange = range(text) else { return false }
            return networks.contains { $0.contains(address) }
        }
    }

    private static func networks(_ reader: ConfigurationReader) -> [AddressRange] {
        let items: [ConfigurationReader.Item] = reader.items("addresses")
        if items.isEmpty { reader.miss("addresses", "needs at least one entry, such as 10.0.0.5 or 10.0.0.0/28") }
        return items.compactMap { item in
            guard let network: AddressRange = range(item.text) else {
                let text: String = "must be IP addresses or networks like 10.0.0.0/28, not '\(item.text)'"
                reader.note(text, at: item.node, key: "addresses")
                return nil
            }
            if network.prefix == 0 {
                let text: String = "trusts everybody with \(item.text), so each client can choose its aws:SourceIp"
                reader.warn(text, at: item.node, key: "addresses")
            }
            return network
        }
    }

    private static func sources(_ reader: ConfigurationReader) -> Set<TrustedProxies.Source>? {
        let names: [String] = reader.strings("use")
        let sources: Set<TrustedProxies.Source> = Set(
            names.compactMap { TrustedProxies.Source(rawValue: $0.lowercased()) }
        )
        if sources.count == names.count, TrustedProxies.canCombine(sources) { return sources }
        reader.miss("use", "must list what the proxies set themselves: \(choices)")
        return nil
    }

    private static func range(_ text: String) -> AddressRange? {
        let bytes: [UInt8] = Array(text.utf8)
        return AddressRange(bytes.span)
    }
}

extension NodeConfiguration.Listener {
    /// See ``HostCheck``.
    package var readsPlainHeaders: Bool { tls == nil && trustedProxies?.usesHeaders == true }
}
