import SansIO
import Yams

/// Finds listeners with the same address.
struct ListenerCheck {
    fileprivate let listeners: [(key: String, listener: NodeConfiguration.Listener)]

    init(_ configuration: NodeConfiguration) {
        var all = configuration.listeners.map { (key: "listeners", listener: $0) }
        if configuration.group != nil, !all.isEmpty { all[all.count - 1].key = "group" }
        if let admin = configuration.admin { all.append((key: "admin", listener: admin)) }
        if let monitoring = configuration.monitoring { all.append((key: "monitoring", listener: monitoring)) }
        if let webhooks = configuration.webhooks.listener { all.append((key: "webhooks", listener: webhooks)) }
        if let peers = configuration.cluster?.peers.listener { all.append((key: "peers", listener: peers)) }
        if let edges = configuration.cluster?.enrollment?.listener { all.append((key: "enrollment", listener: edges)) }
        listeners = all
    }

    /// Notes each listener whose address an earlier one has.
    func note(_ reader: ConfigurationReader) {
        let entries = reader.value("listeners")?.sequence.map(Array.init) ?? []
        for (place, (key, listener)) in listeners.enumerated() {
            let earlier = listeners[..<place]
            guard let other = earlier.first(where: { $0.listener.collides(with: listener) }) else { continue }
            let address = "\(listener.host):\(listener.port)"
            let owner = other.key == key ? "another entry" : other.key
            let entry = key == "listeners" && entries.indices.contains(place) ? entries[place] : reader.value(key)
            reader.note("takes \(address), which \(owner) has already", at: entry, key: key)
        }
    }
}

extension NodeConfiguration {
    /// The listeners of all kinds.
    package var allListeners: [Listener] { ListenerCheck(self).listeners.map { $0.listener } }
}

extension NodeConfiguration.Listener {
    private var isOnEveryAddress: Bool { host == "0.0.0.0" || host == "::" }

    /// Whether only one of the two can listen; port 0 stands for any free port.
    fileprivate func collides(with other: Self) -> Bool {
        guard port == other.port, port != 0 else { return false }
        return host == other.host || isOnEveryAddress || other.isOnEveryAddress
    }
}

extension ConfigurationReader {
    /// A host's name or an IP address. `portKey` stands beside this key and has the port.
    package func host(_ key: String, portKey: String = "port") -> String? {
        guard let text = string(key) else { return nil }
        if text.isAddress { return text }
        if let endpoint = NodeEndpoint(text: text) {
            let advice = "write \(endpoint.host) here, and \(portKey): \(endpoint.port) beside it"
            note("must be without a port: \(advice)", at: value(key), key: key)
            return nil
        }
        guard text.utf8.allSatisfy({ $0.isHostByte }) else {
            note("must be a host's name or an IP address, not '\(text)'", at: value(key), key: key)
            return nil
        }
        return text
    }

    /// Like ``host(_:portKey:)``, but an address that other nodes can dial.
    func advertisedHost(_ key: String) -> String? {
        guard let text = host(key, portKey: "advertisePort") else { return nil }
        guard text != "0.0.0.0", text != "::" else {
            note("must be an address that other nodes can reach, not \(text)", at: value(key), key: key)
            return nil
        }
        return text
    }

    /// Notes that the value of a key is no URL. The value is not shown, because it may contain a password.
    ///
    /// - Parameters:
    ///   - key: the key.
    ///   - examples: URLs that the key may have.
    ///   - advice: what to do instead of writing a user name into the URL.
    func noteURL(_ key: String, like examples: String, withoutUser advice: String = "") {
        let place = value(key)
        let hasUser = place?.scalar?.string.contains("@") == true
        let reason = hasUser ? ", without a user name\(advice)" : ""
        note("must be a URL like \(examples)\(reason)", at: place, key: key)
    }

    /// A list of names of regions; empty when the key is absent.
    func regions(_ key: String) -> [String] {
        let regions = items(key)
        for region in regions where !region.text.isRegionName {
            note("must be names in lower case like us-east-1, not '\(region.text)'", at: region.node, key: key)
        }
        return regions.map(\.text)
    }
}

extension UInt8 {
    /// Letters, digits, and the other characters of names and addresses: `-`, `.`, `_`, `:`, and `%` before a zone.
    fileprivate var isHostByte: Bool {
        switch self {
        case 0x30...0x39, 0x41...0x5A, 0x61...0x7A, 0x2D, 0x2E, 0x5F, 0x3A, 0x25: true
        default: false
        }
    }
}

extension String {
    /// Whether the text can be a region in an ARN: lower-case letters, digits and hyphens.
    var isRegionName: Bool {
        !isEmpty
            && utf8.allSatisfy { byte in
                switch byte {
                case 0x30...0x39, 0x61...0x7A, 0x2D: true
                default: false
                }
            }
    }
}
